package suite

import (
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
)

var (
	// goLack is how Go says that a machine lacks modules, a newer Go, a platform, a C compiler, or room.
	goLack = regexp.MustCompile(`module lookup disabled|\.(zip|mod|info)"?: |requires go >=|toolchain not available|build constraints exclude|is not supported on|` +
		`requires cgo|C compiler|no space left on device`)
	// cLack is a header or a library that is missing.
	cLack = regexp.MustCompile(`\.h(pp)?(: No such file|' file not found)|pkg-config|cannot find -l`)
	// notThere has the name of a module or a program.
	notThere = regexp.MustCompile(`No module named '(\w+)|No such file or directory: '([\w.+-]+)'|([\w.+-]+)(?:\\?": executable file|: command|:) not found`)
	noGPU    = regexp.MustCompile(`(?i)not compiled with CUDA|no NVIDIA driver|no CUDA[ -](GPUs|capable device)|invalid device ordinal`)
)

// unbuilt reports whether Go says that it cannot build or start a package for what the machine lacks. That may be the project's fault all
// the same: only to try another machine tells.
func unbuilt(message string) bool {
	message = strings.TrimSpace(message)
	ofGo := strings.HasSuffix(message, "[build failed]") || strings.HasPrefix(message, "go test ")
	return ofGo && (goLack.MatchString(message) || cLack.MatchString(message)) || strings.Contains(message, ".test: error while loading shared libraries")
}

// want is what a run has failed for. It is zero where that is nothing which another machine may have.
type want struct {
	build bool
	c     bool // for that, a library of C
	gpu   bool
	name  string // as in [List.Has]
}

// wantOf reads that from its reason. An error that led to another one does not count: the fault may be in the code that does without.
func wantOf(r Run) want {
	switch {
	case r.Verdict != labmesh.TestFailed && r.Verdict != labmesh.TestError, tornDown(r):
		return want{}
	case r.Verdict == labmesh.TestError && unbuilt(r.Message):
		return want{build: true, c: !goLack.MatchString(r.Message)}
	}
	reason := junit.Reason(r.Message)
	if m := notThere.FindStringSubmatch(reason); m != nil {
		return want{name: strings.ToLower(strings.Join(m[1:], ""))}
	}
	return want{gpu: noGPU.MatchString(reason)}
}

// supplies reports whether a machine may have what was wanted on another. Where Go leaves out the sources that need a library, to
// build the rest would prove nothing.
func (m *machine) supplies(other *machine, w want) bool {
	if w.c {
		return m.platform() == other.platform() && (m.has["gcc"] || m.has["clang"])
	}
	return w.build || w.gpu && beyond(m.traits, other.traits) || len(other.has) > 0 && m.has[w.name] && !other.has[w.name]
}

// Rebuilds reports whether a worker has the last word on a Go package that another could not build.
func (l *List) Rebuilds(e CollectError, of *List) bool {
	m := machine{traits: []string{l.Platform}, has: setOf(l.Has)}
	return e.Unbuilt() && m.supplies(&machine{traits: []string{of.Platform}}, want{build: true, c: !goLack.MatchString(e.Message)})
}

// Unbuilt reports whether a Go package, or all of them, may build on another worker.
func (e CollectError) Unbuilt() bool {
	return unbuilt(e.Message) || strings.Contains(e.Message, "go could not list the packages") && goLack.MatchString(e.Message)
}

// movable reports whether a run may say more of its machine than of its test.
func movable(r Run) bool { return r.Verdict == labmesh.TestSkipped || wantOf(r) != want{} }

// Lacks reports whether each run of the case was skipped, or has failed for what another worker may have.
func (r Result) Lacks() bool {
	return len(r.Runs) > 0 && !slices.ContainsFunc(r.Runs, func(run Run) bool { return !movable(run) })
}
