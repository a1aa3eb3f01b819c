package portable

import (
	"errors"
	"syscall"
	"time"
)

// busyPauseMost is the last pause between tries to start a program. All together are twice as long.
const busyPauseMost = 256 * time.Millisecond

// Start calls start, and again for half a second while the file of the program is open for writing. One that was just
// unpacked may be: a child that another thread forked meanwhile has the descriptor until it runs its own program.
func Start(start func() error) error {
	for pause := time.Millisecond; ; pause *= 2 {
		if err := start(); !errors.Is(err, syscall.ETXTBSY) || pause > busyPauseMost {
			return err
		}
		time.Sleep(pause)
	}
}
