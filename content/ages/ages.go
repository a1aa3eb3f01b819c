// Package ages tells workers in which order the files of a bundle were written (decision 57).
//
// A bundle has no times, and make decides by them: in a fresh copy it takes a program for up to date whose source was changed.
// The text of a [List] has, for each regular file in the order of the bundle, how many distinct times are later than its own.
// These ranks are written as differences, deflated, in base64, after the start of the bundle's id.
package ages

import (
	"bufio"
	"bytes"
	"compress/flate"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"
)

// step is the time between two ranks in a copy. It is short, so that all files there are about as new as in a fresh clone.
const step = time.Millisecond

// rankMax bounds what is read: a bundle has no more files.
const rankMax = 100_000

// List has the times of the regular files of a bundle.
type List struct {
	// Builds says that one of them is read by a tool that compares times, such as make.
	Builds bool

	times []int64
}

// Add takes the next file of the bundle.
func (l *List) Add(name string, written time.Time) {
	l.times = append(l.times, written.UnixNano())
	l.Builds = l.Builds || slices.Contains([]string{"Makefile", "makefile", "GNUmakefile", "build.ninja", "Snakefile", "Rakefile"}, path.Base(name)) ||
		slices.Contains([]string{".mk", ".smk", ".pyx"}, path.Ext(name))
}

// Text is the list for [Set], in at most so many bytes: where that is too little, the oldest files get one time. It is "" where
// nothing fits.
func (l *List) Text(bundle string, most int) string {
	distinct := slices.Compact(slices.Sorted(slices.Values(l.times)))
	ranks := make([]int, len(l.times))
	for i, at := range l.times {
		place, _ := slices.BinarySearch(distinct, at)
		ranks[i] = len(distinct) - 1 - place
	}
	for oldest := len(distinct); oldest > 0; oldest /= 2 {
		if text := prefix(bundle) + encode(ranks, oldest); len(text) <= most {
			return text
		}
	}
	return ""
}

func prefix(bundle string) string { return fmt.Sprintf("%.8s:", bundle) }

func encode(ranks []int, oldest int) string {
	var plain []byte
	before := 0
	for _, rank := range ranks {
		rank = min(rank, oldest)
		plain, before = binary.AppendVarint(plain, int64(rank-before)), rank
	}
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.DefaultCompression) // the level is valid, and a buffer takes all
	_, _ = w.Write(plain)
	_ = w.Close()
	return base64.RawURLEncoding.EncodeToString(packed.Bytes())
}

// Fits reports whether a text is the list of a bundle.
func Fits(text, bundle string) bool { return strings.HasPrefix(text, prefix(bundle)) }

// Set gives the files of a fresh copy of a bundle times in the order of a list, and none later than newest. Those of which the
// text says nothing get that time.
func Set(dir, bundle, text string, newest time.Time) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	if !Fits(text, bundle) {
		text = ""
	}
	packed := base64.NewDecoder(base64.RawURLEncoding, strings.NewReader(strings.TrimPrefix(text, prefix(bundle))))
	s := setter{list: bufio.NewReader(flate.NewReader(packed)), newest: newest}
	return s.dir(root)
}

// setter walks a copy in the order of its bundle. It follows no link: the copy may belong to another user.
type setter struct {
	list   io.ByteReader
	rank   int64
	newest time.Time
}

func (s *setter) dir(root *os.Root) error {
	entries, err := fs.ReadDir(root.FS(), ".")
	if err != nil {
		return err
	}
	for _, e := range entries {
		switch {
		case e.IsDir():
			err = s.enter(root, e.Name())
		case e.Type().IsRegular():
			err = root.Chtimes(e.Name(), time.Time{}, s.next())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *setter) enter(root *os.Root, name string) error {
	below, err := root.OpenRoot(name)
	if err != nil {
		return err
	}
	defer below.Close()
	return s.dir(below)
}

func (s *setter) next() time.Time {
	difference, err := binary.ReadVarint(s.list)
	if err != nil {
		return s.newest
	}
	s.rank = min(max(s.rank+difference, 0), rankMax)
	return s.newest.Add(-time.Duration(s.rank) * step)
}
