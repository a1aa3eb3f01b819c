package main

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/labmesh/labmesh/content/pack"
)

// alikeLeast is how many more files of a kind must have stayed here for a pattern to be offered.
const alikeLeast = 2

// bring says how a path that stayed here is sent.
func (s *shipping) bring(name string) string {
	if within(name, []string{".git"}) && s.refused[".git"] == nil {
		name = ".git" // it goes whole or not at all
	}
	link, target := s.behindLink(name)
	if info, err := os.Stat(filepath.Join(s.root, link)); link != "" && target == "" && err == nil && info.IsDir() {
		return printable(link) + " is a link to a directory that was not sent: " + includeFlag(pack.Literal(link)+"/")
	}
	for p, why := range s.refused {
		if within(name, []string{p}) {
			return printable(p) + " is here and could not be sent: " + printable(why.Error())
		}
	}
	line := printable(name) + " is here and was not sent: "
	if dir, all := strings.CutSuffix(name, "/*"); all {
		return line + includeFlag(pack.Literal(dir)+"/*")
	}
	if link != "" && target != "" {
		return line + includeFlag(pack.Literal(link)) + " " + includeFlag(pack.Literal(target))
	}
	line += includeFlag(pack.Literal(name))
	if pattern, n := s.alike(name); n >= alikeLeast {
		line += fmt.Sprintf(", or with %d more like it: %s", n, includeFlag(pattern))
	}
	return line
}

func includeFlag(pattern string) string { return "--include " + printable(shellWord(pattern)) }

// alike is a pattern for the other files with the extension of one that stayed here, and their number. A program stops at the first that it misses.
func (s *shipping) alike(name string) (pattern string, n int) {
	dir, ext := path.Dir(name), path.Ext(name)
	if ext == "" || ext == path.Base(name) {
		return "", 0
	}
	names, pattern := s.leftOut, path.Join(pack.Literal(dir), "*"+pack.Literal(ext))
	if within(dir, s.leftOut) {
		entries, _ := os.ReadDir(filepath.Join(s.root, dir)) // what cannot be read has none
		names = nil
		for _, e := range entries {
			names = append(names, path.Join(dir, e.Name()))
		}
	}
	for _, other := range names {
		if other != name && path.Ext(other) == ext {
			if n++; path.Dir(other) != dir {
				pattern = "*" + pack.Literal(ext)
			}
		}
	}
	return pattern, n
}

// standsFor reports whether the line for a file has a pattern that brings another beside it.
func (s *shipping) standsFor(name, other string) bool {
	_, n := s.alike(name)
	return n >= alikeLeast && path.Dir(name) == path.Dir(other) && path.Ext(name) == path.Ext(other)
}

// behindLink is the first link on the way to a path, if any, and where the path then leads in the root: "" for out of it.
func (s *shipping) behindLink(name string) (link, target string) {
	for at := path.Clean(name); filepath.IsLocal(at) && at != "."; at = path.Dir(at) {
		if _, err := os.Readlink(filepath.Join(s.root, at)); err == nil {
			link = at
		}
	}
	if link == "" {
		return "", ""
	}
	root, _ := filepath.EvalSymlinks(s.root) // without either it leads nowhere
	resolved, _ := filepath.EvalSymlinks(filepath.Join(s.root, name))
	if rel, err := filepath.Rel(root, resolved); err == nil && filepath.IsLocal(rel) {
		target = filepath.ToSlash(rel)
	}
	return link, target
}

// within reports whether a path is one of some, or lies below one.
func within(name string, some []string) bool {
	return slices.ContainsFunc(some, func(other string) bool {
		rest, is := strings.CutPrefix(name, strings.TrimSuffix(other, "/"))
		return is && (rest == "" || rest[0] == '/')
	})
}
