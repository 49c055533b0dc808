package cluster

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/cluster/peer"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
	"github.com/bursar-dev/bursar/internal/unpack"
)

const (
	// seekEvery is the pause between two looks for a cluster, or for its leader.
	seekEvery = 200 * time.Millisecond
	// probeTimeout bounds one introduction.
	probeTimeout = time.Second
	// maxCandidates bounds the addresses that are kept of unknown callers.
	maxCandidates = 64
	// foreignPatience is how long the node goes on if it finds only nodes of another cluster.
	foreignPatience = 5 * time.Second
	// sayAgain is the pause between two log lines about the same trouble.
	sayAgain = 30 * time.Second
)

// introduction is what nodes tell each other before they belong to one cluster.
type introduction struct {
	Name       string         `msgpack:"n"`
	Run        string         `msgpack:"r"`
	Addr       string         `msgpack:"a"`
	Cluster    string         `msgpack:"c,omitempty"`
	Fresh      bool           `msgpack:"f,omitempty"` // it has no raft state
	Expect     int            `msgpack:"e"`           // BootstrapExpect
	Sees       []string       `msgpack:"s,omitempty"` // from a fresh node: the fresh nodes that it found, itself included, ascending
	Promised   string         `msgpack:"p,omitempty"` // from a fresh node: see identityFields
	Leader     string         `msgpack:"l,omitempty"`
	LeaderAddr string         `msgpack:"d,omitempty"`
	Version    schema.Version `msgpack:"v,omitempty"` // the highest that its program has; 0: that of release 0.2.0
	Wall       int64          `msgpack:"w,omitempty"` // its clock, in Unix milliseconds; 0: an older program
	WrongClock bool           `msgpack:"x,omitempty"`
	Number     lease.NodeNum  `msgpack:"u,omitempty"` // as in peer.Hello

	Write time.Duration `msgpack:"k,omitempty"` // how long its durable writes take; 0: unknown
	// Removed is the number of the node that has asked, if that was removed. No leader talks to it any more.
	Removed   lease.NodeNum `msgpack:"g,omitempty"`
	NameTaken bool          `msgpack:"t,omitempty"` // with Removed: a new node has its name

	AskerBoot uint64 `msgpack:"b,omitempty"` // the latest boot of the node that has asked
}

// caller returns the process that introduces itself.
func (i *introduction) caller() peer.Caller {
	return peer.Caller{Name: i.Name, Run: i.Run, Addr: i.Addr, Number: i.Number}
}

// joining is a node's state while it looks for its cluster.
type joining struct {
	mu         sync.Mutex
	candidates map[string]struct{} // addresses of nodes that called
	sees       []string
	accepted   bool          // a leader has accepted this node, or it leads
	wake       chan struct{} // capacity 1: look again
	began      time.Time
	failures   repeated  // of requests to join
	unreached  unreached // peer addresses
	explained  repeated  // that they do not answer
	repeated
}

func (j *joining) init() {
	j.candidates = make(map[string]struct{})
	j.wake = make(chan struct{}, 1)
	j.began = time.Now()
}

func (j *joining) candidate(addr string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if addr != "" && len(j.candidates) < maxCandidates {
		j.candidates[addr] = struct{}{}
	}
}

func (j *joining) accept() {
	j.mu.Lock()
	j.accepted = true
	j.mu.Unlock()
}

func (j *joining) isAccepted() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.accepted
}

// again makes the node introduce itself to the leader again.
func (j *joining) again() {
	j.mu.Lock()
	j.accepted = false
	j.mu.Unlock()
	select {
	case j.wake <- struct{}{}:
	default:
	}
}

func (j *joining) seen() []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.sees
}

// repeated paces a log line about a trouble that lasts.
type repeated struct {
	sayMu  sync.Mutex
	saidAt time.Time
}

// say reports whether the line is due.
func (j *repeated) say() bool {
	j.sayMu.Lock()
	defer j.sayMu.Unlock()
	if !j.saidAt.IsZero() && time.Since(j.saidAt) < sayAgain {
		return false
	}
	j.saidAt = time.Now()
	return true
}

// fresh reports whether this node has no raft state, so it never belonged to a cluster.
func (n *Node) fresh() bool { return n.raft.LastIndex() == 0 }

// introduction returns this node's introduction.
func (n *Node) introduction() *introduction {
	id := n.identity.get()
	i := &introduction{
		Name: n.cfg.Name, Run: n.run, Addr: n.port.Advertise, Cluster: id.Cluster,
		Fresh: n.fresh(), Expect: n.cfg.BootstrapExpect, Version: n.cfg.Tuning.Version, Number: n.number(),
		Write: n.writes.typical(),
	}
	now := time.Now()
	i.Wall, i.WrongClock = n.cfg.Wall(now), errors.Is(n.CheckClock(now), ErrClockWrong)
	if i.Fresh {
		i.Promised, i.Sees = id.Promised, n.join.seen()
	}
	if i.Leader = n.leader(); i.Leader != "" {
		i.LeaderAddr = n.dir.addr(i.Leader)
	}
	return i
}

// probed answers another node's introduction.
func (n *Node) probed(i *introduction) *introduction {
	n.join.candidate(i.Addr)
	n.versions.record(i)
	if !i.Fresh { // a fresh node may use the name of another by mistake
		n.examine(i.caller())
	}
	answer, t := n.introduction(), n.nodes.Load()
	m := t.node(i.Number)
	if m == nil || m.Name != i.Name || i.Cluster != answer.Cluster {
		return answer
	}
	answer.AskerBoot = m.Boot
	if m.RemovedAt != 0 {
		answer.Removed, answer.NameTaken = m.Num, t.named(m.Name) != nil
	}
	return answer
}

// admits returns why a caller's connection is not accepted, or nil. A fresh node takes raft traffic
// only once a leader has accepted it, or it has promised itself to a founder. Otherwise a cluster
// that still counts on a log that this node has lost could find an empty voter in its place.
func (n *Node) admits(p peer.Purpose, h peer.Hello) error {
	if err := n.Err(); err != nil {
		return err
	}
	// The port cannot tell another cluster from a lone founder's own until that has an id.
	if isForeign := h.Cluster != "" && h.Cluster != n.identity.get().Cluster; isForeign && n.isLoneFounder() {
		n.yieldToFormerCluster(h)
		return errors.New("this node is founding another cluster")
	}
	if p != peer.ForRaft {
		return nil // handle judges each request
	}
	if n.fresh() && !n.join.isAccepted() && n.identity.get().Promised == "" {
		return errors.New("this node has joined no cluster yet")
	}
	return n.recognize(n.ctx, h.Caller())
}

// seekMembership finds the cluster and asks its leader to accept this node. It does so again
// whenever that is in question, until the node stops.
func (n *Node) seekMembership() {
	for {
		if n.lead.Load() != nil {
			n.join.accept()
		}
		var again <-chan time.Time
		if !n.join.isAccepted() {
			n.seek()
			again = time.After(seekEvery)
		}
		select {
		case <-again:
		case <-n.join.wake:
		case <-n.ctx.Done():
			return
		case <-n.failed:
			return
		}
	}
}

// seek makes one attempt. It introduces the node, and then joins the leader, or forms a cluster
// with nodes that are as fresh as this one.
func (n *Node) seek() {
	addrs := n.addresses()
	found, foreign := n.probeAll(addrs)
	if n.Err() != nil {
		return
	}
	if err := n.checkRollingUpgrade(found); err != nil {
		n.fail(err)
		return
	}
	for _, i := range found {
		isReplaced := !i.Fresh && n.checkCurrent(i.Name, i.Number) != nil
		switch {
		case i.Name == n.cfg.Name && !isReplaced && n.yieldsTo(i):
			n.fail(twinError{i.Name, i.Addr})
			return
		case i.Name == n.cfg.Name && !isReplaced && n.fresh():
			return // no cluster is formed with two of a name
		case i.Name != n.cfg.Name && !i.Fresh:
			_ = n.recognize(n.ctx, i.caller()) // its address is known afterwards, unless it is a copy
		}
	}
	if foreign != nil {
		n.meetForeign(foreign, len(found))
	}
	if to := n.findLeader(found); to.Name != "" {
		n.askToJoin(to)
		return
	}
	n.explainUnreached()
	if n.fresh() {
		n.tryForm(found, len(addrs))
	}
}

// addresses returns where other nodes may be: configured, gossiped and known addresses, and those
// of callers.
func (n *Node) addresses() []string {
	var all []string
	if n.gossip != nil {
		all = n.gossip.peers()
	} else {
		all = slices.Clone(n.cfg.Join)
	}
	all = append(all, n.dir.all(n.cfg.Name)...)
	all = append(all, n.recordedAddr()) // the original runs there, if this is a copy
	for _, s := range n.configuration().Servers {
		all = append(all, string(s.Address)) // the log may know of moves that the replica has not applied
	}
	n.join.mu.Lock()
	for addr := range n.join.candidates {
		all = append(all, addr)
	}
	n.join.mu.Unlock()
	sorting.Strings(all)
	all = slices.Compact(all)
	return slices.DeleteFunc(all, func(a string) bool { return a == "" || a == n.port.Advertise || a == n.cfg.PeerAddr })
}

// probeAll introduces this node at every address. It returns the nodes that have answered, one for
// each name. foreign is a node of another cluster, if there was one.
func (n *Node) probeAll(addrs []string) (found []*introduction, foreign *peer.ForeignCluster) {
	ctx, cancel := context.WithTimeout(n.ctx, probeTimeout)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex
	for _, addr := range addrs {
		wg.Go(func() {
			i, err := n.probe(ctx, peer.Target{Addr: addr})
			n.join.unreached.note(addr, err)
			mu.Lock()
			defer mu.Unlock()
			if f, ok := errors.AsType[*peer.ForeignCluster](err); ok {
				foreign = f
			}
			if err != nil || i.Run == n.run {
				return
			}
			if !slices.ContainsFunc(found, func(o *introduction) bool { return o.Name == i.Name && o.Run == i.Run }) {
				found = append(found, i)
			}
		})
	}
	wg.Wait()
	slices.SortFunc(found, func(a, b *introduction) int { return strings.Compare(a.Name, b.Name) })
	return found, foreign
}

// probe introduces this node at one address.
func (n *Node) probe(ctx context.Context, to peer.Target) (*introduction, error) {
	body, err := msgpack.Marshal(n.introduction())
	if err != nil {
		return nil, err
	}
	sent := time.Now()
	answer, who, err := n.rpc.CallRaw(ctx, to, methodProbe, body)
	if err != nil {
		return nil, err
	}
	i := new(introduction)
	if err := unpack.Msgpack(answer, i); err != nil {
		return nil, err
	}
	if i.Name != who.Name {
		return nil, peer.ErrHello
	}
	if i.Removed != 0 && i.Removed == n.identity.get().Number {
		n.fail(removedError(i.NameTaken))
	}
	if n.isLaterBoot(i.AskerBoot) && n.leader() == "" {
		n.join.again() // no leader calls a process that was displaced
	}
	n.versions.record(i)
	n.clocks.heard(i, sent)
	return i, nil
}

// findLeader returns the leader, if this node or one of the found ones knows it.
func (n *Node) findLeader(found []*introduction) peer.Target {
	if name := n.leader(); name != "" && name != n.cfg.Name {
		return n.target(name)
	}
	for _, i := range found {
		isOfCopies := !i.Fresh && n.dir.addr(i.Name) != i.Addr // they may have elected one of their own
		namesLostDisk := i.Leader == n.cfg.Name && n.fresh()
		if i.Leader == "" || i.LeaderAddr == "" || isOfCopies || namesLostDisk {
			continue
		}
		return peer.Target{Name: i.Leader, Addr: i.LeaderAddr} // under this node's own name, it refuses a copy
	}
	return peer.Target{}
}
