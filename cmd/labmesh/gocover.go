package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	chunks "github.com/labmesh/labmesh/runner/suite"
	"github.com/labmesh/labmesh/suite"
	"github.com/labmesh/labmesh/suite/cover"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// coverArtifact is what a chunk of a Go suite says of the statements that it ran.
const coverArtifact = ownArtifacts + "cover.out"

// goArgs takes what follows -- as go test would here, or says what else would do it.
func (f *testFlags) goArgs(a *app, p *testPlan) error {
	if err := chunks.CheckGo(p.Args); err != nil {
		return usagef("%w", err)
	}
	if words, _ := chunks.GoPackages(p.Args); len(words) > 0 {
		a.note("labmesh: %s follows the flags, so the test programs get it as an argument; packages stand before --", printable(words[0]))
	}
	flags := orElse(a.getenv("GOFLAGS"), goWritten(a, "GOFLAGS"))
	for _, given := range f.env {
		if value, is := strings.CutPrefix(given, "GOFLAGS="); is {
			flags = value
		}
	}
	set := chunks.FromGoflags(flags)
	f.failFast = f.failFast || chunks.StopsGo(slices.Concat(set, p.Args))
	if chunks.StopsGo(p.Args) { // workers pass it on to Go, unless a failure may be in quarantine or get a retry
		p.Args = slices.DeleteFunc(p.Args, func(arg string) bool { return arg == "-failfast" })
	}
	p.Choose, p.Args = nil, slices.Concat(set, p.Choose, p.Args) // the last of a name counts
	if chunks.GoValue(p.Args, "p") == "1" && f.shards == "" {
		f.shards = "1"
		a.note("labmesh: -p 1 keeps packages from running at the same time, so the suite runs in one piece; --shards N runs N at a time")
	}
	if dir, asked := chunks.GoArtifacts(p.Args); asked {
		if len(f.artifacts) == 0 {
			f.artifactsDir = orElse(f.artifactsDir, dir)
		}
		f.artifacts = append(f.artifacts, "_artifacts/")
	}
	cover := chunks.CoverOf(p.Args)
	if cover.Profile != "" {
		if info, err := os.Stat(filepath.Dir(cover.Profile)); err != nil || !info.IsDir() {
			return usagef("-coverprofile=%s: there is no directory %s", cover.Profile, filepath.Dir(cover.Profile))
		}
	}
	for name := range chunks.ReadGoOverlay(chunks.GoValue(p.Args, "overlay")) {
		if strings.HasPrefix(name, p.Root+string(filepath.Separator)) {
			return usagef("-overlay: workers have %s in another place, and would not replace it: give its path from the root of the module", printable(name))
		}
	}
	here, err := os.Getwd()
	if err != nil {
		return nil
	}
	module := detect.Above(here, "go.mod") // where workers run go test
	if of := packagesFrom(module, here, cover.Of); of != cover.Of {
		p.Args = chunks.WithGo(p.Args, "coverpkg", of)
	}
	if file, err := filepath.Abs(chunks.GoValue(p.Args, "modfile")); err == nil && file != here && strings.HasPrefix(file, p.Root+string(filepath.Separator)) {
		if rel, err := filepath.Rel(module, file); err == nil {
			p.Args = chunks.WithGo(p.Args, "modfile", rel)
		}
	}
	return nil
}

// packagesFrom has patterns of packages, as they were typed here, count from the module's root.
func packagesFrom(module, here, patterns string) string {
	rel, err := filepath.Rel(module, here)
	if err != nil || module == "" || rel == "." {
		return patterns
	}
	all := strings.Split(patterns, ",")
	for i, p := range all {
		if p == "." || p == ".." || strings.HasPrefix(p, "./") || strings.HasPrefix(p, "../") {
			all[i] = detect.GoPattern(path.Join(filepath.ToSlash(rel), p))
		}
	}
	return strings.Join(all, ",")
}

// goCovered is what the tests of a Go suite ran of the statements.
type goCovered struct {
	ask      chunks.GoCover
	packages map[string]cover.Share // where each is tested for itself
	all      cover.Share
}

// of is what the line of a package says of it.
func (g *goCovered) of(pkg string) string {
	if g == nil || g.ask.Of != "" {
		return ""
	}
	return "\t" + g.packages[pkg].String()
}

// others are packages that have no tests.
func (g *goCovered) others(tested map[string]bool) (packages []string) {
	if g == nil || g.ask.Of != "" {
		return nil
	}
	for pkg := range g.packages {
		if !tested[pkg] {
			packages = append(packages, pkg)
		}
	}
	slices.Sort(packages)
	return packages
}

// String is the line for all packages.
func (g *goCovered) String() string {
	if g.ask.Of != "" {
		return g.all.String() + " in " + strings.ReplaceAll(g.ask.Of, ",", ", ")
	}
	return g.all.String()
}

// percent is for the report as JSON: nil where it was not asked.
func (g *goCovered) percent() *float64 {
	if g == nil || g.all.All == 0 {
		return nil
	}
	p := 100 * float64(g.all.Ran) / float64(g.all.All)
	return &p
}

// goCovers reports whether Go measures what tests cover.
func (p *testPlan) goCovers() bool { return p.Framework == suiterun.Go && chunks.CoverOf(p.Args).Asked }

// goCoverage puts together what the chunks of a suite covered, and writes the profile where go test would have. It returns
// nil where nobody asked.
func goCoverage(ctx context.Context, a *app, c *client.Client, p testPlan, rep *suiterun.Report) (*goCovered, error) {
	g := &goCovered{ask: chunks.CoverOf(p.Args)}
	if !p.goCovers() || rep.Interrupted {
		return nil, nil
	}
	ran := rep.Ran
	if rep.Collection != "" { // it ran the packages without tests
		ran = append(slices.Clone(ran), suiterun.Ran{Source: suite.Source{Task: rep.Collection}})
	}
	files, missing := suiteFiles(ctx, c, ran, "/"+coverArtifact)
	var all cover.Profile
	for _, f := range files {
		var text bytes.Buffer
		err := f.copyTo(ctx, c, &text)
		if err == nil {
			err = all.Add(&text)
		}
		if err != nil {
			missing = errors.Join(missing, fmt.Errorf("what %s covered: %w", f.Ran.Task, err))
		}
	}
	g.packages, g.all = all.Shares()
	if g.ask.Profile != "" && p.mayWrite(a, g.ask.Profile) {
		missing = errors.Join(missing, saveProfile(g.ask.Profile, &all))
	}
	if missing != nil {
		a.note("labmesh: the coverage is not whole: %s", printable(missing.Error()))
	}
	return g, missing
}

// saveProfile writes a profile, also one of nothing, as go test does.
func saveProfile(file string, p *cover.Profile) error {
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	if p.Empty() {
		_, err = f.WriteString("mode: set\n")
	} else {
		_, err = p.WriteTo(f)
	}
	return errors.Join(err, f.Close())
}
