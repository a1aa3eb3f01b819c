package suite

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
)

var (
	// goLack is how Go says that a machine lacks modules, a newer Go, a platform, a C compiler, or room.
	goLack = regexp.MustCompile(`module lookup disabled|\.(zip|mod|info)"?: |requires go >=|toolchain not available|build constraints exclude|is not supported on|` +
		`requires cgo|C compiler|no space left on device|module requires Go|invalid go version|unknown (directive|block type): (tool|godebug)|is not in (GOROOT|std) `)
	// oldPython has the minor version that the project requires, where the worker has an older one.
	oldPython = regexp.MustCompile(`\n--- this worker has Python 3\.\d+, and the project requires 3\.(\d+) ---`)
	// noMemory has the words for a GPU, where it was that.
	noMemory = regexp.MustCompile(`\n--- (the GPU of )?this worker ran out of memory ---`)
	// notKnown has options and marks that the suite uses.
	notKnown = regexp.MustCompile(`\n--- pytest on this worker does not know: (.*) ---`)
	// cLack is a header or a library that is missing.
	cLack = regexp.MustCompile(`\.h(pp)?(: No such file|' file not found)|pkg-config|cannot find -l`)
	// notThere has the name of a module or a program.
	notThere = regexp.MustCompile(`No module named '([\w.]+)|No such file or directory: (?:PosixPath\(|b)?'([\w.+-]+)'|([\w.+-]+)(?:\\?": executable file|: command|:) not found|` +
		`No package metadata was found for ([\w.-]+)`)
	// childLacks has a module that a Python which the test has started did not find.
	childLacks = regexp.MustCompile(`ModuleNotFoundError: No module named \\?'([\w.]+)`)
	// noExtra is how a library says in its own words that it needs one.
	noExtra = regexp.MustCompile(`^(Import|ModuleNotFound)Error: .*(?i:\b(install(ed)?|require[sd]|missing|not available))( |\.?$)|^[\w.]+: .*(?i:(pip|conda|please) install |is not installed)`)
	// noCommand is the status with which a shell says that there is no such program; os.system has it in another byte.
	noCommand = regexp.MustCompile(`(?i)(status|code|exited with)[:=]? ?127\b|\b(127|32512) [=!]= 0\b|\b0 [=!]= (127|32512)\b`)
	// shellLacks has that program, in what a shell, env or make has printed.
	shellLacks = regexp.MustCompile(`: ([\w.+-]+): (?:command )?not found|\b(?:env|make(?:\[\d+\])?): \\?['‘]?([\w.+-]+)\\?['’]?: No such file`)
	// whichLacks has a program that was looked for by a statement which has failed, as pytest and unittest show one.
	whichLacks = regexp.MustCompile(`(?:\n>|\n  File .*\n|: in \S+\n) .*\bwhich\(['"]([\w.+-]+)['"]|None = <function which at \w+>\('([\w.+-]+)'`)
	// noFind is how code says in its own words that it has not found something, and ofProgram that it means a program.
	noFind    = regexp.MustCompile(`(?i)not ?(be )?found|\bno [\w.+-]+ (was )?found|(not|n't|unable to) (find|locate)|\b(not|n't) (in|on) \$?PATH`)
	ofProgram = regexp.MustCompile(`(?i:executable|command|program|binary|\b(in|on) (the |your |system )*path\.?$)|\bPATH\b`)
	// helps are those of them without which a sound test fails. Others, such as timeout, excuse nothing.
	helps = regexp.MustCompile(`^(option (env|env_files|pythonpath|python_paths|django_settings_module|reruns)|mark (flaky|forked|freeze_time|django_db|vcr))$`)
	// noPlugin is how pytest fails or skips a test for which it lacks a plugin, or is too old.
	noPlugin = regexp.MustCompile(`^fixture '\w+' not found|async def function|^Unknown config option|^AttributeError: module 'pytest' has no attribute`)
	noGPU    = regexp.MustCompile(`(?i)not compiled with CUDA|no NVIDIA driver|no CUDA[ -](GPUs|capable device)|invalid device ordinal`)
)

// noPath is how Python refuses to start a program that shutil.which has not found.
const noPath = "os.PathLike object, not NoneType"

// unbuilt reports whether Go says that it cannot build or start a package for what the machine lacks. That may be the project's fault all
// the same: only to try another machine tells.
func unbuilt(message string) bool {
	message = strings.TrimSpace(message)
	ofGo := strings.HasSuffix(message, "[build failed]") || strings.HasPrefix(message, "go test ")
	return ofGo && (goLack.MatchString(message) || cLack.MatchString(message)) || strings.Contains(message, ".test: error while loading shared libraries")
}

// want is what a run has failed for. It is zero where that is nothing which another machine may have.
type want struct {
	build  bool
	c      bool // for that, a library of C
	gpu    bool
	memory bool   // with gpu, of that
	plugin bool   // of pytest
	data   bool   // see [namesData]
	name   string // as in [List.Has]
	top    string // the package of that, where it is a module
	extra  string // the reason, where that asks to install something, or for some program
	absent string // the reason, where that says only that something was not found

	// What the project asks for and the worker lacks. It need not be why the run has failed.
	python  int    // at least this minor version
	unknown string // a program; or options and marks, each before ", "
}

// wanted keeps that for a run with this message. It takes long to read, and each worker is weighed against each earlier run of a case.
type wanted struct {
	want
	message string
}

// wantOf reads that from its reason. An error that led to another one does not count: the fault may be in the code that does without.
func wantOf(r Run) want {
	if r.wanted != nil && r.wanted.message == r.Message {
		return r.wanted.want
	}
	switch starved := noMemory.FindStringSubmatch(r.Message); {
	case !r.Verdict.Bad(), junit.SharedTearDown(r.Message) != "": // what tests share may check them all as it ends
		return want{}
	case starved != nil:
		return want{memory: true, gpu: starved[1] != ""}
	case r.Verdict == labmesh.TestTimeout, r.Verdict == labmesh.TestCrashed && r.Framework != "go": // Go crashes by panic(err) and log.Fatal
		return want{}
	case r.Verdict == labmesh.TestError && unbuilt(r.Message):
		return want{build: true, c: !goLack.MatchString(r.Message)}
	}
	reason := junit.Reason(r.Message)
	w := want{python: pythonWanted(r.Message), gpu: noGPU.MatchString(reason), plugin: noPlugin.MatchString(reason)}
	w.data = lacksData(r, reason)
	switch w.name, w.top = lacked(reason, r.Message); {
	case w.name != "":
	case noCommand.MatchString(reason), strings.HasSuffix(reason, noPath) && strings.Contains(r.Message, "subprocess."):
		w.extra = reason
	case strings.HasPrefix(reason, "AssertionError") || strings.HasPrefix(reason, "assert "): // it may test such a message
	case noExtra.MatchString(reason), noFind.MatchString(reason) && ofProgram.MatchString(reason):
		w.extra = reason
	case noFind.MatchString(reason):
		w.absent = reason
	}
	for _, m := range notKnown.FindAllStringSubmatch(r.Message, -1) {
		for name := range strings.SplitSeq(strings.ToLower(m[1]), ", ") {
			if helps.MatchString(name) {
				w.unknown += name + ", "
			}
		}
	}
	return w
}

// lacked is the module or program for which a failure is, where it names one, and the package of a module.
func lacked(reason, message string) (name, top string) {
	m := notThere.FindStringSubmatch(reason)
	ofChild := strings.Contains(reason, "CalledProcessError") || strings.Contains(message, " = CompletedProcess(") || noCommand.MatchString(reason)
	if m == nil && ofChild {
		m = childLacks.FindStringSubmatch(message)
	}
	if m != nil {
		top, _, _ = strings.Cut(strings.ToLower(m[1]), ".")
	} else if ofChild {
		m = shellLacks.FindStringSubmatch(message)
	}
	if m == nil && strings.Contains(message, "which") {
		m = whichLacks.FindStringSubmatch(message)
	}
	if m == nil {
		return "", ""
	}
	if name = strings.ToLower(strings.Join(m[1:], "")); strings.HasPrefix(m[0], "No package") {
		name = strings.NewReplacer("-", "_", ".", "_").Replace(name) // as its directory is called
	}
	return name, top
}

// pythonWanted is the minor version that a failure says the project requires, and its worker lacks; else 0.
func pythonWanted(message string) (minor int) {
	if m := oldPython.FindStringSubmatch(message); m != nil {
		minor, _ = strconv.Atoi(m[1]) // they are digits
	}
	return minor
}

// Python is the minor version of the interpreter that has made a list; 0 where that is not known.
func (l *List) Python() (minor int) {
	if len(l.Has) > 0 {
		_, _ = fmt.Sscanf(l.Has[0], "python 3.%d", &minor) // other names leave it 0
	}
	return minor
}

// supplies reports whether a machine may have what was wanted on another. Where Go leaves out the sources that need a library, to
// build the rest would prove nothing.
func (m *machine) supplies(other *machine, w want) bool {
	more := func(name string) bool { return name != "" && len(other.has) > 0 && m.alone(other, name) }
	switch {
	case w.c:
		return m.platform() == other.platform() && (m.has["gcc"] || m.has["clang"])
	case w.memory && w.gpu:
		return larger(m.memory.Device, other.memory.Device)
	case w.memory:
		return larger(m.memory.Host, other.memory.Host)
	case w.extra != "" && len(other.has) > 0 && (m.offersMore(other) || m.hasWord(other, w.extra)):
		return true
	case slices.ContainsFunc(wordsOf(w.absent), func(name string) bool { return more(name) && slices.Contains(m.uses, name) }):
		return true // not by any word: "file not found" does not mean that program
	}
	suits := w.python > 0 && m.python >= w.python || slices.ContainsFunc(strings.Split(w.unknown, ", "), more)
	return w.build || w.data && m.host != other.host || w.gpu && beyond(m.traits, other.traits) || w.plugin && m.plugsMore(other) || more(w.name) || more(w.top) ||
		suits && !beyond(other.traits, m.traits) // else the fault may be in code for a device or platform
}

// unstarted are those of some programs that a machine may lack, where a run has failed there or left something undone.
// Code often drops the error that would name one.
func (m *machine) unstarted(r Run, programs []string) (wants []want) {
	if r.undone == "" && r.Verdict != labmesh.TestFailed && r.Verdict != labmesh.TestError || junit.SharedTearDown(r.Message) != "" {
		return nil
	}
	for _, name := range programs {
		if !m.has[name] {
			wants = append(wants, want{unknown: name})
		}
	}
	return wants
}

// makesUp reports whether it may have anything for which a run has failed on another.
func (m *machine) makesUp(other *machine, r Run) bool {
	return m.supplies(other, wantOf(r)) || slices.ContainsFunc(r.within, func(w want) bool { return m.supplies(other, w) })
}

// larger reports whether one memory is worth a try where another ran out. Machines that are alike differ by a few percent.
func larger(gb, than float64) bool { return than > 0 && gb >= 1.25*than }

// plugins are those of pytest in a list, and its own version.
func (l *List) plugins() []string {
	return slices.DeleteFunc(slices.Clone(l.Has), func(name string) bool { return !strings.HasPrefix(name, "plugin ") })
}

// plugsMore reports whether a machine has a plugin that another is known to lack, or another pytest.
func (m *machine) plugsMore(other *machine) bool {
	return len(other.plugins) > 0 && beyond(m.plugins, other.plugins)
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
func movable(r Run) bool {
	return r.Verdict == labmesh.TestSkipped || r.undone != "" || len(r.within) > 0 || wantOf(r) != want{}
}

// Lacks reports whether each run of the case was skipped, also in part, or has failed for what another worker may have.
func (r Result) Lacks() bool {
	return len(r.Runs) > 0 && !slices.ContainsFunc(r.Runs, func(run Run) bool { return !movable(run) })
}

// Ignores are the options and marks of the suite that pytest on this worker does not know, and on another one does.
func (l *List) Ignores(others []List) (names []string) {
	for _, has := range l.Has {
		if name, ok := strings.CutPrefix(has, "unknown "); ok && slices.ContainsFunc(others, func(o List) bool { return slices.Contains(o.Has, name) }) {
			names = append(names, name)
		}
	}
	return names
}
