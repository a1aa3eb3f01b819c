package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
)

func TestTheLocaleOfHereGoesAlong(t *testing.T) {
	t.Parallel()
	type env = map[string]string
	const german = "de_DE.UTF-8"
	for name, c := range map[string]struct {
		here, given env
		want        string
	}{
		"usual":              {env{"LANG": german}, nil, "LANG=" + german},
		"not installed here": {env{"LANG": "fr_FR.UTF-8"}, nil, ""},
		"another is given":   {env{"LC_ALL": german}, env{"LANG": "C"}, ""},
		"a part is sent":     {env{"LANG": "C", "LC_TIME": german}, env{"LANG": "C"}, "LANG=C LC_TIME=" + german},
		"declined":           {env{"LANG": german}, env{labmesh.LocaleVariable: ""}, ""},
	} {
		task := labmesh.Spec{Env: c.given}
		localeThere(func(name string) string { return c.here[name] }, &task, func() []string { return []string{german} })
		if got := task.Env[labmesh.LocaleVariable]; got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestAHintNamesWhatOnlyTheHomeHereHas(t *testing.T) {
	t.Parallel()
	h := hinter{has: equipment{home: t.TempDir()}}
	must.Do(t, os.MkdirAll(filepath.Join(h.has.home, "data", "scans"), 0o700))
	for missed, want := range map[string]string{
		"/var/lib/lab/data/scans": "it may mean ~/data/scans", "/var/lib/lab/data/other": "", "/srv/lab/data": "", "/tmp/x/data/scans": "",
	} {
		hints := h.ofMachine("FileNotFoundError: [Errno 2] No such file or directory: '" + missed + "'")
		if got, _, _ := strings.Cut(strings.Join(hints, "\n"), ","); got != want {
			t.Errorf("%s: %q", missed, hints)
		}
	}
}

func TestOnlyProgramsOfHereExcuseAFailure(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must.WriteProgram(t, filepath.Join(dir, "Rscript"), "#!/bin/sh\n")
	got := equipment{programs: []string{dir}}.among(map[string][]string{"./a": {"nvidia-smi", "Rscript"}, "./b": {"nvidia-smi"}})
	if len(got) != 1 || strings.Join(got["./a"], " ") != "rscript" {
		t.Error(got)
	}
}
