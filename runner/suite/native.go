package suite

import (
	"regexp"
	"strings"

	"github.com/labmesh/labmesh/junit"
)

// Compiled code says on stderr why it ends its program. The signal or the exit code says only that it did.

// Bytes at the end of an output in which that is looked for. What is further up may be of a child, or of an earlier test.
const (
	nativeLineWithin   = 1 << 10
	nativeReportWithin = 32 << 10
)

var (
	// nativeLine is a last word of assert, C++, glibc, Fortran, OpenMP, LLVM or glog.
	nativeLine = regexp.MustCompile(`(?m)\S+:\d+: .*Assertion .* failed\.$|^Assertion failed: .*|^terminate called .*(?:\n +what\(\): .*)?` +
		`|^(?:(?:free|malloc|realloc|munmap_chunk)\(\): |double free or corruption|corrupted (?:size|double-linked)|\*\*\* .* detected \*\*\*).*` +
		`|^(?:(?:ERROR )?STOP |Fortran runtime error: |OMP: Error #|LLVM ERROR: ).*|\S+:\d+\] Check failed: .*`)
	pythonFatal   = regexp.MustCompile(`(?m)^Fatal Python error: \w+: .*`)
	sanitizerEnds = regexp.MustCompile(`==\d+==ABORTING`)
	sanitizerHead = regexp.MustCompile(`==\d+==ERROR: \w+Sanitizer: .*(?:\n.+)*`) // with the stack of the fault
)

// nativeReason is why compiled code has ended a program, by the end of its output; "" where that does not say.
func nativeReason(printed string) string {
	if report := sanitizerReport(printed); report != "" {
		return junit.Sanitized(report)
	}
	said := append(pythonFatal.FindAllString(tail(printed, nativeReportWithin), -1), nativeLine.FindAllString(tail(printed, nativeLineWithin), -1)...)
	if len(said) == 0 {
		return ""
	}
	return strings.Join(strings.Fields(said[len(said)-1]), " ")
}

// runtimeFatal is the line with which V8, Ruby, Python or Rust begins to tell of its death, up to an address.
var runtimeFatal = regexp.MustCompile(`(?m)^((?:FATAL ERROR:|# Fatal \w+ out of memory:|Fatal Python error:|fatal runtime error:|\S+ \[BUG\]) .*?)(?: at 0x\w+)?$`)

// fatalDump is the last such line of an output, and the output from there on; "" where it has none.
func fatalDump(printed string) (why, dump string) {
	all := runtimeFatal.FindAllStringSubmatchIndex(printed, -1)
	if all == nil {
		return "", ""
	}
	at := all[len(all)-1]
	return strings.TrimPrefix(printed[at[2]:at[3]], "# "), printed[at[0]:]
}

// sanitizerReport is an output from the report on by which a sanitizer has ended its program; "" where none has.
func sanitizerReport(printed string) string {
	printed = tail(printed, nativeReportWithin)
	at := sanitizerHead.FindAllStringIndex(printed, -1)
	if at == nil || !sanitizerEnds.MatchString(tail(printed, nativeLineWithin)) {
		return ""
	}
	return printed[at[len(at)-1][0]:]
}
