package where_test

import (
	"errors"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/where"
)

func gpu(index int, name string, memory float64, compute string) labmesh.Device {
	return labmesh.Device{Class: "cuda", Index: index, Name: name, MemoryGB: memory, Compute: compute, Level: labmesh.DeviceDriver}
}

var (
	big = labmesh.Worker{
		ID: "w1", Hostname: "gpu-01", Slots: 8, Tags: map[string]string{"site": "b2", "lab-room": "E 12"}, Resources: map[string]int{"board": 2, "license.sim": 1},
		Capabilities: labmesh.Capabilities{
			Platform: "linux/amd64", Hardware: []string{"cpu", "cuda"}, CPU: labmesh.CPU{Model: "AMD EPYC 9654", Cores: 8, Threads: 16},
			Memory: labmesh.Memory{TotalGB: 64}, Disk: &labmesh.Disk{TotalGB: 900}, Tools: map[string]string{"pytest": "8.3"}, Calibration: &labmesh.Calibration{Speed: 1.5},
			Devices: []labmesh.Device{{Class: "cpu", Name: "AMD EPYC 9654", Level: labmesh.DeviceUsable}, gpu(0, "NVIDIA A100", 40, "8.0"), gpu(1, "Tesla T4", 15, "7.5"),
				{Class: "cuda", Index: 2, Name: "NVIDIA H100", MemoryGB: 80, Level: labmesh.DevicePresent}},
		},
	}
	plain = labmesh.Worker{ID: "w2", Hostname: "pi", Slots: 1, Capabilities: labmesh.Capabilities{Platform: "linux/arm64", Hardware: []string{"cpu"}}}
)

func TestHolds(t *testing.T) {
	t.Parallel()
	for text, want := range map[string][2]bool{ // of big and plain
		`gpu.name matches "A100|H100" and os == "linux" and tag.site == "b2"`: {true, false},
		`arch in ["amd64", "x86_64"] && !(hostname startsWith "cpu-")`:        {true, false},
		`gpu.name matches "H100"`:                                          {false, false}, // its driver does not answer
		`gpu.memory_gb >= 40 and gpu.compute < 8`:                          {false, false}, // no single device
		`gpu.memory_gb >= 40 or gpu.compute < 8`:                           {true, true},
		`gpu.memory_gb == 15`:                                              {true, false}, // the second
		`gpus == 0 or gpu.id == "cuda:1"`:                                  {true, true},
		`tag["lab-room"] == "E 12"`:                                        {true, false},
		`tag.site != "b2"`:                                                 {false, true}, // who has no tag has ""
		`tag.site == ""`:                                                   {false, true},
		`resources.board >= 2 and resources.license.sim == 1`:              {true, false},
		`"cuda" in hardware and "pytest" in tools and "go" not in tools`:   {true, false},
		`tools.pytest startsWith "8."`:                                     {true, false},
		`memory_gb / cpus >= 4 and disk_gb > 500`:                          {true, false},
		`speed >= 1 and slots in [1, 8]`:                                   {true, true},
		`4 <= slots <= 8 and worker != "w9"`:                               {true, false},
		`cpu.name contains "EPYC" and not gpu.mig and gpu.class == "cuda"`: {true, false},
		"os == 'linux'\n  and slots - 1 >= 0 * -1":                         {true, true},
	} {
		e, err := where.Compile(text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		for i, w := range []*labmesh.Worker{&big, &plain} {
			if got := e.Holds(w); got != want[i] {
				t.Errorf("%s: %v of %s, want %v", text, got, w.ID, want[i])
			}
			if lacks := e.Lacks(w); len(lacks) == 0 != want[i] {
				t.Errorf("%s: %s lacks %q", text, w.ID, lacks)
			}
		}
	}
}

func TestLacksSaysWhatIsThere(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`os == "linux" and memory_gb >= 128 and tag.site == "a1"`: `the task asks for memory_gb >= 128 (its memory_gb is 64); the task asks for tag.site == "a1" (its tag.site is "b2")`,
		`tag.floor == "2"`:                       `the task asks for tag.floor == "2" (it has no tag.floor)`,
		`gpu.name matches "H100"`:                `the task asks for gpu.name matches "H100" (its gpu.name is "NVIDIA A100" or "Tesla T4")`,
		`gpu.memory_gb >= 40 and gpu.compute<8`:  `no single GPU of it has gpu.memory_gb >= 40 and gpu.compute < 8`,
		`"torch" in tools`:                       `the task asks for "torch" in tools (its tools: pytest)`,
		`slots > 10 or not (hostname != "b-01")`: `the task asks for slots > 10 or not (hostname != "b-01") (its slots is 8, its hostname is "gpu-01")`,
		`1 > 2`:                                  `the task asks for 1 > 2 (this never holds)`,
	} {
		e, err := where.Compile(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if got := strings.Join(e.Lacks(&big), "; "); got != want {
			t.Errorf("%s:\n%s, want\n%s", text, got, want)
		}
	}
	e, _ := where.Compile(`gpu.memory_gb >= 40 and gpu.name matches "A100"`)
	if got, want := strings.Join(e.Lacks(&plain), "; "), `the task asks for gpu.memory_gb >= 40 (it has no GPU); the task asks for gpu.name matches "A100" (it has no GPU)`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestWhatIsNoExpression(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		``:                                    "at character 1: it ends too early",
		`os == `:                              "it ends too early",
		`os = "linux"`:                        "at character 4: = compares nothing: write ==",
		`os == "linux" AND slots > 1`:         "at character 15: unexpected token Identifier(\"AND\"): write and, or and in with small letters",
		`slots > 1 and gpu.nme == "x"`:        "at character 15: there is no gpu.nme",
		`hostname`:                            "at character 1: hostname is text, and not true or false: compare it with something",
		`tag.floor == 2`:                      "at character 11: == does not go with tag.floor, which is text, and 2, which is a number: text stands in quotes",
		`not os == "linux"`:                   `not stands before os, which is text: parentheses say what it belongs to, as in not (os == "linux")`,
		`tag.lab-room == "E 12"`:              `at character 8: the - is a minus: write tag["lab-room"]`,
		`hostname in ["a", 1]`:                "must be in a list of the same",
		`hostname matches "("`:                "missing closing )",
		`hostname matches tag.site`:           "a pattern is a text in quotes, and tag.site is none",
		`hostname matches "(a{30}){30}"`:      "its patterns are too large together",
		`hostname matches "((a{99}){99}){9}"`: "invalid repeat count",
		`all(1..1000000000, # > 0)`:           "cannot be used: there are names",
		`len(tools) > 1`:                      "cannot be used",
		`let x = hostname + hostname; x==x`:   "cannot be used",
		`hostname + hostname == "aa"`:         "+ does not go with hostname",
		`2 ** 9999 > 1`:                       "** does not go with 2",
		`os ?? "a" == "a"`:                    "?? does not go with os",
		`gpu.name[0] == "a"`:                  "gpu.name[0] is no name",
		`gpu == 1`:                            "there is no gpu",
		strings.Repeat("(", where.BytesMax):   "ends too early",
		strings.Repeat("1", where.BytesMax+1): "at most 2048 are allowed",
	} {
		_, err := where.Compile(text)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: %v, want %s", text, err, want)
		}
	}
	for text, want := range map[string]string{`gpu.nme == "x"`: "gpu.nme", `tags.site == "b2"`: "tags"} {
		var e *where.Error
		if _, err := where.Compile(text); !errors.As(err, &e) || e.Unknown != want {
			t.Errorf("%s: %v does not know %s", text, err, want)
		}
	}
}

// TestWhyAgrees: an expression holds of a worker or there is something that the worker lacks, and never both.
func TestWhyAgrees(t *testing.T) {
	t.Parallel()
	texts := rapid.SampledFrom([]string{"os", "tag.site", "gpu.name", "gpu.id", "tools.pytest", `"b2"`, `"linux"`, `"NVIDIA A100"`, `""`})
	numbers := rapid.SampledFrom([]string{"slots", "gpus", "gpu.memory_gb", "gpu.compute", "resources.board", "1", "8.0", "-40", "(slots * 5)", "memory_gb / cpus"})
	term := rapid.Custom(func(r *rapid.T) string {
		if rapid.Bool().Draw(r, "text") {
			return texts.Draw(r, "left") + rapid.SampledFrom([]string{" == ", " != ", " contains ", " not endsWith "}).Draw(r, "operator") + texts.Draw(r, "right")
		}
		return numbers.Draw(r, "left") + rapid.SampledFrom([]string{" == ", " <= ", " > "}).Draw(r, "operator") + numbers.Draw(r, "right")
	})
	rapid.Check(t, func(r *rapid.T) {
		text := term.Draw(r, "first")
		for _, more := range rapid.SliceOfN(term, 0, 3).Draw(r, "terms") {
			text += rapid.SampledFrom([]string{" and ", " or ", " and not "}).Draw(r, "joint") + "(" + more + ")"
		}
		e, err := where.Compile(text)
		if err != nil {
			r.Fatalf("%s: %v", text, err)
		}
		for _, w := range []*labmesh.Worker{&big, &plain} {
			if holds, lacks := e.Holds(w), e.Lacks(w); holds != (len(lacks) == 0) {
				r.Fatalf("%s: it holds: %v, and it lacks %q", text, holds, lacks)
			}
		}
	})
}

// FuzzCompile: whatever somebody writes, it is an expression or not, and is read soon.
func FuzzCompile(f *testing.F) {
	for _, text := range []string{`gpu.name matches "A100|H100" and tag["site"] in ["b2"]`, `not (slots < 1) ?: #`, "let x = {a: 1}; x", "a.b?.[1](2)|c(3);;", `"\x00" == b"a"`, "((((("} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if e, err := where.Compile(text); err == nil {
			e.Holds(&big)
			e.Lacks(&plain)
		}
	})
}
