package suite

import (
	"crypto/rand"
	"runtime"
	"testing"
)

func TestProgramsSayInManyWaysThatAPortIsInUse(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"import x\nportend.Timeout: Port 54583 not free on 127.0.0.1.": true,
		"Error: That port is already in use.":                          true,
		"Port 5000 is in use by another program":                       true,
		"Bind for 0.0.0.0:5432 failed: port is already allocated":      true,
		"import busybox\nreport taken\nport 80 is not in use":          false,
	} {
		if inUse(text) != want {
			t.Errorf("%q: %v", text, !want)
		}
	}
}

func TestOneWhoIsToRunAloneWaitsForOthersAndKeepsThemOut(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("there are no abstract sockets")
	}
	id := rand.Text()
	first, single, late, stranger := seat{suite: id}, seat{suite: id}, seat{suite: id}, seat{suite: id + "2"}
	defer stranger.leave()
	if !first.join() || first.shares(seated) || first.awaited() || single.alone() || !first.awaited() || late.join() || late.alone() || !stranger.join() {
		t.Fatal("beside the first")
	}
	if first.leave(); !single.alone() || late.alone() {
		t.Fatal("after the first")
	}
	if single.leave(); !late.alone() {
		t.Fatal("after the second")
	}
	late.leave()
}

// BenchmarkLookAtSeats is what a program pays to learn that nobody else has one of its ports.
func BenchmarkLookAtSeats(b *testing.B) {
	s := seat{suite: rand.Text()}
	defer s.leave()
	s.join()
	for b.Loop() {
		s.shares(reaching(1))
	}
}
