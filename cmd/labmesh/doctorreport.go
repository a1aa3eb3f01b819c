package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	osexec "os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/shirou/gopsutil/v4/host"

	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
	"github.com/labmesh/labmesh/cmd/internal/cli"
	"github.com/labmesh/labmesh/cmd/labmesh/service"
	"github.com/labmesh/labmesh/report"
)

// Limits on each section of a bug report.
const (
	sectionTimeout  = 10 * time.Second
	sectionBytesMax = 2 << 20
	sectionLinesMax = 300 // of a log, or of a list of files
)

// bugReport is what `labmesh doctor --report` writes. It asks for nothing of tasks, and opens no file that holds keys.
type bugReport struct {
	found   findings
	mesh    meshAsked
	dir     string // the data dir
	environ []string
}

// save writes the report to a new file, or with "-" to stdout.
func (r *bugReport) save(ctx context.Context, a *app, file string) error {
	text := r.text(ctx, a)
	if err := ctx.Err(); err != nil {
		return err
	}
	if file == "-" {
		_, err := io.WriteString(a.out, text)
		return err
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return usagef("--report: %w: name another file", err)
	}
	_, err = f.WriteString(text)
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("write the report: %w", errors.Join(err, os.Remove(file)))
	}
	a.note("\nWrote %s (%s), without keys, invites or tokens.\nIt names your machines, addresses and projects: read it before you publish it.", file, bytesText(int64(len(text))))
	return nil
}

// text is the whole report. A section that cannot be had says why.
func (r *bugReport) text(ctx context.Context, a *app) string {
	var b strings.Builder
	fmt.Fprintf(&b, "labmesh doctor --report, %s\n", a.now().UTC().Format(time.RFC3339))
	for _, s := range []struct {
		title string
		read  section
	}{
		{"version", jsonSection(readVersion(), nil)},
		{"system", systemSection},
		{"findings", r.findings},
		{"variables that are set", r.variables},
		{"data dir", r.files},
		{"log of the service", r.log},
		{"status", jsonSection(r.mesh.status, r.mesh.none)},
		{"peers", jsonSection(r.mesh.peers, errors.Join(r.mesh.none, r.mesh.noPeers))},
		{"workers", jsonSection(withoutTasks(r.mesh.workers), r.mesh.none)},
		{"metrics", nodeSection(a, (*client.Client).Metrics)},
		{"goroutines", nodeSection(a, (*client.Client).Goroutines)}, // a node that hangs may still answer this
	} {
		ctx, cancel := context.WithTimeout(ctx, sectionTimeout)
		text, err := s.read(ctx)
		cancel()
		if len(text) > sectionBytesMax {
			text = text[:strings.LastIndexByte(text[:sectionBytesMax], '\n')+1] + "(the rest is left out)"
		}
		if err != nil {
			text = "not available: " + err.Error()
		}
		fmt.Fprintf(&b, "\n== %s ==\n%s\n", s.title, orElse(strings.TrimSpace(text), "none"))
	}
	return redact(b.String(), append(secretValues(r.environ), a.key))
}

// section reads one part of a report.
type section func(context.Context) (string, error)

func jsonSection(v any, missing error) section {
	return func(context.Context) (string, error) {
		var b strings.Builder
		enc := json.NewEncoder(&b)
		enc.SetIndent("", "  ")
		enc.SetEscapeHTML(false)
		err := enc.Encode(v)
		return b.String(), errors.Join(missing, err)
	}
}

func nodeSection(a *app, open func(*client.Client, context.Context) (io.ReadCloser, error)) section {
	return func(ctx context.Context) (string, error) {
		c, err := a.client()
		if err != nil {
			return "", err
		}
		defer c.Close()
		body, err := open(c, ctx)
		if err != nil {
			return "", err
		}
		defer body.Close()
		data, err := io.ReadAll(io.LimitReader(body, sectionBytesMax+1))
		return string(data), err
	}
}

func systemSection(ctx context.Context) (string, error) {
	platform, _, release, err := host.PlatformInformationWithContext(ctx)
	kernel, kerr := host.KernelVersionWithContext(ctx)
	return fmt.Sprintf("%s %s, kernel %s", platform, release, kernel), errors.Join(err, kerr)
}

// withoutTasks are workers without what they run: the names and commands of tasks may hold anything.
func withoutTasks(workers []api.Worker) []api.Worker {
	workers = slices.Clone(workers)
	for i := range workers {
		workers[i].Tasks, workers[i].Running = nil, nil
	}
	return workers
}

func (r *bugReport) findings(context.Context) (string, error) {
	var b strings.Builder
	err := printFindings(&app{out: &b, noColor: true}, r.found)
	return b.String(), err
}

// variables are the names, without values, of the variables that change what labmesh does.
func (r *bugReport) variables(context.Context) (string, error) {
	var names []string
	for _, v := range r.environ {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, cli.EnvPrefix) || strings.HasSuffix(strings.ToUpper(name), "_PROXY") {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return strings.Join(names, "\n"), nil
}

// files lists the data dir and the raft log in it, and nothing that tasks wrote.
func (r *bugReport) files(context.Context) (string, error) {
	lines := []string{r.dir}
	err := fs.WalkDir(os.DirFS(r.dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return fmt.Errorf("list %s: %w", r.dir, err)
		}
		if info, err := d.Info(); err == nil { // else it is gone
			lines = append(lines, fmt.Sprintf("%s %12d %s %s", info.Mode(), info.Size(), info.ModTime().UTC().Format(time.RFC3339), printable(path)))
		}
		switch top, _, _ := strings.Cut(path, "/"); {
		case len(lines) > sectionLinesMax:
			return fs.SkipAll
		case d.IsDir() && top != "." && top != "raft":
			return fs.SkipDir
		}
		return nil
	})
	return strings.Join(lines, "\n"), err
}

// log is the end of what the node logged as a service: to a file under launchd, to the journal under systemd.
func (r *bugReport) log(ctx context.Context) (string, error) {
	if text, err := fileEnd(filepath.Join(r.dir, "labmesh.log")); !errors.Is(err, fs.ErrNotExist) {
		return report.LastLines(text, sectionLinesMax), err
	}
	unit := "--user-unit="
	if r.dir == client.MachineDataDir {
		unit = "--unit="
	}
	out, err := osexec.CommandContext(ctx, "journalctl", unit+service.Name, "--lines="+strconv.Itoa(sectionLinesMax), "--output=cat", "--quiet", "--no-pager").Output()
	if err != nil || len(out) == 0 {
		return "", errors.New("the journal shows this user nothing of labmesh; a node that was started by hand logs to its stderr")
	}
	return string(out), nil
}

// fileEnd is the last whole lines of a file. Half a line could hold a secret without its mark.
func fileEnd(file string) (string, error) {
	f, err := os.Open(file)
	if err != nil {
		return "", err
	}
	defer f.Close()                               // it is only read
	at, _ := f.Seek(-sectionBytesMax, io.SeekEnd) // a shorter file is read from its start
	data, err := io.ReadAll(io.LimitReader(f, sectionBytesMax))
	text := string(data)
	if at > 0 {
		_, text, _ = strings.Cut(text, "\n")
	}
	return text, err
}
