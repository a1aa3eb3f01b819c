package main

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/locale"
	"github.com/labmesh/labmesh/internal/portable"
	"github.com/labmesh/labmesh/internal/zone"
)

// shellThere gives tests what they inherit from the shell here. A laptop has the zone and language of its owner, and a server often none.
func shellThere(a *app, task *labmesh.Spec) {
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
