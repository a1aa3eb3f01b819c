package lab_test

import (
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/forge/forgetest"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
)

// gatedTest notes its start in a directory, and waits there for a file with its verdict.
const gatedTest = `echo >>"$GATE/starts"
until [ -s "$GATE/verdict" ]; do sleep 0.05; done
echo "<testsuite><testcase name='one'>$(cat "$GATE/verdict")</testcase></testsuite>" >"$1"
`

func TestAJobThatRunsAgainTakesUpItsSuite(t *testing.T) {
	t.Parallel()
	n := start(t, lab.Config{Nodes: 1}).Nodes[0]
	gate := t.TempDir()
	read := func(name string) string {
		text, _ := os.ReadFile(filepath.Join(gate, name)) // it may not be there yet
		return string(text)
	}
	for i, try := range []struct {
		what         string
		flags        []string
		await        string         // in its output, before the signal or the verdict
		signal       syscall.Signal // 0 for none
		verdict      string
		code, starts int
		says         string
	}{
		{what: "is cancelled", signal: syscall.SIGTERM, code: 130, starts: 1, says: "cancelling"},
		{what: "starts again and detaches", flags: []string{"--on-signal", "detach"}, signal: syscall.SIGTERM, code: 130, starts: 2, says: "the suite goes on"},
		{what: "is killed", await: "taking up suite-", signal: syscall.SIGKILL, code: -1, starts: 2},
		{what: "sees it fail", await: "taking up", verdict: "<failure>::add-mask::x</failure>", code: 1, starts: 2, says: "\n: :add-mask::x"},
		{what: "runs it again", verdict: "ok", starts: 3, says: "1 passed"},
		{what: "finds it passed", verdict: "<failure/>", starts: 3, says: "do not run again"},
		{what: "has other settings", flags: []string{"--env", "PYTHON=2"}, verdict: "ok", starts: 4},
	} {
		dir := filepath.Join(t.TempDir(), fmt.Sprint("job@", i)) // as Jenkins calls its work spaces
		must.Do(t, os.Mkdir(dir, 0o700))
		must.Do(t, os.WriteFile(filepath.Join(dir, "check.sh"), []byte(gatedTest), 0o600))
		must.Do(t, os.WriteFile(filepath.Join(gate, "verdict"), nil, 0o600))
		out := must.Get(os.Create(filepath.Join(gate, "out")))(t)
		job := n.Command(within(t, 3*time.Minute), append([]string{"test", "--resume", "run 1", "--deadline", "1h", "--label", "repository=app", "--env", "GATE=" + gate, "--command", "sh {file} {junit}", "check.sh"}, try.flags...)...)
		job.Dir, job.Stdout, job.Stderr, job.Env = dir, out, out, append(job.Env, "GITHUB_ACTIONS=true", "GITHUB_STEP_SUMMARY=", "BUILDKITE=")
		must.Do(t, job.Start())
		until(t, 2*time.Minute, "the job that "+try.what, func() bool { return len(read("starts")) >= try.starts && strings.Contains(read("out"), try.await) })
		if try.signal != 0 {
			must.Do(t, job.Process.Signal(try.signal))
		}
		must.Do(t, os.WriteFile(filepath.Join(gate, "verdict"), []byte(try.verdict), 0o600))
		err := job.Wait()
		must.Do(t, out.Close())
		if job.ProcessState.ExitCode() != try.code || len(read("starts")) != try.starts || !strings.Contains(read("out"), try.says) {
			t.Fatalf("the job that %s: %v after %d starts\n%s", try.what, err, len(read("starts")), read("out"))
		}
	}
}

// TestTheNightlyExampleSetsItsStatus runs examples/ci/nightly.yaml, and makes a bug report of the mesh that has its secrets.
func TestTheNightlyExampleSetsItsStatus(t *testing.T) {
	t.Parallel()
	for _, tool := range []string{"git", "python3"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skip(err)
		}
	}
	n := start(t, lab.Config{Nodes: 1, Slots: 2}).Nodes[0]
	github := forgetest.New()
	web := httptest.NewServer(github)
	defer web.Close()
	ctx, repository := within(t, 5*time.Minute), t.TempDir()
	commit := exec.CommandContext(ctx, "sh", "-ec", "git init -q; mkdir tests; cat >tests/test_a.py; git add .; git -c user.name=a -c user.email=a@lab.test -c commit.gpgsign=false commit -qm a")
	commit.Dir, commit.Stdin = repository, strings.NewReader("import unittest\nclass T(unittest.TestCase):\n    def test_a(self): pass\n    def test_b(self): self.fail()\n")
	must.Do(t, commit.Run())
	must.Do(t, n.Client().SetSecret(ctx, "GITHUB_TOKEN", forgetest.UserToken))
	must.Do(t, n.Client().SetSecret(ctx, "MESH_KEY", n.Key()))

	set := n.Command(ctx, "submit")
	set.Stdin = strings.NewReader(strings.NewReplacer(
		"0 2 * * *", "0 2 1 "+strconv.Itoa(int(time.Now().AddDate(0, 6, 0).Month()))+" *", // not during this test
		"https://github.com/OWNER/NAME.git", repository,
		"https://node1:8080#sha256=FINGERPRINT", n.URL(),
		"exec labmesh ci status", "exec "+bin+" ci status --repo "+forgetest.Repository+" --api-url "+web.URL+forgetest.GitHubPath,
		"-- labmesh", `-- sh -c '[ -z "$GITHUB_TOKEN" ] && exec "$0" "$@"' `+bin,
	).Replace(string(must.Get(os.ReadFile("../examples/ci/nightly.yaml"))(t))))
	if out, err := set.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	id := labmesh.TaskID(strings.TrimSpace(string(must.Get(n.Command(ctx, "schedule", "run", "nightly").Output())(t))))
	must.Do(t, n.Client().Wait(ctx, []labmesh.TaskID{id}, nothing))
	if got := github.Statuses(); len(got) != 2 || got[0] != "nightly pending: Running" || !strings.HasPrefix(got[1], "nightly failure: 1 of 2 tests failed") {
		t.Errorf("statuses %q of %s", got, task(t, n, id).Result)
	}

	out, _ := n.Command(ctx, "doctor", "--report", "-").Output() // its exit code is about this machine
	holds := func(text string) bool { return strings.Contains(string(out), text) }
	if !holds(string(n.ID())) || slices.ContainsFunc([]string{n.Key(), forgetest.UserToken, repository, "git clone"}, holds) {
		t.Errorf("the bug report:\n%s", out)
	}
}

func TestAJobThatAsksGitHasItsRepositoryAndIsTakenUp(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip(err)
	}
	const check = `test "$(git describe --tags)" = v1 && own-tool && echo "<testsuite><testcase name='one'/></testsuite>" >"$1"`
	n, dir := start(t, lab.Config{Nodes: 1}).Nodes[0], t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(dir, "test.sh"), []byte(check), 0o600))
	for _, try := range []struct{ before, says string }{
		{"mkdir bin; echo : >bin/own-tool; chmod +x bin/*; git init -q; git add .; git -c user.name=t -c user.email=t@example.invalid commit -qm a; git tag v1", "1 passed"},
		{"git update-ref refs/remotes/origin/new HEAD", "do not run again"},
	} {
		shell := exec.CommandContext(t.Context(), "sh", "-ec", try.before)
		shell.Dir = dir
		must.Do(t, shell.Run())
		job := n.Command(within(t, 3*time.Minute), "test", "--resume", "1", "--command", "sh {file} {junit}", "test.sh")
		job.Dir, job.Env = dir, append(job.Env, "PATH="+dir+"/bin:"+os.Getenv("PATH"))
		if out, err := job.CombinedOutput(); err != nil || !strings.Contains(string(out), try.says) {
			t.Fatalf("%v\n%s", err, out)
		}
	}
}
