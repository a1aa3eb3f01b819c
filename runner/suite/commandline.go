package suite

import (
	"regexp"
	"slices"
	"strings"
)

// Placeholders in a command.
const (
	filesHere = "{files}" // as an argument of its own: one argument for each file
	fileHere  = "{file}"  // the same, and the command is run for each file alone
	junitHere = "{junit}" // where the report is to be written
)

var (
	plainWord = regexp.MustCompile(`^[\w./+:@%,=-]+$`)
	// onePath is an argument that no shell is meant to read: a path, or an option with one.
	onePath = regexp.MustCompile(`^(-[\w.-]+=)?([\w./+:@%,-]|\{file\}|\{junit\})+$`)
	// beforeScript is the end of the words before the script of a shell.
	beforeScript = regexp.MustCompile(`(^|[ /])([bd]?a|[kz])?sh( -\S+( \w+)?)* -\w*c\w*$`)
	// scriptPart is a placeholder, or what a shell reads by other rules than the text around it.
	scriptPart = regexp.MustCompile(`(?s)\{(files?|junit)\}|\\[^{]|'[^']*'|"([^"\\]|\\.)*"`)

	inSingleQuotes = strings.NewReplacer(`'`, `'\''`)
	inDoubleQuotes = strings.NewReplacer(`"`, `\"`, `\`, `\\`, `$`, `\$`, "`", "\\`")
)

// eachAlone reports whether a command is run for each file alone.
func eachAlone(command []string) bool {
	return slices.ContainsFunc(command, func(arg string) bool { return strings.Contains(arg, fileHere) })
}

// expand puts the files and the report's path into a command. A file that is the program itself is that of the bundle.
func expand(command, files []string, report string) (args []string) {
	files = slices.Clone(files)
	for i, f := range files {
		if strings.HasPrefix(f, "-") { // else it is an option
			files[i] = "./" + f
		}
	}
	for i, arg := range command {
		f := filling{files, report, beforeScript.MatchString(strings.Join(command[:i], " "))}
		switch {
		case arg == filesHere || arg == fileHere:
			args = append(args, files...)
		case !f.script && onePath.MatchString(arg):
			args = append(args, f.into(arg, asItIs))
		default:
			args = append(args, scriptPart.ReplaceAllStringFunc(arg, f.part))
		}
	}
	if len(args) > 0 && (command[0] == fileHere || command[0] == filesHere) && !strings.Contains(args[0], "/") {
		args[0] = "./" + args[0]
	}
	return args
}

// filling is what takes the place of the placeholders in one argument.
type filling struct {
	files  []string
	report string
	script bool // a shell is known to read the argument; else the report's path goes in as it is
}

// into replaces the placeholders of text, with each path written by write.
func (f filling) into(text string, write func(string) string) string {
	words := make([]string, len(f.files))
	for i, file := range f.files {
		words[i] = write(file)
	}
	if f.script {
		f.report = write(f.report)
	}
	all := strings.Join(words, " ")
	return strings.NewReplacer(filesHere, all, fileHere, all, junitHere, f.report).Replace(text)
}

// part fills a scriptPart. What stands in quotes is a path, or a line for another shell.
func (f filling) part(text string) string {
	within := map[byte]*strings.Replacer{'\'': inSingleQuotes, '"': inDoubleQuotes}[text[0]]
	switch {
	case within == nil, text[0] == '"' && strings.Contains(text, "$("): // there quoting begins anew
		return f.into(text, quote)
	case !strings.ContainsAny(text, " \t\n<>|&"):
		return f.into(text, within.Replace)
	}
	return f.into(text, func(path string) string { return within.Replace(quote(path)) })
}

func asItIs(s string) string { return s }

// quote makes a path one word for a shell.
func quote(s string) string {
	if plainWord.MatchString(s) {
		return s
	}
	return "'" + inSingleQuotes.Replace(s) + "'"
}
