package suite

import (
	"cmp"
	"slices"
	"time"

	"github.com/labmesh/labmesh/process"
)

// closing is what is known of an interpreter after its last test.
type closing struct {
	last     *event // the end of that test, until the interpreter has ended
	done     bool
	doneAt   time.Time
	code     int    // with which it meant to exit when it was done
	failedBy string // the plugin that has set that code, though tests had failed too
	stopped  string // why the framework says that it has stopped, for the end of a sentence
	stops    string // why the suite is to stop
	blamed   bool   // that was at the failure of a test
	exiting  bool
	lingered bool // it was done, and had to be killed
}

// endWithin is how long it may take to come to its exit handlers, or to run them.
func (c *closing) endWithin(conf *Config) time.Duration {
	if !c.exiting {
		return endMax
	}
	return cmp.Or(aroundMax(conf), handlersMax)
}

// toldToStop takes why a framework is to run no more tests. Where none is open after that at hand, this may be a check at the end of the
// session, which is no reason to stop other interpreters.
func (c *closing) toldToStop(framework Framework, why string, open []string, running string) {
	if slices.ContainsFunc(open, func(id string) bool { return id != running && (c.last == nil || id != c.last.ID) }) {
		c.stops = string(framework) + " was told to stop: " + why
	}
}

// unexplained says when and why an interpreter that was done has failed; "" where its tests are the reason. Failed is whether any has,
// and how is its end in words.
func (c *closing) unexplained(exit process.Exit, failed bool, how string) (when, why string) {
	if when = "after the last of its tests it failed"; c.stops != "" && !c.blamed {
		when = "it was stopped amid its tests"
	}
	switch explained := exit.Code == testsFailed && failed || c.blamed && exit.Signal == 0 && exit.Code == c.code; {
	case !explained:
		return when, how + c.stopped
	case c.failedBy != "":
		return when, "the exit status was set by " + c.failedBy
	}
	return "", ""
}
