package suite

import (
	"regexp"
	"strings"

	"github.com/labmesh/labmesh/junit"
)

// ctestEnded is an entry of the list of failures that CTest prints, for a test that has crashed or run out of time.
var ctestEnded = regexp.MustCompile(`(?m)^\t *\d+ - (.+) \((Timeout|SEGFAULT|ILLEGAL|NUMERICAL|Subprocess \w+)\)`)

// ctestEndings say by the name of a test how it has ended. The report of CTest 3.25 does not.
type ctestEndings map[string]string

// readCTest reads an output of ctest; there are no endings in that of another program.
func readCTest(printed string) ctestEndings {
	all := ctestEndings{}
	if at := strings.LastIndex(printed, "The following tests FAILED:"); at >= 0 {
		for _, m := range ctestEnded.FindAllStringSubmatch(junit.Text(printed[at:]).Plain(), -1) {
			all[m[1]] = m[2]
		}
	}
	return all
}

// take has the message of a case begin with how it has ended, as that of a newer CTest does.
func (all ctestEndings) take(t *junit.Result) {
	if how := all[t.Name]; t.Verdict.Bad() && !strings.HasPrefix(t.Message, how) {
		t.Message = strings.TrimSpace(how + "\n" + t.Message)
	}
}
