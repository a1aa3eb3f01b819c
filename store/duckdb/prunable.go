package duckdb

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/store"
)

// Pruner tells of the tasks in a ledger that can be pruned.
type Pruner struct{ DB *DB }

var _ store.Pruner = Pruner{}

// chosen is the part of a statement that selects from distributed_tasks what p chooses, with its arguments.
func chosen(p *labmesh.Prunable) (from string, args []any, err error) {
	terms := []string{"end_time < ?"}
	args = []any{p.Before.UTC()}
	add := func(term string, values ...any) { terms, args = append(terms, term), append(args, values...) }
	if p.Project != "" {
		add("project = ?", p.Project)
	}
	if len(p.Labels) > 0 {
		labels, err := json.Marshal(p.Labels)
		if err != nil {
			return "", nil, fmt.Errorf("write labels: %w", err)
		}
		add("json_contains(labels, ?::JSON)", string(labels))
	}
	if len(p.Keep) > 0 {
		// The tasks of a sweep are called SWEEP.1, those of a group GROUP.r1.
		for _, name := range []string{"task_id", `regexp_replace(task_id, '\.r?[0-9]+$', '')`, "coalesce(labels->>'suite_id', labels->>'suite', '')"} {
			add(name+" NOT IN (SELECT unnest(?::VARCHAR[]))", p.Keep)
		}
	}
	if p.KeepBenchmarks {
		add("task_id NOT IN (SELECT task_id FROM ledger.main.benchmark_results)")
	} else { // what somebody accepted (labmesh bench accept) is what others are compared with
		add("task_id NOT IN (SELECT target FROM ledger.main.audit_log WHERE action = 'POST /api/tasks/{id}/accept' AND outcome = 'ok' AND target IS NOT NULL)")
	}
	if !p.Tests.IsZero() && p.Tests.Before(p.Before) {
		add(`task_id NOT IN (SELECT arg_max(task_id, id) FROM ledger.main.test_results WHERE time >= ? AND log_index <= ?
			AND verdict IN ('passed', 'failed', 'xfailed', 'xpassed') GROUP BY framework, file, name, parameters)`, p.Tests.UTC(), int64(p.Upto))
	}
	return " FROM " + full(&store.TasksTable) + " WHERE " + strings.Join(terms, " AND "), args, nil
}

// Prunable lists the tasks that p chooses.
func (r Pruner) Prunable(ctx context.Context, p *labmesh.Prunable, limit int) (ids []labmesh.TaskID, err error) {
	from, args, err := chosen(p)
	if err != nil {
		return nil, err
	}
	sdb, release, err := r.DB.use()
	if err != nil {
		return nil, err
	}
	defer release()
	rows, err := sdb.QueryContext(ctx, "SELECT task_id"+from+fmt.Sprintf(" ORDER BY seq LIMIT %d", limit), args...)
	if err != nil {
		return nil, fmt.Errorf("find tasks to prune: %w", err)
	}
	defer rows.Close()
	for rows.Next() {
		var id labmesh.TaskID
		if err := rows.Scan(&id); err != nil {
			return nil, fmt.Errorf("find tasks to prune: %w", err)
		}
		ids = append(ids, id)
	}
	return ids, rows.Err()
}

// Weigh is what the tasks that p chooses take.
func (r Pruner) Weigh(ctx context.Context, p *labmesh.Prunable) (store.Weight, error) {
	w := store.Weight{Rows: map[string]int{}}
	from, args, err := chosen(p)
	if err != nil {
		return w, err
	}
	sdb, release, err := r.DB.use()
	if err != nil {
		return w, err
	}
	defer release()
	var oldest, newest sql.NullTime
	if err := sdb.QueryRowContext(ctx, "SELECT count(*), min(end_time), max(end_time)"+from, args...).Scan(&w.Tasks, &oldest, &newest); err != nil {
		return w, fmt.Errorf("weigh tasks to prune: %w", err)
	}
	if w.Oldest, w.Newest = oldest.Time.UTC(), newest.Time.UTC(); w.Tasks == 0 {
		return w, nil
	}
	for _, t := range store.Tables() {
		if !t.Prunes() {
			continue
		}
		var n, all int
		var bytes int64
		if err := sdb.QueryRowContext(ctx, "SELECT count(*) FILTER (task_id IN (SELECT task_id"+from+")), count(*) FROM "+full(t), args...).Scan(&n, &all); err != nil {
			return w, fmt.Errorf("weigh %s: %w", t.Name, err)
		}
		if n == 0 {
			continue
		}
		if bytes, err = sizeOf(ctx, sdb, t); err != nil {
			return w, err
		}
		w.Rows[t.Name] = n
		w.Bytes += int64(float64(bytes) * float64(n) / float64(all))
	}
	return w, nil
}

// sizeOf is how many bytes of the file a table takes. Rows that are in the write-ahead log alone are not counted.
func sizeOf(ctx context.Context, q querier, t *store.Table) (bytes int64, err error) {
	info := "pragma_storage_info(" + quote(full(t)) + ")"
	err = q.QueryRowContext(ctx, `SELECT count(DISTINCT block) * (SELECT any_value(block_size) FROM pragma_database_size() WHERE database_name = ?)
		FROM (SELECT block_id AS block FROM `+info+` WHERE persistent UNION ALL SELECT unnest(additional_block_ids) FROM `+info+`)`, catalog).Scan(&bytes)
	if err != nil {
		return 0, fmt.Errorf("weigh %s: %w", t.Name, err)
	}
	return bytes, nil
}

// Archive writes the rows that a table has of the tasks that p chooses to w. DuckDB writes them into a pipe: there may be no
// room for a file.
func (r Pruner) Archive(ctx context.Context, p *labmesh.Prunable, table string, w io.Writer) error {
	var t *store.Table
	for _, one := range store.Tables() {
		if one.Name == table && one.Prunes() {
			t = one
		}
	}
	if t == nil {
		return labmesh.Refuse(labmesh.Invalid, "archive: there is no table %.40q with rows of tasks", table)
	}
	from, args, err := chosen(p)
	if err != nil {
		return err
	}
	sdb, release, err := r.DB.use()
	if err != nil {
		return err
	}
	defer release()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	pipe, err := openPipe(r.DB.cfg.exports())
	if err != nil {
		return fmt.Errorf("archive %s: %w", table, err)
	}
	defer pipe.close()
	sent := make(chan error, 1)
	go func() {
		_, err := io.Copy(w, pipe.r)
		if err != nil {
			cancel()
			_, _ = io.Copy(io.Discard, pipe.r) // so that DuckDB does not wait for a reader
		}
		sent <- err
	}()
	_, err = sdb.ExecContext(ctx, "COPY (SELECT * FROM "+full(t)+" WHERE task_id IN (SELECT task_id"+from+")) TO "+quote(pipe.path)+
		" (FORMAT parquet, COMPRESSION zstd, USE_TMP_FILE false)", args...)
	pipe.end()
	if broke := <-sent; broke != nil {
		err = broke
	}
	if err != nil {
		return fmt.Errorf("archive %s: %w", table, err)
	}
	return nil
}

// pipe is a named pipe that DuckDB writes into.
type pipe struct {
	path string
	r, w *os.File // w keeps r open until end
}

func openPipe(dir string) (p *pipe, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	own, err := os.MkdirTemp(dir, "archive")
	if err != nil {
		return nil, err
	}
	p = &pipe{path: filepath.Join(own, "rows.parquet")}
	if err = unix.Mkfifo(p.path, 0o600); err == nil {
		p.r, err = os.OpenFile(p.path, os.O_RDONLY|unix.O_NONBLOCK, 0) // does not wait for a writer
	}
	if err == nil {
		p.w, err = os.OpenFile(p.path, os.O_WRONLY, 0)
	}
	if err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

// end lets the reader come to an end.
func (p *pipe) end() { p.w.Close() }

func (p *pipe) close() {
	for _, f := range []*os.File{p.r, p.w} {
		if f != nil {
			f.Close() // of w for the second time, where all went well
		}
	}
	os.RemoveAll(filepath.Dir(p.path))
}
