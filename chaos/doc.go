// Package chaos tests with real processes what labmesh promises when machines and the network fail. It starts a mesh
// with package lab, submits tasks that write a diary (a file that labmesh does not know), makes the faults of a [Plan],
// and then compares three things: the tasks that were acknowledged, the results in the ledger, and the diary.
//
//	net, err := chaos.NewNetwork()                  // an Ethernet of network namespaces
//	m, err := lab.Start(ctx, lab.Config{…, Place: net.Place})
//	err = net.Host(2).Drop(net.Host(0))             // it receives nothing from the founder
//	v, err := chaos.Verify(ctx, m, work, submitted) // after all faults have ended
//
// A plan is made from a seed: the same seed gives the same faults at the same times, so a failure can be repeated.
//
// A [Drill] is all of this in one call, without root: `labmesh lab` runs it.
//
// Networks and disks need Linux and root. Nothing of them stays behind: the network namespaces belong to processes that
// the kernel kills when the test program ends.
package chaos
