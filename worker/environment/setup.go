package environment

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh/worker"
)

// Directories that a line of a task's own made are linked into work directories where to copy them would take long.
const (
	linkedFiles = 1000
	linkedBytes = 32 << 20
	linksAtOnce = 200 // by one command
)

// setupName is what the line of a task's own is called where a tool has a name.
const setupName = "it"

const (
	copyName   = "copy" // lists, with NULs between, what is copied into work directories
	removeName = "remove"
	aimedName  = "aimed" // see [maker.aimPip]
)

// setUp runs the line of the task's own in the copy of the bundle.
func (m *maker) setUp(ctx context.Context) error {
	env := []string{"PWD=" + m.at}
	if m.python != nil || m.plan.conda != "" {
		at := filepath.Join(m.dir, pythonName)
		if err := m.aimPip(ctx); err != nil {
			return err
		}
		env = append(env, "VIRTUAL_ENV="+at, "PATH="+strings.Join([]string{filepath.Join(at, "bin"), filepath.Join(m.dir, aimedName), m.e.tools.value("PATH")}, string(filepath.ListSeparator)))
	}
	for name, value := range m.activation {
		env = append(env, name+"="+value)
	}
	err := m.run(ctx, m.at, env, "/bin/sh", "-c", m.setup)
	if f, failed := errors.AsType[*failure](err); failed {
		f.program = setupName
	}
	return err
}

// aimPip has the machine's pip install into an environment that has none, as one of uv. Else it would change the machine's Python.
func (m *maker) aimPip(ctx context.Context) error {
	for _, name := range []string{"pip", "pip3"} {
		pip := m.e.tools.find(name)
		if pip == "" {
			continue
		}
		const write = `mkdir -p "${0%/*}" && printf '#!/bin/sh\n%s\n' "$1" >"$0" && chmod +x "$0"`
		line := fmt.Sprintf(`exec %s --python %s "$@"`, quote(pip), quote(m.python3()))
		if err := m.run(ctx, m.dir, nil, "/bin/sh", "-c", write, filepath.Join(aimedName, name), line); err != nil {
			return err
		}
	}
	return nil
}

// noteLeft writes down what was left in the copy of the bundle. Where pip alone has been at it, that is the modules
// that it has compiled or written in place: tasks import the project from their work directories.
func (m *maker) noteLeft(ctx context.Context) error {
	l := left{before: m.a.Work(), after: m.at, modules: m.setup == ""}
	if err := l.compare("."); err != nil {
		return fmt.Errorf("look at what %s left: %w", cmp.Or(m.setup, "pip"), err)
	}
	for name, text := range map[string][]byte{copyName: l.copied.Bytes(), removeName: l.removed.Bytes(), layName: l.script()} {
		if err := os.WriteFile(filepath.Join(m.a.Dir, name), text, 0o600); err != nil {
			return err
		}
		if err := m.give(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// give puts a file of the attempt's directory into that of the environment, which belongs to whom tasks run as.
func (m *maker) give(ctx context.Context, name string) error {
	data, err := os.ReadFile(filepath.Join(m.a.Dir, name))
	if err != nil {
		return err
	}
	shared := filepath.Join(m.a.Tmp(), name)
	if err := m.a.WriteShared(shared, data); err != nil {
		return err
	}
	return errors.Join(m.run(ctx, m.dir, nil, "cp", shared, name), os.Remove(filepath.Join(m.a.Dir, name)))
}

// left is how a directory differs from a copy of it in which something ran.
type left struct {
	before, after   string
	modules         bool // nothing counts but modules in directories that were there
	copied, removed bytes.Buffer
	linked          []string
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
		if d.IsDir() && large(filepath.Join(l.after, name)) {
			l.link(name, leadingBack(l.after, name))
		} else {
			l.copied.WriteString(name + "\x00")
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
func (l *left) link(name string, back []string) {
	switch {
	case slices.Contains(back, name):
		l.copied.WriteString(name + "\x00")
	case slices.ContainsFunc(back, func(link string) bool { return strings.HasPrefix(link, name+"/") }):
		l.split = append(l.split, name)
		entries, _ := os.ReadDir(filepath.Join(l.after, name)) // it has just been read
		for _, d := range entries {
			l.link(name+"/"+d.Name(), back)
		}
	default:
		l.linked = append(l.linked, name)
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

func large(dir string) bool {
	files, size := 0, int64(0)
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil {
			return nil //nolint:nilerr // it is not counted
		}
		files++
		if info, err := d.Info(); err == nil && info.Mode().IsRegular() {
			size += info.Size()
		}
		if files > linkedFiles || size > linkedBytes {
			return fs.SkipAll
		}
		return nil
	})
	return files > linkedFiles || size > linkedBytes
}

// script lays what was left into a work directory, its first argument.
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
	if built := filepath.Join(home, builtName); isFile(built) {
		fmt.Fprintf(&b, "tar -xpf %s\n", quote(built))
	}
	into := map[string][]string{}
	for _, name := range l.linked {
		into[filepath.Dir(name)] = append(into[filepath.Dir(name)], quote(filepath.Join(l.after, name)))
	}
	for dir, all := range into {
		for some := range slices.Chunk(all, linksAtOnce) {
			fmt.Fprintf(&b, "ln -s %s %s\n", strings.Join(some, " "), quote("./"+dir))
		}
	}
	return b.Bytes()
}

func quote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }

// lay puts what was left in the copy of a bundle into the work directory of an attempt. The files that were sent become older
// than that: else make and the like would build it all again.
func (e *Environments) lay(ctx context.Context, a worker.Attempt, in *worker.Installed) error {
	dir := filepath.Join(e.cfg.Dir, in.Name)
	script, sh := filepath.Join(dir, layName), e.shellOf(a)
	if !isFile(script) {
		return nil
	}
	r, _, err := readRecord(dir)
	if err == nil {
		before := r.Began.Add(-time.Second).UTC().Format(time.RFC3339Nano) // no other bundle has it: Go and Jest know files by their times
		err = sh.run(ctx, a.Work(), nil, "find", ".", "-type", "f", "-exec", "touch", "-d", before, "{}", "+")
	}
	if err == nil {
		err = a.MarkSent()
	}
	if err == nil {
		err = sh.run(ctx, a.Work(), nil, "/bin/sh", script, a.Work())
	}
	return blame(&want{setup: "what it left"}, err)
}
