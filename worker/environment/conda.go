package environment

import (
	"context"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/labmesh/labmesh/output"
)

var (
	condaPip     = regexp.MustCompile(`(?m)^\s*-\s+["']?-r\s*([^\s"']+)`)
	condaPackage = regexp.MustCompile(`^(?:\S+::)?([\w.-]+)\s*(?:=?\s*(\d+(?:\.\d+)*)(?:\.?\*)?(?:=\S+)?$|(.*))`) // its name, and a series or another condition
	// ofActivating matches variables of the tool and of its shell.
	ofActivating = regexp.MustCompile(`^(CONDA_(SHLVL|EXE|PYTHON_EXE|PROMPT_MODIFIER|PREFIX_\d+|BACKUP_.*)|MAMBA_.*|SHLVL|OLDPWD|PS1)$`)
)

// condaFile reads a file for conda, which may name some for pip.
func (r *reader) condaFile(name string) error {
	text, err := r.text(name)
	if err != nil {
		return err
	}
	r.note("conda", text)
	for _, m := range condaPip.FindAllSubmatch(text, -1) {
		if err := r.requirements(path.Join(path.Dir(name), string(m[1])), false); err != nil {
			return err
		}
	}
	return nil
}

// condaLines are the packages of such a file as pip would name them, with Python among them.
// Where conda has a name of its own, no interpreter has that.
func condaLines(text []byte) (lines []string, err error) {
	var file struct{ Dependencies []any }
	if err := yaml.Unmarshal(text, &file); err != nil {
		return nil, err
	}
	for _, entry := range file.Dependencies {
		more, _ := entry.(map[string]any)
		forPip, _ := more["pip"].([]any)
		for _, line := range forPip {
			if line, _ := line.(string); line != "" && !strings.ContainsAny(line[:1], "-.") {
				lines = append(lines, line)
			}
		}
		spec, _ := entry.(string)
		switch m := condaPackage.FindStringSubmatch(spec); {
		case m == nil, m[1] == "pip":
		case m[2] != "":
			lines = append(lines, m[1]+"=="+m[2]+".*")
		default:
			lines = append(lines, m[1]+m[3])
		}
	}
	return lines, nil
}

// hasConda reports whether the interpreter that a task would find has all that a file for conda lists.
func (e *Environments) hasConda(ctx context.Context, p *plan, r *reader) bool {
	text, _ := r.text(p.conda) // it has been read
	lines, err := condaLines(text)
	if err != nil {
		return false
	}
	python, usable, err := e.interpreter(ctx, p.want)
	if err != nil || !usable {
		return false
	}
	said, err := e.asked.ask(ctx, python, question{Lines: append(lines, r.lines...), Check: true})
	return err == nil && said.Lacks == ""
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
	if m.tests && m.run(ctx, m.dir, nil, m.python3(), "-c", asksPytest) != nil {
		return m.run(ctx, m.dir, nil, m.python3(), "-m", "pip", "install", "pytest")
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
