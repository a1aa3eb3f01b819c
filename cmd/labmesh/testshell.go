package main

import (
	"context"
	"fmt"
	"math"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/locale"
	"github.com/labmesh/labmesh/internal/portable"
	"github.com/labmesh/labmesh/internal/zone"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// testOpenFiles is how many files Python may have open.
const testOpenFiles = "MESH_TEST_OPEN_FILES"

// shellThere gives tests what they inherit from the shell here. A laptop has the zone and language of its owner, and a server often none.
func shellThere(ctx context.Context, a *app, cfg *suiterun.Config) {
	task := &cfg.Task
	if cfg.Framework == suiterun.Pytest || cfg.Framework == suiterun.Unittest {
		openFilesThere(ctx, task)
	}
	stackThere(task)
	localeThere(a.getenv, task, locale.Installed)
	if name := zone.System(); name != "" {
		setUnlessGiven(task, labmesh.ZoneVariable, name)
	}
	if mask := portable.Umask(); mask != nil {
		setUnlessGiven(task, labmesh.UmaskVariable, fmt.Sprintf("%03o", *mask))
	}
}

// localeThere has tests sort, format and translate as they do here, unless --env chooses another locale.
func localeThere(getenv func(string) string, task *labmesh.Spec, installed func() []string) {
	chosen := func(name string) bool {
		value, given := task.Env[name]
		return given && value != getenv(name)
	}
	if slices.ContainsFunc(locale.Names, chosen) {
		return
	}
	if here := locale.Usable(locale.Of(getenv), installed); len(here) > 0 {
		setUnlessGiven(task, labmesh.LocaleVariable, strings.Join(here, " "))
	}
}

// stackThere gives tests as much stack as they have here, where that is more than usual: programs in Fortran often need it.
func stackThere(task *labmesh.Spec) {
	const usual = 16 << 20 // on some build servers; elsewhere half of it
	var limit syscall.Rlimit
	switch err := syscall.Getrlimit(syscall.RLIMIT_STACK, &limit); {
	case err != nil || limit.Cur <= usual:
	case limit.Cur >= math.MaxInt64:
		setUnlessGiven(task, labmesh.StackVariable, "unlimited")
	default:
		setUnlessGiven(task, labmesh.StackVariable, strconv.FormatUint(limit.Cur>>10, 10))
	}
}

// openFilesThere gives tests the limit on open files that they have here: a service has 64 times that of a terminal. It asks a child,
// since Go has raised that of this process.
func openFilesThere(ctx context.Context, task *labmesh.Spec) {
	if limit, err := exec.CommandContext(ctx, "/bin/sh", "-c", "ulimit -S -n").Output(); err == nil {
		setUnlessGiven(task, testOpenFiles, strings.TrimSpace(string(limit)))
	}
}
