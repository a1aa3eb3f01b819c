package api

import "github.com/labmesh/labmesh"

// BinaryState says whether a node runs the binary that is on its disk.
type BinaryState string

// The states.
const (
	BinaryCurrent     BinaryState = "current"     // it does
	BinaryOutdated    BinaryState = "outdated"    // another binary was installed, and passed its check
	BinaryBroken      BinaryState = "broken"      // another binary was installed, and failed its check
	BinaryManual      BinaryState = "manual"      // the node does not restart on request
	BinaryUnreachable BinaryState = "unreachable" // the node does not answer
)

// NodeBinary is the binary that a node runs and the one on its disk: the reply to GET /api/nodes/{id}/binary.
type NodeBinary struct {
	Node      labmesh.NodeID `json:"node_id"`
	Hostname  string         `json:"hostname"`
	Role      string         `json:"role"` // leader, voter, learner or leaf
	State     BinaryState    `json:"state"`
	Error     Text           `json:"error"`     // why it is broken or unreachable
	Running   Text           `json:"running"`   // a version
	Installed Text           `json:"installed"` // likewise
	Boot      string         `json:"boot"`      // differs with each start of the node
	Ready     bool           `json:"ready"`     // it has caught up with the mesh and is not about to restart
}

// UpgradePlan is the reply to GET /api/upgrade.
type UpgradePlan struct {
	Nodes        []NodeBinary       `json:"nodes"`         // in the order in which to restart them
	Refused      Text               `json:"refused"`       // why the upgrade must not begin
	Failover     bool               `json:"failover"`      // without it the mesh pauses while its leader restarts
	LightWorkers []labmesh.WorkerID `json:"light_workers"` // connected now; they are restarted by hand
}

// RestartRequest is the body of POST /api/nodes/{id}/restart.
type RestartRequest struct {
	Boot string `json:"boot"` // from [NodeBinary]; a node that has restarted since does nothing, so the request is safe to repeat
}
