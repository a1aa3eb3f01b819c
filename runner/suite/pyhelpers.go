package suite

import (
	"regexp"
	"slices"
	"strings"
)

// What Python tests leave to one another by way of the functions of their file.

var (
	pyRemoves = regexp.MustCompile(`\b(remove|unlink|rmtree|chdir|isolated_filesystem|del|pop|finally)\b`)
	pyUp      = regexp.MustCompile(`^(?i:set_?up_?(class|module))$`)
	pyDown    = regexp.MustCompile(`^(?i:tear_?down_?(class|module))$`)
	pyClears  = regexp.MustCompile(`^(?:os\.(?:remove|unlink|rmdir)|(?:shutil\.)?rmtree)\(([A-Z_]+|["'][^"']+["'])\)`)
	pyGuards  = regexp.MustCompile(`^(if|try|with|for)\b`)
)

// withFixtures are the helpers of a test, and the fixtures of the file that are set up for it alone.
func (p *pyFile) withFixtures(test *pyFunction) []*pyFunction {
	helpers := p.helpersOf(test)
	_, parameters, _ := strings.Cut(test.signature, "(")
	for name := range strings.FieldsFuncSeq(parameters, isNoWord) {
		if f := p.helpers[name]; f != nil && !p.shared[name] && len(helpers) < pyLeftMax && !slices.Contains(helpers, f) {
			helpers = append(helpers, f)
		}
	}
	return helpers
}

// helpersOf are the functions of the file that a test calls, as far as their names tell which.
func (p *pyFile) helpersOf(test *pyFunction) (helpers []*pyFunction) {
	for _, line := range test.lines {
		for call := range strings.SplitSeq(line[:max(strings.LastIndexByte(line, '('), 0)], "(") {
			before := strings.TrimRightFunc(call, func(r rune) bool { return !isNoWord(r) })
			f := p.helpers[call[len(before):]]
			if f != nil && len(helpers) < pyLeftMax && !slices.Contains(helpers, f) && (!strings.HasSuffix(before, ".") || strings.HasSuffix(before, "self.")) {
				helpers = append(helpers, f)
			}
		}
	}
	return helpers
}

// needs reports whether a test or its helpers read a variable that none of the helpers sets: else it is a cache, or set for this test.
func (p *pyFile) needs(test *pyFunction, helpers []*pyFunction, name string) bool {
	sets := func(f *pyFunction) bool { _, is := p.setsOnce(f)[name]; return is }
	reads := func(f *pyFunction) bool { return f.reads(name) }
	return !slices.ContainsFunc(helpers, sets) && (reads(test) || !sets(test) && slices.ContainsFunc(helpers, reads))
}

// setsOnce is sets, looked for once in each function.
func (p *pyFile) setsOnce(f *pyFunction) map[string]bool {
	if f.sets == nil {
		f.sets = p.sets(f)
	}
	return f.sets
}

// setsAndSkips reports whether a function changes its class and then skips: a row of its table is there for the rows after it.
func (f *pyFunction) setsAndSkips() bool {
	for i, line := range f.lines[1:] {
		if strings.HasPrefix(line, "pytest.skip(") && strings.HasPrefix(f.lines[i], "cls.") && pySets.MatchString(f.lines[i]) {
			return true
		}
	}
	return false
}

// clearsAfterTests reports whether a function that runs after several tests removes a file that only tests may have made, and counts on it.
func (p *pyFile) clearsAfterTests(down *pyFunction) bool {
	if !pyDown.MatchString(down.name) || slices.ContainsFunc(down.lines, pyGuards.MatchString) {
		return false
	}
	return slices.ContainsFunc(down.lines, func(line string) bool {
		m := pyClears.FindStringSubmatch(line)
		return m != nil && !slices.ContainsFunc(p.functions, func(up *pyFunction) bool {
			return strings.HasPrefix(strings.ToLower(up.name), "setup") && pyNames(strings.Join(up.lines, "\n"), m[1])
		})
	})
}
