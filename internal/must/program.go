package must

import (
	"os"
	"syscall"
)

// WriteProgram writes a file that can be run at once. Nothing is forked meanwhile: the child of a parallel test
// would have the file open for writing until it runs its own program, and Linux would say "text file busy".
func WriteProgram(t test, path, text string) {
	t.Helper()
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	Do(t, os.WriteFile(path, []byte(text), 0o700))
}
