package suite

import (
	_ "embed"
	"fmt"
	"strings"
)

// Go keeps what it compiles, and links each test program anew. That takes longer than the tests of most packages.

//go:embed link.sh
var linkScript []byte

// Nor does one Go know what another compiles just then.

//go:embed compile.sh
var compileScript []byte

// linkedKiBMax bounds the test programs that are kept on a machine.
const linkedKiBMax = 2 << 20

// linkArgs have Go take test programs that it has linked before, and packages that another chunk compiles. There are none where its
// paths or its cache are for one run, or where the user has a word on -toolexec.
func (c *goChunk) linkArgs() []string {
	script := c.file("link.sh")
	_, given := c.flags.value("toolexec")
	if given || strings.Contains(c.a.Task.Spec.Env["GOFLAGS"], "toolexec") || c.place == c.a.Work() || strings.Contains(script, "'") {
		return nil
	}
	if c.a.WriteShared(c.file("compile.sh"), compileScript) != nil || c.a.WriteShared(script, linkScript) != nil {
		return nil // it takes longer without
	}
	return []string{fmt.Sprintf("-toolexec=/bin/sh '%s' %d", script, linkedKiBMax)}
}
