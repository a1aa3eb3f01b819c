package detect

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var (
	pytestSection = regexp.MustCompile(`(?m)^[ \t\x{feff}]*\[ *(pytest|tool:pytest|tool\.pytest(\.ini_options)?) *\]`)
	nextSection   = regexp.MustCompile(`(?m)^\[`)
	comment       = regexp.MustCompile(`(?m)^[ \t]*[#;].*\n?|[ \t]#.*`)
	iniValue      = regexp.MustCompile(`^.*(\n([ \t].*|\r?))*`)
	tomlValue     = regexp.MustCompile(`(?s)^(?:"""(.*?)"""|'{3}(.*?)'{3}|"((?:[^"\\]|\\.)*)"|'(.*?)'|(\w+))`)
	tomlList      = regexp.MustCompile(`^\[("([^"\\]|\\.)*"|'[^']*'|[\s,])*\]`)
	tomlEscapes   = strings.NewReplacer(`\"`, `"`, "\\\n", "", "\\\r\n", "")
	oneWord       = regexp.MustCompile(`"((?:[^"\\]|\\.)*)"|'([^']*)'|([^\s"']+)`)
)

// config is the part of a file that sets pytest up.
type config struct {
	text string
	toml bool
}

// configIn is the file in a directory that pytest takes; "" where there is none.
func configIn(dir string) string {
	for _, c := range pytestConfigs {
		if path := filepath.Join(dir, c.name); c.name != "conftest.py" && holds(path, "") && (c.sign == "" || pytestSection.Match(head(path))) {
			return path
		}
	}
	return ""
}

func readConfig(file string) config {
	c := config{toml: filepath.Ext(file) == ".toml"}
	for _, rest := range pytestSection.Split("\n"+comment.ReplaceAllString(string(head(file)), ""), -1)[1:] {
		c.text += nextSection.Split(rest, 2)[0]
	}
	return c
}

// words are those of a setting.
func (c config) words(name string) []string {
	if !strings.Contains(c.text, name) {
		return nil
	}
	value := group(regexp.MustCompile(`(?ms)^[ \t]*(?:ini_options\.)?`+name+`[ \t]*[=:][ \t]*(.*)`), c.text)
	if !c.toml {
		return wordsOf(iniValue.FindString(value))
	}
	if m := tomlValue.FindStringSubmatch(value); m != nil {
		return wordsOf(tomlEscapes.Replace(cmp.Or(m[1:]...)))
	}
	return slices.DeleteFunc(wordsOf(tomlList.FindString(value)), func(word string) bool { return strings.Trim(word, "[,]") == "" })
}

// wordsOf splits a text at blanks and quotes, except within these.
func wordsOf(text string) (words []string) {
	for _, m := range oneWord.FindAllStringSubmatch(text, -1) {
		words = append(words, cmp.Or(m[1:]...))
	}
	return words
}
