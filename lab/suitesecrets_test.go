package lab_test

import (
	"strings"
	"testing"

	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/lab"
)

// TestASecretInTheIdsOfASuite is seen nowhere, and changes no verdict.
func TestASecretInTheIdsOfASuite(t *testing.T) {
	t.Parallel()
	pythonFor(t, "pytest")
	n := start(t, lab.Config{Nodes: 1, Slots: 2}).Nodes[0]
	set := n.Command(t.Context(), "secret", "set", "PW")
	set.Stdin = strings.NewReader("hunter@2")
	must.Do(t, set.Run())
	dir := projectOf(t, map[string]string{
		".labmesh-quarantine": "*::test_it[hunt*%402]\n",
		"test_a.py":           "import os, pytest\npw = os.environ['PW']\n@pytest.mark.parametrize('url', [pw, pw.replace('@', '%40')])\ndef test_it(url): assert '@' in url\n",
		"test_b.py":           "import os\nraise ValueError(os.environ['PW'])\n",
	})
	for _, way := range []string{"--retry-failed=1", "--failed-first"} { // tests are named in a config, or given to a chunk that runs
		page, said := typedIn(t, n, dir, 1, "test", "--secret", "PW", way, ".")
		if strings.Contains(page+said, "hunter") || !strings.Contains(page, "1 passed, 1 failed, 1 in quarantine, 1 not collected") {
			t.Errorf("%s:\n%s%s", way, said, page)
		}
	}
	const shown = "SELECT task_id FROM distributed_tasks AS t WHERE t::VARCHAR LIKE '%hunter%'"
	if rows := must.Get(n.Client().Query(t.Context(), api.QueryRequest{SQL: shown}))(t).Rows; len(rows) > 0 {
		t.Errorf("it is in the tasks %v", rows)
	}
}
