package detect

import (
	"path"
	"regexp"
	"slices"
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

// Limits on [Uses.Starts].
const (
	startingMax = 100 // files or packages
	startedMax  = 8   // programs of each
)

// programs are those that a project looks for or starts by their names.
type programs struct {
	all map[string]bool     // in small letters
	by  map[string][]string // see [Uses.Starts]
}

func (p programs) read(file string, text []byte) {
	holder := file
	if path.Ext(file) == ".go" {
		holder = strings.TrimSuffix("./"+path.Dir(file), "/.")
	}
	for _, name := range startedIn(text) {
		if len(p.all) < modulesMax {
			p.all[strings.ToLower(name)] = true
		}
		room := len(p.by[holder]) > 0 || len(p.by) < startingMax
		if room && (holder != file || ofTests.MatchString(file)) && len(p.by[holder]) < startedMax && !slices.Contains(p.by[holder], name) {
			p.by[holder] = append(p.by[holder], name)
		}
	}
}

func startedIn(text []byte) (names []string) {
	for _, call := range starters {
		for rest := text; ; {
			at := index(rest, call)
			if at < 0 {
				break
			}
			rest = rest[at+len(call):]
			if m := started.FindSubmatch(rest[:min(len(rest), startedWithin)]); m != nil {
				names = append(names, string(m[1]))
			}
		}
	}
	return names
}
