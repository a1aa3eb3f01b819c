package main

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"
)

const quotes = `\\.|'[^']*'|"([^"\\]|\\.)*"`

var (
	quotedText = regexp.MustCompile(`(?s)` + quotes)
	// comment also finds what is quoted, where a # begins none.
	comment = regexp.MustCompile(`(?s)` + quotes + `|(^|\s)#[^\n]*`)
	// shellSyntax is what only a shell makes sense of. Signs within a word, as in --grep a|b, and the ; of find stay arguments.
	shellSyntax = regexp.MustCompile(`^\s*([A-Za-z_]\w*=|\(|exec\s|\S*(;|&&))|\s(&&|\|\|?|&|<)\s|\S;\s|\s[12]?>[^=]|\s</dev/null|>\{junit\}`)
)

// commandWords is a --command with the arguments after --, as a worker starts it.
func commandWords(line string, rest []string) ([]string, error) {
	if strings.Count(line, "{junit}") == strings.Count(line, "{junit}.xml") { // the path has that ending already
		line = strings.ReplaceAll(line, "{junit}.xml", "{junit}")
	}
	words, err := splitWords(line)
	if code := withoutComments(line); err != nil && forShell(code) { // an apostrophe in a comment is no quote
		line = code
		words, err = splitWords(line)
	}
	if err != nil {
		return nil, usagef("--command: %w", err)
	}
	if !slices.ContainsFunc(words, func(w string) bool { return strings.Contains(w, "{junit}") }) {
		return nil, usagef("--command %q: it needs {junit}, where the program writes its results", line)
	}
	if !forShell(line) {
		return append(words, rest...), nil
	}
	line = ownProgram.ReplaceAllString(strings.TrimSpace(line), "$1./{file}")
	for _, arg := range rest {
		line += " " + shellWord(arg)
	}
	return []string{"sh", "-c", line}, nil
}

// forShell reports whether a --command needs a shell to read it.
func forShell(line string) bool {
	bare := unquoted(line)
	return shellSyntax.MatchString(bare) || strings.Contains(bare, " ; ") && strings.Fields(bare)[0] != "find"
}

// unquoted is a line without what is in quotes, but for the names that labmesh replaces.
func unquoted(line string) string {
	return quotedText.ReplaceAllStringFunc(line, func(text string) string {
		return cmp.Or(strings.Join(placeholder.FindAllString(text, -1), ""), "''")
	})
}

func withoutComments(line string) string {
	return comment.ReplaceAllStringFunc(line, func(text string) string {
		if strings.HasPrefix(strings.TrimSpace(text), "#") {
			return ""
		}
		return text
	})
}

var (
	placeholder = regexp.MustCompile(`\{(junit|files?)\}`)
	separator   = regexp.MustCompile(`&&|\|\|?|;|\n`)
	ownShell    = regexp.MustCompile(`^\s*(\S*/)?(ba|da|z)?sh\s+(-\w+\s+)*-\w*c\s`)
	shellArg    = regexp.MustCompile(`\$\{?[0-9@*]`)
)

// strayArguments says where the arguments after -- go, if that may not be the program that runs the tests.
func strayArguments(line string) string {
	line = strings.TrimSpace(line)
	code := withoutComments(line)
	if !forShell(code) {
		if ownShell.MatchString(line) && !shellArg.MatchString(line) {
			return "the shell, whose line does not read them"
		}
		return ""
	}
	if withoutComments(line+" word") == code {
		return "a comment"
	}
	commands := separator.Split(unquoted(code), -1)
	last := strings.Fields(commands[len(commands)-1])
	before := strings.Join(commands[:len(commands)-1], " ")
	if len(last) == 0 || !placeholder.MatchString(before) || strings.Contains(commands[len(commands)-1], "{file") {
		return ""
	}
	return "the last program of the line, " + printable(last[0])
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
	if to := strayArguments(r.f.command); p.appended && to != "" {
		a.note("labmesh: the arguments after -- go to %s: put them into the --command, where they belong", to)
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
