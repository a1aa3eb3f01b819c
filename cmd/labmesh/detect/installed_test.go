package detect

import (
	"maps"
	"net/url"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"testing"
)

func TestDistributionsOfTheProjectAreFound(t *testing.T) {
	t.Parallel()
	root := filepath.Join(tree(t, map[string]string{
		"a b/app/test_a.py":                               "",
		"a b/libs/one/setup.py":                           "setup(name='dev', scripts=['tools/run.sh', *glob('bin/*')])",
		"a b/libs/one/tools/run.sh":                       "#!/bin/sh",
		"a b/libs/one/bin/run.sh":                         "another",
		"a b/libs/one/bin/globbed":                        "#!python",
		"a b/libs/one/dev/__init__.py":                    "",
		"a b/src/old.egg-info/PKG-INFO":                   "Name: old\r\nVersion: 2\r\n",
		"a b/src/old.egg-info/top_level.txt":              "old\n../up\n",
		"a b/env/lib/python3.12/pip.egg-info/PKG-INFO":    "Name: pip\nVersion: 3\n",
		"a b/src/evil.egg-info/PKG-INFO":                  "Name: evil\nVersion: ../1\n",
		"a b/elsewhere/not-on-the-path.egg-info/PKG-INFO": "Name: stale\nVersion: 1\n",
	}), "a b")
	files := map[string]string{"dev-1.dist-info/entry_points.txt": "[pytest11]\n", "index-1.dist-info/METADATA": "Name: index\nVersion: 1\n"}
	files["dev-1.dist-info/RECORD"] = "../../../bin/dev,,\r\n../../../bin/globbed,,\r\n../../../bin/run.sh,,\r\n_dev_hook.py,,\r\n"
	files["whole-1.dist-info/RECORD"] = "a/__init__.py,,\na/in/c.py,,\nb.py,,\ndata/d.txt,,\n../../../bin/e.py,,\n"
	for _, d := range []struct {
		name, from string
		editable   bool
	}{{"dev", "libs/one", true}, {"whole", "app", false}, {"copied", "libs/one", false}, {"other", "..", true}} {
		from := url.URL{Scheme: "file", Path: filepath.Join(root, d.from)}
		files[d.name+"-1.dist-info/direct_url.json"] = `{"url": "` + from.String() + `", "dir_info": {"editable": ` + strconv.FormatBool(d.editable) + `}}`
		files[d.name+"-1.dist-info/METADATA"] = "Name: " + d.name + "\nClassifier: long\nVersion: 1\n\nName: in the description\n"
	}
	want := []Distribution{
		{"dev", "1", "Name: dev\nVersion: 1\n", "[pytest11]\n", []string{"libs/one/bin/globbed", "libs/one/tools/run.sh"}, nil, Origin{"libs/one", true}, false},
		{"whole", "1", "Name: whole\nVersion: 1\n", "", nil, []string{"a", "b"}, Origin{"app", false}, false},
		{"old", "2", "Name: old\nVersion: 2\n", "", nil, []string{"old"}, Origin{}, false},
	}
	if got := installedFrom(root, []string{"app/test_a.py::A"}, []string{tree(t, files), filepath.Join(root, "src"), filepath.Join(root, "env/lib/python3.12")}); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v", got)
	}
}

func TestCompiledCodeOutsideOfTheSourcesIsSeen(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	for _, c := range []struct {
		module, tag string
		want        bool
	}{
		{"_a_b_editable_loader.py", "cp313-cp313-linux_x86_64", true},
		{"_editable_skbc_a.py", "cp312-abi3-linux_x86_64", true},
		{"core.abi3.so", "cp312-abi3-linux_x86_64", true},
		{"../../../bin/a", "py3-none-linux_x86_64", true},
		{"_a_editable_loader.py", "py3-none-any", false},
		{"__editable___a_1_finder.py", "cp313-cp313-linux_x86_64", false},
	} {
		site := tree(t, map[string]string{"a-1.dist-info/METADATA": "Name: a\nVersion: 1\n", "a-1.dist-info/RECORD": "a.pth,,\n" + c.module + ",,\n", "a-1.dist-info/WHEEL": "Tag: " + c.tag,
			"a-1.dist-info/direct_url.json": `{"url": "` + (&url.URL{Scheme: "file", Path: root}).String() + `", "dir_info": {"editable": true}}`})
		if got := installedFrom(root, nil, []string{site}); len(got) != 1 || got[0].Compiled != c.want {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestPackagesThatAreCalledOtherwiseThanTheirDirectories(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{"lib/a.py": "", "same/a.py": "", "ns/part/a.py": "", "more/a.py": ""})
	known := map[string]string{"mine": "lib", "mine.more": "more", "same": "same", "ns.part": "ns/part", "whole": ".", "other": "..", "gone": "none"}
	for name, dir := range known {
		known[name] = filepath.Join(root, dir)
	}
	if got := renamedIn(root, known); !maps.Equal(got, map[string]string{"mine": "lib", "ns.part": "ns/part", "whole": "."}) {
		t.Error(got)
	}
}

// TestAFinderShowsNothingBesideItsPackages: the tests/ of one project in a repository would hide those of another.
func TestAFinderShowsNothingBesideItsPackages(t *testing.T) {
	t.Parallel()
	root := tree(t, map[string]string{"one/a/__init__.py": "", "one/tests/__init__.py": "", "two/b/__init__.py": "", "two/c.py": "", "lib/__init__.py": "", "here/tests/helpers.py": ""})
	known := map[string]string{"a": root + "/one/a", "b": root + "/two/b", "c": root + "/two/c", "renamed": root + "/lib"}
	path, linked := withParents([]string{"/usr"}, known, root, root+"/here")
	if !slices.Equal(path, []string{"/usr", root + "/two"}) || !maps.Equal(linked, map[string]string{"a": "one/a"}) {
		t.Error(path, linked)
	}
}

// TestAProjectBelowTheRootIsFoundWhereACopyIsInstalled: a worker would test the version that it has.
func TestAProjectBelowTheRootIsFoundWhereACopyIsInstalled(t *testing.T) {
	root := tree(t, map[string]string{"sub/pyproject.toml": "[project]\n", "sub/a/__init__.py": "", "sub/tests/test_a.py": ""})
	t.Setenv("PYTHONPATH", tree(t, map[string]string{"site-packages/a/__init__.py": "", "site-packages/a-1.dist-info/METADATA": "Name: a\nVersion: 1\n",
		"site-packages/a-1.dist-info/direct_url.json": `{"url": "file://` + root + `/sub"}`})+"/site-packages")
	p := Suite{Root: root, Framework: "pytest", Paths: []string{"sub/tests"}}
	if got := p.Project(t.Context()).Sources; !slices.Equal(got, []string{"sub"}) {
		t.Error(got)
	}
}

// TestAVersionFileThatOnlyTheInstallationHasIsFound: the sources cannot be imported without it.
func TestAVersionFileThatOnlyTheInstallationHasIsFound(t *testing.T) {
	t.Setenv("PYTHONPATH", tree(t, map[string]string{"site-packages/a/_version.py": "installed", "site-packages/_version.py": "of another"})+"/site-packages")
	for _, c := range []struct{ setting, here, want string }{
		{"src/a/_version.py", "src/a/__init__.py", "installed"},
		{"a/_version.py", "a/__init__.py", "installed"},
		{"src/a/_version.py", "src/a/_version.py", ""},
		{"src/b/_version.py", "src/b/__init__.py", ""},
		{"../a/_version.py", "a/__init__.py", ""},
	} {
		root := tree(t, map[string]string{"pyproject.toml": "[project]\nversion-file = '" + c.setting + "'\n", c.here: ""})
		p := Suite{Root: root, Framework: "pytest", Paths: []string{"."}}
		if got := p.Project(t.Context()).Installed.Versions; got[c.setting] != c.want || c.want == "" && len(got) > 0 {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
