// Package locale carries the variables of a locale from one machine to another, as far as both have what they name.
package locale

import (
	"context"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// Plain is the locale of a task where nobody has chosen one.
const Plain = "LANG=C.UTF-8"

// Names are the variables that choose a locale.
var Names = strings.Fields(`LANG LANGUAGE LC_ADDRESS LC_ALL LC_COLLATE LC_CTYPE LC_IDENTIFICATION LC_MEASUREMENT LC_MESSAGES LC_MONETARY
	LC_NAME LC_NUMERIC LC_PAPER LC_TELEPHONE LC_TIME`)

// listWithin bounds the wait for the locales of this machine.
const listWithin = 5 * time.Second

var word = regexp.MustCompile(`^[\w.@:-]{1,64}$`)

// Of are the variables of the locale in an environment, each as NAME=VALUE.
func Of(getenv func(string) string) (variables []string) {
	for _, name := range Names {
		if value := getenv(name); word.MatchString(value) {
			variables = append(variables, name+"="+value)
		} else if name == "LANG" {
			variables = append(variables, Plain)
		}
	}
	return variables
}

// Installed lists the locales of this machine; none where it cannot tell.
func Installed() []string {
	ctx, cancel := context.WithTimeout(context.Background(), listWithin)
	defer cancel()
	list, _ := exec.CommandContext(ctx, "locale", "-a").Output()
	return strings.Fields(string(list))
}

// Usable are those of some variables that programs can follow with the installed locales: with one that is missing they would
// be in C throughout. There are none where LANG or LC_ALL is such a one. Other encodings than UTF-8 count as missing,
// since names of files and tests travel in that.
func Usable(variables []string, installed func() []string) (usable []string) {
	installed = sync.OnceValue(installed)
	for _, v := range variables {
		name, value, _ := strings.Cut(v, "=")
		switch {
		case !slices.Contains(Names, name):
		case name == "LANGUAGE" || has(installed, value):
			usable = append(usable, v)
		case name == "LANG" || name == "LC_ALL":
			return nil
		}
	}
	return usable
}

// Lacked are those that are not [Usable], where somebody has chosen them.
func Lacked(variables []string, installed func() []string) []string {
	if slices.Equal(variables, []string{Plain}) {
		return nil
	}
	usable := Usable(variables, installed)
	return slices.DeleteFunc(slices.Clone(variables), func(v string) bool { return slices.Contains(usable, v) })
}

func has(installed func() []string, name string) bool {
	same := func(other string) bool { return spelled(other) == spelled(name) }
	return name == "C" || name == "POSIX" || strings.Contains(spelled(name), ".utf8") && slices.ContainsFunc(installed(), same)
}

// spelled is a name as glibc lists it: de_DE.utf8 for de_DE.UTF-8.
func spelled(name string) string {
	place, encoding, _ := strings.Cut(name, ".")
	return place + "." + strings.ToLower(strings.ReplaceAll(encoding, "-", ""))
}

// Put is an environment with some variables in place of its own locale. It asks what is installed only where they differ from that.
func Put(env, variables []string, installed func() []string) []string {
	if len(variables) == 0 {
		return env
	}
	var own, rest []string
	for _, v := range env {
		if name, _, _ := strings.Cut(v, "="); slices.Contains(Names, name) {
			own = append(own, v)
		} else {
			rest = append(rest, v)
		}
	}
	if slices.Equal(own, variables) {
		return env
	}
	if usable := Usable(variables, installed); len(usable) > 0 {
		return append(rest, usable...)
	}
	return env
}
