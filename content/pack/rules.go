package pack

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"unicode/utf8"

	"github.com/git-pkgs/gitignore"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/saved"
)

const rulesBytesMax = 1 << 20 // of a file that says what is left out

// addRules adds the rules of a file of ours to m, which count below the
// directory at. What cannot be understood is refused: a file that was meant to
// stay here could travel.
func addRules(m *gitignore.Matcher, file, at string) error {
	data, err := readSmall(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		data, err = saved.Text(data)
	}
	if err != nil {
		return labmesh.Refuse(labmesh.Invalid, "%s says what is left out, and cannot be read: %v", file, cause(err))
	}
	before := len(m.Errors())
	m.AddPatternsWithSource(readable(data), at, file)
	for _, bad := range m.Errors()[before:] {
		return labmesh.Refuse(labmesh.Invalid, "%s, line %d: %q is no pattern: %s", file, bad.Line, bad.Pattern, bad.Message)
	}
	return nil
}

// readSmall reads a file of at most rulesBytesMax. It does not wait for a pipe.
func readSmall(file string) ([]byte, error) {
	f, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close() // it is only read
	if info, err := f.Stat(); err != nil {
		return nil, err
	} else if !info.Mode().IsRegular() {
		return nil, errors.New("it is no file")
	}
	data, err := io.ReadAll(io.LimitReader(f, rulesBytesMax+1))
	if len(data) > rulesBytesMax {
		return nil, fmt.Errorf("it has more than %d bytes", rulesBytesMax)
	}
	return data, err
}

// addGitRules adds the rules of a file of git's, as git reads it: what is no
// pattern matches nothing.
func addGitRules(m *gitignore.Matcher, file, at string) {
	if info, err := os.Lstat(file); err != nil || !info.Mode().IsRegular() {
		return
	}
	data, err := readSmall(file)
	if err != nil {
		return
	}
	if text, err := saved.Text(data); err == nil && !utf8.Valid(data) {
		data = text // in UTF-16, which git itself takes for nothing
	}
	m.AddPatternsWithSource(readable(data), at, file)
}

// userExcludes is the file in which the user says what git ignores everywhere.
func userExcludes(ctx context.Context, dir string) string {
	if file := excludesFile(ctx, dir); file != "" {
		return file
	}
	config := os.Getenv("XDG_CONFIG_HOME")
	if home, err := os.UserHomeDir(); config == "" && err == nil {
		config = filepath.Join(home, ".config")
	}
	return filepath.Join(config, "git", "ignore")
}

// Literal is the pattern that matches a path and nothing else. Only a line break cannot be written: any control character stands for it.
func Literal(p string) string {
	return strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`, " ", `\ `, "\n", "[[:cntrl:]]", "\r", "[[:cntrl:]]").Replace(p)
}
