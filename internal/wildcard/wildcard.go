// Package wildcard matches the ids of tests by patterns in which * stands for anything and ? for one character.
package wildcard

import (
	"strings"
	"unicode/utf8"
)

// Match reports whether all of s is what pattern describes. Brackets mean
// themselves: ids of parametrised cases have them.
func Match(pattern, s string) bool {
	star, mark, i := -1, 0, 0
	p := 0
	for i < len(s) {
		switch {
		case p < len(pattern) && pattern[p] == '*':
			star, mark = p, i
			p++
		case p < len(pattern) && pattern[p] == '?' && utf8.RuneStart(s[i]):
			_, size := utf8.DecodeRuneInString(s[i:])
			p, i = p+1, i+size
		case p < len(pattern) && pattern[p] == s[i]:
			p++
			i++
		case star >= 0:
			mark++
			p, i = star+1, mark
		default:
			return false
		}
	}
	return strings.Trim(pattern[p:], "*") == ""
}
