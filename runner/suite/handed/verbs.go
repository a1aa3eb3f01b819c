package handed

import (
	"iter"
	"strings"
)

// verb is what a call does with a path.
type verb int

const (
	names    verb = iota // anything: it may well make it
	joins                // it builds another
	writes               // of the standard library
	saves                // of another, where an argument looks like the name of a file
	opens                // to read or to write
	connects             // to a server, or to the file of a database
	addsTo               // it keeps what is there, or else makes it
	reads
	loads // as saves is to writes
	probes
	lists
	removes
)

var verbs = func() map[string]verb {
	all := map[string]verb{}
	for does, words := range map[verb]string{
		joins:    "join Join joinpath Path str fspath abspath realpath resolve absolute dirname cwd getcwd format Sprintf FromSlash",
		writes:   "write_text write_bytes touch WriteFile Create",
		opens:    "open",
		connects: "connect",
		reads:    "read_text read_bytes importorskip ReadFile Open",
		probes:   "exists isfile isdir is_file is_dir Stat",
		lists:    "glob iglob rglob listdir scandir iterdir walk Glob ReadDir Walk WalkDir",
		removes:  "remove unlink rmtree Remove RemoveAll",
	} {
		for word := range strings.FieldsSeq(words) {
			all[word] = does
		}
	}
	return all
}()

// verbOf tells by the name of a function.
func verbOf(name string) verb {
	if does, is := verbs[name]; is {
		return does
	}
	begins := func(word string) bool { return len(name) >= len(word) && strings.EqualFold(name[:len(word)], word) }
	switch {
	case begins("save"), begins("dump"), begins("write"), begins("to_"):
		return saves
	case begins("load"), begins("read"):
		return loads
	}
	return names
}

func (v verb) looks() bool { return opens <= v && v <= lists }

// calls are the names of what a line calls.
func calls(line string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for rest := line; ; {
			before, after, has := strings.Cut(rest, "(")
			if !has || !yield(before[len(strings.TrimRightFunc(before, func(r rune) bool { return !isNoWord(r) })):]) {
				return
			}
			rest = after
		}
	}
}

func anyCall(line string, is func(name string) bool) bool {
	for name := range calls(line) {
		if is(name) {
			return true
		}
	}
	return false
}
