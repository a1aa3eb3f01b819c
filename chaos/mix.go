package chaos

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
)

// sample is a task with a known result. It needs only /bin/sh, sleep and labmesh itself.
type sample struct {
	name  string
	kind  labmesh.Kind
	takes time.Duration
	exit  int
}

// A round of the mixed load has each rare sample once, and then common ones. Samples that fail take over a second,
// because the mesh blames the worker for a row of quicker failures.
var (
	rareSamples = []sample{
		{"benchmark", labmesh.Benchmark, 0, 0},
		{"test that is meant to fail", labmesh.Test, 1200 * time.Millisecond, 1},
		{"program that is meant to fail", labmesh.Custom, 1200 * time.Millisecond, 3},
		{"long program", labmesh.Custom, 3 * time.Second, 0},
	}
	commonSamples = []sample{
		{"short program", labmesh.Custom, 0, 0},
		{"test", labmesh.Test, 400 * time.Millisecond, 0},
		{"program", labmesh.Custom, 1200 * time.Millisecond, 0},
	}
	batchSizes = []int{1, 2}
)

const (
	roundTasks = 50
	numberMark = " #" // in the name of a task, before its number

	// answer is what a program does last. No other task or attempt prints the same line.
	answer = `; echo "$((%[1]d * %[1]d)) from attempt $LABMESH_ATTEMPT of $LABMESH_TASK_ID"`
)

// sampleOf is the sample of the task with a number, from 1.
func sampleOf(number int) sample {
	i := (number - 1) % roundTasks
	if i < len(rareSamples) {
		return rareSamples[i]
	}
	return commonSamples[i%len(commonSamples)]
}

// numberOf finds the number in the name of a task of [Work.Mixed].
func numberOf(name string) (int, bool) {
	_, digits, _ := strings.Cut(name, numberMark)
	number, err := strconv.Atoi(digits)
	return number, err == nil && number > 0
}

// Mixed is the next task of a load of programs, tests and benchmarks. [Verify] knows the right result of each.
func (w *Work) Mixed() labmesh.Spec {
	number := int(w.made.Add(1))
	s := sampleOf(number)
	name := s.name + numberMark + strconv.Itoa(number)
	if s.kind == labmesh.Benchmark {
		return newSpec(s.kind, name, map[string]any{
			"model": "mlp", "engine": "labmesh-go", "batch_sizes": batchSizes, "threads": 1, "repeats": 1, "quiet_seconds": -1,
			"iterations": 10, "min_seconds": 0.02, "warmup_iterations": 1, "warmup_min_seconds": 0.01,
		})
	}
	text := w.script(fmt.Sprintf(waits, int(s.takes/beat), beat.Seconds())+fmt.Sprintf(answer, number)) + "; exit " + strconv.Itoa(s.exit)
	if s.kind == labmesh.Test {
		return newSpec(s.kind, name, map[string]any{"test_file": "/bin/sh", "test_args": []string{"-c", text}})
	}
	return newSpec(s.kind, name, map[string]any{"name": text, "shell": true})
}

// problem says how a result differs from the right one; "" if it does not.
func (s sample) problem(number int, r record) string {
	status := labmesh.Completed
	if s.exit != 0 {
		status = labmesh.Failed
	}
	output := fmt.Sprintf("%d from attempt %d of %s\n", number*number, r.Attempt, r.ID)
	switch {
	case r.Status != status:
		return strings.TrimSuffix(fmt.Sprintf("%s is %s, not %s: %s", r.Name, r.Status, status, r.Error), ": ")
	case s.kind == labmesh.Benchmark:
		if !slices.Equal(r.Batches, batchSizes) {
			return fmt.Sprintf("%s measured the batch sizes %v, not %v", r.Name, r.Batches, batchSizes)
		}
	case r.Exit != s.exit:
		return strings.TrimSuffix(fmt.Sprintf("%s has exit code %d, not %d: %s", r.Name, r.Exit, s.exit, r.Error), ": ")
	case r.Stdout != output:
		return fmt.Sprintf("%s printed %.200q, not %q", r.Name, r.Stdout, output)
	}
	return ""
}
