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

// faultLines is how much is kept of the report of a sanitizer.
const faultLines = 5

// captured is what pytest had captured of the test or import at hand. Alone that is lost with the interpreter.
type captured struct{ stdout, stderr string }

// readCaptured reads what plugin/labmesh_capture.py has had written beside the stack.
func readCaptured(c *chunk, stack string) captured {
	read := func(file string) string {
		f, err := c.a.OpenShared(file, os.O_RDONLY)
		if err != nil {
			return ""
		}
		defer f.Close()
		_, _ = f.Seek(-capturedRead, io.SeekEnd)               // a shorter one is read from its beginning
		data, _ := io.ReadAll(io.LimitReader(f, capturedRead)) // as much as there is
		return strings.TrimSpace(output.NewRedactor(c.a.Secrets).String(string(data)))
	}
	return captured{read(stack + ".stdout"), read(stack + ".stderr")}
}

// sections is its end, for the end of a message.
func (c captured) sections() string {
	section := func(stream, text string) string {
		if text == "" {
			return ""
		}
		return "\n--- Captured " + stream + " ---\n" + tail(text, capturedKept)
	}
	if fault := sanitizerHead.FindString(sanitizerReport(c.stderr)); fault != "" { // its end is a legend
		lines := strings.Split(fault, "\n")
		c.stderr = strings.Join(lines[:min(len(lines), faultLines)], "\n")
	}
	return section("stdout", c.stdout) + section("stderr", c.stderr)
}
