package detect

import (
	"bytes"
	"io"
	"iter"
	"os"
	"slices"
	"strings"

	chunks "github.com/labmesh/labmesh/runner/suite"
)

// Each run looks through megabytes of sources for some dozen signs, before its first test begins.

// head is the beginning of a file; nothing of what is no file or cannot be read. Of Python all imports are plain.
func head(path string) []byte {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() { // to open a named pipe waits for a writer
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close() // it is only read
	text := make([]byte, min(info.Size(), testHeadBytes))
	n, _ := io.ReadFull(f, text) // what could be read is looked at
	if strings.HasSuffix(path, ".py") {
		return chunks.PlainImports(text[:n])
	}
	return text[:n]
}

// usual ranks the bytes that are frequent in sources; all others have 0.
var usual = func() (rank [256]uint8) {
	for i, b := range []byte("/][kwv1-0y:xbg\"'h=.u)(m,fpdc_loniarste ") {
		rank[b] = uint8(i + 1)
	}
	return rank
}()

// index is where a sign first is in a text, or -1. [bytes.Index] stops at each byte with which a sign begins; this looks for its rarest.
func index(text []byte, sign string) int {
	rarest := 0
	for i := range len(sign) {
		if usual[sign[i]] < usual[sign[rarest]] {
			rarest = i
		}
	}
	for at := 0; at+len(sign) <= len(text); at++ {
		next := bytes.Index(text[at+rarest:], []byte(sign[rarest:]))
		if next < 0 {
			break
		}
		if at += next; string(text[at:at+rarest]) == sign[:rarest] {
			return at
		}
	}
	return -1
}

// hasSign reports whether a text has one of some signs.
func hasSign(text []byte, signs ...string) bool {
	return slices.ContainsFunc(signs, func(sign string) bool { return index(text, sign) >= 0 })
}

// linesWith are the lines that have one of some signs, for each sign. It is much faster than an expression.
func linesWith(text []byte, signs ...string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, sign := range signs {
			for rest := text; ; {
				at := index(rest, sign)
				if at < 0 {
					break
				}
				var line []byte
				if line, rest, _ = bytes.Cut(rest[bytes.LastIndexByte(rest[:at], '\n')+1:], []byte("\n")); !yield(string(line)) {
					return
				}
			}
		}
	}
}

// around is, for each place that has one of some signs, what is close before it in its line, and what begins there.
func around(text []byte, signs ...string) iter.Seq2[[]byte, []byte] {
	const reach = 200
	return func(yield func(before, after []byte) bool) {
		for _, sign := range signs {
			for at := 0; ; at += len(sign) {
				next := index(text[at:], sign)
				if next < 0 {
					break
				}
				at += next
				before := text[max(at-reach, 0):at]
				if !yield(before[bytes.LastIndexByte(before, '\n')+1:], text[at:min(at+reach, len(text))]) {
					return
				}
			}
		}
	}
}
