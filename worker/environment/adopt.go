package environment

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// Kept is what of the directory of an environment is not for other machines, as patterns of .gitignore: each makes that itself.
var Kept = []string{"/" + pythonName + "/bin/python*", "/" + pythonName + "/pyvenv.cfg"}

// sayWhere matches the files that name the directory of their environment.
var sayWhere = regexp.MustCompile(`^(` + pythonName + `/bin/.*|` + pythonName + `/lib/[^/]+/site-packages/[^/]*(\.pth|\.py|\.egg-link)|` + layName + `)$`)

// scriptMax bounds the bytes of a file in which the name of its directory is changed.
const scriptMax = 1 << 20

// fetch has the environment from another machine, and names that; "" where none has one of use.
func (m *maker) fetch(ctx context.Context) (from string, err error) {
	if m.key == "" || m.e.cfg.Mesh == nil {
		return "", nil
	}
	if err := removeAll(m.dir); err != nil {
		return "", err
	}
	if from, err = m.e.cfg.Mesh.Fetch(ctx, m.key, m.dir); from != "" && err == nil {
		err = m.adopt(ctx)
	}
	if err != nil && ctx.Err() == nil {
		m.e.cfg.Logger.InfoContext(ctx, "an environment of another machine is not used", "from", from, "err", err)
		return "", removeAll(m.dir)
	}
	return from, err
}

// arrived checks that all is here which is to be copied into work directories. A link that leads out of an environment does not travel.
func (m *maker) arrived() error {
	root, err := os.OpenRoot(m.dir)
	if err != nil {
		return err
	}
	defer root.Close()
	list, _ := root.ReadFile(copyName) // most environments have none
	for name := range bytes.FieldsFuncSeq(list, func(c rune) bool { return c == 0 }) {
		if _, err := root.Lstat(filepath.Join(filesName, string(name))); err != nil {
			return err
		}
	}
	return nil
}

// adopt makes what came from another machine an environment of this one.
func (m *maker) adopt(ctx context.Context) error {
	r, _, err := readRecord(m.dir)
	if err == nil {
		err = m.arrived()
	}
	if err == nil {
		err = os.Remove(filepath.Join(m.dir, recordName))
	}
	if err == nil {
		err = moved(m.dir, r.At, m.dir)
	}
	if err == nil {
		err = m.e.cfg.Owner.Give(m.dir)
	}
	if err != nil || m.python == nil {
		return err
	}
	if err := m.bare(ctx); err != nil {
		return err
	}
	if m.found { // what the other machine had already is not among what came
		if err := m.besideVirtual(ctx); err != nil {
			return err
		}
		said, err := m.e.asked.run(ctx, m.python3(), question{Lines: m.direct, Check: true, Deep: true})
		if err == nil && said.Lacks != "" {
			err = fmt.Errorf("it lacks %s", said.Lacks)
		}
		return err
	}
	return m.addPytest(ctx, []string{m.python3(), "-m", "pip", "install"})
}

// moved has the scripts in dir, which nobody else can change yet, name another directory than where they were made.
func moved(dir, from, to string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	return fs.WalkDir(root.FS(), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (name == filesName || strings.Count(name, "/") > 4):
			return fs.SkipDir
		case !d.Type().IsRegular() || !sayWhere.MatchString(name):
			return nil
		}
		info, err := d.Info()
		if err != nil || info.Size() > scriptMax {
			return err
		}
		text, err := root.ReadFile(name)
		if err != nil || !bytes.Contains(text, []byte(from)) || bytes.IndexByte(text, 0) >= 0 {
			return err
		}
		return root.WriteFile(name, bytes.ReplaceAll(text, []byte(from), []byte(to)), info.Mode().Perm())
	})
}

// Knows reports whether an environment is here that other machines know by key, or is being made.
func (e *Environments) Knows(key string) (here, comes bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, x := range e.all {
		here = here || x.record != nil && x.record.Key == key
		comes = comes || x.work != nil && x.work.key == key
	}
	return here, comes
}

// Find is the directory of the environment that other machines know by key, once it is made; "" where there is none.
// Release is called when it has been read.
func (e *Environments) Find(ctx context.Context, key string) (dir string, release func()) {
	for {
		w := (*work)(nil)
		e.mu.Lock()
		for _, x := range e.all {
			switch {
			case x.record != nil && x.record.Key == key && x.whole():
				release = e.hold(x)
				e.mu.Unlock()
				return x.dir, release
			case x.work != nil && x.work.key == key:
				w = x.work
			}
		}
		e.mu.Unlock()
		if w == nil {
			return "", func() {}
		}
		select {
		case <-w.over:
		case <-ctx.Done():
			return "", func() {}
		}
	}
}
