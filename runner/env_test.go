package runner_test

import (
	"os/user"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/runner"
)

// TestToolchainsFindWhatTheyDoForTheNode, as after module load or conda activate.
func TestToolchainsFindWhatTheyDoForTheNode(t *testing.T) {
	t.Parallel()
	for name := range strings.FieldsSeq(`CC CXX FC CPATH C_INCLUDE_PATH CPLUS_INCLUDE_PATH LIBRARY_PATH PKG_CONFIG_PATH CMAKE_PREFIX_PATH JAVA_HOME CONDA_PREFIX VIRTUAL_ENV
		PYENV_VERSION PYTHONUSERBASE PYTHONNOUSERSITE NODE_PATH GOENV`) {
		v := name + "=/opt/x"
		if !slices.Contains(runner.Environ([]string{v}), v) {
			t.Errorf("tasks do not get %s", name)
		}
		active := name == "CONDA_PREFIX" || name == "VIRTUAL_ENV" // nothing is to be installed there
		if got := slices.Contains(runner.Powers{}.Installing([]string{v}), v); got == active {
			t.Errorf("installers get %s: %v", name, got)
		}
	}
}

// TestANodeWithoutHomeGivesTasksThatOfItsUser, as under a unit of systemd that names no user: Go does not build without it.
func TestANodeWithoutHomeGivesTasksThatOfItsUser(t *testing.T) {
	t.Parallel()
	for given, want := range map[string]string{"A=b": "HOME=" + must.Get(user.Current())(t).HomeDir, "HOME=/given": "HOME=/given"} {
		got := slices.DeleteFunc(runner.Environ([]string{given}), func(v string) bool { return !strings.HasPrefix(v, "HOME=") })
		if !slices.Equal(got, []string{want}) {
			t.Errorf("with %s: %q", given, got)
		}
	}
}
