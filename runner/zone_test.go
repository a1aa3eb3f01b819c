package runner

import (
	"slices"
	"strings"
	"testing"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/zone"
	"github.com/labmesh/labmesh/worker"
)

func TestATaskIsInTheZoneThatItAsksFor(t *testing.T) {
	t.Parallel()
	const far, node = "Pacific/Chatham", "TZ=Asia/Tokyo"
	if !zone.Known(far) || zone.System() == far {
		t.Skip("this machine has no tzdata, or is in " + far)
	}
	for _, c := range []struct{ base, asked, given, want string }{
		{"", far, "", "TZ=" + far},
		{node, far, "", "TZ=" + far},
		{node, "UTC", "", "TZ=UTC"},
		{"", far, "EST5", "TZ=EST5"},
		{"", zone.System(), "", ""},
		{node, "", "", node},
		{node, "Mars/Olympus", "", node},
		{node, "Europe", "", node},
		{node, "../../../etc/passwd", "", node},
	} {
		spec := labmesh.Spec{Env: map[string]string{labmesh.ZoneVariable: c.asked}}
		if c.given != "" {
			spec.Env["TZ"] = c.given
		}
		env := environment(strings.Fields(c.base), worker.Attempt{Dir: t.TempDir(), Task: labmesh.Task{Spec: &spec}}, nil, nil)
		if got := strings.Join(slices.DeleteFunc(env, func(v string) bool { return !strings.HasPrefix(v, "TZ=") }), " "); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
