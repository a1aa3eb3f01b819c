package environment

import (
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/zeebo/blake3"

	"github.com/labmesh/labmesh/saved"
)

// Limits on what is read.
const (
	textBytesMax = 4 << 20 // of a file that says what to install
	filesMax     = 100     // such files, with those that they name
)

// reader reads the files that say what to install, and all that they name of the bundle: they decide what is installed.
type reader struct {
	root *os.Root // the work directory
	sum  hash.Hash
	seen map[string]bool
	cwd  string // where conda runs pip, as seen from the bundle; "" outside of its file

	lines []string // packages from elsewhere, one each
	pip   []string // all lines but those of the bundle's own packages, with whole paths
	own   []string // packages that are made of files of the bundle
	named []string // files and directories of the bundle that the lines name, besides those that are read

	dirs  []local // those of own that are there
	conda condaText
}

func read(dir string) (*reader, error) {
	root, err := os.OpenRoot(dir)
	return &reader{root: root, sum: blake3.New(), seen: map[string]bool{}}, err
}

func (r *reader) close() { _ = r.root.Close() } // it was only read

// note has something decide what is installed.
func (r *reader) note(kind string, text []byte) {
	if r.sum != nil {
		fmt.Fprintf(r.sum, "%s %d\n%s", kind, len(text), text)
	}
}

// text is the text of a file, whoever saved it.
func (r *reader) text(name string) ([]byte, error) {
	f, err := r.root.Open(filepath.FromSlash(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no %s in the bundle: name it as seen from there, and see that git does not ignore it", name)
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, textBytesMax+1))
	if err == nil && len(data) > textBytesMax {
		err = fmt.Errorf("it has more than %d MiB", textBytesMax>>20)
	}
	if err == nil {
		data, err = saved.Text(data)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return data, nil
}

var (
	comment = regexp.MustCompile(`(^|\s+)#.*$`)
	option  = regexp.MustCompile(`^(?:-([rcef])\s*=?\s*|--(requirement|constraint|editable|find-links)(?:\s+|=))(\S.*)$`)
	options = map[string]string{"r": "requirement", "c": "constraint", "e": "editable", "f": "find-links"}
	hashes  = regexp.MustCompile(`\s--\S.*$`) // what may follow a package
	archive = regexp.MustCompile(`\.(whl|zip|tar\.gz|tgz|tar\.bz2)$`)
	remark  = regexp.MustCompile(`(?m)^[ \t]*#.*$`) // a backslash does not continue it
)

// requirements reads a file as pip does.
func (r *reader) requirements(name string, constraint bool) error {
	if r.seen[name] {
		return nil
	}
	if r.seen[name] = true; len(r.seen) > filesMax {
		return fmt.Errorf("%s: more than %d files name one another", name, filesMax)
	}
	text, err := r.text(name)
	if err != nil {
		return err
	}
	for line := range strings.Lines(strings.ReplaceAll(remark.ReplaceAllString(string(text), ""), "\\\n", "")) {
		if line = strings.TrimSpace(comment.ReplaceAllString(strings.TrimSpace(line), "")); line == "" {
			continue
		}
		r.note("line", []byte(line))
		if err := r.line(line, path.Dir(name), constraint); err != nil {
			return err
		}
	}
	return nil
}

func (r *reader) line(line, at string, constraint bool) error {
	if m := option.FindStringSubmatch(line); m != nil {
		kind, value := m[2], strings.Trim(strings.TrimSpace(m[3]), `"'`)
		if kind == "" {
			kind = options[m[1]]
		}
		switch {
		case strings.Contains(value, "://"), r.cwd != "" && path.IsAbs(value) && (kind == "requirement" || kind == "constraint"): // conda's pip reads it
		case kind == "requirement":
			return r.requirements(from(at, value), constraint)
		case kind == "constraint":
			r.pip = append(r.pip, "--constraint "+inOption(from(at, value)))
			return r.requirements(from(at, value), true)
		case kind == "editable":
			r.takeOwn(value, true)
			return nil
		case kind == "find-links":
			if !r.there(from(at, value)) {
				at = r.cwd // pip looks there, too
			}
			r.pip = append(r.pip, "--find-links "+inOption(from(at, value)))
			return r.all(from(at, value))
		}
		r.pip = append(r.pip, line)
		return nil
	}
	bare := strings.TrimSpace(hashes.ReplaceAllString(line, ""))
	l, isLocal := localOf(bare)
	switch {
	case constraint:
		return nil
	case strings.HasPrefix(line, "-"):
		r.pip = append(r.pip, line)
		return nil
	case !isLocal:
	case archive.MatchString(l.path) && (l.absolute == "" || isFile(l.path)): // `pip freeze` also names those of other machines
		r.lines, r.pip = append(r.lines, l.release()), append(r.pip, l.whole()+line[len(bare):])
		return r.all(from(r.cwd, l.path))
	default:
		r.takeOwn(bare, false)
		return nil
	}
	r.lines, r.pip = append(r.lines, bare), append(r.pip, line)
	return nil
}

func (r *reader) takeOwn(line string, editable bool) {
	l, _ := localOf(line) // after -e any word is a path
	l.path, l.editable = from(r.cwd, l.path), editable
	if r.own = append(r.own, line); r.there(l.path) {
		r.dirs = append(r.dirs, l)
	}
}

// from is a path that a file in the directory at names.
func from(at, name string) string {
	if path.IsAbs(name) {
		return name
	}
	return path.Join(at, name)
}

// theBundle stands in lines for pip for where the files of the bundle are.
const theBundle = "${LABMESH_BUNDLE}"

// abs is the whole path of what a file names.
func abs(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return theBundle + "/" + path.Clean(name)
}

// inOption is that as a URL: pip and uv do not read quotes alike, and the path may have a blank.
func inOption(name string) string {
	if filepath.IsAbs(name) {
		return fileURL(name)
	}
	return "file://" + theBundle + strings.TrimPrefix(fileURL("/"+path.Clean(name)), "file://")
}

func fileURL(whole string) string { return (&url.URL{Scheme: "file", Path: whole}).String() }

func (r *reader) there(name string) bool {
	_, err := r.root.Stat(filepath.FromSlash(name))
	return err == nil
}

// all has the bytes of a file, or of all files in a directory, decide what is installed.
func (r *reader) all(name string) error {
	if filepath.IsAbs(name) || !filepath.IsLocal(filepath.FromSlash(name)) {
		return nil // of the machine: it is as good as an index
	}
	if r.there(name) {
		r.named = append(r.named, path.Clean(name))
	}
	if r.sum == nil {
		return nil
	}
	return fs.WalkDir(r.root.FS(), path.Clean(name), func(at string, d fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // pip says what it lacks
		}
		if err != nil || d.IsDir() {
			return err
		}
		f, err := r.root.Open(filepath.FromSlash(at))
		if err != nil {
			return nil //nolint:nilerr // a link to nowhere
		}
		defer f.Close()
		fmt.Fprintf(r.sum, "file %s\n", at)
		_, err = io.Copy(r.sum, f)
		return err
	})
}
