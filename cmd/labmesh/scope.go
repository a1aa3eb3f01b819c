package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/labmesh/labmesh/node/datadir"
)

// keeperOf is the process to which an earlier life of a node left its programs, and which starts those of the next; 0 for none.
func keeperOf(dir string) int {
	lock, _ := os.ReadFile(filepath.Join(dir, datadir.RunningDir, "keeper.lock")) // package keeper writes its process id there
	pid, _ := strconv.Atoi(strings.TrimSpace(string(lock)))
	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if err != nil || !bytes.Contains(line, []byte(keeperCommand)) {
		return 0 // another process has the id now
	}
	return pid
}
