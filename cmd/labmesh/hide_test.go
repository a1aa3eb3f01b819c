package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/cmd/internal/cli"
	"github.com/labmesh/labmesh/internal/must"
)

// asShown is set where this test binary is to hide its secrets and say how the system shows it then.
const asShown = "LABMESH_TEST_AS_SHOWN"

// showSelf prints the arguments that this process goes by, and then its arguments and environment as others see them.
func showSelf(out io.Writer) int {
	fmt.Fprintln(out, strings.Join(cli.HideSecrets(os.Args)[1:], " "))
	for _, name := range []string{"cmdline", "environ"} {
		data, err := os.ReadFile("/proc/self/" + name)
		if err != nil {
			fmt.Fprintln(out, err)
			return exitFailed
		}
		fmt.Fprintf(out, "%q\n", data)
	}
	fmt.Fprintln(out, os.Getenv("LABMESH_API_KEY"))
	return exitDone
}

func TestSecretsLeaveTheListOfProcesses(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("it looks into /proc")
	}
	self := must.Get(os.Executable())(t)
	cmd := exec.CommandContext(t.Context(), self, "up", "--join", "labmesh1:hidden1", "--api-key=hidden2", "--slots", "3", "")
	cmd.Env = append(os.Environ(), asShown+"=1", "LABMESH_API_KEY=hidden3", "LABMESH_JOIN=hidden4", "LABMESH_SLOTS=5")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	lines := strings.Split(string(out), "\n")
	if lines[0] != "up --join labmesh1:hidden1 --api-key=hidden2 --slots 3 " || lines[3] != "hidden3" {
		t.Errorf("the process itself no longer knows them: %q", lines)
	}
	for _, secret := range []string{"labmesh1:", "hidden"} {
		if strings.Contains(lines[1]+lines[2], secret) {
			t.Errorf("%q is still shown: %s", secret, lines[1])
		}
	}
	for i, public := range []string{`--slots\x003\x00`, "LABMESH_SLOTS=5"} {
		if !strings.Contains(lines[i+1], public) {
			t.Errorf("%s is hidden too: %s", public, lines[i+1])
		}
	}
}

func TestWhichArgumentsAreSecret(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"up --join abc":                            "up --join -",
		"up --join=abc --join def":                 "up --join=- --join -",
		"up --join - --join @/etc/invite":          "up --join - --join @/etc/invite",
		"--api-key lmk_1_2 status":                 "--api-key - status",
		"worker --api-key= --coordinator http://a": "worker --api-key= --coordinator http://a",
		"key revoke lmk_1_2":                       "key revoke -",
		"run -- curl -H X-API-Key:lmk_1_2 a":       "run -- curl -H X-API-Key:- a",
		"run -- tool --join abc":                   "run -- tool --join abc",
		"up labmesh1:abc":                          "up -",
		"up --tag join=abc --join":                 "up --tag join=abc --join",
	} {
		args := strings.Fields(line)
		shown, env := cli.HandOver(args, nil)
		if got := strings.Join(shown, " "); got != want {
			t.Errorf("%s: it is shown as %q, not %q", line, got, want)
		}
		if (len(env) > 0) != (line != want) || slices.ContainsFunc(env, func(v string) bool { return strings.Contains(v, "abc") }) {
			t.Errorf("%s: the environment is %q", line, env)
		}
	}
}

func TestSecretsAreReadFromStdinAndFiles(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "key")
	must.Do(t, os.WriteFile(file, []byte("\ufeff"+fakeKey+"\r\n"), 0o600))
	n := newFakeNode(t)
	env := map[string]string{"LABMESH_API_KEY": ""}
	if r := n.with(t, t.Context(), "", env, "tasks", "--api-key", "@"+file); r.code != 0 {
		t.Errorf("from a file: %+v", r)
	}
	if r := n.with(t, t.Context(), "", map[string]string{"LABMESH_API_KEY": "@" + file}, "tasks"); r.code != 0 {
		t.Errorf("from a file that the environment names: %+v", r)
	}
	if r := n.with(t, t.Context(), fakeKey+"\nthe rest", env, "tasks", "--api-key", "-"); r.code != 0 {
		t.Errorf("from stdin: %+v", r)
	}
	n.with(t, t.Context(), "", env, "tasks", "--api-key", "-").want(t, 2, "", "--api-key -: read it from stdin: there is nothing in it")
	n.with(t, t.Context(), "", env, "tasks", "--api-key", "@"+file+"x").want(t, 2, "", "no such file")
}

func TestInvitesAreFoundInWhatPeoplePaste(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	a := newApp(strings.NewReader("on the next machine: labmesh up --join -   then paste: labmesh1:abc\n"), io.Discard, io.Discard, os.LookupEnv)
	file := filepath.Join(dir, "invites")
	must.Do(t, os.WriteFile(file, []byte("labmesh1:one\nlabmesh1:two\n"), 0o600))
	got, err := readInvites(t.Context(), a, []string{"-", "@" + file, "labmesh1:x"}, false)
	if want := []string{"labmesh1:abc", "labmesh1:one", "labmesh1:two", "labmesh1:x"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v", got, err)
	}
	if _, err := readInvites(t.Context(), a, []string{"@" + dir + "/gone"}, false); err == nil {
		t.Error("a newcomer does without an invite")
	}
	if got, err := readInvites(t.Context(), a, []string{"@" + dir + "/gone", "-"}, true); err != nil || len(got) != 0 {
		t.Errorf("a member does not: %q, %v", got, err)
	}
}
