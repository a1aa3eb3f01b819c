package lab_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/labmesh/labmesh/chaos"
	"github.com/labmesh/labmesh/internal/must"
)

// labUser runs `labmesh lab` in an empty directory, with a TMPDIR of its own.
type labUser struct {
	t        *testing.T
	dir, tmp string
	env      []string
}

func newLabUser(t *testing.T) *labUser {
	u := &labUser{t: t, dir: t.TempDir(), tmp: filepath.Join(must.Get(filepath.EvalSymlinks(t.TempDir()))(t), "Jo's [tmp]")}
	must.Do(t, os.Mkdir(u.tmp, 0o700))
	u.env = []string{"PATH=/usr/bin:/bin", "HOME=" + t.TempDir(), "TMPDIR=" + u.tmp}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(u.read("stderr"), u.read("stdout"))
		}
	})
	return u
}

// start starts labmesh. What it prints is added to the files stdout and stderr.
func (u *labUser) start(args ...string) *exec.Cmd {
	open := func(name string) *os.File {
		f := must.Get(os.OpenFile(filepath.Join(u.dir, name), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600))(u.t)
		u.t.Cleanup(func() { f.Close() })
		return f
	}
	cmd := exec.CommandContext(within(u.t, 5*time.Minute), bin, args...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = u.dir, u.env, open("stdout"), open("stderr")
	must.Do(u.t, cmd.Start())
	u.t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test kills it
	return cmd
}

func (u *labUser) exits(cmd *exec.Cmd, code int) {
	u.t.Helper()
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != code {
		u.t.Fatalf("%v: %v, want exit code %d", cmd.Args, err, code)
	}
}

func (u *labUser) read(name string) string {
	data, _ := os.ReadFile(filepath.Join(u.dir, name)) // a missing file is empty
	return string(data)
}

// said waits for a pattern on stderr and returns its group.
func (u *labUser) said(pattern string) string {
	u.t.Helper()
	re := regexp.MustCompile(pattern)
	until(u.t, 2*time.Minute, pattern, func() bool { return re.MatchString(u.read("stderr")) })
	return re.FindStringSubmatch(u.read("stderr"))[1]
}

// processes are those that name the user's TMPDIR and have the word in their command line.
func (u *labUser) processes(word string) (pids []int) {
	for _, dir := range must.Get(filepath.Glob("/proc/[0-9]*"))(u.t) {
		line, _ := os.ReadFile(dir + "/cmdline") // it may have ended
		env, _ := os.ReadFile(dir + "/environ")
		if strings.Contains(string(line)+string(env), filepath.Dir(u.tmp)) && strings.Contains(string(line), word) {
			pids = append(pids, must.Get(strconv.Atoi(filepath.Base(dir)))(u.t))
		}
	}
	return pids
}

func (u *labUser) findsNothingLeft() {
	u.t.Helper()
	until(u.t, time.Minute, "no process and no file is left", func() bool {
		return len(must.Get(os.ReadDir(u.tmp))(u.t)) == 0 && len(u.processes("")) == 0
	})
}

func TestLabCommandSurvivesItsLeader(t *testing.T) {
	u := newLabUser(t)
	u.env = append(u.env, "LABMESH_DB_PATH=own.duckdb")
	u.exits(u.start("lab", "--chaos", "--run-time", "2", "--json"), 0)
	var got struct {
		OK     bool
		Faults []string
		Kinds  map[string]chaos.Count
	}
	must.Do(t, json.Unmarshal([]byte(u.read("stdout")), &got))
	if !got.OK || len(got.Faults) != 1 || !strings.Contains(got.Faults[0], "kill -9 the leader") || len(got.Kinds) != 3 {
		t.Errorf("%+v", got)
	}
	if u.read("own.duckdb") != "" {
		t.Error("the lab took the ledger of the machine's own node")
	}
	u.findsNothingLeft()
}

func TestLabCommandFailsOnWrongResults(t *testing.T) {
	if testing.Short() {
		t.Skip("package chaos tests the checks without a mesh")
	}
	u := newLabUser(t)
	must.Do(t, os.WriteFile(filepath.Join(u.dir, "sleep"), []byte("#!/bin/sh\necho noise; exec /bin/sleep $1\n"), 0o700)) // so tasks print more than they should
	u.env = append(u.env, "PATH="+u.dir+":/usr/bin:/bin")
	u.exits(u.start("lab", "--num-workers", "1", "--run-time", "0", "--junit", "lab.xml", "--summary", "lab.md"), 1)
	for file, want := range map[string]string{"stdout": "FAIL  every result is right", "lab.xml": `failures="1"`, "lab.md": "1 of 8 tests failed"} {
		if !strings.Contains(u.read(file), want) {
			t.Errorf("%s lacks %q:\n%s", file, want, u.read(file))
		}
	}
	u.findsNothingLeft()
}

func TestLabCommandLeavesNothingWhileANodeIsFrozen(t *testing.T) {
	for sig, code := range map[syscall.Signal]int{syscall.SIGKILL: -1, syscall.SIGINT: 130, syscall.SIGTERM: 130} {
		t.Run(sig.String(), func(t *testing.T) {
			if testing.Short() && sig != syscall.SIGKILL {
				t.Skip("one signal is enough for a short run")
			}
			u := newLabUser(t)
			cmd := u.start("lab", "--num-workers", "1", "--run-time", "10m")
			until(t, 2*time.Minute, "a task runs", func() bool { return len(u.processes("diary")) > 0 })
			temp := must.Get(filepath.EvalSymlinks(filepath.Join(u.tmp, must.Get(os.ReadDir(u.tmp))(t)[0].Name(), "n2", "t")))(t)
			must.Do(t, syscall.Kill(u.processes("--no-work")[0], syscall.SIGSTOP))
			must.Do(t, cmd.Process.Signal(sig))
			u.exits(cmd, code)
			u.findsNothingLeft()
			if _, err := os.Stat(temp); err == nil {
				t.Errorf("%s is left", temp)
			}
		})
	}
}

func TestLabCommandSweepsAfterALabThatDiedWithItsJanitor(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts two labs")
	}
	u := newLabUser(t)
	cmd := u.start("lab", "--mode", "coordinator", "--port", "0")
	u.said(`(The mesh is running)`)
	must.Do(t, syscall.Kill(u.processes("\x00janitor")[0], syscall.SIGKILL))
	must.Do(t, cmd.Process.Kill())
	u.exits(cmd, -1)
	u.exits(u.start("lab", "--mode", "coordinator", "--port", "0", "--run-time", "0.1"), 0)
	u.findsNothingLeft()
}

func TestLabCommandRunsCoordinatorAndWorkerApart(t *testing.T) {
	u := newLabUser(t)
	coordinator := u.start("lab", "--mode", "coordinator", "--host", "localhost", "--port", "0", "--db-path", "lab.duckdb")
	port := u.said(`--coordinator \S+:(\d+) `)
	data := filepath.Join(u.tmp, must.Get(os.ReadDir(u.tmp))(t)[0].Name(), "n1")
	worker := u.start("lab", "--mode", "worker", "--coordinator", "http://localhost:"+port, "--worker-id", "w7")
	u.exits(u.start("run", "--data-dir", data, "--", "sh", "-c", `test $LABMESH_WORKER_ID = w7`), 0)
	u.exits(u.start("lab", "--db-path", "lab.duckdb"), 2) // it is in use
	for _, cmd := range []*exec.Cmd{worker, coordinator} {
		must.Do(t, cmd.Process.Signal(syscall.SIGTERM))
		u.exits(cmd, 0)
	}
	u.findsNothingLeft()
	if !strings.Contains(u.read("lab.duckdb"), "distributed_tasks") {
		t.Error("the ledger was not kept")
	}
}
