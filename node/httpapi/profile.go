package httpapi

import (
	"net/http"
	"net/http/pprof"
	profiles "runtime/pprof"
	"strconv"
	"strings"
	"time"

	"github.com/labmesh/labmesh"
)

// Where Go's profiles are, and for how long one may be taken.
const (
	profilePath       = "/debug/pprof/"
	profileSecondsMax = 120
	profileWait       = profileSecondsMax*time.Second + time.Minute
)

// serveProfile answers with a profile of this process. Package pprof's cmdline is left out: arguments may hold an invite.
func serveProfile(w http.ResponseWriter, r *http.Request, _ Caller) error {
	if text := r.URL.Query().Get("seconds"); text != "" {
		if n, err := strconv.Atoi(text); err != nil || n < 1 || n > profileSecondsMax {
			return labmesh.Refuse(labmesh.Invalid, "seconds: it is a number from 1 to %d", profileSecondsMax)
		}
	}
	switch name := strings.TrimPrefix(r.URL.Path, profilePath); {
	case name == "profile":
		pprof.Profile(w, r)
	case name == "trace":
		pprof.Trace(w, r)
	case profiles.Lookup(name) != nil:
		pprof.Handler(name).ServeHTTP(w, r)
	default:
		return labmesh.Refuse(labmesh.NotFound, "Unknown profile: ask for profile (the CPU), heap, allocs, goroutine or trace")
	}
	return nil
}
