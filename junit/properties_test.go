package junit_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/junit"
)

func TestPropertiesComeOutOfAMessageAsTheyWentIn(t *testing.T) {
	t.Parallel()
	all := []junit.Property{{Name: "key", Value: "X-1"}, {Name: "key", Value: "\"ü\"\n--- properties ---\n[]"}, {}}
	for _, own := range []string{"", "assert 0\n", "it printed\n--- properties ---\n[{}]"} {
		if message, got := junit.CutAppendix(own + junit.Appendix(all)); message != own || !slices.Equal(got, all) {
			t.Errorf("%q and %q", message, got)
		}
	}
	for _, own := range []string{"", "a\n--- properties ---\nof matter", "a\n--- properties ---\n[]", "a\n--- properties ---\n[{}]\nmore"} {
		if message, got := junit.CutAppendix(own + junit.Appendix(nil)); message != own || got != nil {
			t.Errorf("%q and %q", message, got)
		}
	}
}

func TestPropertiesWithoutRoomAreMissed(t *testing.T) {
	t.Parallel()
	small, large := junit.Property{Name: "a"}, junit.Property{Name: "b", Value: junit.Text(strings.Repeat("<", 400))}
	for _, all := range [][]junit.Property{{large, small}, slices.Repeat([]junit.Property{small}, junit.PropertiesMax)} {
		text := junit.Appendix(all)
		if _, got := junit.CutAppendix(text); len(text) > junit.PropertiesBytesMax || len(got) < 2 || got[0] != small || got[len(got)-1].Name != "labmesh" {
			t.Errorf("%d bytes: %q", len(text), got)
		}
	}
}

func TestThePropertiesOfACaseAreRead(t *testing.T) {
	t.Parallel()
	const report = `<testsuite><properties><property name="of" value="all"/></properties>
		<testcase name="a"><properties><property name="k" value="1"/><property name="k" value="&lt;2"/></properties></testcase><testcase name="b"/></testsuite>`
	var got [][]junit.Property
	must.Do(t, junit.Read(strings.NewReader(report), func(r junit.Result) { got = append(got, r.Properties) }))
	if len(got) != 2 || !slices.Equal(got[0], []junit.Property{{Name: "k", Value: "1"}, {Name: "k", Value: "<2"}}) || got[1] != nil {
		t.Errorf("%q", got)
	}
}
