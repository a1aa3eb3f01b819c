package httpapi

import (
	"net/http"

	"github.com/labmesh/labmesh/api"
)

// meshAPI answers for the mesh as a whole, and for the node that is asked.
type meshAPI struct {
	mesh  Mesh
	trail AuditTrail
}

func (a *meshAPI) status(w http.ResponseWriter, r *http.Request, _ Caller) error {
	brief, err := isSet(r.URL.Query(), "brief")
	if err != nil {
		return err
	}
	s := a.mesh.Status(r.Context())
	if !brief {
		s.Disk = a.mesh.Disk()
	}
	s.Voters, s.Replicas, s.Leaves, s.Warnings = orNone(s.Voters), orNone(s.Replicas), orNone(s.Leaves), orNone(s.Warnings)
	return sendJSON(w, s)
}

func (a *meshAPI) peers(w http.ResponseWriter, r *http.Request, _ Caller) error {
	list := a.mesh.Peers(r.Context())
	list.Addrs, list.Discovery, list.Peers = orNone(list.Addrs), orNone(list.Discovery), orNone(list.Peers)
	for i := range list.Peers {
		list.Peers[i].Addrs = orNone(list.Peers[i].Addrs)
	}
	return sendJSON(w, list)
}

func healthz(w http.ResponseWriter, _ *http.Request, _ Caller) error {
	return sendJSON(w, api.Health{OK: true})
}

func (a *meshAPI) readyz(w http.ResponseWriter, r *http.Request, _ Caller) error {
	if err := a.mesh.Ready(); err != nil {
		w.Header().Set("Retry-After", wholeSeconds(retryUnavailable))
		writeJSON(w, http.StatusServiceUnavailable, api.Health{Reason: err.Error()})
		return nil
	}
	return sendJSON(w, api.Health{OK: true})
}

// backup sends a backup. One that breaks off lacks its end, which restore notices.
func (a *meshAPI) backup(w http.ResponseWriter, r *http.Request, _ Caller) error {
	write, err := a.mesh.Backup(r.Context())
	if err != nil {
		return err
	}
	h := w.Header()
	h.Set("Content-Type", api.BackupType)
	h.Set("Content-Disposition", `attachment; filename="labmesh.backup"`)
	h.Set("Cache-Control", "no-store")
	if r.Method == http.MethodHead {
		return nil
	}
	if err := write(newStreamWriter(w, logPieceWait)); err != nil {
		return brokeOff(r.Context(), err)
	}
	return nil
}
