package suite

import (
	"os/exec"
	"strings"
	"testing"
)

func TestCommandTemplate(t *testing.T) {
	t.Parallel()
	got := expand([]string{"tool", "{files}", "OUT={junit}", "x {files}"}, []string{"a b", "c'd", "-e", "{junit}"}, "/r r/j.xml")
	if strings.Join(got, "|") != `tool|a b|c'd|./-e|{junit}|OUT=/r r/j.xml|x 'a b' 'c'\''d' ./-e '{junit}'` {
		t.Errorf("%q", got)
	}
	if got := expand([]string{"{file}", "--out={junit}", "--of={file}"}, []string{"a_test"}, "/r/j.xml"); strings.Join(got, "|") != "./a_test|--out=/r/j.xml|--of=a_test" {
		t.Errorf("%q", got)
	}
}

func TestPathsReachACommandAsTheyAre(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"plain", "a b", "größe", `it's "so"`, "$(echo x);`echo y`", `a\b*`, "a\nb"} {
		for _, command := range [][]string{
			{"printf", "%s,", "./{file}", "{junit}"},
			{"sh", "-c", `printf %s, ./{file} {junit}`},
			{"/bin/sh", "-e", "-c", `printf %s, "./{file}" "{junit}"`},
			{"env", "A=1", "sh", "-ec", `printf %s, './{file}' '{junit}'`},
			{"sh", "-c", `sh -c 'printf %s, ./{files} {junit}'`},
			{"sh", "-c", `: \' && sh -c "printf %s, ./{files} {junit}"`},
			{"sh", "-c", `printf %s, "$(printf %s ./{file})" {junit}`},
			{"sh", "-c", `printf %s, "./$0" "$1"`, "{file}", "{junit}"},
		} {
			args := expand(command, []string{name}, "/"+name)
			if got, err := exec.CommandContext(t.Context(), args[0], args[1:]...).CombinedOutput(); err != nil || string(got) != "./"+name+",/"+name+"," {
				t.Errorf("%q printed %q, %v", args, got, err)
			}
		}
	}
}
