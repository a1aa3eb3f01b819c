package detect

import (
	"regexp"
	"slices"
	"strings"
)

// unittestPattern is an argument of unittest that names its files: what pytest has after -p is a module.
var unittestPattern = regexp.MustCompile(`(^| )(-p ?|--pattern[ =])\S*\.py( |$)`)

var (
	unittestOptions = strings.Fields("--buffer --catch --durations --failfast --help --locals --pattern --quiet --start-directory --top-level-directory --verbose")

	// pytestWords are what only pytest has after an option that both know: an expression after -k, a plugin to leave out after -p,
	// its configuration after -c, and nothing after -s.
	pytestWords = regexp.MustCompile(`(^| )-[bfqv]*(k[^-]*\b(not|and|or)(\(| [^-])|p ?no:|c [^-]|s($| -))`)
)

// forPytest reports whether unittest would refuse the arguments, or find no test by them, where pytest takes them.
func forPytest(args []string) bool {
	return pytestWords.MatchString(strings.Join(args, " ")) || slices.ContainsFunc(args, func(arg string) bool {
		if name, _, _ := strings.Cut(arg, "="); strings.HasPrefix(arg, "--") { // it may be cut short
			return !slices.ContainsFunc(unittestOptions, func(option string) bool { return strings.HasPrefix(option, name) })
		}
		short, is := strings.CutPrefix(arg, "-")
		short = strings.TrimLeft(short, "bcfhqv")
		return is && short != "" && !strings.ContainsAny(short[:1], "kpst")
	})
}
