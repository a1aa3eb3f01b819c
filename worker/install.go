package worker

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/labmesh/labmesh"
)

// Installer installs what tasks need beside their files, and keeps it for others that need the same.
type Installer interface {
	// Install sees to it that what a needs is installed, as its spec says or as the files in its work directory do. It
	// returns nil where a needs nothing but what the machine has. It calls begins before it does what takes a while.
	Install(ctx context.Context, a Attempt, begins func()) (*Installed, error)
	// Hold keeps what an attempt of an earlier life uses, by its [Installed.Name].
	Hold(name string) (release func())
	// Sweep removes what nobody has used for long and, for as long as the disk is tight, what was not used for longest.
	Sweep(ctx context.Context, tight func() bool) error
}

// Installed is what was installed for an attempt. Release is called when its programs have ended.
type Installed struct {
	Name    string            `json:"name,omitempty"`
	Bin     string            `json:"bin,omitempty"`    // the directories of its programs, the first on PATH
	Python  string            `json:"python,omitempty"` // its interpreter, if it has one
	Env     map[string]string `json:"env,omitempty"`    // more variables, where the task says nothing else
	Release func()            `json:"-"`
}

// InstallError says why something could not be installed.
type InstallError struct {
	Cause   labmesh.Cause
	Message string
}

func (e *InstallError) Error() string { return e.Message }

// errInstallMax says that something took too long to install.
var errInstallMax = errors.New("what the task needs was not installed within " + labmesh.EnvironmentMax.String())

const (
	installedName = "installed.json" // in an attempt's directory, for a later life of the worker
	virtualEnv    = "VIRTUAL_ENV"
)

// install has installed what a needs. The time for that is not the attempt's: reports begins.
func (r *run) install(a *Attempt, begins func()) (o labmesh.Outcome, failed bool) {
	in, spec := r.w.Installer, a.Task.Spec
	if spec.Kind != labmesh.Custom && spec.Kind != labmesh.Test {
		return o, false
	}
	r.release = func() {}
	defer func() { a.Task.Spec = withoutVirtual(spec, a.Installed != nil) }()
	if in == nil {
		if e := spec.Environment; e != nil && !e.Equal(&labmesh.Environment{}) {
			return labmesh.Outcome{Cause: labmesh.CauseEnvironment, Error: "this worker installs nothing for tasks, since it runs chosen programs only: leave out environment, or require another worker"}, true
		}
		return o, false
	}
	file := filepath.Join(a.Dir, installedName)
	if r.resumed {
		var was Installed
		if data, err := os.ReadFile(file); err == nil && json.Unmarshal(data, &was) == nil {
			r.release, a.Installed = in.Hold(was.Name), &was
		}
		return o, false
	}
	ctx, cancel := context.WithTimeoutCause(r.ctx, labmesh.EnvironmentMax, errInstallMax)
	defer cancel()
	if at := spec.Deadline; !at.IsZero() {
		var stop context.CancelFunc
		ctx, stop = context.WithDeadlineCause(ctx, at, ErrDeadline)
		defer stop()
	}
	took := false
	got, err := in.Install(ctx, *a, func() { took = true; begins() })
	if took {
		r.began = time.Now()
	}
	if got != nil {
		r.release, a.Installed = got.Release, got
		var data []byte
		if data, err = json.Marshal(got); err == nil {
			err = os.WriteFile(file, data, 0o600)
		}
	}
	if err == nil {
		return o, false
	}
	return notInstalled(ctx, err), true
}

// notInstalled is the outcome of an attempt for which something could not be installed.
func notInstalled(ctx context.Context, err error) labmesh.Outcome {
	if errors.Is(context.Cause(ctx), errInstallMax) {
		return labmesh.Outcome{Cause: labmesh.CauseEnvironment, Error: errInstallMax.Error()}
	}
	if cause, message, stopped := Stopped(ctx); stopped {
		return labmesh.Outcome{Cause: cause, Error: message}
	}
	var why *InstallError
	switch {
	case errors.As(err, &why):
		return labmesh.Outcome{Cause: why.Cause, Error: why.Message}
	case DiskFull(err):
		return labmesh.Outcome{Cause: labmesh.CauseDisk, Error: err.Error()}
	}
	return labmesh.Outcome{Cause: labmesh.CauseSpawn, Error: "install what the task needs: " + err.Error()}
}

// withoutVirtual is spec without the virtual environment that was active where it was submitted, if that is not on
// this machine or the attempt has another.
func withoutVirtual(spec *labmesh.Spec, another bool) *labmesh.Spec {
	at, named := spec.Env[virtualEnv]
	if !named || !another && there(filepath.Join(at, "pyvenv.cfg")) {
		return spec
	}
	own := *spec
	own.Env = maps.Clone(spec.Env)
	delete(own.Env, virtualEnv)
	return &own
}
