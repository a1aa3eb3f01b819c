package environment

import (
	"context"
	_ "embed" // of the script
	"encoding/json"
	"strings"
)

//go:embed built.py
var packsBuilt string

// builtName is an archive of what pip has built for the bundle's own packages. It is unpacked in each work directory.
const builtName = "built.tar"

// packBuilt makes that archive where a package was installed as a copy, as by `pip install .`: tests import its sources, and
// many do without a word what a compiled module would have done.
func (m *maker) packBuilt(ctx context.Context) {
	got := m.a.Work()
	if m.setup != "" {
		got = m.at
	}
	var said tail
	err := m.runInto(ctx, &said, m.dir, nil, []string{m.python3(), "-I", "-c", packsBuilt, builtName, m.at, m.a.Work(), got})
	var unlike []string
	if lines := said.lines(); err == nil && len(lines) > 0 { // a package may print as Python starts
		err = json.Unmarshal([]byte(lines[len(lines)-1]), &unlike)
	}
	switch {
	case m.runs != "" || m.command || ctx.Err() != nil: // other programs find what is installed
	case err != nil:
		say(m.a, "what pip has built may be missing beside the sources: %s", firstLine(err))
	case len(unlike) > 0:
		say(m.a, "pip has left out or changed %s: tests import the sources, and with --env PYTHONPATH= what is installed", strings.Join(unlike, ", "))
	}
}
