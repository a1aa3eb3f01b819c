package environment

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/worker"
)

// use gives a the environment of a plan, which it makes or waits for where it is not there.
func (e *Environments) use(ctx context.Context, a worker.Attempt, p *plan, begins func()) (*worker.Installed, error) {
	for told := false; ; told = true {
		in, w, own, err := e.take(a, p)
		if err != nil || in != nil {
			if err == nil {
				err = e.lay(ctx, a, in)
			} else if !p.doesWithout(err) && !told {
				say(a, "%s", firstLine(err))
			}
			if err != nil && in != nil {
				in.Release()
				in = nil
			}
			return in, err
		}
		begins()
		say(a, "%s", p.beginning())
		if err := e.await(ctx, w, own); err != nil {
			return nil, err
		}
		switch {
		case errors.Is(w.err, context.Canceled): // the attempt for which it was made has gone: another goes on
		case w.err != nil:
			var r *refusal
			if errors.As(w.err, &r) && !p.doesWithout(w.err) && len(r.tool.said) > 0 {
				lines := r.tool.said[max(len(r.tool.said)-toldLines, 0):]
				say(a, "%s said last:\n%s\n", r.tool.program, strings.Join(lines, "\n"))
			}
		default:
			say(a, "%s", w.said)
		}
	}
}

// use gives an attempt the environment of the plan, with what is installed on top of that.
func (p *plan) use(ctx context.Context, e *Environments, a worker.Attempt, begins func()) (*worker.Installed, error) {
	base, err := e.use(ctx, a, p, begins)
	if err != nil || p.over == "" || base.Python == "" {
		return base, err
	}
	var in *worker.Installed
	top, err := e.plan(ctx, a, &want{setup: p.over, base: base, python: base.Python, adds: true})
	if err == nil {
		in, err = e.use(ctx, a, top, begins)
	}
	if r, ok := errors.AsType[*refusal](err); ok && p.spare && r.tool.offline() {
		say(a, "going on with %s alone", p.conda)
		return base, nil
	}
	if err != nil {
		base.Release()
		return nil, err
	}
	onTopOf(base, in)
	release := in.Release
	in.Name, in.Release = in.Name+" "+base.Name, func() { release(); base.Release() }
	return in, nil
}

// beginning says what is about to be installed.
func (p *plan) beginning() string {
	what := "installing " + strings.Join(p.want.files, ", ")
	switch {
	case len(p.want.files) == 0 && p.setup != "":
		what = "running " + p.setup
	case len(p.want.files) == 0:
		what = "making an environment"
	case p.setup != "":
		what += ", then running " + p.setup
	}
	if p.python != nil {
		what += " for Python " + p.python.Version
	}
	if p.lacks != "" {
		what += ", which lacks " + p.lacks
	}
	return what
}

// await waits until w has ended or ctx has. What an attempt makes ends with it, and what nobody waits for any more.
func (e *Environments) await(ctx context.Context, w *work, own bool) error {
	select {
	case <-w.over:
		e.mu.Lock()
		w.waiting--
		e.mu.Unlock()
		return nil
	case <-ctx.Done():
	}
	e.mu.Lock()
	w.waiting--
	idle := w.waiting == 0
	e.mu.Unlock()
	if idle || own { // it reads the work directory of the attempt
		w.stop()
		<-w.over
	}
	return ctx.Err()
}

// take gives a an environment that is there. Otherwise it returns the work that makes it, which is a's own if it begins it.
func (e *Environments) take(a worker.Attempt, p *plan) (in *worker.Installed, w *work, own bool, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	x := e.all[p.name]
	if x == nil {
		x = &entry{dir: filepath.Join(e.cfg.Dir, p.name)}
		e.all[p.name] = x
	}
	if x.record != nil && x.users == 0 && !x.whole() {
		x.record = nil
	}
	if x.record != nil {
		return x.installed(e.hold(x)), nil, false, nil
	}
	if x.failed != nil && time.Since(x.at) < again(p.doesWithout(x.failed)) {
		return nil, nil, false, x.failed
	}
	if own = x.work == nil; own {
		e.begin(a, p, x)
	}
	x.work.waiting++
	return nil, x.work, own, nil
}

// again is how long after a failure nothing is tried.
func again(spared bool) time.Duration {
	if spared {
		return foundFor
	}
	return failedFor
}

// begin begins to make x. The caller holds mu.
func (e *Environments) begin(a worker.Attempt, p *plan, x *entry) {
	ctx, stop := context.WithTimeout(context.Background(), labmesh.EnvironmentMax)
	w := &work{key: p.key, stop: stop, over: make(chan struct{})}
	x.work, x.failed = w, nil
	e.building.Go(func() {
		defer close(w.over)
		defer stop()
		began := time.Now()
		r, from, err := e.make(ctx, a, p, x.dir)
		if err != nil {
			_ = removeAll(x.dir) // or the next sweep does
		}
		if ctx.Err() != nil && err != nil {
			err = ctx.Err()
		}
		e.mu.Lock()
		defer e.mu.Unlock()
		x.work, w.err = nil, err
		switch {
		case err == nil:
			x.record, x.used, x.touched = r, time.Now(), time.Now()
			w.said = r.made(from, time.Since(began))
		case !errors.Is(err, context.Canceled):
			w.err = blame(p.want, err)
			x.failed, x.at = w.err, time.Now()
		}
	})
}

// made says what was made.
func (r *record) made(from string, took time.Duration) string {
	what := "done"
	if r.Packages > 0 {
		what = english.Plural(r.Packages, "package", "packages")
	}
	if from != "" {
		what = strings.TrimPrefix(what+" had from "+from, "done ")
	}
	return fmt.Sprintf("%s in %.1f s; tasks that need the same have it at once", what, took.Seconds())
}

// installed is x as an attempt uses it.
func (x *entry) installed(release func()) *worker.Installed {
	in := &worker.Installed{Name: filepath.Base(x.dir), Release: release}
	at := filepath.Join(x.dir, pythonName)
	if python := filepath.Join(at, "bin", "python"); isFile(python) {
		in.Bin, in.Python, in.Env = filepath.Dir(python), python, map[string]string{"VIRTUAL_ENV": at}
	}
	if x.record.Conda {
		in.Bin, in.Env = filepath.Join(at, "bin"), map[string]string{"CONDA_PREFIX": at}
		maps.Copy(in.Env, x.record.Activation)
	}
	return in
}
