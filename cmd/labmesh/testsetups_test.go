package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

// TestEachRunOfACommandHasTheFilesThatSetUpAll: else a check after each test is made in one run alone, and the suite passes.
func TestEachRunOfACommandHasTheFilesThatSetUpAll(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"a.js":         "process.env.A = '1'\ndescribe('a', () => {\n  afterEach(check)\n  it('x', () => {})\n})\n",
		"made.js":      "process.env.DB = 'sqlite'\nrequire('./shared')()\n",
		"hooked.js":    "beforeEach(reset)\nit.skip('x', () => {})\n",
		"my hooks.js":  "// for each test of the suite\nafterEach(() => assert(!leaks()))\n",
		"globals.js":   "global.expect = require('chai').expect\n",
		"help_spec.rb": "RSpec.configure do |c|\n  c.after(:suite) { check }\nend\n",
		"a_spec.rb":    "RSpec.describe A do\nend\n",
	} {
		must.Do(t, os.WriteFile(name, []byte(text), 0o600))
	}
	for _, c := range []struct{ command, files, runs, rest, hooked string }{
		{"npx mocha -O {junit} {files}", "a.js,my hooks.js,made.js,globals.js", "npx,mocha,-O,{junit},./my hooks.js,./globals.js,{files}", "a.js,made.js", ""},
		{"J={junit} jasmine {files}; true", "a.js,my hooks.js", "sh,-c,J={junit} jasmine './my hooks.js' {files}; true", "a.js", ""},
		{"rspec -o {junit} {files}", "a_spec.rb,help_spec.rb", "rspec,-o,{junit},./help_spec.rb,{files}", "a_spec.rb", ""},
		{"mocha {junit} {files}", "a.js,hooked.js", "mocha,{junit},{files}", "a.js,hooked.js", "hooked.js"},
		{"mocha {junit} {files}", "globals.js,my hooks.js", "mocha,{junit},{files}", "globals.js,my hooks.js", ""},
		{"mocha {junit} {file}", "hooked.js,globals.js", "mocha,{junit},{file}", "hooked.js,globals.js", ""},
		{"jest {junit} {files}", "hooked.js,globals.js", "jest,{junit},{files}", "hooked.js,globals.js", ""},
		{`J={junit} bash -c "mocha {files} "`, "a.js,globals.js", `sh,-c,J={junit} bash -c "mocha {files} "`, "a.js,globals.js", ""},
	} {
		p := must.Get((&testFlags{command: c.command}).plan(strings.Split(c.files, ","), nil))(t)
		if !slices.Equal(p.Command, strings.Split(c.runs, ",")) || !slices.Equal(p.Files, strings.Split(c.rest, ",")) || p.hooked != c.hooked {
			t.Errorf("%s of %s: %q runs %q, and %q has hooks", c.command, c.files, p.Command, p.Files, p.hooked)
		}
	}
}
