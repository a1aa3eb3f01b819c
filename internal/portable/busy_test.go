package portable_test

import (
	"errors"
	"os"
	"syscall"
	"testing"

	"github.com/labmesh/labmesh/internal/portable"
)

func TestAProgramThatIsStillOpenIsTriedAgain(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		busy, tries int
		then, want  error
	}{{3, 4, nil, nil}, {0, 1, syscall.ENOENT, syscall.ENOENT}, {99, 10, nil, syscall.ETXTBSY}} {
		tries := 0
		err := portable.Start(func() error {
			if tries++; tries <= c.busy {
				return &os.PathError{Err: syscall.ETXTBSY}
			}
			return c.then
		})
		if tries != c.tries || !errors.Is(err, c.want) {
			t.Errorf("%+v: %v after %d tries", c, err, tries)
		}
	}
}
