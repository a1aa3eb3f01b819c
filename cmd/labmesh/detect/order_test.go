package detect

import (
	"fmt"
	"hash/crc32"
	"path/filepath"
	"strings"
	"testing"

	suiterun "github.com/labmesh/labmesh/suite/run"
)

func TestTheOrderOfWhatTestsListGoesAlong(t *testing.T) {
	t.Parallel()
	files := map[string]string{"tests/test_b.py": "open('docs/a')", "docs/a": "", "docs/b": ""}
	for i := range orderNamesMax + 1 {
		files[fmt.Sprint("tests/many/", i)] = ""
	}
	for _, name := range "abcdefgh" {
		files["examples/deep/"+string(name)], files["tests/cases/"+string(name)] = "", ""
	}
	order := func(test string) (string, string) {
		files["tests/test_a.py"] = test
		p := Suite{Framework: suiterun.Pytest, Root: tree(t, files)}
		uses := p.Uses()
		return p.Root, uses.Order(p.Root)
	}
	if _, got := order("open('examples')"); got != "" {
		t.Errorf("of tests that list nothing: %s", got)
	}
	root, got := order("CASES = Path('examples').rglob('*')")
	for dir, want := range map[string]bool{"examples/deep": true, "tests/cases": true, "docs": false, "tests/many": false} {
		var here strings.Builder
		for _, e := range unsorted(filepath.Join(root, dir), 8) {
			fmt.Fprintf(&here, "%06x", crc32.ChecksumIEEE([]byte(dir+"/"+e.Name()))&0xffffff)
		}
		if strings.Contains(got, here.String()) != want {
			t.Errorf("%s is %s; want %v in %s", dir, &here, want, got)
		}
	}
}
