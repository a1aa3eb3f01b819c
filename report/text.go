package report

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/labmesh/labmesh/junit"
)

// clean is text without colours, and without characters that show nothing or turn what follows around.
func clean(text string) string {
	return strings.Map(func(r rune) rune {
		if r == '\r' || r >= 0x7f && r < 0xa0 || r >= 0x2028 && r <= 0x202e || r >= 0x2066 && r <= 0x2069 {
			return -1
		}
		return r
	}, junit.Text(text).Plain())
}

// cost is how many bytes a character takes in HTML at most.
func cost(r rune) int {
	switch r {
	case '<', '>', '&', '"', '\'':
		return len("&#34;")
	}
	return utf8.RuneLen(r)
}

// line is text in one line that takes at most so many bytes in HTML, and a mark where it is cut.
func line(text string, most int) string {
	text = strings.Join(strings.Fields(clean(text)), " ")
	used := 0
	for i, r := range text {
		if used += cost(r); used > most {
			return text[:i] + "…"
		}
	}
	return text
}

// within is the end of a text, or its top, in so many lines and bytes of HTML. It says how many lines are missing.
func within(text string, top bool, lines, most int) string {
	all := strings.Split(strings.Trim(clean(text), "\n"), "\n")
	if !top {
		slices.Reverse(all)
	}
	kept, used := 0, 0
	for ; kept < min(len(all), lines); kept++ {
		size := 1
		for _, r := range all[kept] {
			size += cost(r)
		}
		if used += size; used > most {
			break
		}
	}
	left := len(all) - kept
	if kept == 0 { // one long line
		all[0] = line(all[0], most)
		kept, left = 1, left-1
	}
	some := all[:kept]
	if top && left > 0 {
		some = append(slices.Clone(some), fmt.Sprintf("… %d lines more", left))
	} else if left > 0 {
		some = append(slices.Clone(some), fmt.Sprintf("… %d lines above", left))
	}
	if !top {
		slices.Reverse(some)
	}
	return strings.Join(some, "\n")
}
