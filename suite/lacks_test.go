package suite_test

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/suite"
)

// unlike is a run on w1, and what that worker and w2 have.
type unlike struct {
	verdict      labmesh.TestVerdict // failed, where it is empty
	message      string
	seconds      float64
	first, other string // names, with commas
	host         string // of w2; w1 is on the one without a name
	excused      bool   // by a mark, on w2
	moves        bool
}

// listOf is the list of a worker for a project that starts dot and ffmpeg.
func listOf(by labmesh.WorkerID, has string) suite.List {
	l := suite.List{By: by, Cases: casesOf("a"), Has: strings.Split("sh,"+has, ",")}
	l.Choose(nil, []string{"dot", "ffmpeg"})
	return l
}

func checkMoves(t *testing.T, cases map[string]unlike) {
	t.Helper()
	for name, c := range cases {
		q, one := suite.New(casesOf("a"), suite.Options{}), suite.Worker{ID: "w1", Slots: 1}
		q.SetWorkers([]suite.Worker{one})
		q.Listed(listOf("w1", c.first))
		first, src, run := hand(t, q, start), suite.Source{Task: "t", Worker: "w1"}, record("a", cmp.Or(c.verdict, labmesh.TestFailed))
		q.SetWorkers([]suite.Worker{one, {ID: "w2", Host: c.host, Slots: 1}})
		other := listOf("w2", cmp.Or(c.other, c.first))
		other.Cases[0].Excused = c.excused
		q.Listed(other)
		run.Message, run.Seconds = c.message, c.seconds
		q.Recorded(first.ID, src, 0, []labmesh.TestCase{run}, start)
		q.Ended(first.ID, src, suite.End{Started: true, Cause: labmesh.CauseExit}, start)
		moved := slices.ContainsFunc(q.Next(start), func(o suite.Order) bool { return o.Start != nil && o.Start.Worker == "w2" })
		if moved != c.moves || (q.Counts().Done() == 0) != c.moves {
			t.Errorf("%s: moved is %v, with %+v", name, moved, q.Counts())
		}
	}
}

func TestACaseGoesWhereItsProgramIs(t *testing.T) {
	t.Parallel()
	const (
		script  = "E   subprocess.CalledProcessError: Command './a.sh' returned non-zero exit status "
		printed = "\n--- Captured stderr call ---\n"
		noFile  = "E   FileNotFoundError: [Errno 2] No such file or directory: 'ffmpeg'"
		none    = "E   TypeError: expected str, bytes or os.PathLike object, not NoneType"
	)
	checkMoves(t, map[string]unlike{
		"a shell":                   {message: script + "1." + printed + "./a.sh: line 2: xz: command not found", other: "xz", moves: true},
		"os.system":                 {message: "E   assert 32512 == 0" + printed + "sh: 1: xz: not found", other: "xz", moves: true},
		"env":                       {message: script + "127." + printed + "env: ‘xz’: No such file or directory", other: "xz", moves: true},
		"Go":                        {message: "a_test.go:6: exit status 127:\n    sh: 1: xz: not found", other: "xz", moves: true},
		"another than it named":     {message: script + "127." + printed + "sh: 1: xz: not found", other: "dot"},
		"a shell that nobody heard": {message: script + "127.", other: "dot", moves: true},
		"another status":            {message: script + "1.", other: "dot"},
		"a test that did without":   {message: "E   assert 1 == 2" + printed + "sh: 1: dot: not found", other: "dot"},
		"which, under pytest":       {message: "def test_a():\n>   run([shutil.which('xz')])\nE   TypeError: no", other: "xz", moves: true},
		"under unittest":            {message: "Traceback (most recent call last):\n  File \"a.py\", line 3, in a\n    assert which(\"xz\")\nAssertionError", other: "xz", moves: true},
		"of a variable":             {message: "E   AssertionError: assert None\nE    +  where None = <function which at 0x7f>('xz')", other: "xz", moves: true},
		"in an earlier statement":   {message: "def test_a():\n    fast = which('dot')\n>   slow()\nE   ValueError: no", other: "dot"},
		"its result":                {message: ">   subprocess.run([DOT])\n" + none, other: "dot", moves: true},
		"another None":              {message: ">   open(path)\n" + none, other: "dot"},
		"words of a library":        {message: "E   a.ExecutableNotFound: failed to execute 'neato'", other: "neato", moves: true},
		"that end in the path":      {message: `E   FileNotFoundError: [Errno 2] "neato" not found in path.`, other: "neato", moves: true},
		"of the project":            {message: "E   RuntimeError: dot not found", other: "dot", moves: true},
		"that mean no program":      {message: "E   RuntimeError: file not found", other: "dot,file"},
		"that are tested":           {message: "E   assert 'dot not found' in ''", other: "dot"},
		"its own tear-down":         {verdict: labmesh.TestError, message: "in teardown: " + noFile, other: "ffmpeg", moves: true},
		"one that tests share":      {verdict: labmesh.TestError, message: "in teardown: fixture db of a.py\n" + noFile, other: "ffmpeg"},
		"an xfail by a mark":        {verdict: labmesh.TestXFailed, message: "later\n" + noFile[4:], other: "ffmpeg", excused: true, moves: true},
		"for a shell":               {verdict: labmesh.TestXFailed, message: "later\n" + script[4:] + "127.", other: "ffmpeg", excused: true, moves: true},
		"for another cause":         {verdict: labmesh.TestXFailed, message: "ffmpeg rounds wrongly", other: "ffmpeg", excused: true},
		"beside its module":         {message: noFile, first: "ffmpeg", other: "ffmpeg,twice ffmpeg", moves: true},
		"that is given as a path":   {message: "[Errno 2] No such file or directory: PosixPath('xz')", other: "xz", moves: true},
		"that both have":            {message: noFile, first: "ffmpeg,twice ffmpeg"},
		"a skip that names nothing": {verdict: labmesh.TestSkipped, message: "not here", other: "dot", moves: true},
		"and a module of that name": {verdict: labmesh.TestSkipped, message: "not here", first: "dot", other: "dot,twice dot", moves: true},
		"and a program never used":  {verdict: labmesh.TestSkipped, message: "not here", other: "xz"},
	})
}

func TestACaseThatMissesDataIsTriedOnOtherMachines(t *testing.T) {
	t.Parallel()
	const noFile, box = "E   FileNotFoundError: [Errno 2] No such file or directory: ", "box"
	checkMoves(t, map[string]unlike{
		"Python":              {message: noFile + "'/data/a.csv'", host: box, moves: true},
		"Go":                  {message: "a_test.go:6: open /data/a.csv: no such file or directory", host: box, moves: true},
		"an assert":           {message: "E   AssertionError: assert False\nE    +  where False = <function exists at 0x7f>('/data')", host: box, moves: true},
		"of pathlib":          {message: "E   AssertionError: assert False\nE    +  where False = is_dir()\nE    +    where is_dir = PosixPath('/data').is_dir", host: box, moves: true},
		"a skip":              {verdict: labmesh.TestSkipped, message: "~/data is not mounted", host: box, moves: true},
		"an xfail":            {verdict: labmesh.TestXFailed, message: "no /data", host: box, moves: true},
		"by a mark there too": {verdict: labmesh.TestXFailed, message: "no /data", host: box, excused: true},
		"the same machine":    {message: noFile + "'/data/a.csv'"},
		"and a skip":          {verdict: labmesh.TestSkipped, message: "no /data"},
		"after a long time":   {message: noFile + "'/data/a.csv'", seconds: 600, host: box},
		"a file of the suite": {message: noFile + "'data/a.csv'", host: box},
		"a temporary one":     {message: noFile + "'/var/lib/labmesh/t/25/a.csv'", host: box},
		"a page":              {message: "E   HTTPError: /api/users was not found", host: box},
		"a link":              {verdict: labmesh.TestSkipped, message: "see https://example.org/1 and/or ask", host: box},
	})
}

func TestASkipForItsUserIsTriedUnderAnother(t *testing.T) {
	t.Parallel()
	const root, other, skipped = "user root", "user other", labmesh.TestSkipped
	checkMoves(t, map[string]unlike{
		"it needs root":    {verdict: skipped, message: "requires CAP_NET_ADMIN", first: other, other: root, moves: true},
		"it must not be":   {verdict: skipped, message: "root may read anything", first: root, other: other, moves: true},
		"nobody is":        {verdict: skipped, message: "needs root", first: other},
		"an older labmesh": {verdict: skipped, message: "needs root", other: root},
		"another reason":   {verdict: skipped, message: "slow", first: other, other: root},
	})
}

func TestAFileThatNeedsAProgramIsCollectedWhereThatIs(t *testing.T) {
	t.Parallel()
	for message, stands := range map[string]int{
		"E   RuntimeError: dot is required":                                           0,
		"test_a.py:2: in <module>\n    assert which('dot')\nE   AssertionError":       0,
		"E   RuntimeError: ffmpeg is required":                                        1,
		"test_a.py:2: in <module>\n    plain()\nE   ZeroDivisionError: division by 0": 1,
	} {
		poor := listOf("w1", "ffmpeg")
		poor.Cases, poor.Errors = nil, []suite.CollectError{{Message: message}}
		if stand, _ := suite.WeighErrors([]suite.List{poor, listOf("w2", "dot,ffmpeg")}); len(stand) != stands {
			t.Errorf("%q: %d stand, want %d", message, len(stand), stands)
		}
	}
}

// BenchmarkDataThatNobodyHas has each of eight machines try each of 200 cases.
func BenchmarkDataThatNobodyHas(b *testing.B) {
	var cases []suite.Case
	for n := range 200 {
		cases = append(cases, casesOf("t"+strconv.Itoa(n))...)
	}
	var workers []suite.Worker
	for host := range strings.SplitSeq("abcdefgh", "") {
		workers = append(workers, suite.Worker{ID: labmesh.WorkerID(host), Host: host, Slots: 1})
	}
	for b.Loop() {
		q := suite.New(slices.Clone(cases), suite.Options{})
		q.SetWorkers(workers)
		for _, w := range workers {
			q.Listed(suite.List{By: w.ID, Cases: cases})
		}
		for orders := q.Next(start); len(orders) > 0; orders = q.Next(start) {
			for _, o := range orders {
				src := suite.Source{Task: labmesh.TaskID(fmt.Sprint(o.Start.ID)), Worker: o.Start.Worker}
				for n, c := range o.Start.Cases {
					run := record(c.Name, labmesh.TestFailed)
					run.Message = "E   FileNotFoundError: [Errno 2] No such file or directory: '/data/a.csv'"
					q.Recorded(o.Start.ID, src, n, []labmesh.TestCase{run}, start)
				}
				q.Ended(o.Start.ID, src, suite.End{Started: true, Cause: labmesh.CauseExit}, start)
			}
		}
		if last := q.Results()[0]; q.Counts().Failed != len(cases) || len(last.Left) != len(workers)-1 {
			b.Fatalf("%+v, %d runs before the last", q.Counts(), len(last.Left))
		}
	}
}
