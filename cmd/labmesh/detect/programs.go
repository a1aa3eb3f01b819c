package detect

import (
	"regexp"
	"strings"
)

// As with modules, a project may do without a program that a worker lacks.

// starters take the name of a program, in Python and Go.
var starters = []string{"which(", "find_executable(", "subprocess.run(", "subprocess.call(", "Popen(", "check_output(", "check_call(", "os.system(",
	"getoutput(", "subprocess_exec(", "LookPath(", "exec.Command(", "exec.CommandContext("}

// started has that name, in what follows such a call, or "sh -c" there. A path is none: only PATH is compared.
var started = regexp.MustCompile(`^(?:ctx,|t\.Context\(\),)?[\s\[(]*(?:["'](?:/bin/)?(?:ba)?sh["'],\s*["']-\w*c["'],\s*)?f?["'\x60](\w[\w.+-]{0,39})["'\x60 ]`)

// startedWithin is how many bytes after the call it is looked for.
const startedWithin = 120

// programs are those that a project looks for or starts by their names, in small letters.
type programs map[string]bool

func (p programs) read(text []byte) {
	for _, call := range starters {
		for rest := text; len(p) < modulesMax; {
			at := index(rest, call)
			if at < 0 {
				break
			}
			rest = rest[at+len(call):]
			if m := started.FindSubmatch(rest[:min(len(rest), startedWithin)]); m != nil {
				p[strings.ToLower(string(m[1]))] = true
			}
		}
	}
}
