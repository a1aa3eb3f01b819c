package main

import (
	"cmp"
	"context"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/cmd/labmesh/detect"
	suiterun "github.com/labmesh/labmesh/suite/run"
)

// Limits on looking for what a failure misses.
const (
	missingLines  = 200 // that say that something is not there
	missingShown  = 5
	failuresRead  = 200
	failuresAsked = 5 // tasks that failed, and what they printed
)

var (
	// missingSign is in lines about files and modules that are not there.
	missingSign = regexp.MustCompile(`(?i)no ?such ?file|not found|FileNotFound|asserting that (file|directory) .* exists|\bto exist$|\bmissing(:| \D|\.?\s*$)|(cannot|can't|could not|couldn't|unable to) (find|locate|open|import|load|read|resolve|detect version)|(does not|doesn't) exist|no module named|ENOENT|no required module|is not in std|not a git repository|there is no |where (False = .*)?(exists|is_?file|is_?dir)\b`)
	// wholeName is a path that may have blanks and brackets: in quotes, or as Go and C name it before the error.
	wholeName   = regexp.MustCompile(`'([^']+)'|"([^"]+)"|([^:]+): [nN]o such file`)
	goCall      = regexp.MustCompile(`^\s*((open|l?stat|fork/exec) )?`)
	importName  = regexp.MustCompile(`cannot import name '(\w+)' from (?:partially initialized module )?'([\w.]+)'`)
	linkedName  = regexp.MustCompile(`cannot find -l([\w+-]+)`)
	linePlace   = regexp.MustCompile(`^\s*\S+\.go:\d+:`)
	versionSign = regexp.MustCompile(`(?i)unable to detect version|setuptools[-_]scm`)
	quotedEnd   = regexp.MustCompile(`(\\r)?\\n`) // of a line, in what a test quotes of the output of a program
)

// moduleEnds are what the file of a module has after its name.
var moduleEnds = []string{"", ".py", ".so", ".js", ".ts", ".rb", ".lua"}

// noteMissing says which files that a failure speaks of are here and were not
// sent, and the flag that brings them.
func (s *shipping) noteMissing(a *app, texts ...string) {
	if s.root == "" {
		noteHere(a, texts)
		return
	}
	cwd, err := os.Getwd()
	if err != nil {
		cwd = s.root
	}
	lines := s.missing(cwd, missingWords(texts))
	for _, line := range lines[:min(len(lines), missingShown)] {
		a.note("labmesh: %s", line)
	}
	if n := len(lines) - missingShown; n > 0 {
		a.note("labmesh: … and %s: --no-ignore takes along all that is ignored", english.Plural(n, "more", "more"))
	}
}

// noteMissingOf is noteMissing for failed tasks whose bundle is a directory here.
func (s *shipping) noteMissingOf(ctx context.Context, a *app, c *client.Client, failed []labmesh.TaskID, bundle func(labmesh.TaskID) string) {
	texts, asked := map[*shipping][]string{}, 0
	for _, id := range failed {
		sent := s.sent[bundle(id)]
		if sent == nil || asked == failuresAsked {
			continue
		}
		asked++
		if t, err := c.Task(ctx, id); err == nil { // else how it ended has been said
			r := resultOf(t)
			texts[sent] = append(texts[sent], r.Stderr, r.Stdout, string(t.Error))
		}
	}
	for _, sent := range s.sent {
		sent.noteMissing(a, texts[sent]...)
	}
}

// failureTexts are the messages of what failed in a suite.
func failureTexts(rep *suiterun.Report) (texts []string) {
	for _, e := range rep.Errors[:min(len(rep.Errors), failuresRead)] {
		texts = append(texts, e.Message)
	}
	for _, r := range rep.Results {
		if r.Bad() && len(texts) < 2*failuresRead {
			texts = append(texts, r.Last().Message)
		}
	}
	return texts
}

// missingWords are the words of lines that say that something is not there:
// among them are its path or the name of its module.
func missingWords(texts []string) (words []string) {
	lines := 0
	for _, text := range texts {
		for line := range strings.Lines(text) {
			if !missingSign.MatchString(line) || lines == missingLines {
				continue
			}
			lines++
			if m := importName.FindStringSubmatch(line); m != nil {
				words = append(words, m[2]+"."+m[1])
			}
			if m := linkedName.FindStringSubmatch(line); m != nil {
				words = append(words, "lib"+m[1], "lib"+m[1]+".a")
			}
			if versionSign.MatchString(line) {
				words = append(words, ".git")
			}
			line = quotedEnd.ReplaceAllString(linePlace.ReplaceAllString(line, ""), " ")
			for _, m := range wholeName.FindAllStringSubmatch(strings.ReplaceAll(line, "n't ", " "), -1) {
				words = append(words, goCall.ReplaceAllString(strings.Join(m[1:], ""), ""))
			}
			words = append(words, strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \t\r\n'\"`()[]<>{},;:=|‘’“”", r) })...)
		}
	}
	slices.Sort(words)
	return slices.Compact(words)
}

// missing are lines for people about those of the words that are paths or modules
// here, and were not where the program looked.
func (s *shipping) missing(cwd string, words []string) (lines []string) {
	byName, module := map[string][]string{}, detect.ModuleIn(cmp.Or(detect.Above(cwd, "go.mod"), s.root))
	for _, p := range s.leftOut {
		p = strings.TrimSuffix(p, "/")
		byName[path.Base(p)] = append(byName[path.Base(p)], p)
	}
	for p := range s.refused {
		byName[path.Base(p)] = append(byName[path.Base(p)], p)
	}
	add := func(line string) {
		if line != "" && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	for _, word := range words {
		word = strings.TrimRight(word, ".")
		if len(word) < 2 || strings.Trim(word, "./") == "" {
			continue
		}
		if strings.HasPrefix(word, "../") {
			add(s.above(byName, cwd, word))
			continue
		}
		forms := []string{strings.TrimPrefix(path.Clean(word), "./")}
		if !strings.Contains(word, "/") && strings.Contains(strings.Trim(word, "."), ".") {
			forms = append(forms, strings.ReplaceAll(word, ".", "/")) // a module of Python
		}
		if dir, is := strings.CutPrefix(word, module+"/"); is && module != "" {
			forms = append(forms, path.Clean(dir)) // a package of Go
		}
		for _, p := range byName["node_modules"] {
			if present(s.root, path.Join(p, word)) != "" {
				add(s.bring(p)) // one package needs others
			}
		}
		for _, form := range forms {
			if name := cmp.Or(s.leftHere(byName, form), s.linkedTo(form), s.unsentDir(form)); name != "" {
				add(s.bring(name))
			} else {
				add(s.below(cwd, form))
			}
		}
	}
	return lines
}

// leftHere is the path here of what a program looked for, if it was left out: a
// name at the end of a path on the worker, or below a directory of that name.
func (s *shipping) leftHere(byName map[string][]string, looked string) string {
	parts := strings.Split(strings.Trim(looked, "/"), "/")
	for i := range parts {
		for j := len(parts); j > i; j-- {
			known, rest := strings.Join(parts[i:j], "/"), strings.Join(parts[j:], "/")
			for _, end := range moduleEnds {
				for _, p := range byName[path.Base(known)+end] {
					whole := p == known+end || i == 0 && looked[0] != '/' && strings.HasSuffix(p, "/"+known+end)
					if full := path.Join(p, rest); whole && (rest == "" || present(s.root, full) != "") {
						return present(s.root, full)
					}
				}
			}
		}
		if looked[0] != '/' {
			break
		}
	}
	return ""
}

// above says what brings a path that begins with ../: it is beside what was sent, or a program has looked from a directory within that.
func (s *shipping) above(byName map[string][]string, cwd, looked string) string {
	rest := path.Clean("/" + looked)[1:]
	if rest != "" {
		if name := s.leftHere(byName, rest); name != "" {
			return s.bring(name)
		}
	}
	return s.outside(cwd, looked)
}

// linkedTo is what stayed here, and a link that was sent leads to; else "".
func (s *shipping) linkedTo(looked string) string {
	if _, target := s.behindLink(looked); target != "" && within(target, s.leftOut) {
		return target
	}
	return ""
}

// unsentDir is a directory here of which nothing was sent, and that a program looked for, or was to make a file in; else "".
func (s *shipping) unsentDir(looked string) string {
	for _, dir := range []string{looked, path.Dir(looked)} {
		if dir == "." || !filepath.IsLocal(dir) {
			continue
		}
		entries, err := os.ReadDir(filepath.Join(s.root, dir))
		switch sent := func(e os.DirEntry) bool { return !within(path.Join(dir, e.Name()), s.leftOut) }; {
		case err != nil:
		case within(dir, s.leftOut):
			return dir
		case len(entries) > 0 && !slices.ContainsFunc(entries, sent):
			return dir + "/*"
		}
	}
	return ""
}

// below says that a path is in the directory where the user is, and not in the
// one that was sent, in which programs start.
func (s *shipping) below(cwd, looked string) string {
	rel, err := filepath.Rel(s.root, cwd)
	if err != nil || rel == "." || !filepath.IsLocal(rel) {
		return ""
	}
	parts := strings.Split(strings.Trim(looked, "/"), "/")
	for i := range parts {
		name := strings.Join(parts[i:], "/")
		if looked[0] == '/' && (i == 0 || i == len(parts)-1) {
			continue // a name alone is in many places
		}
		if found := present(cwd, name); found != "" && present(s.root, name) == "" {
			return printable(found) + " is in " + printable(filepath.ToSlash(rel)) + ", and " + printable(filepath.Base(s.root)) + " was sent, where programs start: --bundle . sends this directory alone"
		}
		if looked[0] != '/' {
			break
		}
	}
	return ""
}

// outside says that a path is beside what was sent.
func (s *shipping) outside(cwd, looked string) string {
	for _, from := range []string{s.root, cwd} {
		p := filepath.Join(from, looked)
		if _, err := os.Lstat(p); err != nil {
			continue
		}
		common := s.root
		for rel, err := filepath.Rel(common, p); err != nil || !filepath.IsLocal(rel); rel, err = filepath.Rel(common, p) {
			common = filepath.Dir(common)
		}
		if to, err := filepath.Rel(cwd, common); err == nil && common != s.root && filepath.Dir(common) != common {
			return printable(looked) + " is here and was not sent: --bundle " + printable(shellWord(to))
		}
	}
	return ""
}

// present is the path below dir of a file, a directory or a module, or "".
func present(dir, name string) string {
	for _, end := range moduleEnds {
		if _, err := os.Lstat(filepath.Join(dir, name+end)); err == nil {
			return name + end
		}
	}
	return ""
}
