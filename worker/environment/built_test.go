package environment_test

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
)

// installsCopy leaves what `pip install .` does of the package in $SRC: a copy without some files, and with others that were built.
const installsCopy = `site=$(echo "${PWD%/*}"/python/lib/*/site-packages); info=$site/app-1.dist-info; mkdir -p "$info" "$site/dep"
cp -r "$SRC/app" "$site"; (cd "$site/app"; rm -f named.json unused.json c.pyx; mkdir gen; echo new >c.so; touch gen/__init__.py gen/a,b.json test_extra.py)
echo "{\"url\": \"file://$PWD\", \"dir_info\": {\"editable\": $EDITABLE}}" >"$info/direct_url.json"
touch "$site/dep/__init__.py"; (cd "$site"; find app dep app-1.dist-info -type f | sed 's/.*/"&",,/'; echo ../../../bin/python,,) >"$info/RECORD"`

func TestWhatPipBuildsForACopyLiesBesideTheSources(t *testing.T) {
	t.Parallel()
	const sent, built = "__init__.py c.pyx c.so named.json unused.json", "__init__.py c.pyx c.so gen/__init__.py gen/a,b.json named.json unused.json"
	for name, c := range map[string]struct {
		dir, editable, files, says string
		setup                      bool
	}{
		"by a file":  {dir: "src", editable: "false", files: built, says: "changed src/app/named.json: "},
		"by a line":  {dir: "lib", editable: "false", files: built, says: "changed lib/app/named.json: ", setup: true},
		"at the top": {dir: ".", editable: "false", files: built},
		"editable":   {dir: "src", editable: "true", files: sent},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			does, wanted := "SRC="+c.dir+" EDITABLE="+c.editable+"\n"+installsCopy, asks("requirements.txt")
			if c.setup {
				wanted.Setup, does = does, ""
			}
			m := newMachine(t, `[ "${PWD##*/}" != files ] || case "$*" in *pytest) ;; *) `+does+"\n;; esac", "uv", uv)
			for _, first := range []bool{true, false} {
				a := m.attempt(tests(wanted), "requirements.txt", ".\n",
					c.dir+"/app/__init__.py", "open('named.json')", c.dir+"/app/c.pyx", "", c.dir+"/app/c.so", "old", c.dir+"/app/named.json", "", c.dir+"/app/unused.json", "")
				must.Get(m.all.Install(t.Context(), a, func() {}))(t).Release()
				var got []string
				must.Do(t, fs.WalkDir(os.DirFS(a.Work()), c.dir, func(name string, d fs.DirEntry, err error) error {
					if err == nil && !d.IsDir() && name != "requirements.txt" {
						got = append(got, strings.TrimPrefix(strings.TrimPrefix(name, c.dir+"/"), "app/"))
					}
					return err
				}))
				if strings.Join(got, " ") != c.files {
					t.Errorf("the work directory has %q\n%s", got, said(a))
				}
				if module := must.Get(os.ReadFile(filepath.Join(a.Work(), c.dir, "app", "c.so")))(t); (string(module) == "old") != (c.files == sent) {
					t.Errorf("the compiled module is %s", module)
				}
				if says := first && c.says != ""; strings.Contains(said(a), "pip has left out or "+c.says) != says {
					t.Errorf("it said %q", said(a))
				}
			}
		})
	}
}

func TestAModuleThatTheLinePatchesIsImportedAsPatched(t *testing.T) {
	t.Parallel()
	const module = `"$(echo "${PWD%/*}"/python/lib/*/site-packages)/dep.py"`
	m := newMachine(t, `echo 'print("released")' >`+module, "uv", uv)
	a := m.attempt(runs("python3", &labmesh.Environment{Setup: "sed -i s/released/patched/ " + module}), "requirements.txt", "dep\n")
	in := must.Get(m.all.Install(t.Context(), a, func() {}))(t)
	defer in.Release()
	if out, err := exec.CommandContext(t.Context(), in.Python, "-c", "import dep").CombinedOutput(); string(out) != "patched\n" {
		t.Errorf("%v: %s", err, out)
	}
}
