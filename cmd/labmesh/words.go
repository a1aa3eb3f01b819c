package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// noteScript says so where a script for a shell got only its first word: what follows are its arguments, and it uses none.
func (a *app) noteScript(cmd *cobra.Command, words []string) {
	if shell, err := cmd.Flags().GetBool("shell"); err != nil || !shell {
		return
	}
	if at := cmd.ArgsLenAtDash(); at > 0 {
		words = words[at:]
	}
	if len(words) < 2 || strings.Contains(words[0], "$") || strings.Contains(words[0], "shift") {
		return
	}
	a.note("labmesh: with --shell %s is the whole script, and it uses none of the words that follow: put the line in quotes, as in --shell -- %s", shellWord(printable(words[0])), shellWord(printable(strings.Join(words, " "))))
}

// splitWords splits a command line into words, as a shell would: quotes keep
// words together, a backslash takes the next character as it is.
func splitWords(s string) (words []string, err error) {
	var word strings.Builder
	in, quoted, escaped := false, rune(0), false
	for _, r := range s {
		switch {
		case escaped && r == '\n': // the line goes on
			escaped = false
		case escaped:
			if quoted != 0 && !strings.ContainsRune("\"\\$`", r) {
				word.WriteByte('\\')
			}
			word.WriteRune(r)
			in, escaped = true, false
		case r == '\\' && quoted != '\'':
			escaped = true
		case quoted != 0 && r == quoted:
			quoted = 0
		case quoted != 0:
			word.WriteRune(r)
		case r == '\'' || r == '"':
			in, quoted = true, r
		case r == ' ' || r == '\t' || r == '\n':
			if in {
				words = append(words, word.String())
				word.Reset()
			}
			in = false
		default:
			in = true
			word.WriteRune(r)
		}
	}
	if quoted != 0 || escaped {
		return nil, fmt.Errorf("%q: a quote or a backslash has no end", s)
	}
	if in {
		words = append(words, word.String())
	}
	if len(words) == 0 {
		return nil, errors.New("it is empty")
	}
	return words, nil
}
