package main

import (
	"context"
	"encoding/json"
	"net"
	"net/url"
	"path/filepath"

	"github.com/labmesh/labmesh"
	suiterun "github.com/labmesh/labmesh/suite/run"
	"github.com/labmesh/labmesh/worker/environment"
)

// activateThere has a suite run in the environment that it would run in here, on the workers that have it.
func (r *testRun) activateThere(ctx context.Context, task *labmesh.Spec) {
	python := r.p.Framework == suiterun.Pytest || r.p.Framework == suiterun.Unittest
	if r.p.Framework == suiterun.Go || task.Environment != nil && !environment.KeepsActive(task.Environment, python) {
		return
	}
	at, told := task.Env["VIRTUAL_ENV"]
	if !told {
		at = activate(task, r.p.Framework, r.a.getenv)
	}
	if task.Environment != nil && python && len(environment.Usual(r.p.Root)) > 0 { // they are installed beside a line, where that works
		return
	}
	if !told && at != "" {
		decline := "--requirements none"
		if task.Environment != nil { // which cannot stand beside a line
			decline = "--env VIRTUAL_ENV="
		}
		r.a.note("labmesh: tests run in %s on workers that can read it; with %s they do not", printable(at), decline)
	}
	if idle := idleEnvironment(r.p.Root); !told && at == "" && idle != "" && r.p.Framework == suiterun.Pytest {
		r.a.note("labmesh: tests do not run in %s: activate it, or begin with `uv run`, `poetry run`, `pixi run` or the like", printable(idle))
	}
	if r.p.Framework == suiterun.Pytest && environment.HasPytest(at) && (isLoopback(r.c.URL()) || nodeHere(r.a.lookup)) {
		if status, err := r.c.Glance(ctx); err == nil { // else the submit says what is wrong
			setUnlessGiven(task, suiterun.PytestAt, string(status.Node))
		}
	}
}

// activate names that environment in the env of a task, and returns its path; "" where there is none.
func activate(task *labmesh.Spec, framework suiterun.Framework, getenv func(string) string) (at string) {
	if at = environment.VirtualOnPath(getenv("PATH")); environment.HasPytest(at) {
		setUnlessGiven(task, "VIRTUAL_ENV", at)
		return at
	}
	vars := environment.ActiveConda(getenv)
	if at != "" || vars == nil || framework == suiterun.Pytest && !environment.HasPytest(vars["CONDA_PREFIX"]) {
		return ""
	}
	text, _ := json.Marshal(vars) // they are strings
	setUnlessGiven(task, environment.CondaVariable, string(text))
	return vars["CONDA_PREFIX"]
}

// idleEnvironment is one with pytest in this directory or in root; "" where there is none.
func idleEnvironment(root string) string {
	for _, dir := range []string{".", root} {
		for _, name := range []string{".venv", "venv", ".pixi/envs/default"} {
			if at := filepath.Join(dir, name); environment.HasPytest(at) {
				return at
			}
		}
	}
	return ""
}

func isLoopback(address string) bool {
	u, err := url.Parse(address)
	return err == nil && (u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback())
}
