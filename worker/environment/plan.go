package environment

import (
	"context"
	"encoding/hex"
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/zeebo/blake3"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/worker"
)

// version is part of the names of all environments. Another one has them made again.
const version = "1"

// plan is how an environment is made.
type plan struct {
	*want
	name string // of its directory
	key  string // by which other machines know it; "" where it is of no use to them

	python *interpreter // nil where it has none, or conda brings it
	conda  string       // the file for conda, as seen from the bundle
	lock   string       // likewise for uv
	sync   []string     // more arguments for `uv sync`
	own    []string     // directories of the bundle that pip installs
	files  []string     // for pip, as seen from the bundle
	lines  []string     // more for pip
	direct []string     // the packages that they name
	copied bool         // it is made in a copy of the bundle
	pytest bool         // pytest is not among the packages
	over   string       // a line that installs the directories of each bundle on top of conda, which has those of the first
	spare  bool         // nobody asked for that line, and without it no task finds the files of another bundle
	lacks  string       // what the machine's interpreter does not have, where nobody asked for an environment
}

var mentionsPytest = regexp.MustCompile(`(?im)^\s*pytest([^\w.]|$)`)

// plan reads what w names, and finds out how to install it. It is nil where nothing is to be installed.
func (e *Environments) plan(ctx context.Context, a worker.Attempt, w *want) (*plan, error) {
	p := &plan{want: w}
	r, err := read(a.Work())
	if err != nil {
		return nil, err
	}
	defer r.close()
	projects, err := p.read(r)
	if err != nil {
		return nil, unusable(err)
	}
	if p.lock != "" && e.tools.find("uv") == "" {
		return nil, unusable(fmt.Errorf("%s is for uv, which is not on this machine: install it, or name %s", p.lock, pyproject))
	}
	if p.conda != "" && e.tools.conda() == "" {
		return nil, unusable(fmt.Errorf("%s is for conda, and neither conda, mamba nor micromamba is on this machine: require a worker that has it", p.conda))
	}
	if p.conda != "" && w.found && e.hasConda(ctx, p, r) {
		return nil, nil
	}
	if p.conda == "" && (len(w.files) > 0 || w.python != "" || w.adds) {
		var usable bool
		if p.python, usable, err = e.interpreter(ctx, w); err != nil {
			return nil, unusable(err)
		}
		if done, err := e.examine(ctx, p, r, projects, usable); done || err != nil {
			return nil, err
		}
	}
	if p.conda != "" {
		if err := p.planConda(ctx, e, r, projects, a.Task.OfSuite()); err != nil {
			return nil, err
		}
	}
	p.copied = w.setup != "" || len(r.own) > 0 && !w.found && p.conda == ""
	p.identify(a, r, filepath.Base(e.tools.conda()), e.cfg.Dir)
	return p, nil
}

// read reads the files, and returns each pyproject.toml that lists packages.
func (p *plan) read(r *reader) (projects []string, err error) {
	for _, name := range p.want.files {
		base := path.Base(name)
		conda := strings.HasSuffix(base, ".yml") || strings.HasSuffix(base, ".yaml")
		switch whole := p.lock + p.conda; {
		case (conda || base == uvLock) && whole != "" && whole != name:
			err = fmt.Errorf("%s and %s each make a whole environment: name one of them", whole, name)
		case base == uvLock:
			p.lock = name
			if p.sync, err = r.lockFile(name, p.want); p.found {
				projects = []string{pyproject} // which tells whether the machine has them
			}
		case conda:
			p.conda = name
			err = r.condaFile(name)
		case strings.HasSuffix(base, ".toml"):
			projects = append(projects, name)
			_, err = r.text(name)
		default:
			p.files = append(p.files, name)
			err = r.requirements(name, false)
		}
		if err != nil {
			return nil, err
		}
	}
	return projects, nil
}

// examine finds out which packages are to be installed, and whether the interpreter has them: then all is done, if
// nobody asked for an environment.
func (e *Environments) examine(ctx context.Context, p *plan, r *reader, projects []string, usable bool) (done bool, err error) {
	if p.found || len(r.own) == 0 {
		p.files, p.lines = nil, r.pip
	}
	if p.found && len(projects) == 0 {
		projects = []string{""}
	}
	for _, project := range projects { // one where nobody asked
		said, err := p.ask(ctx, &e.asked, r, project)
		if err != nil {
			return false, unusable(err)
		}
		if p.found && (len(r.lines)+len(said.Lines) == 0 || usable && said.Lacks == "") {
			return true, nil
		}
		r.lines, p.lacks = append(r.lines, said.Lines...), said.Lacks
	}
	p.direct = r.lines
	p.pytest = p.tests && !p.found && !mentionsPytest.MatchString(strings.Join(r.lines, "\n"))
	return false, nil
}

// ask asks the interpreter what a pyproject.toml needs, if any, and where nobody asked for an environment what it lacks.
func (p *plan) ask(ctx context.Context, asked *answers, r *reader, project string) (said answer, err error) {
	q := question{Extras: p.extras(), Check: p.found}
	if project != "" {
		err = r.askOf(&q, project)
	}
	if err == nil && p.found { // the project's own packages are found in the work directory
		q.Lines = r.lines
		err = r.askOfOwn(&q)
	}
	if err == nil {
		said, err = asked.ask(ctx, p.python, q)
	}
	if err == nil && (p.lock == "" || !p.found) {
		err = p.take(r, said)
	}
	return said, err
}

// take has pip install what a pyproject.toml asks for. Its own directories are installed only where somebody has asked.
func (p *plan) take(r *reader, said answer) error {
	p.lines = append(p.lines, said.Lines...)
	for _, at := range said.Own {
		switch {
		case archive.MatchString(at):
			if err := r.all(at); err != nil {
				return err
			}
		case p.found:
		case !path.IsAbs(at) && !r.there(at):
			return fmt.Errorf("a package is to come from %s, which is not in the bundle: name a directory that holds both with --bundle", at)
		default:
			p.own, r.own, r.dirs = append(p.own, at), append(r.own, at), append(r.dirs, local{path: at, editable: true})
		}
	}
	return nil
}

// identify names an environment by all that decides what is in it.
func (p *plan) identify(a worker.Attempt, r *reader, conda, dir string) {
	for _, v := range told(a) {
		r.note("told", []byte(v))
	}
	r.note("lines", []byte(strings.Join(p.lines, "\n")))
	r.note("kind", fmt.Append(nil, version, p.found, p.pytest, p.lock, p.conda, p.files))
	for _, arg := range slices.Concat(p.sync, p.own) {
		r.note("argument", []byte(arg))
	}
	if p.copied {
		r.note("bundle", []byte(a.Task.Spec.Bundle))
		r.note("setup", []byte(p.setup))
		r.note("with", []byte(builtName)) // those of an older labmesh lack it
	}
	here := dir
	if p.python != nil {
		r.note("python", []byte(p.python.series()+" "+p.python.Platform))
		here += p.python.program()
	} else {
		r.note("platform", []byte(platform()+p.want.python))
	}
	sum := r.sum.Sum(nil)
	if p.base != nil {
		here += p.base.Bin
	}
	if p.conda == "" && !p.adds && p.base == nil { // whose programs know where they are, or rely on what this machine has
		p.key = hex.EncodeToString(sum)
	} else {
		here += conda
	}
	own := blake3.Sum256(append(sum, here...))
	p.name = hex.EncodeToString(own[:10])
}

// noteAll has the text of files decide what is installed.
func (r *reader) noteAll(names ...string) error {
	for _, name := range names {
		text, err := r.text(name)
		if err != nil {
			return err
		}
		r.note(name, text)
	}
	return nil
}

// interpreter is the Python that w wants. It is usable if the task would find it without an environment.
func (e *Environments) interpreter(ctx context.Context, w *want) (i *interpreter, usable bool, err error) {
	switch {
	case w.python == "":
		at := ""
		if strings.HasPrefix(w.runs, "python") && !strings.HasSuffix(w.runs, ".py") {
			at = e.tools.find(w.runs)
			usable = at != ""
		}
		if at == "" {
			at = e.cfg.Python(ctx, w.tests)
			usable = usable || at != "" && !strings.HasPrefix(w.runs, "python")
		}
		if at == "" && w.tests {
			at = e.cfg.Python(ctx, false) // pytest is installed, too
		}
		if at == "" {
			return nil, false, fmt.Errorf("there is no python3 on this machine: install it, or require a worker that has it (--tool python3)")
		}
		i, err = e.asked.which(ctx, at)
		return i, usable, err
	case !versioned.MatchString(w.python):
		if i, err = e.asked.which(ctx, w.python); err != nil {
			err = fmt.Errorf("%s is no Python on this machine: %w", w.python, err)
		}
		return i, true, err
	}
	i, err = e.version(ctx, w.python)
	return i, true, err
}

// version finds an interpreter of a version: on PATH, of pyenv, of uv.
func (e *Environments) version(ctx context.Context, want string) (*interpreter, error) {
	parts := strings.Split(want, ".")
	list := []string{e.tools.find("python" + strings.Join(parts[:min(len(parts), 2)], ".")), e.cfg.Python(ctx, false)}
	root := e.tools.value("PYENV_ROOT")
	if root == "" {
		root = filepath.Join(e.tools.value("HOME"), ".pyenv")
	}
	installed, _ := filepath.Glob(filepath.Join(root, "versions", want+"*", "bin", "python3"))
	managed, _ := filepath.Glob(filepath.Join(e.tools.value("HOME"), ".local/share/uv/python", "cpython-"+want+"*", "bin", "python3"))
	slices.Reverse(installed)
	var have []string
	for _, at := range slices.Concat(list, installed, managed) {
		if at == "" {
			continue
		}
		i, err := e.asked.which(ctx, at)
		if err != nil {
			continue // a shim of pyenv for a version that is not chosen
		}
		if i.Version == want || strings.HasPrefix(i.Version, want+".") {
			return i, nil
		}
		have = append(have, i.Version)
	}
	if len(have) == 0 {
		have = []string{"none"}
	}
	return nil, fmt.Errorf("there is no Python %s on this machine, which has %s: install it, or require a worker that has it", want, strings.Join(slices.Compact(have), ", "))
}

// unusable is an error of files or tools that the task names.
func unusable(err error) error {
	return &worker.InstallError{Cause: labmesh.CauseEnvironment, Message: "environment: " + err.Error()}
}
