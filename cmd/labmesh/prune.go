package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
)

// pruning is what labmesh prune is asked for.
type pruning struct {
	olderThan, policy string
	labels            []string
	archive           string
	dry, yes          bool
	what              labmesh.Prunable
}

func newPruneCommand(a *app) *cobra.Command {
	var p pruning
	cmd := &cobra.Command{
		Use:   "prune --older-than AGE | --policy AGE",
		Short: "Forget tasks that ended long ago, on all nodes, once or from now on",
		Long: `Forget tasks that ended longer ago than AGE: the tasks, their attempts, events, test results
and results of benchmarks go from the ledger of every node. There is no way back, except from an
archive or a backup.

What is of use stays: what live tasks, suites and sweeps need, accepted levels of benchmarks
(labmesh bench accept), and the newest run of each test within 90 days. The audit log stays too, and
files that tasks left have times of their own.

With --policy the mesh does so by itself, once a day. --policy show says what is set.`,
		Example: `  labmesh prune --older-than 90d --dry-run
  labmesh prune --older-than 90d --keep-benchmarks --archive /srv/old-results
  labmesh prune --policy 180d --keep-benchmarks
  labmesh prune --policy off`,
		Args: args(cobra.NoArgs, "it takes no arguments: say how old by --older-than"),
		RunE: a.asks(func(ctx context.Context, c *client.Client, _ []string) error {
			if p.policy != "" {
				return p.setPolicy(ctx, a, c)
			}
			return p.run(ctx, a, c)
		}),
	}
	flags := cmd.Flags()
	flags.StringVar(&p.olderThan, "older-than", "", "forget tasks that ended longer ago than `AGE`, e.g. 90d or 36h")
	flags.StringVar(&p.policy, "policy", "", "from now on forget tasks `AGE` after their end; off keeps all, show says what is set")
	flags.BoolVar(&p.what.KeepBenchmarks, "keep-benchmarks", false, "keep tasks that have results of benchmarks: trends need them")
	flags.StringVar(&p.what.Project, "project", "", "only tasks of this `PROJECT`")
	flags.StringArrayVar(&p.labels, "label", nil, "only tasks with this label, as `KEY=VALUE` (repeatable)")
	flags.StringVar(&p.archive, "archive", "", "first write what goes into `DIR`, a Parquet file for each table; nothing goes unless they are whole")
	flags.BoolVar(&p.dry, "dry-run", false, "say what would go, and change nothing")
	flags.BoolVar(&p.yes, "yes", false, "do not ask")
	cmd.MarkFlagsOneRequired("older-than", "policy")
	for _, other := range []string{"older-than", "project", "label", "archive", "dry-run"} {
		cmd.MarkFlagsMutuallyExclusive("policy", other)
	}
	return cmd
}

// setPolicy says for how long the mesh is to keep tasks, or shows it.
func (p *pruning) setPolicy(ctx context.Context, a *app, c *client.Client) error {
	var reply api.RetentionReply
	var err error
	if p.policy == "show" {
		reply, err = c.Retention(ctx)
	} else {
		r := labmesh.Retention{KeepBenchmarks: p.what.KeepBenchmarks}
		if p.policy != "off" {
			d, err := labmesh.ParseDuration(p.policy)
			if err != nil || d < labmesh.PruneSecondsMin*time.Second {
				return usagef("--policy %s: it is off, show, or a time of a minute at least, like 90d", p.policy)
			}
			r.Seconds = int64(d.Seconds())
		}
		reply, err = c.SetRetention(ctx, r)
	}
	if err != nil {
		return err
	}
	if a.json {
		return a.printJSON(reply)
	}
	text := "Tasks are kept for ever"
	if reply.Seconds > 0 {
		text = fmt.Sprintf("Tasks are pruned %s after their end", age(reply.Seconds))
		if reply.KeepBenchmarks {
			text += "; those with results of benchmarks stay"
		}
	}
	if reply.Pruned > 0 {
		text += fmt.Sprintf(". So far %d were pruned", reply.Pruned)
	}
	_, err = fmt.Fprintln(a.out, text+".")
	return err
}

// age is a time in days where it is one.
func age(seconds int64) string {
	const day = 24 * 3600
	if seconds%day == 0 {
		return english.Plural(int(seconds/day), "day", "days")
	}
	return short(time.Duration(seconds) * time.Second)
}

func (p *pruning) run(ctx context.Context, a *app, c *client.Client) (err error) {
	d, err := labmesh.ParseDuration(p.olderThan)
	if err != nil || d < labmesh.PruneSecondsMin*time.Second {
		return usagef("--older-than %s: it is a time of a minute at least, like 90d or 36h", p.olderThan)
	}
	if p.what.Labels, err = pairs("label", p.labels); err != nil {
		return err
	}
	p.what.Before = a.now().Add(-d).UTC().Truncate(time.Microsecond)
	plan, err := c.PlanPrune(ctx, p.what)
	if err != nil {
		return err
	}
	if p.dry && a.json {
		return a.printJSON(plan)
	}
	a.note("%s", planSays(&plan))
	if p.dry || plan.Tasks == 0 {
		if a.json {
			return a.printJSON(api.PruneReply{})
		}
		return nil
	}
	if err := p.confirm(a); err != nil {
		return err
	}
	if p.archive != "" {
		if err := archivePlan(ctx, a, c, &plan, p.archive); err != nil {
			return fmt.Errorf("%w; nothing was pruned", err)
		}
	}
	began, told := a.now(), a.now()
	tasks, err := c.Prune(ctx, plan.What, func(tasks int) {
		if a.now().Sub(told) > tellAfter {
			told = a.now()
			a.note("%d of %d tasks are pruned", tasks, plan.Tasks)
		}
	})
	if err != nil {
		if tasks > 0 {
			err = fmt.Errorf("%w; %d of %d tasks are pruned", err, tasks, plan.Tasks)
		}
		return err
	}
	if a.json {
		return a.printJSON(api.PruneReply{Tasks: tasks})
	}
	_, err = fmt.Fprintf(a.out, "%s pruned in %s. Nodes use the room for new rows; a ledger that is half empty gives it back when its node starts.\n",
		english.Plural(tasks, "task", "tasks"), short(a.now().Sub(began)))
	return err
}

// planSays is what would go, in words.
func planSays(p *api.PrunePlan) string {
	if p.Tasks == 0 {
		return fmt.Sprintf("Nothing to prune: no task that ended before %s may go.", p.What.Before.Local().Format(time.DateTime))
	}
	rows := 0
	for _, n := range p.Rows {
		rows += n
	}
	first, last := p.Oldest.Local().Format(time.DateOnly), p.Newest.Local().Format(time.DateOnly)
	days := "on " + first
	if first != last {
		days = "from " + first + " to " + last
	}
	return fmt.Sprintf("%s, which ended %s: %s, about %s in the ledger of each node.",
		english.Plural(p.Tasks, "task", "tasks"), days, english.Plural(rows, "row", "rows"), humanize.IBytes(uint64(max(p.Bytes, 1<<20))))
}

// confirm asks the person at the terminal. Without one --yes is needed.
func (p *pruning) confirm(a *app) error {
	if p.yes {
		return nil
	}
	if f, ok := a.in.(*os.File); !ok || !term.IsTerminal(int(f.Fd())) {
		return usagef("nothing was pruned: without a terminal, add --yes")
	}
	fmt.Fprint(a.err, "Forget them for good? [y/N] ")
	line, _ := bufio.NewReader(a.in).ReadString('\n') // what was typed is all there is
	if answer := strings.ToLower(strings.TrimSpace(line)); answer != "y" && answer != "yes" {
		return usagef("nothing was pruned")
	}
	return nil
}

// archivePlan writes all rows that go into dir, a file for each table. When it returns without an error they are whole, and on the disk.
func archivePlan(ctx context.Context, a *app, c *client.Client, plan *api.PrunePlan, dir string) error {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return usagef("--archive: %w", err)
	}
	tables := slices.Sorted(maps.Keys(plan.Rows))
	for _, table := range tables {
		if path := filepath.Join(dir, table+parquetSuffix); fileExists(path) {
			return usagef("--archive: %s is there already: name another directory for this archive", path)
		}
	}
	var bytes uint64
	for _, table := range tables {
		n, err := archiveTable(ctx, c, plan, table, filepath.Join(dir, table+parquetSuffix))
		if err != nil {
			return err
		}
		bytes += n
	}
	d, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("write the archive: %w", err)
	}
	if err := errors.Join(d.Sync(), d.Close()); err != nil { // the names of the files are in it
		return fmt.Errorf("write the archive: %w", err)
	}
	a.note("%s with %s in %s.", english.Plural(len(tables), "Parquet file", "Parquet files"), humanize.IBytes(bytes), printable(dir))
	return nil
}

const (
	parquetSuffix = ".parquet"
	parquetMagic  = "PAR1" // begins and ends a Parquet file
)

func fileExists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func archiveTable(ctx context.Context, c *client.Client, plan *api.PrunePlan, table, path string) (size uint64, err error) {
	tmp, err := os.CreateTemp(filepath.Dir(path), table+".*")
	if err != nil {
		return 0, usagef("--archive: %w", err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.Remove(tmp.Name()))
		}
	}()
	err = c.ArchivePrunable(ctx, plan.What, table, tmp)
	if err == nil {
		size, err = checkParquet(tmp)
	}
	if err = errors.Join(err, tmp.Chmod(0o644), tmp.Sync(), tmp.Close()); err != nil {
		return 0, fmt.Errorf("archive %s: %w", table, err)
	}
	return size, os.Rename(tmp.Name(), path)
}

// checkParquet looks whether a file has the beginning and the end of a Parquet file.
func checkParquet(f *os.File) (size uint64, err error) {
	end, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return 0, err
	}
	head, tail := make([]byte, len(parquetMagic)), make([]byte, len(parquetMagic))
	_, err = f.ReadAt(head, 0)
	if err == nil {
		_, err = f.ReadAt(tail, max(end-int64(len(tail)), 0))
	}
	if err != nil || !bytes.Equal(head, []byte(parquetMagic)) || !bytes.Equal(tail, []byte(parquetMagic)) {
		return 0, errors.New("the file that came is not whole")
	}
	return uint64(end), nil
}
