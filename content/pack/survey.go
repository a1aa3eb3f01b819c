package pack

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/content"
)

// entry is something to pack, and where it is.
type entry struct {
	content.File
	root  *os.Root
	name  string // in root
	size  int64  // as the survey found it: it may grow until it is read
	watch bool   // it is told of if it looks like a key
}

// trees are what a survey found: the entries in order, and the open roots that
// they are read from.
type trees struct {
	entries []entry
	roots   []*os.Root
	made    string // a directory that was made to be packed, if any
}

func (t *trees) close() {
	for _, r := range t.roots {
		_ = r.Close() // it was only read
	}
	_ = os.RemoveAll(t.made) // it is among the temporary files
}

// refuse passes on that a path cannot be packed, or is the error that ends it.
// What somebody removes while the tree is packed never is.
func (t *trees) refuse(opts Options, p string, why error) error {
	if opts.Refused != nil {
		opts.Refused(p, why)
		return nil
	}
	if errors.Is(why, fs.ErrNotExist) {
		return nil
	}
	return labmesh.Refuse(labmesh.Invalid, "%q: %v: leave it out with .labmeshignore", p, why)
}

// survey lists the files to pack. It reads only the files with rules of what is
// ignored.
func survey(ctx context.Context, dir string, opts Options) (*trees, error) {
	t := &trees{}
	if err := t.survey(ctx, dir, withLinked(dir, opts)); err != nil {
		t.close()
		return nil, err
	}
	return t, nil
}

func (t *trees) survey(ctx context.Context, dir string, opts Options) error {
	main, err := t.walker(ctx, dir, "", opts)
	if err != nil {
		return err
	}
	if !opts.NoIgnore || len(opts.Rules) > 0 || opts.Private != nil || opts.Outline != nil {
		if main.ignore, err = newIgnore(ctx, dir, opts); err != nil {
			return err
		}
	}
	paths := opts.Paths
	if len(paths) == 0 {
		paths = []string{"."}
	} else if err := main.beside(opts.Beside); err != nil { // first: the way to a path is not ignored
		return err
	}
	for _, p := range paths {
		if err := main.start(p); err != nil {
			return err
		}
	}
	if main.ignore != nil {
		defer main.ignore.unused(opts)
		if err := t.repository(ctx, main.ignore, opts); err != nil {
			return err
		}
	}
	for at, dir := range opts.Also {
		if err := content.CheckPath(at); err != nil {
			return err
		}
		w, err := t.walker(ctx, dir, at, opts)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			if w.around = main.ignore; w.around != nil {
				w.around.allow(at)
			}
			err = w.dir(w.root, ".", ".", asGit)
		}
		if err != nil {
			return err
		}
	}
	slices.SortFunc(t.entries, func(a, b entry) int { return content.ComparePaths(a.Path, b.Path) })
	t.entries = slices.CompactFunc(t.entries, func(a, b entry) bool { return a.Path == b.Path })
	return t.check(opts)
}

// check leaves out or refuses the links that lead out of the tree, and a tree
// that could not be unpacked.
func (t *trees) check(opts Options) error {
	links := map[string]string{}
	for _, e := range t.entries {
		if e.Kind == content.Link {
			links[e.Path] = e.Target
		}
	}
	for again := len(links) > 0; again; { // one that is left out can break others
		again = false
		for _, p := range slices.Sorted(maps.Keys(links)) {
			if err := content.CheckLink(links, p); err != nil {
				if opts.Refused == nil {
					return err
				}
				opts.Refused(p, err)
				delete(links, p)
				again = true
			}
		}
	}
	files := make([]content.File, 0, len(t.entries))
	kept := t.entries[:0]
	for _, e := range t.entries {
		if _, ok := links[e.Path]; e.Kind == content.Link && !ok {
			continue
		}
		kept = append(kept, e)
		files = append(files, e.File)
	}
	t.entries = kept
	if err := t.checkSize(opts); err != nil {
		return err
	}
	return content.CheckTree(files)
}

// checkSize refuses a tree that is too big before anything of it is read.
func (t *trees) checkSize(opts Options) error {
	var bytes int64
	big := 0
	for i, e := range t.entries {
		bytes += e.size
		if e.size > t.entries[big].size {
			big = i
		}
	}
	if bytes <= opts.Bytes {
		return nil
	}
	return labmesh.Refuse(labmesh.TooLarge, "its files have %d bytes, more than the %d allowed, and the biggest is %q: leave some out with .labmeshignore", bytes, opts.Bytes, t.entries[big].Path)
}

// walker walks one directory.
type walker struct {
	*trees
	ctx    context.Context
	root   *os.Root
	at     string // where it is in the tree
	opts   Options
	ignore *ignore         // nil: nothing is
	around *ignore         // of the tree that a further directory is put into, if any
	done   map[string]bool // directories that were packed: paths may lie in one another

	meant, ways map[string]bool // while only some paths are packed: these, and the directories that lead to them
}

func (t *trees) walker(ctx context.Context, dir, at string, opts Options) (*walker, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	t.roots = append(t.roots, root)
	return &walker{trees: t, ctx: ctx, root: root, at: at, opts: opts, done: map[string]bool{}}, nil
}

// start packs a path that was asked for.
func (w *walker) start(p string) error {
	name := path.Clean(filepath.ToSlash(p))
	if name != "." {
		if !filepath.IsLocal(name) {
			return labmesh.Refuse(labmesh.Invalid, "%q leads out of the directory", p)
		}
		if slices.Contains(strings.Split(name, "/"), gitDir) {
			return labmesh.Refuse(labmesh.Invalid, "%q is in a .git, which is never packed", p)
		}
	}
	info, err := w.root.Lstat(name)
	if err != nil && w.opts.Refused != nil {
		w.opts.Refused(name, cause(err)) // it was there when somebody looked for it
		return nil
	}
	if err != nil {
		return labmesh.Refuse(labmesh.NotFound, "%q: %v", p, cause(err))
	}
	if w.ignore != nil {
		if err := w.ignore.enter(name); err != nil {
			return err
		}
	}
	if info.IsDir() {
		return w.dir(w.root, name, name, asGit)
	}
	return w.add(name, info.Mode(), info, true)
}

// beside packs those of some paths that are not ignored.
func (w *walker) beside(names []string) error {
	if len(names) == 0 {
		return nil
	}
	w.meant, w.ways = map[string]bool{}, map[string]bool{}
	defer func() { w.meant, w.ways = nil, nil }()
	for _, name := range names {
		for w.meant[name] = true; name != path.Dir(name); name = path.Dir(name) {
			w.ways[path.Dir(name)] = true
		}
	}
	maps.DeleteFunc(w.ways, func(dir string, _ bool) bool { // not those in a directory that is meant whole
		for ; dir != path.Dir(dir) && !w.meant[dir]; dir = path.Dir(dir) {
		}
		return w.meant[dir]
	})
	return w.dir(w.root, ".", ".", asGit)
}

// dir packs what is in a directory, to which way leads from parent. It stays open for those in it: the root would walk the whole way to each.
func (w *walker) dir(parent *os.Root, way, name string, in fate) error {
	if w.done[name] {
		return nil
	}
	w.done[name] = in != passed && !w.ways[name]
	if err := w.ctx.Err(); err != nil {
		return err
	}
	dir, err := parent.OpenRoot(way)
	if err != nil {
		return w.refuse(w.opts, w.path(name), cause(err))
	}
	defer dir.Close() // it is only read
	list, err := entriesOf(dir)
	if err != nil {
		return w.refuse(w.opts, w.path(name), cause(err))
	}
	if len(list) == 0 && name != "." && in != passed {
		return w.append(entry{File: content.File{Path: w.path(name), Kind: content.EmptyDir}})
	}
	if w.ignore != nil {
		if err := w.ignore.open(w.ctx, name, list, w.opts); err != nil {
			return err
		}
	}
	for _, d := range list {
		at := path.Join(name, d.Name())
		if w.ways[name] && !w.ways[at] && !w.meant[at] {
			continue
		}
		if err := w.child(dir, at, d, in); err != nil {
			return err
		}
	}
	return nil
}

// entriesOf lists a directory in its own order.
func entriesOf(dir *os.Root) ([]fs.DirEntry, error) {
	f, err := dir.OpenFile(".", os.O_RDONLY|syscall.O_NONBLOCK, 0) // the last spares four calls of fcntl
	if err != nil {
		return nil, err
	}
	defer f.Close() // it is only read
	return f.ReadDir(-1)
}

// child packs one entry of a directory, or leaves it out.
func (w *walker) child(dir *os.Root, name string, d fs.DirEntry, in fate) error {
	take, below, named := true, in, false
	switch {
	case w.at == "" && w.opts.Also[name] != "":
		return nil
	case d.Name() == gitDir:
		take, below = w.ignore != nil && w.ignore.wantsGit(name), taken
	case w.ignore != nil:
		take, below, named = w.ignore.decide(name, d.IsDir(), in)
	case w.around != nil:
		take, _, named = w.around.decide(w.path(name), d.IsDir(), taken)
	}
	if take && !named && d.IsDir() && ofNode(dir, d.Name()) {
		take = false
	}
	switch {
	case !take && w.opts.LeftOut != nil && d.IsDir():
		w.opts.LeftOut(w.path(name) + "/")
	case !take && w.opts.LeftOut != nil:
		w.opts.LeftOut(w.path(name))
	case !take:
	case d.IsDir():
		return w.dir(dir, d.Name(), name, below)
	default:
		info, _ := d.Info() // it is looked at again when it is read
		return w.add(name, d.Type(), info, named)
	}
	return nil
}

// ofNode says whether a directory is the data dir of a node: it holds the keys of the mesh, and changes all the time.
func ofNode(parent *os.Root, name string) bool {
	for _, file := range []string{"node.key", "lock"} {
		if info, err := parent.Lstat(path.Join(name, file)); err != nil || !info.Mode().IsRegular() {
			return false
		}
	}
	return true
}

// add packs what is no directory. Info may be nil.
func (w *walker) add(name string, mode fs.FileMode, info fs.FileInfo, named bool) error {
	e := entry{File: content.File{Path: w.path(name), Kind: content.Plain}, root: w.root, name: name}
	e.watch = w.opts.Private != nil && !named && (w.ignore == nil || !w.ignore.tracks(name))
	switch {
	case mode.IsRegular():
		if info != nil {
			e.size = info.Size()
		}
	case mode&fs.ModeSymlink != 0:
		target, err := w.root.Readlink(name)
		if err != nil {
			return w.refuse(w.opts, e.Path, cause(err))
		}
		e.Kind, e.Target = content.Link, w.within(name, target)
	default:
		return w.refuse(w.opts, e.Path, special(mode))
	}
	return w.append(e)
}

// within is the target of a link, as seen from the link where it names a place in the directory by its whole path.
func (w *walker) within(link, target string) string {
	dir, err := filepath.Abs(w.root.Name())
	if err != nil || !filepath.IsAbs(target) {
		return target
	}
	resolved, _ := filepath.EvalSymlinks(dir) // without it the name as given counts
	for _, dir := range []string{dir, cmp.Or(resolved, dir)} {
		if below, is := strings.CutPrefix(target+"/", dir+"/"); is {
			return cmp.Or(strings.TrimRight(strings.Repeat("../", strings.Count(link, "/"))+strings.TrimLeft(below, "/"), "/"), ".")
		}
	}
	return target
}

func (w *walker) append(e entry) error {
	if w.at == "" && w.replaced(e.Path) {
		return nil
	}
	if err := content.CheckPath(e.Path); err != nil {
		return w.refuse(w.opts, e.Path, err)
	}
	if len(w.entries) >= w.opts.Files {
		return labmesh.Refuse(labmesh.TooLarge, "it has more than the %d files allowed, at %q: leave some out with .labmeshignore", w.opts.Files, e.Path)
	}
	w.entries = append(w.entries, e)
	return nil
}

// replaced says whether one of the further trees is at this path.
func (w *walker) replaced(p string) bool {
	for at := range w.opts.Also {
		if p == at || strings.HasPrefix(p, at+"/") || strings.HasPrefix(at, p+"/") {
			return true
		}
	}
	return false
}

func (w *walker) path(name string) string {
	if w.at == "" {
		return name
	}
	return path.Join(w.at, name)
}
