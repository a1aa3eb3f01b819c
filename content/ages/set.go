package ages

import (
	"io/fs"
	"os"
	"slices"
	"time"
)

// The times in a copy lie close together. A file that looked older would pass for built where a tool keeps its products outside
// of the copy, as cargo may, and has just built another bundle.
const (
	step = time.Millisecond // between two ranks, where there are few
	span = 50 * time.Millisecond
	tick = 20 * time.Millisecond // how far the time of a file that is written now may be behind the clock
)

// Set gives the files of a fresh copy of a bundle times in the order of a list, a moment before now. Those of which the text says
// nothing get the latest.
func Set(dir, bundle, text string) error {
	return walk(dir, "", dater(decode(text, bundle), time.Now().Add(-tick-span)))
}

// Add calls add, which puts files with old times into a copy after [Set], and makes these the newest, in the order that they have.
// A directory in which Ninja has built stays as it is: that notes times, and would build all again.
func Add(dir string, add func() error) error {
	const ofNinja = ".ninja_log"
	known := map[stamp]bool{}
	err := walk(dir, ofNinja, stamped(func(_ *os.Root, s stamp) error { known[s] = true; return nil }))
	if err == nil {
		err = add()
	}
	var times []int64
	if err == nil {
		err = walk(dir, ofNinja, stamped(func(_ *os.Root, s stamp) error {
			if !known[s] {
				times = append(times, s.at)
			}
			return nil
		}))
	}
	if err != nil || len(times) == 0 {
		return err
	}
	date := dater(ranksOf(times), time.Now().Add(-tick))
	return walk(dir, ofNinja, stamped(func(in *os.Root, s stamp) error {
		if known[s] {
			return nil
		}
		return date(in, s.name)
	}))
}

// stamp is a file with its time.
type stamp struct {
	dir, name string
	at        int64
}

func stamped(each func(in *os.Root, s stamp) error) visit {
	return func(in *os.Root, name string) error {
		info, err := in.Lstat(name)
		if err != nil {
			return err
		}
		return each(in, stamp{in.Name(), name, info.ModTime().UnixNano()})
	}
}

// visit takes a regular file of a directory.
type visit func(in *os.Root, name string) error

// dater gives each file the time of the next rank.
func dater(ranks []int, newest time.Time) visit {
	apart := step
	if len(ranks) > 0 {
		apart = min(step, span/time.Duration(slices.Max(ranks)+1))
	}
	return func(in *os.Root, name string) error {
		at := newest
		if len(ranks) > 0 {
			at, ranks = newest.Add(-time.Duration(ranks[0])*apart), ranks[1:]
		}
		return in.Chtimes(name, time.Time{}, at)
	}
}

// walk visits files in the order of a bundle, but for directories below dir that have one called unless. It follows no link: the
// copy may belong to another user.
func walk(dir, unless string, each visit) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	return walkIn(root, unless, each)
}

func walkIn(root *os.Root, unless string, each visit) error {
	entries, err := fs.ReadDir(root.FS(), ".")
	for _, e := range entries {
		switch {
		case err != nil:
			return err
		case e.IsDir():
			err = enter(root, e.Name(), unless, each)
		case e.Type().IsRegular():
			err = each(root, e.Name())
		}
	}
	return err
}

func enter(root *os.Root, name, unless string, each visit) error {
	below, err := root.OpenRoot(name)
	if err != nil {
		return err
	}
	defer below.Close()
	if unless != "" {
		if _, err := below.Lstat(unless); err == nil {
			return nil
		}
	}
	return walkIn(below, unless, each)
}
