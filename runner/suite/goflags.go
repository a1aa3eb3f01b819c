package suite

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Flags of go test whose value may be the next argument. Those for the test programs may also be written -test.NAME.
var goValued = strings.Fields(`C asmflags bench benchtime blockprofile blockprofilerate buildmode compiler count covermode coverpkg coverprofile
	cpu cpuprofile exec fuzz fuzzminimizetime fuzztime gccgoflags gcflags installsuffix ldflags list memprofile memprofilerate mod modfile
	mutexprofile mutexprofilefraction o outputdir overlay p parallel pgo pkgdir run shuffle skip tags timeout toolexec trace vet`)

// goSwitches are those without a value.
var goSwitches = strings.Fields("a artifacts asan benchmem buildvcs c cover failfast fullpath json linkshared modcacherw msan n race short trimpath v work x")

// goSelects are those that decide which packages and test files there are.
var goSelects = strings.Fields("asan compiler installsuffix mod modfile msan overlay race tags")

// goElsewhere are those that a suite cannot honour, with what can.
var goElsewhere = map[string]string{
	"C":    "name the directory among the paths",
	"n":    "it runs nothing; `labmesh run --bundle . -- go test -n ./...` does that on a worker",
	"c":    "it builds programs and runs no tests; `labmesh run --bundle . --artifact '*.test' -- go test -c ./PACKAGE` brings them back",
	"o":    "it keeps the test program; `labmesh run --bundle . --artifact '*.test' -- go test -c ./PACKAGE` brings it back",
	"list": "it runs no tests; `labmesh run --bundle . -- go test -list=. ./...` lists them",
	"bench": "benchmarks want a machine for themselves and none of their numbers would be seen here; " +
		"`labmesh run --bundle . --exclusive -- go test -run='^$' -bench=. ./...` shows them",
	"fuzz": "it goes on until it finds something; `labmesh run --bundle . --artifact '**/testdata/fuzz/**' -- go test -fuzz=NAME ./PACKAGE` does that, and brings back what it finds",
}

// goProfiles are flags that have a test program write a file which nobody would bring back.
var goProfiles = strings.Fields("blockprofile cpuprofile memprofile mutexprofile trace")

// goFlags are the arguments for go test, taken apart.
type goFlags struct {
	run, skip string   // the patterns of -run and -skip
	profile   string   // where -coverprofile puts what was covered
	dir       string   // of -outputdir, where that is put
	rest      []string // all but these, each with its value
	bare      string   // the last flag, where it takes a value and has none
	own       []string // what follows the package: -args, and what the tests define
}

// splitArgs takes arguments apart.
func splitArgs(args []string) (f goFlags) {
	for i := 0; i < len(args); i++ {
		arg := args[i]
		if arg == "-args" || arg == "--args" {
			f.takeOwn(args[i:])
			break
		}
		name, value, has := goFlag(arg)
		if name == "" && len(f.rest) == 0 { // no flag may be left between it and the packages, and Go would take it for one
			f.own = append([]string{"-args"}, args[i:]...)
			break
		}
		if !has && slices.Contains(goValued, name) && i+1 < len(args) {
			i++
			value, arg = args[i], arg+"="+args[i]
		} else if !has && slices.Contains(goValued, name) {
			f.bare = arg
		}
		switch name {
		case "v", "json":
			if _, err := strconv.ParseBool(value); has && err != nil && value != "test2json" {
				break // for Go to refuse
			}
			continue // -json says both, and so that a test's output without a newline at its end does not hide how it ended
		case "run":
			f.run = value
			continue
		case "coverprofile":
			f.profile = value
			continue
		case "outputdir":
			f.dir = value
			continue
		case "skip":
			f.skip = value
			continue
		}
		f.rest = append(f.rest, arg)
	}
	return f
}

// takeOwn takes -args and what follows. Flags of the package testing count there as they do before it.
func (f *goFlags) takeOwn(args []string) {
	for i := 0; i < len(args); i++ {
		name, value, has := goFlag(args[i])
		if name == "" { // the program may read no flag after it
			f.own = append(f.own, args[i:]...)
			return
		}
		if !strings.HasPrefix(strings.TrimLeft(args[i], "-"), "test.") || !slices.Contains([]string{"run", "skip", "count", "cpu", "v"}, name) {
			f.own = append(f.own, args[i])
			continue
		}
		if !has && name != "v" && i+1 < len(args) {
			i++
			value = args[i]
		} else if !has && name != "v" {
			f.bare = args[i]
		}
		switch name {
		case "run":
			f.run = value
		case "skip":
			f.skip = value
		case "count", "cpu":
			f.rest = append(f.rest, "-"+name+"="+value)
		}
	}
}

// goSteers are the flags by which a suite is collected, divided and summed up.
var goSteers = strings.Fields("run skip count cpu failfast timeout cover covermode coverpkg coverprofile")

// FromGoflags are the flags in a value of GOFLAGS that must be among the arguments for a suite to honour them.
func FromGoflags(value string) []string {
	return slices.DeleteFunc(strings.Fields(value), func(arg string) bool {
		name, _, has := goFlag(arg)
		return !slices.Contains(goSteers, name) || !has && slices.Contains(goValued, name)
	})
}

// goFlag takes an argument apart; name is "" for one that is no flag.
func goFlag(arg string) (name, value string, has bool) {
	if !strings.HasPrefix(arg, "-") {
		return "", "", false
	}
	name, value, has = strings.Cut(strings.TrimPrefix(strings.TrimPrefix(arg, "-"), "-"), "=")
	return strings.TrimPrefix(name, "test."), value, has
}

// value is that of a flag, the last one where it is given twice.
func (f *goFlags) value(name string) (value string, given bool) {
	for _, arg := range f.rest {
		if n, v, _ := goFlag(arg); n == name {
			value, given = v, true
		}
	}
	return value, given
}

// on reports whether a flag without a value is given.
func (f *goFlags) on(name string) bool {
	value, given := f.value(name)
	is, err := strconv.ParseBool(value)
	return given && (is || err != nil)
}

// selects are the flags that decide which packages and tests there are.
func (f *goFlags) selects() []string {
	return slices.DeleteFunc(slices.Clone(f.rest), func(arg string) bool {
		name, _, _ := goFlag(arg)
		return !slices.Contains(goSelects, name)
	})
}

// repeat reports whether each test is run more than once.
func (f *goFlags) repeat() bool {
	times, count := f.value("count")
	_, cpu := f.value("cpu")
	return count && times != "1" || cpu
}

// covers reports whether it is asked what the tests cover.
func (f *goFlags) covers() bool {
	_, mode := f.value("covermode")
	_, of := f.value("coverpkg")
	return f.profile != "" || mode || of || f.on("cover")
}

// CheckGo refuses arguments for go test that a suite which is spread over workers cannot honour, and says what can.
func CheckGo(args []string) error {
	if len(args) > 0 && !strings.HasPrefix(args[0], "-") {
		return fmt.Errorf("%s: packages stand before --, and flags of go test after it", args[0])
	}
	f := splitArgs(args)
	for _, arg := range f.rest {
		name, value, has := goFlag(arg)
		if why := goElsewhere[name]; why != "" && !(has && (value == "" || value == "false")) {
			return fmt.Errorf("-%s: %s", name, why)
		}
		if slices.Contains(goProfiles, name) {
			return fmt.Errorf("-%s: its file would stay on the worker; `labmesh run --bundle . --artifact FILE -- go test -%s=FILE ./PACKAGE` brings it back", name, name)
		}
	}
	if f.bare != "" {
		return fmt.Errorf("%s: it takes a value", f.bare)
	}
	return nil
}

// GoPackages parts arguments into what go test takes for packages where none stand before them, and all others.
func GoPackages(args []string) (packages, others []string) {
	for i := 0; i < len(args); i++ {
		switch name, _, has := goFlag(args[i]); {
		case !strings.HasPrefix(args[i], "-"):
			end := i
			for end < len(args) && !strings.HasPrefix(args[end], "-") {
				end++
			}
			return args[i:end], slices.Concat(args[:i], args[end:])
		case slices.Contains(goValued, name) && !has:
			i++
		case !slices.Contains(goValued, name) && !slices.Contains(goSwitches, name):
			return nil, args // it is for the tests, and so is what follows
		}
	}
	return nil, args
}

// GoCover is what arguments for go test say of coverage.
type GoCover struct {
	Asked   bool
	Profile string // the file for all that was covered, "" for none
	Of      string // the packages to look at, "" for each that is tested
}

// CoverOf reads what arguments for go test ask of coverage.
func CoverOf(args []string) GoCover {
	f := splitArgs(args)
	g := GoCover{Asked: f.covers(), Profile: f.profile}
	if g.Profile != "" && !filepath.IsAbs(g.Profile) {
		g.Profile = filepath.Join(f.dir, g.Profile)
	}
	g.Of, _ = f.value("coverpkg")
	return g
}

// StopsGo reports whether arguments for go test say to stop at the first failure.
func StopsGo(args []string) bool {
	f := splitArgs(args)
	return f.on("failfast")
}

// GoArtifacts reports whether arguments for go test ask for what tests put in t.ArtifactDir, and their -outputdir if any.
func GoArtifacts(args []string) (dir string, asked bool) {
	f := splitArgs(args)
	return f.dir, f.on("artifacts")
}

// GoRuns reports whether arguments for go test let a test run.
func GoRuns(args []string, test string) bool { return splitArgs(args).chosen(test) }

// GoValue is the value of a flag among arguments for go test; "" where it has none.
func GoValue(args []string, flag string) string {
	f := splitArgs(args)
	value, _ := f.value(flag)
	return value
}

// WithGo gives a flag among arguments for go test another value.
func WithGo(args []string, flag, value string) []string {
	out := slices.Clone(args)
	for i := 0; i < len(out) && out[i] != "-args" && out[i] != "--args"; i++ {
		switch name, _, has := goFlag(out[i]); {
		case name == flag && has:
			out[i] = "-" + flag + "=" + value
		case name == flag && i+1 < len(out):
			out[i+1] = value
			i++
		case !has && slices.Contains(goValued, name):
			i++
		}
	}
	return out
}
