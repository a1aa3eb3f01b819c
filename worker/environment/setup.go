package environment

import (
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

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/content/ages"
	"github.com/labmesh/labmesh/worker"
)

// setupName is what the line of a task's own is called where a tool has a name.
const setupName = "it"

const (
	copyName   = "copy" // lists, with NULs between, what is copied into work directories
	removeName = "remove"
	aimedName  = "aimed" // see [maker.aimPip]
)

// compiledStarts are how programs, objects and libraries begin: ELF, ar, Mach-O, and the classes of Java.
var compiledStarts = []string{"\x7fELF", "!<ar", "\xcf\xfa\xed\xfe", "\xca\xfe\xba\xbe"}

// ageCompiled makes the compiled files of a bundle older than its others. Make would take a program for up to date that was
// built for another machine, or whose sources were changed at home where the task does not tell.
func ageCompiled(dir string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	before := time.Now().Add(-24 * time.Hour)
	return fs.WalkDir(root.FS(), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return nil //nolint:nilerr // a name that is not UTF-8 keeps its time
		}
		if f, err := root.Open(name); err == nil {
			var start [4]byte
			_, _ = f.Read(start[:]) // a shorter file is no program
			_ = f.Close()
			if slices.Contains(compiledStarts, string(start[:])) {
				return root.Chtimes(name, before, before)
			}
		}
		return nil
	})
}

// setUp runs the line of the task's own in the copy of the bundle.
func (m *maker) setUp(ctx context.Context) error {
	env, path := []string{"PWD=" + m.at}, []string{m.e.tools.value("PATH")}
	if m.base != nil {
		path = append([]string{m.base.Bin}, path...)
		for name, value := range m.base.Env {
			env = append(env, name+"="+value)
		}
	}
	if m.python != nil || m.plan.conda != "" {
		at := filepath.Join(m.dir, pythonName)
		if err := m.aimPip(ctx); err != nil {
			return err
		}
		env, path = append(env, "VIRTUAL_ENV="+at), append([]string{filepath.Join(at, "bin"), filepath.Join(m.dir, aimedName)}, path...)
	}
	env = append(env, "PATH="+strings.Join(path, string(filepath.ListSeparator)))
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
		line := fmt.Sprintf(`exec %s --python %s "$@"`, quote(pip), quote(m.python3()))
		if m.base != nil && isFile(filepath.Join(m.base.Bin, name)) {
			line = fmt.Sprintf(`exec %s -m pip "$@"`, quote(m.python3()))
		} else if pip == "" {
			continue
		}
		const write = `mkdir -p "${0%/*}" && printf '#!/bin/sh\n%s\n' "$1" >"$0" && chmod +x "$0"`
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

// lay puts what was left in the copy of a bundle into the work directory of an attempt. It becomes newer than the files that were
// sent: else make and the like would build it all again.
func (e *Environments) lay(ctx context.Context, a worker.Attempt, in *worker.Installed) error {
	script := filepath.Join(e.cfg.Dir, in.Name, layName)
	if !isFile(script) {
		return nil
	}
	if err := errors.Join(a.Date(), a.MarkSent()); err != nil {
		return err
	}
	put := "ln -s"
	if a.Task.Spec.Kind == labmesh.Test {
		put = "cp -PRp"
	}
	err := ages.Add(a.Work(), func() error { return e.shellOf(a).run(ctx, a.Work(), nil, "/bin/sh", script, a.Work(), put) })
	return blame(&want{setup: "what it left"}, err)
}
