package main

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	quotedText = regexp.MustCompile(`(?s)\\.|'[^']*'|"([^"\\]|\\.)*"`)
	// shellSyntax is what only a shell makes sense of. Signs within a word, as in --grep a|b, and the ; of find stay arguments.
	shellSyntax = regexp.MustCompile(`^\s*[A-Za-z_]\w*=|\s(&&|\|\|?|&|<)\s|\S;\s|\s[12]?>[^=]|>\{junit\}`)
)

// commandWords is a --command with the arguments after --, as a worker starts it.
func commandWords(line string, rest []string) ([]string, error) {
	if strings.Count(line, "{junit}") == strings.Count(line, "{junit}.xml") { // the path has that ending already
		line = strings.ReplaceAll(line, "{junit}.xml", "{junit}")
	}
	words, err := splitWords(line)
	if err != nil {
		return nil, usagef("--command: %w", err)
	}
	if !slices.ContainsFunc(words, func(w string) bool { return strings.Contains(w, "{junit}") }) {
		return nil, usagef("--command %q: it needs {junit}, where the program writes its results", line)
	}
	bare := quotedText.ReplaceAllString(line, "''")
	if !shellSyntax.MatchString(bare) && (!strings.Contains(bare, " ; ") || words[0] == "find") {
		return append(words, rest...), nil
	}
	line = ownProgram.ReplaceAllString(strings.TrimSpace(line), "$1./{file}")
	for _, arg := range rest {
		line += " " + shellWord(arg)
	}
	return []string{"sh", "-c", line}, nil
}

// ownProgram is a test file that a line starts, which a shell would look for on the PATH.
var ownProgram = regexp.MustCompile(`^((?:\w+=\S*\s+)*)\{file\}`)

// nextCommand is a line after the first that looks like a command of its own.
var nextCommand = regexp.MustCompile(`\S\s*\n\s*[\w./]`)

// noteCommand says where a --command will not do what its paths suggest, or find what it has here.
func (r *testRun) noteCommand() {
	a, p := r.a, &r.p
	if dir := p.FromRoot("."); dir != "." {
		a.note("labmesh: tests run in %s, not in %s: --bundle . sends this directory alone, and runs them in it", printable(p.Root), printable(dir))
	}
	line := strings.Join(p.Command, " ")
	if len(p.Files) > 1 && !strings.Contains(line, "{file}") && !strings.Contains(line, "{files}") {
		a.note("labmesh: the command has no {files}, so it runs once, on one worker, and chooses its tests itself")
	}
	if !strings.Contains(line, "\n") && nextCommand.MatchString(quotedText.ReplaceAllString(r.f.command, "''")) {
		a.note("labmesh: the lines of the --command are arguments of %s: && between them runs each", printable(p.Command[0]))
	}
	if strings.Contains(p.Name, "::") {
		a.note("labmesh: a --command gets whole files, without what follows ::; choose tests by its own arguments, after --")
	}
	for _, name := range r.f.ship.leftOut {
		if name = path.Clean(name); r.f.ship.needs.setup == "" && installedFor[name] != nil && installedFor[name].MatchString(line) {
			a.note("labmesh: %s, or a --setup that installs it", r.f.ship.bring(name))
		}
	}
}

// installedFor are commands that need a directory of installed packages. Without it npx asks a registry, and may wait in silence.
var installedFor = map[string]*regexp.Regexp{
	"node_modules": regexp.MustCompile(`\b(npx|npm|pnpm|yarn|node_modules)\b`),
	"vendor":       regexp.MustCompile(`\b(vendor|phpunit|composer|bundle)\b`),
}
