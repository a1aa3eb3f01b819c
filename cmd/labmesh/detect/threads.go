package detect

import (
	"path/filepath"
	"slices"
)

// asksForThreads reports whether a test file of a target asks threadpoolctl how many threads libraries have: its tests expect as many as at home.
func asksForThreads(t target) bool {
	asks := func(file string) bool { return hasSign(head(file), "threadpool_info", "ThreadpoolController") }
	if !t.dir {
		return asks(t.abs)
	}
	return slices.ContainsFunc(slices.Collect(testFiles(t.abs, testFilesLooked)), func(file string) bool {
		return (isPythonTest(filepath.Base(file)) || isForUnittest(file)) && asks(file)
	})
}
