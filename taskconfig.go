package labmesh

import (
	"strings"
	"time"
)

// What the config of a task may hold, by its kind; that of a benchmark is in bench. taskconfig says what makes sense.

// GraceMax bounds the time that a program is given to end by itself.
const GraceMax = 5 * time.Minute

// StdinBytesMax bounds the Stdin of a [CustomConfig]. A whole task holds less.
const StdinBytesMax = 1 << 20

// CustomConfig is the config of a custom task: a program.
type CustomConfig struct {
	Name         string   `json:"name"`                                // the program: a path, or a name on `PATH`; its exit code is the verdict
	Args         []string `json:"args,omitempty"`                      // its arguments
	Shell        bool     `json:"shell,omitempty"`                     // `name` is a script for `/bin/sh`, which has `args` as `$1`, `$2`, …
	Dir          string   `json:"dir,omitempty"`                       // where it runs: a path in its work directory, or an absolute one
	Umask        string   `json:"umask,omitempty"`                     // octal digits such as `"022"`; without it that of the node
	Stdin        string   `json:"stdin,omitempty"`                     // what it can read
	GraceSeconds float64  `json:"grace_seconds,omitempty" default:"5"` // between SIGTERM and SIGKILL, when it is cancelled or its time is over
}

// TestConfig is the config of a test task that runs one file.
type TestConfig struct {
	TestFile string   `json:"test_file"`           // a Go test, a Python file (with `::names` for pytest), a directory of either, or a program; a path from the root of the bundle, or from where the node was started
	TestArgs []string `json:"test_args,omitempty"` // arguments for what runs it
	Dir      string   `json:"dir,omitempty"`       // where it runs; without it the directory of the file
	Umask    string   `json:"umask,omitempty"`     // octal digits such as `"022"`; without it that of the node
}

// Framework is what runs the tests of a suite.
type Framework string

// ChunkConfig is the config of a test task that is a chunk of a suite. It either
// collects the tests of Paths, or runs Cases, or a Share of Paths, or Command on Files.
type ChunkConfig struct {
	Suite     string    `json:"suite,omitempty"`
	Framework Framework `json:"framework"`
	Args      []string  `json:"args,omitempty"` // for the framework, as they are

	Collect bool     `json:"collect,omitempty"`
	Paths   []string `json:"paths,omitempty"` // files and directories; Go: package patterns. Default: all. With Cases: what those were collected from

	Cases       []string             `json:"cases,omitempty"`  // as collected
	Places      map[string]CasePlace `json:"places,omitempty"` // of Cases, to find those by that have other names here
	Share       *Share               `json:"share,omitempty"`  // before anybody has collected them: those of Paths that are in it
	CaseTimeout float64              `json:"case_timeout_seconds,omitempty"`
	Try         int                  `json:"try,omitempty"`
	FailFast    bool                 `json:"fail_fast,omitempty"`  // end at the first bad case
	Quarantine  []string             `json:"quarantine,omitempty"` // cases whose failure counts for nothing

	Command []string `json:"command,omitempty"` // with {files} and {junit}
	Files   []string `json:"files,omitempty"`
	Others  bool     `json:"others,omitempty"` // the suite has other files too: a case of which the report names none may be of any
}

// QuarantinePattern stands before a pattern of cases in the quarantine of a chunk. An older worker finds no such case.
const QuarantinePattern = "::like "

// NothingMore is no case. A chunk is asked to give it back when nothing more will come: one that waits for that ends.
const NothingMore = "::"

// WholeFile is no case either. Among cases that a chunk is to give back, it says that those of the file of a case go all or none:
// the chunk may have come to them meanwhile.
func WholeFile(id string) string {
	file, _, _ := strings.Cut(id, "::")
	return file + "::"
}

// RootVariable, in the env of a task with a bundle, says what the copy of that is to be called. It is no field: older workers would refuse that.
const RootVariable = "MESH_TEST_ROOT"

// VisibleVariable, in the env of a task with a [RootVariable], asks for a copy whose path has no hidden directory, unless it is empty.
const VisibleVariable = "MESH_TEST_VISIBLE"

// LateVariable lists, as JSON, directories that the interpreter of a suite puts last on its path. They are also in the PYTHONPATH
// of the task, for older workers; others take them out.
const LateVariable = "MESH_TEST_LATE"

// HomeVariable, in the env of a chunk, is the path that its bundle has where the suite was submitted.
const HomeVariable = "MESH_TEST_HOME"

// StackVariable, in the env of a task, has the limit on the stack of its programs, as ulimit -s takes it.
const StackVariable = "MESH_TEST_STACK"

// ZoneVariable, in the env of a task, names the time zone of its programs. Unlike TZ it is passed over where a machine lacks that zone.
const ZoneVariable = "MESH_TEST_ZONE"

// LocaleVariable, in the env of a task, has the locale of its programs, as in "LANG=de_DE.UTF-8 LC_TIME=C". What a machine lacks is passed over.
const LocaleVariable = "MESH_TEST_LOCALE"

// UmaskVariable, in the env of a task, has the umask of its programs in octal. It lets nobody write whom that of the worker does not.
const UmaskVariable = "MESH_TEST_UMASK"

// TimesVariable, in the env of a task with a bundle, says in which order the files of that were written. Package content/ages has its form.
const TimesVariable = "MESH_TEST_TIMES"

// SearchVariable is before the name of one of [SearchPaths] in the env of a task, as in MESH_TEST_PATH=bin:... That lists directories
// of the bundle, and SearchRest for those that the worker has.
const (
	SearchVariable = "MESH_TEST_"
	SearchRest     = "..."
)

// SearchPaths are the variables that list where programs and libraries are looked for.
func SearchPaths() []string {
	return []string{"PATH", "LD_LIBRARY_PATH", "LIBRARY_PATH", "CPATH", "PKG_CONFIG_PATH", "NODE_PATH", "PERL5LIB", "RUBYLIB"}
}

// OthersVariable, in the env of a task with Go tests, says that another worker has collected the suite: that one builds the packages without
// tests, and gets back the tests that are not here. Of a command it says that another worker is to try one that cannot start here.
const OthersVariable = "MESH_TEST_OTHERS"

// GiveWayVariable, in the env of a task with Python tests, lets it end where it would wait for its turn at a port. Its result says
// gave_way then, and whoever runs the suite has all its tests run again. None of them has failed.
const GiveWayVariable = "MESH_TEST_GIVE_WAY"

// Share is a part of a suite that follows from the ids of its cases alone: in part
// Part of Parts, counted from 0, are those whose CRC-32 (IEEE) leaves that remainder.
type Share struct {
	Part  int `json:"part"`
	Parts int `json:"parts"`
}

// WaitsAfter and the id of a case, asked alone of a chunk in a release, is given back as soon as the chunk has run that case and
// waits for more. Where it does not within WaitsWithin, nothing is. It changes nothing.
const (
	WaitsAfter  = "::after "
	WaitsWithin = time.Second
)

// AsksWaits reports whether the cases of a release are that question.
func AsksWaits(cases []string) bool {
	return len(cases) == 1 && strings.HasPrefix(cases[0], WaitsAfter)
}
