package suite_test

import (
	"fmt"
	"testing"

	"github.com/labmesh/labmesh/suite"
)

// Each job of a build server collects the suite anew, at another time.
func TestEachTestIsInOnePartWhateverItsParametersAreCalled(t *testing.T) {
	t.Parallel()
	const tests, parts = 1000, 4
	var sizes [parts]int
	for n := range tests {
		in := 0
		for part := range parts {
			c := suite.Case{File: "f.py", Name: fmt.Sprint("test_", n), Params: fmt.Sprint(n % 2 * (1_700_000_000 + part))}
			if c.ID = c.File + "::" + c.Name + "[" + c.Params + "]"; (suite.Shards{Part: part + 1, Parts: parts}).Has(c, "") {
				in++
				sizes[part]++
			}
		}
		if in != 1 {
			t.Fatalf("test %d is in %d parts", n, in)
		}
	}
	for _, size := range sizes {
		if size > tests/parts*12/10 {
			t.Errorf("the parts have %v tests", sizes)
		}
	}
}
