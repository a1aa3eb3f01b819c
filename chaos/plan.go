package chaos

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// Kind is a kind of fault.
type Kind string

// The faults of a node and of its network connection.
const (
	Kill   Kind = "kill"   // kill -9, and a restart at the end
	Stop   Kind = "stop"   // SIGTERM, and a restart at the end
	Storm  Kind = "storm"  // three kills and restarts in a row
	Freeze Kind = "freeze" // the process is stopped, and continued at the end
	Cut    Kind = "cut"    // no packets between the node and all others
	Mute   Kind = "mute"   // no packets from the node to others
	Deafen Kind = "deafen" // no packets from others to the node
	Bridge Kind = "bridge" // no packets between two halves of the mesh; the node is connected to both
	Lossy  Kind = "lossy"  // some of the packets to the node are lost
	Narrow Kind = "narrow" // the node sends with little bandwidth
)

var kinds = []Kind{Kill, Storm, Freeze, Cut, Mute, Deafen, Bridge, Lossy, Narrow}

// Leader as the node of a fault means the node that leads when the fault begins.
const Leader = -1

// Fault is one fault of a plan.
type Fault struct {
	At   time.Duration // after the start of the plan
	Kind Kind
	Node int // an index of the mesh's nodes, or Leader
	For  time.Duration
}

func (f Fault) String() string {
	victim := fmt.Sprintf("n%d", f.Node+1)
	if f.Node == Leader {
		victim = "the leader"
	}
	return fmt.Sprintf("%5.2fs %s %s for %s", f.At.Seconds(), f.Kind, victim, f.For.Round(time.Millisecond))
}

// Plan is the faults of one test, one after the other.
type Plan struct {
	Seed   uint64
	Faults []Fault
}

// NewPlan makes the plan of a seed, for about d.
func NewPlan(seed uint64, nodes int, d time.Duration) Plan {
	chance := rand.New(rand.NewPCG(seed, 5))
	p := Plan{Seed: seed}
	for at := time.Duration(0); at < d; {
		f := Fault{At: at, Kind: kinds[chance.IntN(len(kinds))], Node: chance.IntN(nodes), For: 300*time.Millisecond + time.Duration(chance.Int64N(int64(4*time.Second)))}
		p.Faults = append(p.Faults, f)
		at += f.For + time.Duration(chance.Int64N(int64(time.Second)))
	}
	return p
}

// pastLease is long enough for the mesh to give the tasks of a silent worker to others.
const pastLease = 9 * time.Second

// NewProcessPlan makes a plan that needs only signals, and so no root. It kills the leader first, however short d is.
// The other faults end within d. The second hits any node but the first, for longer than a lease.
func NewProcessPlan(seed uint64, nodes int, d time.Duration) Plan {
	chance := rand.New(rand.NewPCG(seed, 6))
	between := func(least, most time.Duration) time.Duration {
		return (least + time.Duration(chance.Int64N(int64(most-least)))).Round(100 * time.Millisecond)
	}
	oneOf := func(kinds ...Kind) Kind { return kinds[chance.IntN(len(kinds))] }
	f := Fault{At: min(3*time.Second, d/3), Kind: Kill, Node: Leader, For: 2 * time.Second}
	p := Plan{Seed: seed}
	for {
		p.Faults = append(p.Faults, f)
		f = Fault{
			At:   f.At + f.For + between(2*time.Second, 4*time.Second),
			Kind: oneOf(Kill, Stop, Storm, Freeze), Node: chance.IntN(nodes), For: between(300*time.Millisecond, 4*time.Second),
		}
		if chance.IntN(3) == 0 {
			f.Node = Leader
		}
		if chance.IntN(4) == 0 {
			f.For = between(5*time.Second, pastLease) // around the end of a lease
		}
		if len(p.Faults) == 1 {
			f.Kind, f.Node, f.For = oneOf(Kill, Freeze), 1+chance.IntN(nodes-1), pastLease
		}
		if f.At+f.For > d {
			return p
		}
	}
}

func (p Plan) String() string {
	var s strings.Builder
	fmt.Fprintf(&s, "seed %d:", p.Seed)
	for _, f := range p.Faults {
		s.WriteString("\n  " + f.String())
	}
	return s.String()
}
