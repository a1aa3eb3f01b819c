package suite

import (
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/junit"
)

// CollectError is a file whose cases could not be collected. Without a file it is of the whole suite.
type CollectError struct {
	File    string `json:"file"`
	Message string `json:"message"`
}

// How it reads that a machine lacks a module, a library, a file, a free port or lock, memory, a device, a platform, a plugin, or a newer Python, pytest or Go.
var (
	lack = regexp.MustCompile(`\b(Import|(Module|Package|File)NotFound|Syntax)Error:|cannot open shared object|Address already in use|unrecognized arguments|Missing required plugins|` +
		`(BlockingIO|Memory)Error\b|[Dd]evice or resource busy|could not be acquired|ould not (exclusively|set) lock|nable to lock file|` +
		`ERROR: (not found:|found no collectors)|build constraints exclude|there is no such test in|requires go >=|` +
		`'minversion' requires|Unknown config option|Unknown pytest\.mark\.|not found in .markers. configuration|PluginValidationError|invalid module name|module 'pytest' has no attribute|` +
		`TypeError: ('(type|ABCMeta)' object is not subscriptable|unsupported operand type\(s\) for \|: '(type|[\w.]*GenericAlias)')`)
	noDevice = regexp.MustCompile(`(?i)cuda|gpu|nvidia|nvml|rocm|\bmps\b|device|driver`)
	noModule = regexp.MustCompile(`No module named '((\w+)[\w.]*)`)
	noName   = regexp.MustCompile(`cannot import name '(\w+)' from (?:partially initialized module )?'((\w+)[\w.]*)`)
	noFile   = regexp.MustCompile(`^FileNotFoundError: .*: '([^/'][^']*)'$`) // by a relative path
	// badLibrary is the place of a SyntaxError in what is installed. The frames of a traceback also name a function.
	badLibrary = regexp.MustCompile(`File "[^"]*-packages/[^"]*", line \d+\n`)
)

// WeighErrors sorts the errors in the lists of some workers. One is excused where another worker has done better; the others
// stand, those of a file from one worker.
func WeighErrors(lists []List) (stand []CollectError, excused map[labmesh.WorkerID][]CollectError) {
	excused = map[labmesh.WorkerID][]CollectError{}
	said := map[string]labmesh.WorkerID{}
	for _, l := range lists {
		for _, e := range l.Errors {
			minor := pythonWanted(e.Message) // what is wrong with the file, a worker with that version says
			if slices.ContainsFunc(lists, func(other List) bool { return minor > 0 && other.Python() >= minor || other.excuses(e, &l) }) {
				excused[l.By] = append(excused[l.By], e)
			} else if by, known := said[e.File]; !known || by == l.By {
				stand, said[e.File] = append(stand, e), l.By
			}
		}
	}
	return stand, excused
}

// excuses reports whether a worker has collected what another could not for lack of something. Any other error may be a fault
// that shows there alone. To skip a file is no better than to fail further down in it, unless the other lacks a module that this one has.
func (l *List) excuses(e CollectError, of *List) bool {
	if l.Fails(e.File) { // first: it is often so of all files on all workers, and the patterns take long
		return false
	}
	lacks := lack.MatchString(e.Message) || e.Unbuilt() && goLack.MatchString(e.Message) ||
		beyond(l.Devices, of.Devices) && noDevice.MatchString(junit.Reason(e.Message)) || l.hasProgram(e, of)
	if !lacks {
		return false
	}
	if m := noModule.FindStringSubmatch(e.Message); m != nil && len(of.Has) > 0 && len(l.Has) > 0 {
		if top := strings.ToLower(m[2]); !slices.Contains(of.Has, top) {
			return slices.Contains(l.Has, top) || slices.Contains(l.Has, strings.ToLower(m[1])) // else it has not come to that import
		}
	}
	if slices.ContainsFunc(l.Cases, func(c Case) bool { return c.File == e.File && c.skippedFile() }) {
		return false // its cases there are those of a linter, which imports nothing
	}
	if l.evades(e, of) {
		return false
	}
	below := func(file string) bool { return within(file, e.File) }
	has := func(skipped bool) bool {
		return slices.ContainsFunc(l.Cases, func(c Case) bool { return (c.Skipped != "") == skipped && below(c.File) })
	}
	return has(false) || !has(true) && slices.ContainsFunc(l.Files, below)
}

// hasProgram reports whether an error names a program of the project that a worker has, and the one with the error has not.
func (l *List) hasProgram(e CollectError, of *List) bool {
	reason := junit.Reason(e.Message)
	name, _ := lacked(reason, e.Message)
	named := append(wordsOf(reason), name)
	return len(of.Has) > 0 && slices.ContainsFunc(l.Programs, func(program string) bool {
		return !slices.Contains(of.Programs, program) && slices.Contains(named, strings.TrimPrefix(program, Twice))
	})
}

// evades reports whether a worker seems to be without the error of another only since it has not come that far: a project may import
// some of its code only where there is a module or a device for it.
func (l *List) evades(e CollectError, of *List) bool {
	reason, newer := junit.Reason(e.Message), l.Python() > of.Python()
	if strings.HasPrefix(reason, "SyntaxError") {
		return l.Python() > 0 && !newer && !badLibrary.MatchString(e.Message)
	}
	if !of.hasMore(l) {
		return false
	}
	has := func(name string) bool { return slices.Contains(l.Has, strings.ToLower(name)) }
	otherVersion := func(library string) bool {
		ofProject := !slices.Contains(of.Imports, strings.ToLower(library)) && !strings.Contains(e.Message, "-packages/")
		return has(library) && (!ofProject || newer)
	}
	if m := noFile.FindStringSubmatch(reason); m != nil {
		return !has(m[1]) // a program
	}
	if m := noModule.FindStringSubmatch(reason); m != nil {
		return !has(m[1]) && !otherVersion(m[2])
	}
	m := noName.FindStringSubmatch(reason)
	return m != nil && !has(m[2]+"."+m[1]) && !otherVersion(m[3]) && !l.hasMore(of) // else that may define the name
}

// hasMore reports whether a worker has a device, or a module that the project imports, which another lacks.
func (l *List) hasMore(than *List) bool {
	return len(than.Has) > 0 && (beyond(l.Devices, than.Devices) || beyond(l.Imports, than.Imports))
}

// Fails reports whether a worker could not collect a file, or what holds it.
func (l *List) Fails(file string) bool {
	return slices.ContainsFunc(l.Errors, func(e CollectError) bool { return within(file, e.File) })
}

// within reports whether a file is at a path or below it; "" is the whole suite. A Go package, ./dir, is without those below it.
func within(file, at string) bool {
	rest, ok := strings.CutPrefix(file, at)
	return at == "" || ok && (rest == "" || rest[0] == '/' && !strings.HasPrefix(file, "./"))
}
