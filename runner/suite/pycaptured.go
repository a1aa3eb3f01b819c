package suite

import (
	"io"
	"os"
	"strings"

	"github.com/labmesh/labmesh/output"
)

// Bytes at the end of what a test has printed to one stream.
const (
	capturedRead = 256 << 10 // are searched for secrets: half of one would not be hidden
	capturedKept = 800
)

// captured is the end of what pytest had captured of the test at hand, as sections of a message. Alone that is lost with the interpreter.
// plugin/labmesh_capture.py has it written beside the stack.
func (c *pyChunk) captured(stack string) (sections string) {
	for _, stream := range []string{"stdout", "stderr"} {
		f, err := c.a.OpenShared(stack+"."+stream, os.O_RDONLY)
		if err != nil {
			continue
		}
		_, _ = f.Seek(-capturedRead, io.SeekEnd)               // a shorter one is read from its beginning
		data, _ := io.ReadAll(io.LimitReader(f, capturedRead)) // as much as there is
		f.Close()
		if text := strings.TrimSpace(output.NewRedactor(c.a.Secrets).String(string(data))); text != "" {
			sections += "\n--- Captured " + stream + " ---\n" + tail(text, capturedKept)
		}
	}
	return sections
}
