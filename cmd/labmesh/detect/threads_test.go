package detect

import (
	"path/filepath"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
)

func TestTestsThatAskForTheNumberOfThreadsAreFound(t *testing.T) {
	t.Parallel()
	const asks = "from threadpoolctl import threadpool_info\n" + pytestFile
	dir := tree(t, map[string]string{".git/HEAD": "", "a/test_a.py": pytestFile, "a/deep/test_b.py": asks, "b/test_a.py": pytestFile, "b/lib.py": asks})
	for word, want := range map[string]bool{"a": true, "a/deep/test_b.py::test_a": true, "a/test_a.py": false, "b": false} {
		if p := must.Get(Find(Ask{Words: []string{filepath.Join(dir, word), filepath.Join(dir, "b")}}))(t); p.AsksThreads != want {
			t.Errorf("%s: %v, want %v", word, p.AsksThreads, want)
		}
	}
}
