package cluster

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/cluster/peer"
)

// directory knows where nodes can be dialed, and which process each is. Its entries come from the replicated membership, and
// from processes that this node has recognized (membership_process.go). So a node that restarted elsewhere is found before the
// membership says so.
type directory struct {
	mu      sync.RWMutex
	entries map[string]*directoryEntry // by node name
}

type directoryEntry struct {
	addr     string
	run      string       // of the process there; empty: none has called since the address was set
	calledAt atomic.Int64 // Unix nanoseconds
}

func newDirectory() *directory { return &directory{entries: make(map[string]*directoryEntry)} }

// set gives a name an address. The process at another one is forgotten.
func (d *directory) set(name, addr string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	e := d.entries[name]
	isNew := e == nil || e.addr != addr
	if name != "" && addr != "" && isNew {
		d.entries[name] = &directoryEntry{addr: addr}
	}
}

// setProcess gives a name its process, and that one's address.
func (d *directory) setProcess(p peer.Caller) {
	e := &directoryEntry{addr: p.Addr, run: p.Run}
	e.calledAt.Store(time.Now().UnixNano())
	d.mu.Lock()
	defer d.mu.Unlock()
	d.entries[p.Name] = e
}

func (d *directory) entry(name string) *directoryEntry {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.entries[name]
}

// heard notes a call, and reports whether it comes from the process of its name.
func (d *directory) heard(from peer.Caller) bool {
	e := d.entry(from.Name)
	if e == nil || e.run != from.Run {
		return false
	}
	e.calledAt.Store(time.Now().UnixNano())
	return true
}

// otherCalledWithin reports whether the process of a caller's name is another one, which has called lately.
func (d *directory) otherCalledWithin(from peer.Caller, lately time.Duration) bool {
	e := d.entry(from.Name)
	return e != nil && e.run != from.Run && time.Since(time.Unix(0, e.calledAt.Load())) < lately
}

// addr returns the name's address, or "".
func (d *directory) addr(name string) string {
	if e := d.entry(name); e != nil {
		return e.addr
	}
	return ""
}

// all returns every known address but that of one node.
func (d *directory) all(except string) []string {
	d.mu.RLock()
	defer d.mu.RUnlock()
	var all []string
	for name, e := range d.entries {
		if name != except {
			all = append(all, e.addr)
		}
	}
	return all
}

// addressProvider tells raft the present address of a server, from the directory.
type addressProvider struct{ dir *directory }

// ServerAddr implements raft.ServerAddressProvider.
func (p addressProvider) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	addr := p.dir.addr(string(id))
	if addr == "" {
		return "", fmt.Errorf("no address of node %s is known", id)
	}
	return peer.RaftAddress(peer.Target{Name: string(id), Addr: addr}), nil
}
