package detect

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Mocha, Jasmine and RSpec load all files into one process, where one may set up or check the tests of all others.

var (
	oneProcess = regexp.MustCompile(`\b(mocha|jasmine|rspec)\b`)
	describes  = regexp.MustCompile(`(?m)^\s*(\w+\.)?[xf]?(describe|context|suite|feature|it|test|specify)[ (.]`)
	// loadsBeside is in a file that may take its tests from another.
	loadsBeside = regexp.MustCompile(`(require\(|from |import\(? ?)["'\x60]\./|readdirSync\(`)
	rootHook    = regexp.MustCompile(`(?m)^((before|after)(Each|All)?\(|(suiteSetup|suiteTeardown|setup|teardown)\(|RSpec\.configure\b)`)
	setsGlobal  = regexp.MustCompile(`(?m)^(global(This)?\.\w+ ?=|process\.env\.\w+ ?=|(chai|require\(.chai.\))\.(use|should)\(|jasmine\.)`)
)

// SetUps are those files of a command, below root, that seem to be there for the tests of the others, and have none. Hooked is the first other
// whose hooks count for all files; "" where there is none.
func SetUps(root string, command, files []string) (setUps []string, hooked string) {
	if len(files) < 2 || !oneProcess.MatchString(strings.Join(command, " ")) {
		return nil, ""
	}
	for _, file := range files {
		text := head(filepath.Join(root, file))
		switch hooks := rootHook.Match(text); {
		case !hooks && !setsGlobal.Match(text):
		case slices.Contains(setUps, file):
		case !describes.Match(text) && !loadsBeside.Match(text):
			setUps = append(setUps, file)
		case hooks && hooked == "":
			hooked = file
		}
	}
	return setUps, hooked
}
