package handed_test

import (
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/labmesh/labmesh/runner/suite/handed"
)

var files = fstest.MapFS{"tests/data/a.json": {}, "old.txt": {}, "results/.gitkeep": {}, "new/a.json": {ModTime: time.Unix(2, 0)}}

// function has lines that are parted by " | ".
func function(name, text string) *handed.Function {
	return &handed.Function{Name: name, Lines: strings.Split(text, " | "), Shares: func(name string) bool { return handed.IsConstant(name) || name == ".out" }}
}

func chained(first, second string) bool {
	source := handed.NewSource([]string{`OUT = Path(__file__).parent / "results"`, `out = "a.csv"`}, []*handed.Function{
		function("train", `np.save("m.npy", fit())`),
		function("need", `if not os.path.exists(name): | pytest.skip("missing")`),
		function("model", `need("m.npy") | return model()`),
	})
	return source.Chained([]*handed.Function{function("a", first), function("b", second)}, handed.NewSent(files, time.Unix(1, 0)))
}

func TestATestThatNeedsWhatAnEarlierOneLeavesIsChained(t *testing.T) {
	t.Parallel()
	for _, c := range [][2]string{
		// It would fail.
		{`os.WriteFile("m.bin", data, 0o644)`, `b, err := os.ReadFile("m.bin")`},
		{`book.SaveAs(filepath.Join("test", "a.xlsx"))`, `f, err := os.Open("test/a.xlsx")`},
		{`torch.save(fit(), "old.txt")`, `check(torch.load("old.txt"))`},
		{`with open(self.out, "wb") as f:`, `frame = pd.read_csv("a.csv")`},
		{`Path("gen.py").write_text(code)`, `gen = pytest.importorskip("gen")`},
		{`(DIR / "a.txt").touch()`, `assert os.path.exists(f"{DIR}/a.txt")`},
		{`train()`, `np.load("m.npy")`},
		{strings.Repeat(`add("word") | `, 200) + `save("m.npy")`, `np.load("m.npy")`},
		{`os.Setenv("JOB", id)`, `if os.Getenv("JOB") == "" {`},
		{`os.environ.setdefault("JOB", id)`, `if "JOB" not in os.environ:`},
		{`shutil.copy(a, "m.txt")`, `self.assertTrue(os.path.exists("m.txt"))`},
		{`os.OpenFile("m.bin", flags, 0o644)`, `if _, err := os.Stat("m.bin"); err != nil { | t.Fatal(err)`},
		{`sqlite3.connect("r.db")`, `sqlite3.connect("r.db")`},
		{`open("log.txt", "a")`, `open("log.txt", "a+")`},
		// It would check nothing.
		{`(DIR / "a.txt").write_text("1")`, `for f in DIR.glob("*.txt"):`},
		{`save(Path(__file__).resolve().parents[1] / "out" / "a.txt")`, `os.listdir("out")`},
		{`json.dump(n, open(f"out/{n}.json", "w"))`, `for f in glob.glob("out/*.json"):`},
		{`write(fmt.Sprintf("out/%03d.json", n))`, `all, _ := os.ReadDir("out")`},
		{`shutil.rmtree(OUT) | run(to=OUT)`, `for f in OUT.iterdir():`},
		{`run(["fit", "-o", "new/b.json"])`, `assert all(ok(f) for f in Path("new").rglob("*.json"))`},
		{`run("epoch1.ckpt")`, `found = sorted(Path(".").glob("*.ckpt"))`},
		{`run("m.txt")`, `if os.path.exists("m.txt"): | check()`},
		{`run("m.txt")`, `if _, err := os.Stat("m.txt"); err == nil { | check()`},
		{`run("/tmp/out/m.txt")`, `os.listdir("/tmp/out")`},
		{`defer func() { f.Close() }() | run("out")`, `os.ReadDir("out")`},
		// It would skip itself.
		{`subprocess.run("fit >m.txt", shell=True)`, `need("m.txt")`},
		{`run("old.txt")`, `try: | m = open("old.txt").read() | m += 1 | except OSError: | pytest.skip("none")`},
		{`run("old.txt")`, `b, err := os.ReadFile("old.txt") | if err != nil { | t.Skip(err)`},
		{`run("m.txt") | os.remove("other")`, `need("m.txt")`},
		{`train()`, `use(model())`},
		{`run("old.txt")`, `need("old.txt")`},
	} {
		if !chained(c[0], c[1]) {
			t.Errorf("not seen: %q", c)
		}
	}
}

func TestTestsThatOnlyNameTheSamePathAreNotChained(t *testing.T) {
	t.Parallel()
	for _, c := range [][2]string{
		{`parse("data/a.json")`, `for f in glob.glob("data/*.json"):`},
		{`os.WriteFile("data/" + name + ".json", want, 0o644)`, `all, _ := filepath.Glob("data/*.json")`},
		{`parse("tests/old.txt")`, `need("old.txt")`},
		{`parse("/dev/kvm")`, `os.listdir("/dev")`},
		{`parse("../data/b.json")`, `os.listdir("../data")`},
		{`parse("data/" + name)`, `need("data/large.json")`},
		{`parse(DIR)`, `for f in os.listdir(DIR):`},
		{`parse("word")`, `open("word")`},
		{`parse("old.txt")`, `open("old.txt")`},
		{`smtp.connect("lab.example")`, `smtp.connect("lab.example")`},
		{`log("wrote m.txt")`, `need("m.txt")`},
		{`need("m.txt") | run("m.txt")`, `need("m.txt")`},
		{`read_csv(text, na="m.txt")`, `read_csv(text, na="m.txt") | return`},
		{`save(tmp_path / "m.txt")`, `need("m.txt")`},
		{`dir := t.TempDir() | save(filepath.Join(dir, "m.txt"))`, `load("m.txt")`},
		{`save(f"{tmp}/m.txt")`, `load("m.txt")`},
		{`save("m.txt")`, `monkeypatch.chdir(tmp_path) | load("m.txt")`},
		{`save("m.txt") | os.remove("m.txt")`, `load("m.txt")`},
		{`defer os.Unsetenv("JOB") | os.Setenv("JOB", id)`, `os.Getenv("JOB")`},
		{`t.Setenv("JOB", id)`, `os.Getenv("JOB")`},
		{`save("m.npy")`, `train() | load("m.npy")`},
		{`run("out")`, `run("out") | for f in os.listdir("out"):`},
		{`save("m.txt")`, `if os.path.exists("m.txt"): | os.remove("m.txt")`},
		{`save("m.txt")`, `assert not os.path.exists("m.txt")`},
		{`db.Write("key")`, `db.Read("key")`},
		{`save("s3://a/m.txt")`, `load("s3://a/m.txt")`},
		{`pass  # save("m.txt")`, `load("m.txt")`},
	} {
		if chained(c[0], c[1]) {
			t.Errorf("chained: %q", c)
		}
	}
}

func FuzzAnyLinesCanBeRead(f *testing.F) {
	f.Add(`p = (OUT / f"{n}.json").open("w") | train()`, `for f in glob(os.path.join(OUT, "[*")): | need(f)`)
	f.Add(strings.Repeat("(", 400), `open() | "".glob() | listdir() | x = 'a`)
	f.Fuzz(func(_ *testing.T, first, second string) { chained(first, second) })
}

// BenchmarkAGeneratedTest takes as long for each line, however many there are.
func BenchmarkAGeneratedTest(b *testing.B) {
	for _, lines := range []int{1000, 10_000} {
		var first, second strings.Builder
		for i := range lines {
			first.WriteString(`save("a` + strconv.Itoa(i) + `.txt") | `)
			second.WriteString(`need("b` + strconv.Itoa(i) + `.txt") | `)
		}
		b.Run(strconv.Itoa(lines), func(b *testing.B) {
			for b.Loop() {
				chained(first.String(), second.String())
			}
		})
	}
}
