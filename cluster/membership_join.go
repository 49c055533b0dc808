package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/cluster/peer"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// joinTimeout bounds one request to join.
const joinTimeout = 5 * time.Second

// joinRequest asks the leader to accept this node, new or restarted, at its present address.
type joinRequest struct {
	Addr    string         `msgpack:"a"`
	Cluster string         `msgpack:"c,omitempty"`
	Fresh   bool           `msgpack:"f,omitempty"`
	Version schema.Version `msgpack:"v,omitempty"` // as in introduction
	Number  lease.NodeNum  `msgpack:"u,omitempty"` // as in peer.Hello
	Boots   []uint64       `msgpack:"b,omitempty"` // of all nodes, as its replica has them
}

type joinAnswer struct {
	Cluster string        `msgpack:"c"`
	Number  lease.NodeNum `msgpack:"u,omitempty"` // 0: the leader's program tells none
	Joined  logPosition   `msgpack:"j"`           // for a fresh node with the name of a removed one: its join point
}

// askToJoin asks once. A refusal is final: the node fails with its reason.
func (n *Node) askToJoin(to peer.Target) {
	ctx, cancel := context.WithTimeout(n.ctx, joinTimeout)
	defer cancel()
	var a joinAnswer
	request := joinRequest{
		Addr: n.port.Advertise, Cluster: n.identity.get().Cluster, Fresh: n.fresh(),
		Version: n.cfg.Tuning.Version, Number: n.number(), Boots: n.nodes.Load().boots(),
	}
	err := n.rpc.Call(ctx, to, methodJoin, &request, &a)
	switch {
	case err == nil:
		if err := n.recordJoin(&a); err != nil {
			n.fail(err)
			return
		}
		n.log.Info("accepted by the leader", "leader", to.Name, "cluster", a.Cluster)
		n.join.accept()
	case request.Fresh != n.fresh(): // a founder may boot while its request waits, and is then taken for one that has lost its disk
	case errors.Is(err, peer.ErrRefused):
		n.fail(err)
	case to.Name == n.cfg.Name: // the others have not missed its last process yet
	case n.ctx.Err() == nil && n.join.failures.say():
		n.log.Warn("still trying to join", "leader", to.Name, "addr", to.Addr, "error", err)
	}
}

// recordJoin makes the leader's answer durable. A fresh node takes no raft traffic before that.
func (n *Node) recordJoin(a *joinAnswer) error {
	err := n.identity.update(func(v *identityFields) {
		v.Number = cmp.Or(a.Number, v.Number)
		if v.Joined.before(a.Joined) {
			v.Joined = a.Joined
		}
	})
	n.raft.joined.set(n.identity.get().Joined)
	return err
}

// meetForeign gives up if all nodes that can be found belong to another cluster.
func (n *Node) meetForeign(f *peer.ForeignCluster, own int) {
	if own == 0 && n.identity.get().Cluster != "" && time.Since(n.join.began) > foreignPatience {
		n.fail(fmt.Errorf("%w: point --join at its own cluster, or start with an empty --data-dir to join the other cluster", f))
		return
	}
	if n.join.say() {
		n.log.Error("found a node of another cluster", "error", f)
	}
}

// joinRequested decides on a node that asks to be accepted, and adds it to the cluster if it is
// new. Only an authenticated node gets here, and only the leader decides. Gossip adds and removes
// no node.
func (n *Node) joinRequested(ctx context.Context, from peer.Caller, r *joinRequest) (*joinAnswer, error) {
	l := n.lead.Load()
	if l == nil {
		return nil, ErrNotLeader
	}
	if err := l.wait(ctx); err != nil {
		return nil, err
	}
	if err := l.lockMembership(ctx); err != nil {
		return nil, err
	}
	defer l.unlockMembership()
	t := n.nodes.Load()
	m := t.named(from.Name)
	hasLostItsState := m != nil && r.Fresh && m.Boot > 0
	if hasLostItsState && l.replaces() {
		return nil, l.awaitPlace(m)
	}
	if err := joinable(t, m, from.Name, r); err != nil {
		return nil, fmt.Errorf("%w: %w", peer.ErrRefused, err)
	}
	if err := checkVersion(from.Name, r.Version, n.machine.Version()); err != nil {
		return nil, fmt.Errorf("%w: %w", peer.ErrRefused, err)
	}
	if r.Version < n.oldestPeer() {
		return nil, fmt.Errorf("%w: %w", peer.ErrRefused, rollingUpgradeError(from.Name))
	}
	if err := l.checkHistory(ctx, from.Name, r.Boots); err != nil {
		return nil, err
	}
	if m != nil {
		from.Number = m.Num // its connection may be older than its number
		if err := n.findRival(from); errors.As(err, new(twinError)) {
			return nil, fmt.Errorf("%w: %w", peer.ErrRefused, err)
		} else if err != nil {
			return nil, err
		}
	}
	if m == nil {
		l.boots.expect(lease.NodeNum(len(t.nodes)+1), time.Now())
	}
	if m == nil || m.Addr != r.Addr {
		n.log.Info("a node joins or has moved", "peer", from.Name, "addr", r.Addr)
		if err := l.admit(ctx, from.Name, r.Addr); err != nil {
			return nil, err
		}
	}
	if err := l.configure(from.Name, r.Addr); err != nil {
		return nil, err
	}
	t = n.nodes.Load()
	if m = t.named(from.Name); m == nil {
		return nil, ErrNotLeader // a later leader has removed it
	}
	n.adopt(from)
	l.boots.begin(m.Num, from.Run)
	a := &joinAnswer{Cluster: t.settings.ClusterID, Number: m.Num}
	if r.Fresh && t.reused(m) {
		if a.Joined = (logPosition{l.term, n.raft.transport.committedIn(l.term)}); a.Joined.Index == 0 {
			return nil, ErrNotLeader
		}
	}
	return a, nil
}

// joinable returns why a node cannot belong to the cluster, or nil.
func joinable(t *nodeTable, m *schema.Node, name string, r *joinRequest) error {
	switch {
	case r.Cluster != "" && r.Cluster != t.settings.ClusterID:
		return fmt.Errorf("the data directory of %q belongs to cluster %s, but it tried to join cluster %s: point --join at its own cluster, or start with an empty --data-dir", name, r.Cluster, t.settings.ClusterID)
	case m == nil && !r.Fresh && t.wasRemoved(name):
		return fmt.Errorf("node %q was removed from the cluster: to join again, start it with an empty --data-dir", name)
	case m != nil && !r.Fresh && t.reused(m) && r.Number < m.Num:
		return fmt.Errorf("node %q was removed from the cluster, and a new node has taken its name: to join again, start it with an empty --data-dir and another --node-id", name)
	case m == nil && !r.Fresh:
		return fmt.Errorf("node %q already has a cluster's data, but was never in this cluster: start it with an empty --data-dir", name)
	case m != nil && r.Fresh && m.Boot > 0:
		// What it has acknowledged as a voter is gone. An empty voter in its place could help to
		// elect a leader that lacks committed entries.
		return fmt.Errorf("node %q is in this cluster, but its data directory is empty. Bring the directory back, or remove the node with `bursar cluster remove` and start it again. With --replace-after on every node, the cluster replaces such a node automatically", name)
	}
	return nil
}

// configure gives the server in raft's configuration its address. It adds a new one without a vote;
// watchMembership promotes it when it has caught up.
func (l *leadership) configure(name, addr string) error {
	l.n.dir.set(name, addr)
	for _, s := range l.n.configuration().Servers {
		if string(s.ID) == name {
			return l.move(s, addr)
		}
	}
	if _, err := l.vacate(addr, true); err != nil {
		return err
	}
	return l.place(raft.Server{ID: raft.ServerID(name), Suffrage: raft.Nonvoter}, addr)
}

// move gives a server its address in raft's configuration. Raft refuses an address twice, and nodes that restart
// together may get each other's. Then the stale one stays until tend tries again. It does no harm, because the
// directory says where to dial.
func (l *leadership) move(s raft.Server, addr string) error {
	if string(s.Address) == addr {
		return nil
	}
	if free, err := l.vacate(addr, false); !free || err != nil {
		return err
	}
	return l.place(s, addr)
}

// vacate takes addr from a server that has it in raft's configuration and is known to be elsewhere. A new node also gets
// that of a dead one, whose machine it may have.
func (l *leadership) vacate(addr string, forNewNode bool) (free bool, err error) {
	for _, s := range l.n.configuration().Servers {
		if string(s.Address) != addr {
			continue
		}
		m := l.n.nodes.Load().named(string(s.ID))
		if m == nil {
			return false, nil
		}
		if isGone := forNewNode && m.Dead; m.Addr == addr && !isGone {
			return false, nil
		}
		return true, l.place(s, string(s.ID)+".invalid:1")
	}
	return true, nil
}

// place puts a server into raft's configuration, with the suffrage that it has.
func (l *leadership) place(s raft.Server, addr string) error {
	add := l.n.raft.AddNonvoter
	if s.Suffrage == raft.Voter {
		add = l.n.raft.AddVoter
	}
	return l.n.change(func() raft.IndexFuture { return add(s.ID, raft.ServerAddress(addr), 0, enqueueTimeout) })
}

// lockMembership allows one change of the membership at a time.
func (l *leadership) lockMembership(ctx context.Context) error {
	select {
	case l.joins <- struct{}{}:
		return nil
	case <-l.ctx.Done():
		return ErrNotLeader
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l *leadership) unlockMembership() { <-l.joins }
