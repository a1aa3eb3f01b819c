package portable

import (
	"os"
	"strconv"
	"strings"
)

// Umask is that of this process, nil where the system does not tell. The system call would change it, for all threads.
func Umask() *int {
	status, _ := os.ReadFile("/proc/self/status")
	_, rest, _ := strings.Cut(string(status), "\nUmask:\t")
	digits, _, _ := strings.Cut(rest, "\n")
	mask, err := strconv.ParseUint(digits, 8, 9)
	if err != nil {
		return nil
	}
	return new(int(mask))
}
