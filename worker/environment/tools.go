package environment

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/output"
	"github.com/labmesh/labmesh/process"
	"github.com/labmesh/labmesh/worker"
)

// tools finds programs that install something.
type tools struct{ environ []string }

// find is the path of a program, "" where there is none.
func (t tools) find(name string) string {
	for _, v := range t.environ {
		path, ok := strings.CutPrefix(v, "PATH=")
		if !ok {
			continue
		}
		for _, dir := range filepath.SplitList(path) {
			file := filepath.Join(dir, name)
			if info, err := os.Stat(file); filepath.IsAbs(dir) && err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0 {
				return file
			}
		}
	}
	return ""
}

// conda is the program that makes environments of conda; "" where there is none.
func (t tools) conda() string {
	for _, name := range []string{"micromamba", "mamba", "conda"} {
		if path := t.find(name); path != "" {
			return path
		}
	}
	return ""
}

// value is that of a variable.
func (t tools) value(name string) string {
	for _, v := range t.environ {
		if value, ok := strings.CutPrefix(v, name+"="); ok {
			return value
		}
	}
	return ""
}

// ofTools matches variables by which people tell tools where packages are, and what else to mind.
var ofTools = regexp.MustCompile(`^(PIP|UV|CONDA|MAMBA|NPM_CONFIG|npm_config|CARGO)_`)

var (
	// ofBuilds matches those that shape what a line builds.
	ofBuilds = regexp.MustCompile(`^(CC|CXX|FC|(C|CXX|CPP|F|LD|MAKE|RUST|GO)FLAGS|LDLIBS|(CGO|CMAKE|SKBUILD)_\w+)$`)
	// ofPlace matches those that are the machine's for a line, also where it reads them.
	ofPlace = regexp.MustCompile(`^(PATH|PYTHONPATH|VIRTUAL_ENV|HOME|PWD|TMPDIR)$`)
	inLine  = regexp.MustCompile(`\$\{?(\w+)`)
)

// usual is how tools are told not to ask, and not to wait for long for an index that cannot be reached. What the
// machine or the task says goes before it.
var usual = []string{"PIP_RETRIES=1", "PIP_NO_INPUT=1", "PIP_DISABLE_PIP_VERSION_CHECK=1", "PIP_ROOT_USER_ACTION=ignore", "PIP_PROGRESS_BAR=off", "UV_HTTP_RETRIES=1", "UV_NO_PROGRESS=1", "CONDA_ALWAYS_YES=true", "MAMBA_ALWAYS_YES=true"}

// told are the variables of a task that decide what is installed for it.
func told(a worker.Attempt) (list []string) {
	line := ""
	if e := a.Task.Spec.Environment; e != nil {
		line = e.Setup
	}
	read := inLine.FindAllStringSubmatch(line, -1)
	for name, value := range a.Task.Spec.Env {
		named := slices.ContainsFunc(read, func(m []string) bool { return m[1] == name }) && !ofPlace.MatchString(name)
		if ofTools.MatchString(name) || line != "" && ofBuilds.MatchString(name) || named {
			list = append(list, name+"="+value)
		}
	}
	slices.Sort(list)
	return list
}

// shell runs programs that install something for an attempt.
type shell struct {
	e   *Environments
	a   worker.Attempt
	env []string
}

func (e *Environments) shellOf(a worker.Attempt) *shell {
	env := slices.Concat(usual, e.cfg.Environ, told(a))
	for name, value := range a.Secrets {
		env = append(env, name+"="+value)
	}
	return &shell{e, a, append(env, "PIP_USER=0", "TMPDIR="+a.TMPDIR())}
}

// run runs a program in dir. Its error has the end of what it said.
func (s *shell) run(ctx context.Context, dir string, more []string, args ...string) error {
	return s.runInto(ctx, &tail{}, dir, more, args)
}

// runInto is run for one who reads what the program said.
func (s *shell) runInto(ctx context.Context, said *tail, dir string, more, args []string) error {
	out := output.New(filepath.Join(s.e.cfg.Dir, ".output")) // which nothing is written to
	defer out.Close()
	exit, err := s.e.cfg.Host.Run(ctx, process.Command{
		Path: "/bin/sh", Args: append([]string{"sh", "-c", `exec "$@" 2>&1`, "sh"}, args...), Dir: dir, Env: last(slices.Concat(s.env, more)), Output: out, Stdout: said,
	})
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		return err
	case exit.Code != 0 || exit.Signal != 0:
		program := filepath.Base(args[0])
		if i := slices.Index(args, "-m"); i > 0 && i+1 < len(args) {
			program = args[i+1]
		}
		f := &failure{program: program, code: exit.Code, said: said.lines(), oom: exit.OOM}
		hide := output.NewRedactor(s.a.Secrets) // other attempts are told of it too
		for i, line := range f.said {
			f.said[i] = hide.String(line)
		}
		return f
	}
	return nil
}

// last is env with each variable once, as it was set last.
func last(env []string) (out []string) {
	at := map[string]int{}
	for _, v := range env {
		name, _, _ := strings.Cut(v, "=")
		if i, ok := at[name]; ok {
			out[i] = v
			continue
		}
		at[name] = len(out)
		out = append(out, v)
	}
	return out
}

// Limits on what is kept of what a tool says.
const (
	tailMax   = 64 << 10
	toldLines = 20
	shortMax  = 600 // bytes, in an error
)

// tail keeps the end of what is written to it.
type tail struct{ text []byte }

func (t *tail) Write(p []byte) (int, error) {
	if t.text = append(t.text, p...); len(t.text) > 2*tailMax {
		t.text = slices.Clone(t.text[len(t.text)-tailMax:])
	}
	return len(p), nil
}

// ownLine matches where pip found a line that it was given in a file of ours.
var ownLine = regexp.MustCompile(` \(from line \d+ of [^)]*/tmp/` + packageName + `\)`)

func (t *tail) lines() (out []string) {
	for line := range strings.Lines(strings.ReplaceAll(string(t.text), "\r", "\n")) {
		if line = strings.TrimRight(ownLine.ReplaceAllString(line, ""), " \t\n"); line != "" {
			out = append(out, strings.ToValidUTF8(line, "?"))
		}
	}
	return out
}

// failure is a tool that could not install something.
type failure struct {
	program string
	code    int
	said    []string
	oom     bool
}

var (
	obvious  = regexp.MustCompile(`Could not find a version that satisfies|subprocess-exited-with-error|did not run successfully|See above for output|lines of output\]|^ERROR: Exception:$`) // which pip says again, or tell nothing
	telling  = regexp.MustCompile(`(?i)^\s*(error|fatal|npm err|\S*Error:|×|╰|❌|critical)|^(?-i:([a-z_]\w*\.)+[A-Z]\w*): `)
	noNet    = regexp.MustCompile(`(?i)name resolution|name or service not known|network is unreachable|no route to host|connection (refused|reset|timed out|aborted)|connect(ion)? ?(timeout|error)|NewConnectionError|read timed out|ProxyError|dns error|CondaHTTPError|ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ETIMEDOUT|getaddrinfo|could not resolve host`)
	noSpace  = regexp.MustCompile(`(?i)no space left on device|disk quota exceeded|ENOSPC`)
	pipFound = regexp.MustCompile(`\(from versions: [^)]*\d`)
)

func (f *failure) Error() string {
	var lines []string
	for i, line := range f.said {
		if telling.MatchString(line) && !obvious.MatchString(line) {
			if strings.HasSuffix(line, ":") && i+1 < len(f.said) && !telling.MatchString(f.said[i+1]) {
				line += " " + strings.TrimSpace(f.said[i+1])
			}
			lines = append(lines, strings.TrimPrefix(strings.TrimSpace(line), "ERROR: "))
		}
	}
	if len(lines) == 0 {
		lines = f.said[max(len(f.said)-3, 0):]
	}
	text := strings.Join(lines[max(len(lines)-3, 0):], "; ")
	if len(text) > shortMax {
		text = strings.ToValidUTF8(text[:shortMax], "") + " …"
	}
	if f.oom {
		text += " (memory ran out)"
	}
	return f.program + ": " + text
}

// offline reports whether the tool could not reach where the packages are, and did not find others there.
func (f *failure) offline() bool {
	text := strings.Join(f.said, "\n")
	return noNet.MatchString(text) && !pipFound.MatchString(text)
}

// blame says whose fault it is that what w names was not installed.
func blame(w *want, err error) error {
	var f *failure
	if !errors.As(err, &f) {
		return err
	}
	cause, why := labmesh.CauseEnvironment, f.Error()
	switch {
	case noSpace.MatchString(strings.Join(f.said, "\n")):
		cause = labmesh.CauseDisk
	case f.offline():
		cause, why = labmesh.CauseBundle, "this machine cannot reach where packages come from"
	}
	message := fmt.Sprintf("%s not installed: %s", w.names(), why)
	if f.program == setupName {
		message = strings.TrimSuffix(fmt.Sprintf("%.80s ended with exit code %d: %s", w.setup, f.code, strings.TrimPrefix(why, setupName+": ")), ": ")
	}
	return &refusal{worker.InstallError{Cause: cause, Message: message}, f}
}

// refusal is why something was not installed, with what the tool said.
type refusal struct {
	worker.InstallError
	tool *failure
}

func (r *refusal) Unwrap() error { return &r.InstallError }

// say tells the people who read what a prints.
func say(a worker.Attempt, format string, args ...any) {
	a.Output.Write(output.Stderr, fmt.Appendf(nil, "[labmesh: "+format+"]\n", args...))
}

func firstLine(err error) string {
	text, _, _ := strings.Cut(err.Error(), "\n")
	return text
}
