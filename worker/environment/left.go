package environment

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// size is that of a directory, with all that is below it.
type size struct{ files, bytes int64 }

// Directories that a line of a task's own made are linked into work directories where to copy them would take long. Tests get
// copies of larger ones: find, go:embed and most walks pass over a link, and a test that finds no files may pass.
var (
	copiedMax         = size{1000, 32 << 20}
	copiedForTestsMax = size{20_000, 512 << 20}
)

const linksAtOnce = 200 // by one command

// left is how a directory differs from a copy of it in which something ran.
type left struct {
	before, after   string
	modules         bool // nothing counts but modules in directories that were there
	copied, removed bytes.Buffer
	linked          []string
	forTests        []string // likewise, but copied for tests
	split           []string // large directories that are made, and whose entries are linked
}

// compare looks at a directory that is on both sides.
func (l *left) compare(dir string) error {
	old, err := os.ReadDir(filepath.Join(l.before, dir))
	if err != nil {
		return err
	}
	now, err := os.ReadDir(filepath.Join(l.after, dir))
	if err != nil {
		return err
	}
	was := make(map[string]fs.DirEntry, len(old))
	for _, d := range old {
		was[d.Name()] = d
	}
	for _, d := range now {
		name := "./" + filepath.Join(dir, d.Name())
		before := was[d.Name()]
		delete(was, d.Name())
		switch {
		case before != nil && before.IsDir() && d.IsDir():
			if err := l.compare(name); err != nil {
				return err
			}
			continue
		case before != nil && same(before, d), l.modules && filepath.Ext(name) != ".so" && filepath.Ext(name) != ".py":
			continue
		case before != nil:
			l.removed.WriteString(name + "\x00")
		}
		switch at := filepath.Join(l.after, name); {
		case !d.IsDir() || copiedMax.holds(at):
			l.copied.WriteString(name + "\x00")
		case isOfTools(at) || !copiedForTestsMax.holds(at):
			l.link(&l.linked, name, leadingBack(l.after, name))
		default:
			l.link(&l.forTests, name, leadingBack(l.after, name))
		}
	}
	for name := range was {
		if !l.modules {
			l.removed.WriteString("./" + filepath.Join(dir, name) + "\x00")
		}
	}
	return nil
}

// link has what was left linked, but for some links in it, which are copied.
func (l *left) link(list *[]string, name string, back []string) {
	switch {
	case slices.Contains(back, name):
		l.copied.WriteString(name + "\x00")
	case slices.ContainsFunc(back, func(link string) bool { return strings.HasPrefix(link, name+"/") }):
		l.split = append(l.split, name)
		entries, _ := os.ReadDir(filepath.Join(l.after, name)) // it has just been read
		for _, d := range entries {
			l.link(list, name+"/"+d.Name(), back)
		}
	default:
		*list = append(*list, name)
	}
}

// leadingBack are the links in a directory of root that lead to the rest of root, as to the packages of a workspace of npm.
// Through a shared directory a program would find those twice: in its work directory, and in root.
func leadingBack(root, dir string) (links []string) {
	root, _ = filepath.EvalSymlinks(root) // without it nothing is found
	_ = fs.WalkDir(os.DirFS(root), filepath.Clean(dir), func(name string, d fs.DirEntry, _ error) error {
		if d != nil && d.Type() == fs.ModeSymlink {
			to, _ := filepath.EvalSymlinks(filepath.Join(root, name)) // one to nowhere does not
			if strings.HasPrefix(to+"/", root+"/") && !strings.HasPrefix(to+"/", filepath.Join(root, dir)+"/") {
				links = append(links, "./"+name)
			}
		}
		return nil
	})
	return links
}

// same reports whether nothing was written to a file since it was copied.
func same(a, b fs.DirEntry) bool {
	x, err := a.Info()
	y, yerr := b.Info()
	return err == nil && yerr == nil && x.Mode() == y.Mode() && x.Size() == y.Size() && x.ModTime().Equal(y.ModTime())
}

// holds reports whether a directory is no larger.
func (s size) holds(dir string) bool {
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil {
			return nil //nolint:nilerr // it is not counted
		}
		s.files--
		if info, err := d.Info(); err == nil && info.Mode().IsRegular() {
			s.bytes -= info.Size()
		}
		if s.files < 0 || s.bytes < 0 {
			return fs.SkipAll
		}
		return nil
	})
	return s.files >= 0 && s.bytes >= 0
}

// isOfTools reports whether a directory holds installed packages or a cache, which tests do not search.
func isOfTools(dir string) bool {
	return filepath.Base(dir) == "node_modules" || isFile(filepath.Join(dir, "pyvenv.cfg")) || isFile(filepath.Join(dir, "CACHEDIR.TAG"))
}

// script lays what was left into a work directory, its first argument. The second is the command for what tests get copies of.
func (l *left) script() []byte {
	var b bytes.Buffer
	home := filepath.Dir(l.after)
	fmt.Fprintf(&b, "set -e\ncd \"$1\"\n")
	if l.removed.Len() > 0 {
		fmt.Fprintf(&b, "xargs -0 rm -rf -- <%s\n", quote(filepath.Join(home, removeName)))
	}
	for _, dir := range l.split {
		fmt.Fprintf(&b, "mkdir %s\n", quote(dir))
	}
	if l.copied.Len() > 0 {
		fmt.Fprintf(&b, "tar -C %s --null -T %s -cf - | tar -xpf -\n", quote(l.after), quote(filepath.Join(home, copyName)))
	}
	l.put(&b, "ln -s", l.linked)
	l.put(&b, "$2", l.forTests)
	if built := filepath.Join(home, builtName); isFile(built) {
		fmt.Fprintf(&b, "tar -xpf %s\n", quote(built))
	}
	return b.Bytes()
}

// put writes the lines by which a command puts what was left at its places.
func (l *left) put(b *bytes.Buffer, command string, names []string) {
	into := map[string][]string{}
	for _, name := range names {
		into[filepath.Dir(name)] = append(into[filepath.Dir(name)], quote(filepath.Join(l.after, name)))
	}
	for dir, all := range into {
		for some := range slices.Chunk(all, linksAtOnce) {
			fmt.Fprintf(b, "%s %s %s\n", command, strings.Join(some, " "), quote("./"+dir))
		}
	}
}

func quote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }
