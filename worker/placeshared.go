package worker

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/labmesh/labmesh"
)

// Chunks of one suite work in one copy where that changes nothing for their tests: see docs/decisions/051-go-chunks-share-a-copy.md.

const (
	guestMark  = "+"      // follows the name of a place in the links of those that have joined it
	unusedName = "unused" // in the directory of such an attempt: its own copy
)

// claims say who may join a place.
type claims struct {
	Of    kin       `json:"of"`
	Since time.Time `json:"since"` // nothing had run in the copy then
	Parts []string  `json:"parts"` // that somebody works on there, or has
}

// kin is the same for attempts that may share a copy, and zero for one that shares none.
type kin struct {
	By      string `json:"by"`
	Project string `json:"project"`
	Bundle  string `json:"bundle"`
	Suite   string `json:"suite"`
}

// claims are those of an attempt. One whose files are measured or come back, or that is not trusted, needs a copy of its own.
func (a Attempt) claims(suite string, parts []string) claims {
	s := a.Task.Spec
	if suite == "" || s.Bundle == "" || len(s.Artifacts) > 0 || s.Requirements.Sandbox != labmesh.SandboxNone || s.Limits != nil && s.Limits.DiskGB > 0 {
		return claims{}
	}
	return claims{Of: kin{a.Task.By, a.Task.Project, s.Bundle, suite}, Since: time.Now(), Parts: parts}
}

func claimsFile(link string) string {
	return filepath.Join(filepath.Dir(link), placeOf(link)+".json")
}

// save keeps the claims on a place, and reports whether it could. Where it could not, nobody else joins.
func (c claims) save(link string) bool {
	data, err := json.Marshal(c)
	if c.Of == (kin{}) || err != nil || os.WriteFile(claimsFile(link), data, 0o600) != nil {
		_ = os.Remove(claimsFile(link))
		return false
	}
	return true
}

// join has the attempt work in the copy at one of some links, and returns its own link; "" where it can join none.
func (a Attempt) join(links []string, wanted claims) string {
	if len(wanted.Parts) == 0 {
		return ""
	}
	for _, link := range slices.CompactFunc(slices.Clone(links), func(a, b string) bool { return placeOf(a) == placeOf(b) }) {
		var has claims
		if data, err := os.ReadFile(claimsFile(link)); err != nil || json.Unmarshal(data, &has) != nil || has.Of != wanted.Of {
			continue
		}
		met := slices.ContainsFunc(wanted.Parts, func(part string) bool { return slices.Contains(has.Parts, part) })
		if met || !Unchanged(filepath.Join(movedTo(link), filepath.Base(a.Work())), has.Since) {
			continue
		}
		if has.Parts = append(has.Parts, wanted.Parts...); has.save(link) {
			return a.enter(link, links)
		}
	}
	return ""
}

// enter puts the attempt's own copy aside for that at a link.
func (a Attempt) enter(link string, links []string) (own string) {
	for i := 0; own == "" || slices.Contains(links, own); i++ {
		own = filepath.Join(filepath.Dir(link), placeOf(link)+guestMark+strconv.Itoa(i))
	}
	if os.Symlink(a.Dir, own) != nil {
		return ""
	}
	named, unused := filepath.Join(a.Dir, namedName), filepath.Join(a.Dir, unusedName)
	if os.Rename(named, unused) != nil || os.Symlink(movedTo(link), named) != nil {
		_, _ = os.Rename(unused, named), os.Remove(own)
		return ""
	}
	return own
}

// Unchanged reports whether a tree is there, and nothing in it was written, made or removed after a time.
func Unchanged(root string, since time.Time) bool {
	return filepath.WalkDir(root, func(_ string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err == nil && info.ModTime().After(since) {
			return errors.New("it has changed")
		}
		return err
	}) == nil
}
