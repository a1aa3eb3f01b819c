package runner

import (
	"context"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/runner/suite"
	"github.com/labmesh/labmesh/worker"
)

// The paths by which tests know their project at home lead to its copy here.

// searched has programs search directories of the work directory too, as the task says by [labmesh.SearchVariable].
func searched(a worker.Attempt, env []string) []string {
	for _, name := range labmesh.SearchPaths() {
		asked := a.Task.Spec.Env[labmesh.SearchVariable+name]
		if asked == "" {
			continue
		}
		at := slices.IndexFunc(env, func(v string) bool { return strings.HasPrefix(v, name+"=") })
		if at < 0 {
			at, env = len(env), append(env, name+"=")
		}
		var list []string
		for dir := range strings.SplitSeq(asked, ":") {
			if dir == labmesh.SearchRest {
				list = append(list, filepath.SplitList(env[at][len(name)+1:])...)
			} else {
				list = append(list, filepath.Join(a.Work(), dir))
			}
		}
		env[at] = name + "=" + strings.Join(list, string(filepath.ListSeparator))
	}
	return env
}

var (
	plainPath      = regexp.MustCompile(`^[\w./+@-]+$`)                                                       // it can stand anywhere in a line for a shell
	coverageReport = regexp.MustCompile(`^(--cov-report=)?(xml|html|json|lcov|annotate|markdown(-append)?):`) // it is written at home
	beforePath     = regexp.MustCompile(`(^|[^\w.-]|-[IL])$`)
	restOfPath     = regexp.MustCompile(`^(/[^\s"':,;]*)?([\s"':,;]|$)`)
)

// moved is text with the paths below one directory in another, where that has them. What a test writes there would be lost.
func moved(text, from, to string) string {
	has := func(rest string) bool { _, err := os.Lstat(to + rest); return err == nil }
	parts := strings.Split(text, from)
	var out strings.Builder
	out.WriteString(parts[0])
	for i, after := range parts[1:] {
		if m := restOfPath.FindStringSubmatch(after); m != nil && beforePath.MatchString(parts[i]) && (has(m[1]) || has(after)) {
			out.WriteString(to + after)
		} else {
			out.WriteString(from + after)
		}
	}
	return out.String()
}

// fromHome has the arguments and variables of a chunk name the work directory where they name [labmesh.HomeVariable], unless this
// machine has that too: it may hold what was not sent, or be where results are to go.
func fromHome(a worker.Attempt, conf suite.Config) (worker.Attempt, suite.Config) {
	home := a.Task.Spec.Env[labmesh.HomeVariable]
	if _, err := os.ReadDir(home); err == nil || !filepath.IsAbs(home) {
		return a, conf
	}
	move := func(text string) string { return moved(text, home, a.Work()) }
	for i, arg := range conf.Args {
		if !coverageReport.MatchString(arg) {
			conf.Args[i] = move(arg)
		}
	}
	for i, word := range conf.Command {
		if plainPath.MatchString(a.Work()) || !strings.ContainsAny(word, " \t\n") {
			conf.Command[i] = move(word)
		}
	}
	spec := *a.Task.Spec
	spec.Env = maps.Clone(spec.Env)
	for name, value := range spec.Env {
		if name != "VIRTUAL_ENV" {
			spec.Env[name] = move(value)
		}
	}
	a.Task.Spec = &spec
	return a, conf
}

// refreshMax is how long git may take to read the files of a work directory.
const refreshMax = time.Minute

// refreshIndex tells a repository that came along the times of its files here: git diff-index would call them all changed.
// It is a program of the attempt, since the configuration of a repository can name others.
func (l *launcher) refreshIndex(ctx context.Context, a worker.Attempt) {
	if _, err := os.Lstat(filepath.Join(a.Work(), ".git", "index")); err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, refreshMax)
	defer cancel()
	_, _ = l.Launch(ctx, a, worker.Program{Name: "git", Args: []string{"--git-dir=.git", "update-index", "-q", "--refresh"}, Stdout: io.Discard}) // most commands do without
}
