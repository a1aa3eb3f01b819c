package main

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh/cmd/internal/cli"
)

const (
	redacted          = "[removed]"
	secretWords       = `(?i:token|secret|passw(?:or)?d|passphrase|credentials?|authorization|cookie|(?:api|[_-])key)`
	secretValueLength = 8 // bytes: a shorter value would be found in ordinary words
)

var secretVariable = regexp.MustCompile(secretWords)

// secretForms match secrets by how they look. The first group of each is kept.
var secretForms = []*regexp.Regexp{
	regexp.MustCompile(`(-----BEGIN [A-Z ]*PRIVATE KEY-----)[\w\s+/=\\]*`),
	regexp.MustCompile(`(` + strings.Join(cli.SecretMarks, "|") + `|whsec_|\bgh[pousr]_|github_pat_|glpat-|\bhf_|\beyJ)[\w.+/=-]+`), // eyJ begins a JSON web token
	regexp.MustCompile(`(\b(?:Bearer|Basic) )[\w.~+/=-]+`),
	regexp.MustCompile(`(://[^\s/?#"]+[/?#])[^\s"]+`), // the path of a webhook is its password
	regexp.MustCompile(`(` + secretWords + `(?:\\?"?[=:] ?))(?:\\?"(?:[^"\\\n]|\\.)*"|'[^'\n]*'|[^\s"]+)`),
	regexp.MustCompile(`(--[\w-]*` + secretWords + ` )[^\s"]{8,}`),
}

// urlUser is the user and password of a URL, also where the password is not escaped as it should be.
var urlUser = regexp.MustCompile(`://[^\s"]*@`)

// secretValues are the values of the variables whose names say that they are secret.
func secretValues(environ []string) (values []string) {
	for _, v := range environ {
		if name, value, _ := strings.Cut(v, "="); secretVariable.MatchString(name) {
			values = append(values, strings.TrimSpace(value))
		}
	}
	return values
}

// redact removes from text the known secrets, and whatever looks like a secret.
func redact(text string, known []string) string {
	longestFirst := func(a, b string) int { return cmp.Compare(len(b), len(a)) } // one may hold another
	for _, secret := range slices.SortedFunc(slices.Values(known), longestFirst) {
		if len(secret) >= secretValueLength {
			text = strings.ReplaceAll(text, secret, redacted)
		}
	}
	text = urlUser.ReplaceAllString(text, "://"+redacted+"@")
	for _, form := range secretForms {
		text = form.ReplaceAllString(text, "${1}"+redacted)
	}
	return text
}
