package environment

import (
	"context"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/labmesh/labmesh/output"
)

var (
	condaPackage = regexp.MustCompile(`^(?:\S+::)?([\w.-]+)\s*(?:=?\s*(\d+(?:\.\d+)*)(?:\.?\*)?(?:=\S+)?$|(.*))`) // its name, and a series or another condition
	// ofActivating matches variables of the tool and of its shell.
	ofActivating = regexp.MustCompile(`^(CONDA_(SHLVL|EXE|PYTHON_EXE|PROMPT_MODIFIER|PREFIX_\d+|BACKUP_.*)|MAMBA_.*|SHLVL|OLDPWD|PS1)$`)
)

// condaText is what counts here of a file for conda.
type condaText struct {
	Dependencies []any
	Variables    map[string]any
	broken       bool
}

// condaFile reads a file for conda, with its lines for pip. Pip runs beside that file.
func (r *reader) condaFile(name string) error {
	text, err := r.text(name)
	if err != nil {
		return err
	}
	r.note("conda", text)
	r.conda.broken = yaml.Unmarshal(text, &r.conda) != nil // conda says what is wrong with it
	r.cwd = path.Dir(name)
	defer func(others []string) { r.cwd, r.pip = "", others }(r.pip) // conda gives these lines to pip
	for _, entry := range r.conda.Dependencies {
		more, _ := entry.(map[string]any)
		forPip, _ := more["pip"].([]any)
		for _, line := range forPip {
			if line, _ := line.(string); strings.TrimSpace(line) != "" {
				if err := r.line(strings.TrimSpace(line), r.cwd, false); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// lines are the packages of conda as pip would name them, with Python among them. Where conda has a name of its own, no
// interpreter has that.
func (c condaText) lines() (lines []string) {
	for _, entry := range c.Dependencies {
		spec, _ := entry.(string)
		switch m := condaPackage.FindStringSubmatch(spec); {
		case m == nil, m[1] == "pip":
		case m[2] != "":
			lines = append(lines, m[1]+"=="+m[2]+".*")
		default:
			lines = append(lines, m[1]+m[3])
		}
	}
	return lines
}

// hasConda reports whether the interpreter that a task would find has all that a file for conda lists. No machine has its
// variables, or the other projects of the bundle.
func (e *Environments) hasConda(ctx context.Context, p *plan, r *reader) bool {
	if r.conda.broken || len(r.conda.Variables) > 0 || slices.ContainsFunc(r.dirs, isBelow) {
		return false
	}
	python, usable, err := e.interpreter(ctx, p.want)
	if err != nil || !usable {
		return false
	}
	said, err := e.asked.ask(ctx, python, question{Lines: append(r.conda.lines(), r.lines...), Check: true})
	return err == nil && said.Lacks == ""
}

func isBelow(dir local) bool { return dir.path != "." }

// planConda finds out what is installed beside the file for conda, and on top of its environment.
func (p *plan) planConda(ctx context.Context, e *Environments, r *reader, projects []string, suite bool) (err error) {
	if len(projects) > 0 {
		p.python, _, err = e.interpreter(ctx, &want{}) // it only reads them
	}
	if err != nil {
		return unusable(err)
	}
	if !p.found {
		_, err = e.examine(ctx, p, r, projects, false)
	}
	p.python, p.pytest = nil, p.tests && !slices.ContainsFunc(append(r.conda.lines(), r.lines...), mentionsPytest.MatchString)
	if fromSources := suite && p.found && !slices.ContainsFunc(r.dirs, isBelow); p.setup == "" && !fromSources {
		p.over, p.spare = installLine(r.dirs), p.found && !slices.ContainsFunc(r.dirs, func(dir local) bool { return !dir.editable })
	}
	return err
}

// installLine has pip install directories of the bundle; "" for none.
func installLine(dirs []local) string {
	if len(dirs) == 0 {
		return ""
	}
	line := "pip install"
	for _, dir := range dirs {
		if dir.editable {
			line += " -e"
		}
		line += " " + quote(strings.TrimSpace(strings.TrimSuffix("./"+dir.path, "/.")+dir.extras+" "+dir.marker))
	}
	return line
}

// withConda makes an environment of conda.
func (m *maker) withConda(ctx context.Context) error {
	program, prefix := m.e.tools.conda(), filepath.Join(m.dir, pythonName)
	args := []string{program, "env", "create"}
	if strings.HasPrefix(filepath.Base(program), "micromamba") {
		args = []string{program, "create", "--yes"}
	}
	file := filepath.Join(m.at, m.plan.conda)
	if err := m.run(ctx, filepath.Dir(file), nil, append(args, "--prefix", prefix, "--file", file)...); err != nil {
		return err
	}
	m.activation = m.variables(ctx, program, "run", "--prefix", prefix)
	before := m.variables(ctx)
	maps.DeleteFunc(m.activation, func(name, value string) bool {
		return before == nil || before[name] == value || !activates(name) || ofActivating.MatchString(name)
	})
	return m.besideConda(ctx)
}

// besideConda installs what the other files name, and pytest for tests.
func (m *maker) besideConda(ctx context.Context) error {
	if asked := m.want.python; asked != "" {
		has, err := m.e.asked.which(ctx, m.python3())
		if err != nil || has.Version != asked && !strings.HasPrefix(has.Version, asked+".") {
			return unusable(fmt.Errorf("%s brings its own Python, which is not %s: name the version in that file, or leave out --python", m.plan.conda, asked))
		}
	}
	pip := []string{m.python3(), "-m", "pip", "install"}
	for _, lines := range byHash(m.lines) {
		args, err := m.requirements(lines)
		if err == nil && len(args) > 0 {
			err = m.run(ctx, m.at, nil, slices.Concat(pip, args)...)
		}
		if err != nil {
			return err
		}
	}
	if m.tests && m.run(ctx, m.dir, nil, m.python3(), "-c", asksPytest) != nil {
		return m.run(ctx, m.dir, nil, append(pip, "pytest")...)
	}
	return nil
}

// variables are those that a program finds below a command, but for any with a secret: other tasks get them too. It is nil where that fails.
func (m *maker) variables(ctx context.Context, below ...string) map[string]string {
	said := &tail{}
	if m.runInto(ctx, said, m.dir, nil, append(below, "/bin/sh", "-c", `printf '\0'; env -0`)) != nil {
		return nil
	}
	all, hide := map[string]string{}, output.NewRedactor(m.a.Secrets)
	for _, v := range strings.Split(string(said.text), "\x00")[1:] {
		if name, value, _ := strings.Cut(v, "="); hide.String(value) == value {
			all[name] = value
		}
	}
	return all
}
