package detect

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// Settings are what the configuration of pytest says of a whole suite. The zero value says nothing.
type Settings struct {
	MaxFail     int    // failures that a run may have, 0 for any number
	MaxWarnings string // warnings that it may have; "" for any number
	Dist        string // how pytest-xdist shares out tests, as loadfile
	JUnit       string // the file for its report, if that is below where it is started
	Covers      bool   // pytest-cov measures
	Spreads     bool   // it has -n for pytest-xdist

	Added []string // its addopts
}

// Of each option the last counts.
var (
	stopOption     = regexp.MustCompile(`(?s)^(?:.*[\s"',\[])?(-[vqsl]*x[vqsl]*|--exitfirst|--(?:sw|stepwise)(?:-skip|-reset)?|--maxfail[=\s"',]+\d+)(?:[\s"',\]]|$)`)
	distOption     = regexp.MustCompile(`(?s)^(?:.*[\s"',\[])?--dist[=\s"',]+(\w+)`)
	spreadOption   = regexp.MustCompile(`(^|[\s"',\[])(-[vqslx]*n|--numprocesses)[=\s"',]*(\d|auto|logical)`)
	junitOption    = regexp.MustCompile(`(?s)^(?:.*[\s"',\[])?--junit-?xml[=\s"',]+([^\s"',\]$~]+)(?:[\s"',\]]|$)`)
	warningsOption = regexp.MustCompile(`(?s)^(?:.*[\s"',\[])?--max-warnings[=\s"',]+(\d+)`)
)

// Settings reads the file that pytest takes for the suite: the given one, as seen from the root, or else the one that it finds.
// Overrides are NAME=VALUE, as after -o.
func (p *Suite) Settings(file string, overrides []string) (s Settings) {
	switch {
	case file == "":
		file = p.configFile()
	case !filepath.IsAbs(file):
		file = filepath.Join(p.Root, file)
	}
	conf := readConfig(file)
	s.Added = conf.words("addopts")
	warnings := cmp.Or(conf.words("max_warnings")...)
	for _, one := range overrides {
		switch name, value, _ := strings.Cut(one, "="); name {
		case "addopts":
			s.Added = wordsOf(value)
		case "max_warnings":
			warnings = value
		}
	}
	addopts := strings.Join(s.Added, " ")
	if stop := group(stopOption, addopts); strings.HasPrefix(stop, "--maxfail") {
		s.MaxFail, _ = strconv.Atoi(stop[strings.IndexAny(stop, "0123456789"):]) // more than fit mean any number
	} else if strings.HasSuffix(stop, "-skip") { // it goes on after the first failure
		s.MaxFail = 2
	} else if stop != "" {
		s.MaxFail = 1
	}
	s.MaxWarnings = cmp.Or(group(warningsOption, addopts), warnings)
	s.Dist, s.Covers = group(distOption, addopts), strings.Contains(addopts, "--cov")
	s.Spreads = spreadOption.MatchString(addopts)
	if report := group(junitOption, addopts); filepath.IsLocal(report) { // tests that are to run elsewhere do not get to write everywhere here
		s.JUnit = report
	}
	return s
}

// group is the first group of a pattern in a text, "" where it does not match.
func group(pattern *regexp.Regexp, text string) string {
	if m := pattern.FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return ""
}

// pythonPath are the directories in the root that a configuration has pytest search for modules, as seen from the root.
func pythonPath(root, config string) (dirs []string) {
	for _, word := range readConfig(config).words("pythonpath") {
		if dir := sourceDir(root, filepath.Join(filepath.Dir(config), word)); dir != "" {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// configFile is the first file that sets pytest up, from the directory that holds all paths up to the root; "" where there is none.
func (p *Suite) configFile() string {
	dir := "."
	for i, path := range p.Paths {
		if path, _, _ = strings.Cut(path, "::"); i == 0 {
			dir = filepath.Clean(path)
		}
		for dir != "." && dir != filepath.Dir(dir) && !strings.HasPrefix(filepath.Clean(path)+string(os.PathSeparator), dir+string(os.PathSeparator)) {
			dir = filepath.Dir(dir)
		}
	}
	for ; ; dir = filepath.Dir(dir) {
		if path := configIn(filepath.Join(p.Root, dir)); path != "" || dir == filepath.Dir(dir) {
			return path
		}
	}
}
