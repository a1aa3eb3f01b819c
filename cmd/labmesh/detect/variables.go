package detect

import (
	"bytes"
	"regexp"
)

var (
	readsEnv = regexp.MustCompile(`(?:(?:environ\.get|[gG]etenv|LookupEnv|env::var|ENV\.fetch)\(|(?:environ|env|ENV)\[)\s*["'](\w+)["'](\]\s*=[^=])?` +
		`|process\.env\.(\w+)(\s*=[^=])?|["'](\w+)["']() (?:not )?in (?:os\.)?environ`) // each name, and what sets it
	// ofDesk are variables that many programs read, and that hardly shape a test which does not.
	ofDesk = regexp.MustCompile(`^(EDITOR|VISUAL|PAGER|LESS|BROWSER|(WAYLAND_)?DISPLAY|COLORTERM|LS_COLORS|TMUX|(TERM|CONDA|DBUS|GITHUB|CI)_.*|_)$`)

	// readsAny is a look at a variable whose name is said elsewhere, and variableName what that may be.
	readsAny     = regexp.MustCompile(`(?:(?:environ\.get|[gG]etenv|LookupEnv)\(|environ\[)\w`)
	variableName = regexp.MustCompile(`^[A-Z][A-Z0-9]*_[A-Z0-9_]+$`)
)

// variablesIn are the variables of the environment that a source seems to read; some may be there twice.
func variablesIn(text []byte) (names []string) {
	indirect := false
	for line := range linesWith(text, "environ", "etenv(", "LookupEnv(", "env::var(", "ENV.fetch(", "env[", "ENV[", "process.env.") {
		indirect = indirect || readsAny.MatchString(line)
		for _, m := range readsEnv.FindAllStringSubmatch(line, -1) {
			for i := 1; i < len(m); i += 2 {
				if m[i] != "" && m[i+1] == "" {
					names = append(names, m[i])
				}
			}
		}
	}
	if indirect {
		for quoted := range bytes.FieldsFuncSeq(text, func(r rune) bool { return r == '"' || r == '\'' }) {
			if quoted[0] >= 'A' && quoted[0] <= 'Z' && variableName.Match(quoted) { // the expression is much slower
				names = append(names, string(quoted))
			}
		}
	}
	return names
}
