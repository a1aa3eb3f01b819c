package main

import (
	"os"
	"runtime"

	"golang.org/x/sys/unix"

	"github.com/labmesh/labmesh/cmd/internal/cli"
)

// timerSlack is how much later than asked the kernel may wake a node's threads, and
// its keeper's, in nanoseconds; its default is 50,000. One thread of the Go runtime asks to be woken
// 20 µs later, again and again, as long as anything runs. On two cores, with 4 ms in place of 0.5, an idle leader
// takes 0.9 % of one and not 1.5 to 2.2, and three nodes run short programs a tenth faster. The
// price: a timer rings up to 4 ms late where nothing else wakes its thread.
const timerSlack = 4_000_000

// slacken starts this program again, in the same process, if it is to be a node and
// its threads are woken more exactly than a node needs. The slack of a thread is its
// creator's: only a new program's runtime has it in all of them. Without it a node
// works as well.
func slacken(args []string) {
	if len(args) < 2 || args[1] != "up" {
		return
	}
	path, err := os.Executable()
	if err != nil {
		return
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if now, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0); err != nil || now >= timerSlack {
		return
	}
	if err := unix.Prctl(unix.PR_SET_TIMERSLACK, timerSlack, 0, 0, 0); err == nil {
		shown, env := cli.HandOver(args, os.Environ())
		_ = unix.Exec(path, shown, env) // returns if it cannot be
	}
}
