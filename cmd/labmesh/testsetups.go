package main

import (
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh/cmd/labmesh/detect"
)

// bareFiles is where a shell takes the files as words of their own.
var bareFiles = regexp.MustCompile(`\s\{files\}($|[\s;&|>)])`)

// shareSetUps moves the files that set up all others from those that are shared out into the command, so that each run has them.
func (p *testPlan) shareSetUps() {
	const files = "{files}"
	setUps, hooked := detect.SetUps(p.Root, p.Command, p.Files)
	line := strings.Join(p.Command, " ")
	if strings.Count(line, files) != 1 {
		return
	}
	p.hooked = hooked
	rest := slices.DeleteFunc(slices.Clone(p.Files), func(file string) bool { return slices.Contains(setUps, file) })
	if len(setUps) == 0 || len(rest) == 0 {
		return
	}
	words := make([]string, len(setUps))
	for i, file := range setUps {
		words[i] = "./" + file // it is no option
	}
	command, last := slices.Clone(p.Command), len(p.Command)-1
	switch at := slices.Index(command, files); {
	case at >= 0:
		command = slices.Insert(command, at, words...)
	case last == 2 && command[0] == "sh" && bareFiles.MatchString(quotedText.ReplaceAllString(command[last], "''")):
		for i, word := range words {
			words[i] = shellWord(word)
		}
		command[last] = strings.Replace(command[last], files, strings.Join(words, " ")+" "+files, 1)
	default:
		return
	}
	p.Command, p.Files, p.setUps = command, rest, setUps
}

// noteSetUps says which files each run of a command has, and which it may miss.
func (r *testRun) noteSetUps() {
	if len(r.p.setUps) > 0 {
		r.a.note("labmesh: each run of the command has what sets up the tests: %s", printable(strings.Join(r.p.setUps, ", ")))
	}
	if r.p.hooked != "" {
		r.a.note("labmesh: the hooks at the top of %s count only for the files of its run. If all need them, name a file with only these in the command", printable(r.p.hooked))
	}
}
