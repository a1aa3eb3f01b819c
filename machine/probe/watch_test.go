package probe_test

import (
	"context"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/labmesh/labmesh/internal/must"
	_ "github.com/labmesh/labmesh/internal/onecore"
	"github.com/labmesh/labmesh/machine/probe"
)

// machine is one with an interpreter that looks for packages in site, and in a directory of the user's that is yet to be made.
type machine struct {
	bin, site, user, elsewhere, root string
	watch                            *probe.Watch
}

func newMachine(t *testing.T) machine {
	t.Helper()
	dir := t.TempDir()
	m := machine{bin: filepath.Join(dir, "bin"), site: filepath.Join(dir, "site"), user: filepath.Join(dir, "user"), elsewhere: filepath.Join(dir, "go1"), root: root(t, nil)}
	m.write(t, filepath.Join(m.bin, "python3"), "#!/bin/sh\necho\necho "+m.site+"\necho "+m.user+"\n")
	m.write(t, filepath.Join(m.site, "other.py"), "")
	m.write(t, m.elsewhere, "#!/bin/sh\n")
	must.Do(t, os.Symlink(m.elsewhere, filepath.Join(m.bin, "go")))
	m.watch = probe.NewWatch(probe.Config{Environ: []string{"PATH=" + m.bin + ":/nonesuch", "LABMESH_PYTHON=" + filepath.Join(m.bin, "python3")}, Root: m.root}, filepath.Join(dir, "kept.json"), nil)
	return m
}

func (m machine) write(t *testing.T, path, text string) {
	t.Helper()
	must.Do(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must.WriteProgram(t, path, text)
	late := time.Now().Add(time.Hour + time.Duration(len(text))) // file systems may count in milliseconds
	must.Do(t, os.Chtimes(filepath.Dir(path), late, late))
}

func TestAWatchSeesWhatChangesAMachine(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(t *testing.T, m machine){
		"a program on the PATH": func(t *testing.T, m machine) { m.write(t, filepath.Join(m.bin, "cargo"), "") },
		"a package":             func(t *testing.T, m machine) { m.write(t, filepath.Join(m.site, "pytest", "__init__.py"), "") },
		"one for the user":      func(t *testing.T, m machine) { m.write(t, filepath.Join(m.user, "pytest.py"), "") },
		"where a link leads":    func(t *testing.T, m machine) { m.write(t, m.elsewhere, "#!/bin/sh\necho another\n") },
		"a program gone": func(t *testing.T, m machine) {
			must.Do(t, os.Remove(m.elsewhere))
		},
		"a driver":  func(t *testing.T, m machine) { m.write(t, filepath.Join(m.root, "proc/driver/nvidia/version"), "560") },
		"a device":  func(t *testing.T, m machine) { m.write(t, filepath.Join(m.root, "dev/nvidia0"), "") },
		"libraries": func(t *testing.T, m machine) { m.write(t, filepath.Join(m.root, "etc/ld.so.cache"), "") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t)
			before := m.watch.Stamp(t.Context())
			if again := m.watch.Stamp(t.Context()); again != before {
				t.Error("it changes by itself")
			}
			change(t, m)
			if after := m.watch.Stamp(t.Context()); after == before {
				t.Error("it was not seen")
			}
		})
	}
}

// A GPU that has fallen off its bus stays listed there, with its driver.
func TestAWatchSeesALostGPU(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	card := filepath.Join(m.root, "sys/bus/pci/devices/0000:01:00.0")
	m.write(t, filepath.Join(card, "vendor"), "0x10de")
	m.write(t, filepath.Join(card, "class"), "0x030200")
	m.write(t, filepath.Join(card, "config"), "\xde\x10\x00")
	m.write(t, filepath.Join(card, "power/runtime_status"), "active")
	before := m.watch.Devices()
	m.write(t, filepath.Join(card, "config"), "\xff\xff\xff")
	if m.watch.Devices() == before {
		t.Error("it was not seen")
	}
	m.write(t, filepath.Join(card, "power/runtime_status"), "suspended") // it would have to be woken
	if m.watch.Devices() != before {
		t.Error("a GPU that sleeps is taken for lost")
	}
}

func TestAwaitEndsOnceAChangeHasSettled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var stamp atomic.Int32
		w := probe.NewWatch(probe.Config{Environ: []string{"PATH=/nonesuch"}, Root: "/nonesuch"}, "", func() string { return string('a' + stamp.Load()) })
		began, seen := time.Now(), w.Look(t.Context())
		go func() {
			time.Sleep(time.Minute)
			for range 3 { // packages come one after another
				stamp.Add(1)
				time.Sleep(1500 * time.Millisecond)
			}
		}()
		if !w.Await(t.Context(), seen) || time.Since(began) < time.Minute || time.Since(began) > time.Minute+25*time.Second || stamp.Load() != 3 {
			t.Errorf("it ended after %s, at change %d", time.Since(began), stamp.Load())
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if w.Await(ctx, w.Look(ctx)) {
			t.Error("it ended without a change")
		}
	})
}

// TestABusyMachineIsNotMadeBusier: an interpreter that did not answer in time is left alone for a while.
func TestABusyMachineIsNotMadeBusier(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	asked := filepath.Join(t.TempDir(), "asked")
	m.write(t, filepath.Join(m.bin, "python3"), "#!/bin/sh\necho >>"+asked+"\nexec /bin/sleep 5\n")
	for range 3 {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		m.watch.Packages(ctx)
		cancel()
	}
	if times, err := os.ReadFile(asked); err != nil || len(times) != 1 {
		t.Errorf("it was asked %d times, %v", len(times), err)
	}
}

// On a busy machine a compiler takes longer than it may to say its version: it is still there.
func TestWhoIsLateOnceIsNotGone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := probe.NewWatch(probe.Config{Environ: []string{"PATH=/nonesuch"}, Root: "/nonesuch"}, "", nil)
		for _, wait := range []time.Duration{20 * time.Second, 40 * time.Second, 80 * time.Second} {
			seen, began := w.Look(t.Context()), time.Now()
			if first := wait == 20*time.Second; w.Late() != first || w.Late() != first { //nolint:staticcheck // the second call must say the same
				t.Errorf("after a wait of %s: what was known counts: %v", wait, !first)
			}
			if !w.Await(t.Context(), seen) || time.Since(began) < wait || time.Since(began) > wait+30*time.Second {
				t.Errorf("it is looked again after %s, want %s", time.Since(began), wait)
			}
		}
		w.Look(t.Context()) // all answer
		w.Look(t.Context())
		if !w.Late() {
			t.Error("it is not forgotten that somebody was late")
		}
	})
	file := filepath.Join(t.TempDir(), "kept")
	asked := 0
	look := func(whole bool) string {
		return probe.Remember(t.Context(), file, "key", false, func(before string) (string, bool) { asked++; return before + "x", whole })
	}
	if look(true) != "x" || look(true) != "x" || asked != 1 { //nolint:staticcheck // the second call must not ask again
		t.Errorf("asked %d times", asked)
	}
	must.Do(t, os.Remove(file))
	if look(false) != "x" || look(false) != "xx" || look(true) != "xxx" || look(true) != "xxx" {
		t.Error("an answer that lacks something is kept, or what it has is lost")
	}
}
