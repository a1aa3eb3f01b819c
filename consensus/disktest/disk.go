// Package disktest is a disk in memory for the log of a replica under test. It outlives
// the replica, so that a test can restart one, and behaves like a disk where that
// matters: a write may take time, and is lost when the power goes before it is over.
package disktest

import (
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Disk keeps the log and the newest snapshot. Writes are synced one after the other.
type Disk struct {
	*raft.InmemStore
	newest  *snapshot
	writing chan struct{} // holds one token for a whole write: a goroutine that waits for a mutex stops the time of a test

	mu    sync.Mutex
	sync  time.Duration
	off   bool
	keep  func(int) int
	spoil func([]byte) []byte
	held  <-chan struct{} // nil, or closed when writes go on
	early time.Duration
	acked []ackedEntry // early, oldest first
}

// ackedEntry is an entry that was acknowledged before it was on the disk.
type ackedEntry struct {
	index uint64
	at    time.Time
}

// errPowerOff is the error of a write that the power cut has overtaken.
var errPowerOff = errors.New("the power is off")

// New is an empty disk.
func New() *Disk {
	return &Disk{InmemStore: raft.NewInmemStore(), newest: new(snapshot), writing: make(chan struct{}, 1)}
}

// SyncTakes sets how long it takes until what is written outlives a power cut.
func (d *Disk) SyncTakes(sync time.Duration) { d.set(func() { d.sync = sync }) }

// Spoil changes the data of entries that are written from now on, as faulty
// memory would; nil ends that.
func (d *Disk) Spoil(change func([]byte) []byte) { d.set(func() { d.spoil = change }) }

// Hold lets no write be over until release is called, as of a process that stands still.
func (d *Disk) Hold() (release func()) {
	held := make(chan struct{})
	d.set(func() { d.held = held })
	return func() { close(held) }
}

// AckEarly makes it a disk that lies: it says at once that a write is over, which outlives a power
// cut only after a time.
func (d *Disk) AckEarly(after time.Duration) { d.set(func() { d.early = after }) }

// PowerOff loses all that has not been synced. Of the entries that are under way a
// prefix stays, as long as keep(their number) says. Whatever is written from now on is refused.
func (d *Disk) PowerOff(keep func(n int) int) {
	d.set(func() {
		d.off, d.keep = true, keep
		d.forget()
	})
}

// Reboot is what was there when the power went, for the next life of the machine:
// the one before, which may not have ended yet, stays without power.
func (d *Disk) Reboot() *Disk {
	defer d.turn()() // the write that was under way is over, too
	d.mu.Lock()
	defer d.mu.Unlock()
	return &Disk{InmemStore: d.InmemStore, newest: d.newest, writing: make(chan struct{}, 1), sync: d.sync, early: d.early}
}

// forget loses what was acknowledged early and is not on the disk yet, and with it what is
// being written behind it. The caller holds mu.
func (d *Disk) forget() {
	last, err := d.LastIndex()
	for _, a := range d.acked {
		if time.Since(a.at) < d.early && err == nil && a.index <= last {
			_ = d.InmemStore.DeleteRange(a.index, last)
			d.keep = func(int) int { return 0 }
			break
		}
	}
	d.acked = nil
}

func (d *Disk) set(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
}

// turn waits until no other write is under way.
func (d *Disk) turn() (over func()) {
	d.writing <- struct{}{}
	return func() { <-d.writing }
}

// write waits for the sync and then has put done with how many of n things outlive it, before the
// power can go.
func (d *Disk) write(n int, put func(kept int) error) error {
	d.mu.Lock()
	wait, off, held := d.sync, d.off, d.held
	d.mu.Unlock()
	if off {
		return errPowerOff
	}
	if held != nil {
		<-held
	}
	if wait > 0 {
		time.Sleep(wait)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.off {
		return put(n)
	}
	if kept := min(max(d.keep(n), 0), n); kept > 0 {
		return errors.Join(errPowerOff, put(kept))
	}
	return errPowerOff
}

// Arrived spoils entries on their way to the disk, and to the state.
func (d *Disk) Arrived(logs []*raft.Log) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, l := range logs {
		if d.spoil != nil && l.Type == raft.LogCommand {
			l.Data = d.spoil(l.Data)
		}
	}
}

// GetLog reads an entry. It takes time to find that one is missing: a leader that hands over asks for an
// entry that it has lost until a timer ends that, and the time of a test stands still while it asks.
func (d *Disk) GetLog(index uint64, l *raft.Log) error {
	err := d.InmemStore.GetLog(index, l)
	d.mu.Lock()
	off := d.off
	d.mu.Unlock()
	if err != nil && off {
		time.Sleep(time.Millisecond)
	}
	return err
}

// StoreLog writes one entry.
func (d *Disk) StoreLog(l *raft.Log) error { return d.StoreLogs([]*raft.Log{l}) }

// StoreLogs writes entries.
func (d *Disk) StoreLogs(logs []*raft.Log) error {
	defer d.turn()()
	return d.write(len(logs), func(kept int) error {
		for _, l := range logs[:kept] {
			if d.early > 0 {
				d.acked = append(d.acked, ackedEntry{l.Index, time.Now()})
			}
		}
		return d.InmemStore.StoreLogs(logs[:kept])
	})
}

// DeleteRange drops entries.
func (d *Disk) DeleteRange(first, last uint64) error {
	defer d.turn()()
	return d.write(1, func(int) error { return d.InmemStore.DeleteRange(first, last) })
}

// Set writes a value.
func (d *Disk) Set(key, val []byte) error {
	defer d.turn()()
	return d.write(1, func(int) error { return d.InmemStore.Set(key, val) })
}

// SetUint64 writes a number.
func (d *Disk) SetUint64(key []byte, val uint64) error {
	defer d.turn()()
	return d.write(1, func(int) error { return d.InmemStore.SetUint64(key, val) })
}
