package locale_test

import (
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/locale"
)

func TestALocaleIsTakenAsFarAsItIsInstalled(t *testing.T) {
	t.Parallel()
	const own = "LC_ALL=en_US.UTF-8 A=1"
	installed := func() []string { return strings.Fields("de_DE.utf8 de_DE.iso88591 sr_RS.utf8@latin en_US.UTF-8") }
	for asked, want := range map[string]string{
		"":                                     own,
		"LANG=de_DE.UTF-8 LANGUAGE=de:en":      "A=1 LANG=de_DE.UTF-8 LANGUAGE=de:en",
		"LANG=en_US.utf8 LC_COLLATE=C":         "A=1 LANG=en_US.utf8 LC_COLLATE=C",
		"LANG=sr_RS.UTF-8@latin":               "A=1 LANG=sr_RS.UTF-8@latin",
		"LANG=de_DE.UTF-8 LC_TIME=fr_FR.UTF-8": "A=1 LANG=de_DE.UTF-8",
		"LANG=C PATH=C":                        "A=1 LANG=C",
		locale.Plain:                           own,
		"LANG=fr_FR.UTF-8 LANGUAGE=fr":         own,
		"LANG=de_DE.UTF-8 LC_ALL=fr_FR.UTF-8":  own,
		"LANG=de_DE.ISO-8859-1":                own,
	} {
		if got := strings.Join(locale.Put(strings.Fields(own), strings.Fields(asked), installed), " "); got != want {
			t.Errorf("%s: %s, want %s", asked, got, want)
		}
	}
	locale.Put(strings.Fields(own), strings.Fields(own)[:1], func() []string {
		t.Error("it asks about a locale that it is in")
		return nil
	})
}

func TestWithoutALanguageTheLocaleIsPlain(t *testing.T) {
	t.Parallel()
	env := map[string]string{"LC_TIME": "en_GB.UTF-8", "LC_PAPER": "a LANG=b", "LC_TERMINAL": "iTerm2"}
	if got := strings.Join(locale.Of(func(name string) string { return env[name] }), " "); got != "LANG=C.UTF-8 LC_TIME=en_GB.UTF-8" {
		t.Error(got)
	}
}
