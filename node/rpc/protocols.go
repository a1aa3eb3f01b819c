package rpc

// The protocols that members speak with each other, besides those of mesh.
const (
	RaftProtocol      = "/labmesh/raft/1"
	ForwardProtocol   = "/labmesh/forward/1"
	LogsProtocol      = "/labmesh/logs/2"
	MirrorProtocol    = "/labmesh/mirror/1"
	LedgerProtocol    = "/labmesh/ledger/1"
	ContentProtocol   = "/labmesh/content/1"
	ClockProtocol     = "/labmesh/clock/1"
	LeaseProtocol     = "/labmesh/lease/1"
	LeafProtocol      = "/labmesh/leaf/1"
	SealProtocol      = "/labmesh/seal/1"
	HTTPProtocol      = "/labmesh/http/1"
	ReleaseProtocol   = "/labmesh/release/1"
	CollectedProtocol = "/labmesh/collected/1"
	LookProtocol      = "/labmesh/look/1"
	PeersProtocol     = "/labmesh/peers/1"
	UpgradeProtocol   = "/labmesh/upgrade/1"
	LendProtocol      = "/labmesh/lend/1" // what the owner of a machine says
)
