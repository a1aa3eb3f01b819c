package labmesh_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

// mayImport says which of our packages each package may import. Imports point one
// way: siblings meet in node. A package that is not here fails the test.
var mayImport = map[string][]string{
	"labmesh":                      {},
	"labmesh/api":                  {"labmesh", "labmesh/bench", "labmesh/taskconfig", "labmesh/where"},
	"labmesh/bench":                {"labmesh"},
	"labmesh/bench/pair":           {"labmesh", "labmesh/bench"},
	"labmesh/bench/plot":           {"labmesh", "labmesh/bench/report", "labmesh/stats"},
	"labmesh/bench/report":         {"labmesh", "labmesh/bench", "labmesh/junit", "labmesh/stats"},
	"labmesh/chaos":                {"labmesh", "labmesh/api", "labmesh/client", "labmesh/lab"},
	"labmesh/client":               {"labmesh", "labmesh/internal/sleep", "labmesh/api", "labmesh/content", "labmesh/content/pack", "labmesh/security", "labmesh/stdio"},
	"labmesh/clients/go":           {"labmesh"}, // three packages under the names that they had before
	"labmesh/clients/go/api":       {"labmesh/api"},
	"labmesh/clients/go/client":    {"labmesh/client"},
	"labmesh/cmd/internal/cli":     {"labmesh", "labmesh/saved"},
	"labmesh/cmd/internal/workcmd": {"labmesh", "labmesh/api", "labmesh/cmd/internal/cli", "labmesh/infer/serve", "labmesh/light/attach", "labmesh/machine/engines", "labmesh/machine/probe", "labmesh/machine/quiet", "labmesh/process", "labmesh/process/cgroup", "labmesh/runner", "labmesh/worker"},
	"labmesh/cmd/labmesh":          {"*"},
	"labmesh/cmd/labmesh-worker":   {"labmesh", "labmesh/cmd/internal/cli", "labmesh/cmd/internal/workcmd"},
	"labmesh/cmd/labmesh/detect":   {"labmesh", "labmesh/content/pack", "labmesh/runner/suite", "labmesh/suite/run"},
	"labmesh/cmd/labmesh/service":  {},
	"labmesh/cmd/labmesh/top":      {"labmesh", "labmesh/api", "labmesh/client"},
	"labmesh/consensus":            {"labmesh", "labmesh/internal/disk", "labmesh/state"},
	"labmesh/consensus/disktest":   {},
	"labmesh/content":              {"labmesh"},
	"labmesh/content/ages":         {"labmesh/content"},
	"labmesh/content/pack":         {"labmesh", "labmesh/content", "labmesh/internal/disk", "labmesh/saved"},
	"labmesh/content/store":        {"labmesh", "labmesh/content", "labmesh/content/pack", "labmesh/internal/disk"},
	"labmesh/content/swarm":        {"labmesh", "labmesh/content", "labmesh/content/store"},
	"labmesh/crontab":              {},
	"labmesh/each":                 {"labmesh", "labmesh/bench", "labmesh/where"},
	"labmesh/estimate":             {},
	"labmesh/forge":                {"labmesh/internal/sleep"},
	"labmesh/forge/forgetest":      {},
	"labmesh/infer":                {"labmesh", "labmesh/bench", "labmesh/infer/gemm"},
	"labmesh/infer/gemm":           {},
	"labmesh/infer/gemm/asm":       {},
	"labmesh/infer/serve":          {"labmesh", "labmesh/bench", "labmesh/infer", "labmesh/infer/gemm", "labmesh/stats"},
	"labmesh/internal/disk":        {},
	"labmesh/internal/ends":        {},
	"labmesh/internal/locale":      {},
	"labmesh/internal/must":        {},
	"labmesh/internal/onecore":     {},
	"labmesh/internal/portable":    {},
	"labmesh/internal/sleep":       {},
	"labmesh/internal/zone":        {},
	"labmesh/junit":                {"labmesh", "labmesh/internal/ends"},
	"labmesh/lab":                  {"labmesh", "labmesh/api", "labmesh/client"},
	"labmesh/lab/labtest":          {"labmesh", "labmesh/lab"},
	"labmesh/light":                {"labmesh"},
	"labmesh/light/attach":         {"labmesh", "labmesh/worker", "labmesh/light", "labmesh/security"},
	"labmesh/machine/engines":      {"labmesh", "labmesh/bench", "labmesh/machine/engines/py", "labmesh/internal/portable"},
	"labmesh/machine/engines/py":   {"labmesh/internal/disk"},
	"labmesh/machine/owner":        {"labmesh"},
	"labmesh/machine/probe":        {"labmesh", "labmesh/internal/sleep", "labmesh/bench", "labmesh/internal/disk", "labmesh/internal/portable"},
	"labmesh/machine/quiet":        {"labmesh", "labmesh/internal/sleep", "labmesh/bench"},
	"labmesh/machine/speed":        {"labmesh", "labmesh/infer", "labmesh/internal/disk"},
	"labmesh/mesh":                 {"labmesh", "labmesh/internal/sleep", "labmesh/internal/disk"},
	"labmesh/mesh/meshtest":        {"labmesh", "labmesh/mesh"},
	"labmesh/node":                 {"*"},
	"labmesh/node/attempts":        {"labmesh", "labmesh/api", "labmesh/mesh", "labmesh/node/rpc", "labmesh/output", "labmesh/process", "labmesh/stdio", "labmesh/worker", "labmesh/worker/mirror"},
	"labmesh/node/backup":          {"labmesh", "labmesh/state", "labmesh/store"},
	"labmesh/node/datadir":         {"labmesh"},
	"labmesh/node/files":           {"labmesh", "labmesh/content", "labmesh/content/pack", "labmesh/content/store", "labmesh/content/swarm", "labmesh/mesh", "labmesh/node/rpc", "labmesh/state", "labmesh/worker/artifacts"},
	"labmesh/node/gateway":         {"labmesh", "labmesh/api", "labmesh/light"},
	"labmesh/node/httpapi":         {"labmesh", "labmesh/api", "labmesh/bench", "labmesh/bench/plot", "labmesh/bench/report", "labmesh/stats", "labmesh/stdio", "labmesh/store/ready", "labmesh/taskconfig"},
	"labmesh/node/leader":          {"labmesh", "labmesh/internal/sleep", "labmesh/consensus", "labmesh/crontab", "labmesh/estimate", "labmesh/sweep", "labmesh/mesh", "labmesh/node/rpc", "labmesh/scheduler", "labmesh/state"},
	"labmesh/node/leaf":            {"labmesh", "labmesh/state"},
	"labmesh/node/ledger":          {"labmesh", "labmesh/consensus", "labmesh/node/rpc", "labmesh/store", "labmesh/store/duckdb"},
	"labmesh/node/nodetest":        {"*"},
	"labmesh/node/rpc":             {"labmesh", "labmesh/consensus"},
	"labmesh/node/service":         {"labmesh", "labmesh/internal/sleep", "labmesh/api", "labmesh/bench", "labmesh/consensus", "labmesh/content", "labmesh/crontab", "labmesh/estimate", "labmesh/internal/disk", "labmesh/sweep", "labmesh/where", "labmesh/light", "labmesh/mesh", "labmesh/node/attempts", "labmesh/node/backup", "labmesh/node/datadir", "labmesh/node/files", "labmesh/node/gateway", "labmesh/node/httpapi", "labmesh/node/ledger", "labmesh/node/rpc", "labmesh/node/vault", "labmesh/output", "labmesh/scheduler", "labmesh/security", "labmesh/state", "labmesh/stdio", "labmesh/store", "labmesh/taskconfig", "labmesh/worker"},
	"labmesh/node/simtest":         {"labmesh", "labmesh/worker"},
	"labmesh/node/suites":          {"labmesh", "labmesh/api", "labmesh/worker", "labmesh/output", "labmesh/suite", "labmesh/suite/cover", "labmesh/suite/run"},
	"labmesh/node/telemetry":       {"labmesh", "labmesh/internal/disk", "labmesh/internal/sleep", "labmesh/state"},
	"labmesh/node/upgrade":         {"labmesh", "labmesh/internal/sleep", "labmesh/api", "labmesh/consensus", "labmesh/mesh", "labmesh/node/rpc"},
	"labmesh/node/vault":           {"labmesh", "labmesh/internal/sleep", "labmesh/consensus", "labmesh/mesh", "labmesh/node/datadir", "labmesh/node/rpc", "labmesh/security", "labmesh/state"},
	"labmesh/node/webhooks":        {"labmesh", "labmesh/internal/sleep", "labmesh/api", "labmesh/security", "labmesh/state", "labmesh/store"},
	"labmesh/output":               {"labmesh"},
	"labmesh/process":              {"labmesh", "labmesh/process/cgroup", "labmesh/process/keeper", "labmesh/output", "labmesh/internal/portable"},
	"labmesh/process/cgroup":       {},
	"labmesh/process/keeper":       {"labmesh/output", "labmesh/process/cgroup", "labmesh/internal/portable"},
	"labmesh/process/sandbox":      {"labmesh", "labmesh/internal/portable"},
	"labmesh/report":               {"labmesh", "labmesh/junit", "labmesh/suite"},
	"labmesh/runner":               {"labmesh", "labmesh/internal/locale", "labmesh/internal/zone", "labmesh/bench", "labmesh/worker", "labmesh/process/cgroup", "labmesh/output", "labmesh/process", "labmesh/process/sandbox", "labmesh/runner/suite", "labmesh/runner/bench", "labmesh/machine/engines", "labmesh/taskconfig", "labmesh/internal/portable"},
	"labmesh/runner/bench":         {"labmesh", "labmesh/bench", "labmesh/stats", "labmesh/worker", "labmesh/process", "labmesh/output", "labmesh/machine/engines", "labmesh/internal/portable"},
	"labmesh/runner/suite/handed":  {},
	"labmesh/runner/suite":         {"labmesh", "labmesh/runner/suite/handed", "labmesh/worker", "labmesh/junit", "labmesh/output", "labmesh/process", "labmesh/suite/cover", "labmesh/internal/ends", "labmesh/internal/locale", "labmesh/internal/portable", "labmesh/internal/sleep", "labmesh/internal/wildcard"},
	"labmesh/saved":                {},
	"labmesh/scheduler":            {"labmesh", "labmesh/estimate", "labmesh/state", "labmesh/where"},
	"labmesh/scheduler/policy":     {"labmesh", "labmesh/scheduler", "labmesh/state"},
	"labmesh/security":             {"labmesh"},
	"labmesh/state":                {"labmesh"},
	"labmesh/stats":                {"labmesh"},
	"labmesh/stdio":                {},
	"labmesh/store":                {"labmesh"},
	"labmesh/store/duckdb":         {"labmesh", "labmesh/store", "labmesh/store/ready", "labmesh/internal/disk"},
	"labmesh/store/memory":         {"labmesh", "labmesh/store"},
	"labmesh/store/ready":          {"labmesh"},
	"labmesh/store/storetest":      {"labmesh", "labmesh/store"},
	"labmesh/suite":                {"labmesh", "labmesh/estimate", "labmesh/junit", "labmesh/internal/wildcard"},
	"labmesh/internal/wildcard":    {},
	"labmesh/suite/cover":          {},
	"labmesh/suite/run":            {"labmesh", "labmesh/api", "labmesh/estimate", "labmesh/store/ready", "labmesh/suite", "labmesh/where"},
	"labmesh/sweep":                {"labmesh", "labmesh/api", "labmesh/saved", "labmesh/taskconfig", "labmesh/taskfile"},
	"labmesh/taskconfig":           {"labmesh", "labmesh/bench"},
	"labmesh/taskfile":             {"labmesh", "labmesh/api", "labmesh/bench", "labmesh/each", "labmesh/estimate", "labmesh/saved", "labmesh/taskconfig"},
	"labmesh/web":                  {},
	"labmesh/web/browser":          {"labmesh", "labmesh/api", "labmesh/client", "labmesh/lab", "labmesh/lab/labtest"},
	"labmesh/where":                {"labmesh"},
	"labmesh/worker":               {"labmesh", "labmesh/content/ages", "labmesh/output", "labmesh/internal/disk", "labmesh/internal/portable"},
	"labmesh/worker/artifacts":     {"labmesh"},
	"labmesh/worker/environment":   {"labmesh", "labmesh/content/ages", "labmesh/internal/disk", "labmesh/output", "labmesh/process", "labmesh/saved", "labmesh/taskconfig", "labmesh/worker"},
	"labmesh/worker/mirror":        {"labmesh", "labmesh/worker", "labmesh/output", "labmesh/internal/disk"},
	"labmesh/worker/workertest":    {"labmesh", "labmesh/worker"},
}

// pure packages decide: facts and time come in as arguments, decisions go out as values.
// stats is as pure, except for generators of random numbers with fixed seeds.
var pure = []string{"labmesh", "labmesh/state", "labmesh/scheduler", "labmesh/suite", "labmesh/junit", "labmesh/suite/cover", "labmesh/bench", "labmesh/bench/pair", "labmesh/bench/report", "labmesh/each", "labmesh/estimate", "labmesh/report", "labmesh/saved", "labmesh/taskconfig", "labmesh/taskfile", "labmesh/light", "labmesh/sweep", "labmesh/where"}

// impure are the packages that a pure package may not import. security is pure, except
// for the randomness that it is given.
var impure = []string{"context", "crypto/rand", "log", "log/slog", "math/rand", "math/rand/v2", "net", "net/http", "os", "os/exec", "os/signal", "path/filepath", "runtime", "sync", "sync/atomic", "syscall", "testing/synctest"}

// clock are the functions of package time that a pure package may not call.
var clock = []string{"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "NewTimer", "NewTicker", "Tick"}

type source struct {
	pkg  string // import path
	path string
	test bool
	file *ast.File
}

func sources(t *testing.T) (out []source) {
	t.Helper()
	fset := token.NewFileSet()
	must.Do(t, filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != "." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata" || d.Name() == "bin" || d.Name() == "examples"):
			return filepath.SkipDir
		case d.IsDir() || filepath.Ext(path) != ".go":
			return nil
		}
		f, err := parser.ParseFile(fset, path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		pkg := "labmesh"
		if dir := filepath.ToSlash(filepath.Dir(path)); dir != "." {
			pkg += "/" + dir
		}
		out = append(out, source{pkg, path, strings.HasSuffix(path, "_test.go"), f})
		return nil
	}))
	if len(out) < 20 {
		t.Fatalf("only %d sources were found", len(out))
	}
	return out
}

func imports(t *testing.T, f *ast.File) (out []string) {
	t.Helper()
	for _, i := range f.Imports {
		p := must.Get(strconv.Unquote(i.Path.Value))(t)
		out = append(out, strings.TrimPrefix(p, "github.com/labmesh/")) // ours are named as in mayImport
	}
	return out
}

func TestImportsPointOneWay(t *testing.T) {
	t.Parallel()
	for _, s := range sources(t) {
		allowed, known := mayImport[s.pkg]
		if !known {
			t.Errorf("%s: the package %s is new: add it to mayImport in architecture_test.go, and to the table in docs/architecture.md", s.path, s.pkg)
			continue
		}
		if s.test || slices.Contains(allowed, "*") {
			continue // a test may import every package
		}
		for _, p := range imports(t, s.file) {
			ours := p == "labmesh" || strings.HasPrefix(p, "labmesh/")
			if ours && !slices.Contains(allowed, p) {
				t.Errorf("%s imports %s, which mayImport in architecture_test.go does not allow %s", s.path, p, s.pkg)
			}
		}
	}
}

func TestPurePackagesStayPure(t *testing.T) {
	t.Parallel()
	for _, s := range sources(t) {
		if s.test || !slices.Contains(pure, s.pkg) {
			continue
		}
		for _, p := range imports(t, s.file) {
			if slices.Contains(impure, p) {
				t.Errorf("%s imports %s: a pure package decides and does nothing else", s.path, p)
			}
			if s.pkg == "labmesh" && strings.Contains(strings.Split(p, "/")[0], ".") {
				t.Errorf("%s imports %s: the root package needs the standard library only", s.path, p)
			}
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			if g, ok := n.(*ast.GoStmt); ok {
				t.Errorf("%s starts a goroutine at offset %d", s.path, g.Pos())
			}
			sel, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			if x, ok := sel.X.(*ast.Ident); ok && x.Name == "time" && slices.Contains(clock, sel.Sel.Name) {
				t.Errorf("%s reads the clock: time.%s", s.path, sel.Sel.Name)
			}
			return true
		})
	}
}

func TestWhatIsSparedTheRaceDetectorStartsNoGoroutine(t *testing.T) {
	t.Parallel()
	_, rest, found := strings.Cut(string(must.Get(os.ReadFile("Makefile"))(t)), "\nSERIAL := ")
	line, _, _ := strings.Cut(rest, "\n")
	if !found {
		t.Fatal("the Makefile has no SERIAL")
	}
	serial := strings.Fields(strings.ReplaceAll(line, "./", "labmesh/"))
	for _, s := range sources(t) {
		if !slices.Contains(serial, s.pkg) {
			continue
		}
		meet := slices.ContainsFunc(imports(t, s.file), func(p string) bool { return slices.Contains(strings.Split(p, "/"), "sync") })
		for n := range ast.Preorder(s.file) {
			_, starts := n.(*ast.GoStmt)
			meet = meet || starts
		}
		if meet {
			t.Errorf("%s starts goroutines, or is for several: take its package out of SERIAL in the Makefile", s.path)
		}
	}
}

// Without labmesh/internal/onecore bubbles break the race detector now and then.
func TestBubblesRunOnOneCore(t *testing.T) {
	t.Parallel()
	bubbles, onecore := map[string]bool{}, map[string]bool{}
	for _, s := range sources(t) {
		for _, p := range imports(t, s.file) {
			bubbles[s.pkg] = bubbles[s.pkg] || s.test && p == "testing/synctest"
			onecore[s.pkg] = onecore[s.pkg] || s.test && p == "labmesh/internal/onecore"
		}
	}
	for pkg := range bubbles {
		if bubbles[pkg] && !onecore[pkg] {
			t.Errorf("the tests of %s import testing/synctest but not labmesh/internal/onecore", pkg)
		}
	}
}

func TestCgoLibrariesHaveOnePackage(t *testing.T) {
	t.Parallel()
	owner := map[string]string{"github.com/duckdb/duckdb-go": "labmesh/store/duckdb", "github.com/NVIDIA/go-nvml": "labmesh/machine/probe"}
	for _, s := range sources(t) {
		for _, p := range imports(t, s.file) {
			if p == "C" {
				t.Errorf("%s uses cgo", s.path)
			}
			for lib, pkg := range owner {
				if strings.HasPrefix(p, lib) && s.pkg != pkg {
					t.Errorf("%s imports %s, which only %s may", s.path, p, pkg)
				}
			}
		}
	}
}

// The size of the packaged binary is checked last, and only by root. These would make it too large (decision 44).
func TestLargePackagesAreNotLinked(t *testing.T) {
	t.Parallel()
	large := []string{"go/types", "html/template", "text/template", "gonum.org/v1/plot"}
	for _, s := range sources(t) {
		for _, p := range imports(t, s.file) {
			if !s.test && slices.Contains(large, p) {
				t.Errorf("%s imports %s, which makes the binary too large", s.path, p)
			}
		}
	}
}

func TestNoInitAndEveryPackageSaysWhatItIs(t *testing.T) {
	t.Parallel()
	documented := map[string]bool{}
	for _, s := range sources(t) {
		if s.test {
			continue
		}
		documented[s.pkg] = documented[s.pkg] || s.file.Doc != nil
		for _, d := range s.file.Decls {
			f, ok := d.(*ast.FuncDecl)
			if ok && f.Recv == nil && f.Name.Name == "init" {
				t.Errorf("%s has an init: what runs at start is made in node or main", s.path)
			}
			if ok && f.Name.IsExported() && f.Doc == nil && (f.Recv == nil || ast.IsExported(receiver(f))) && !wellKnown(f.Name.Name) {
				t.Errorf("%s: %s has no comment", s.path, f.Name.Name)
			}
		}
	}
	for pkg, ok := range documented {
		if !ok {
			t.Errorf("%s has no package comment", pkg)
		}
	}
}

// wellKnown are methods whose interface says what they do.
func wellKnown(name string) bool {
	return slices.Contains([]string{"Error", "String", "Unwrap", "Len", "Less", "Swap", "Push", "Pop", "CommandName", "Read", "Write", "Close", "Accept", "Addr",
		"LocalAddr", "RemoteAddr", "SetDeadline", "SetReadDeadline", "SetWriteDeadline", "ServeHTTP", "MarshalJSON", "UnmarshalJSON", "MarshalText", "UnmarshalText"}, name)
}
