package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/cluster/peer"
	"github.com/bursar-dev/bursar/fsm"
)

// The hazard: a copy of a node's disk has its name, its certificate and its log. Taken for that node, it draws the others'
// requests away, votes a second time, and voids the node's boot.
//
// Invariant 1: a node deals with one process of each name. It takes a new one only if no other answers at the address that
// the membership records, or at the one that it dials. So the membership's word counts until it fails.
//
// Invariant 2: the leader commits entries only for the process that it has accepted (boots.accepts).
//
// Invariant 3: a process ends when its own log has a later boot of its node, or the leader refuses it. Another node's word only
// makes it ask the leader, because that node may come from a cluster of copies.
//
// A process that is cut off cannot be told from one that has ended. A copy that starts meanwhile counts as a move.

// rivalSilence is how long a process that cannot be dialed must not have called, before another is taken for it.
const rivalSilence = 2 * clockEvery

// twinError says that another process runs under a caller's name.
type twinError struct{ name, addr string }

func (e twinError) Error() string {
	return fmt.Sprintf("another node runs as %q at %s: stop one of them. A new node needs its own --node-id and an empty --data-dir, never a copy of another node's directory", e.name, e.addr)
}

// recognize returns nil if a caller is the process of its name, or has just become that. Otherwise the error matches
// peer.ErrRejoin, or ErrStopped: a node that stops judges nobody.
func (n *Node) recognize(ctx context.Context, from peer.Caller) error {
	var doubt error
	select {
	case doubt = <-n.examine(from):
	case <-ctx.Done():
		doubt = errors.New("no time was left to look for it") // not ctx's error, which would mean an unknown outcome
	}
	switch {
	case n.ctx.Err() != nil:
		return ErrStopped
	case doubt != nil:
		return fmt.Errorf("%w (%w)", peer.ErrRejoin, doubt)
	}
	return nil
}

// recognized is examine's answer for a known process.
var recognized = func() chan error {
	c := make(chan error)
	close(c)
	return c
}()

// examine begins to decide whether a caller is the process of its name. The decision does not depend on anybody waiting for it.
func (n *Node) examine(from peer.Caller) <-chan error {
	isReplaced := n.checkCurrent(from.Name, from.Number) != nil // it may hand its outbox over, and gets no address
	if n.dir.heard(from) || isReplaced {
		return recognized
	}
	decided := make(chan error, 1)
	go func() {
		_, err, _ := n.examining.Do(from.Name+" "+from.Run, func() (any, error) {
			err := n.findRival(from)
			if err == nil {
				n.adopt(from)
			}
			return nil, err
		})
		decided <- err
	}()
	return decided
}

// adopt makes a caller the process of its name.
func (n *Node) adopt(from peer.Caller) {
	if from.Name == n.cfg.Name {
		return
	}
	n.dir.setProcess(from)
	n.port.DropOthers(from.Name, from.Run)
}

// findRival returns a twinError if another process answers under a caller's name, and another error if one may still run.
func (n *Node) findRival(from peer.Caller) error {
	if from.Name == n.cfg.Name {
		if from.Run == n.run {
			return nil
		}
		return twinError{from.Name, n.port.Advertise}
	}
	var addrs []string
	if m := n.nodes.Load().named(from.Name); m != nil {
		addrs = append(addrs, m.Addr)
	}
	if addr := n.dir.addr(from.Name); addr != "" {
		addrs = append(addrs, addr)
	}
	isSilent := false
	for _, addr := range slices.Compact(addrs) {
		there, err := n.whoAnswers(peer.Target{Name: from.Name, Addr: addr})
		switch {
		case err != nil:
			isSilent = isSilent || errors.Is(err, context.DeadlineExceeded)
		case there.Run == from.Run:
			return nil
		case there.Number >= from.Number: // a lower number is a removed node's, whose name the caller has taken
			return twinError{from.Name, addr}
		}
	}
	if isSilent && n.dir.otherCalledWithin(from, rivalSilence) {
		return fmt.Errorf("another process has called as %q within the last %v", from.Name, rivalSilence)
	}
	return n.ctx.Err()
}

// whoAnswers dials an address anew. Its error matches context.DeadlineExceeded if nothing has come back.
func (n *Node) whoAnswers(at peer.Target) (peer.Welcome, error) {
	deadline := time.Now().Add(probeTimeout)
	ctx, cancel := context.WithDeadline(n.ctx, deadline)
	defer cancel()
	conn, there, err := n.port.Dial(ctx, peer.ForRPC, at)
	if err == nil {
		_ = conn.Close() // the welcome was all that it was for
	} else if !time.Now().Before(deadline) {
		err = context.DeadlineExceeded
	}
	return there, err
}

// yieldsTo decides between this process and another with its name. One that belongs to the cluster stays, then one at the
// recorded address, and then the one that started first.
func (n *Node) yieldsTo(twin *introduction) bool {
	if fresh := n.fresh(); fresh != twin.Fresh {
		return fresh
	}
	recorded := n.recordedAddr()
	if isHere, isThere := n.port.Advertise == recorded, twin.Addr == recorded; isHere != isThere {
		return isThere
	}
	return twin.Run < n.run
}

// recordedAddr returns this node's address as its replica has it, or "".
func (n *Node) recordedAddr() string {
	if m := n.nodes.Load().named(n.cfg.Name); m != nil {
		return m.Addr
	}
	return ""
}

// noteBoot remembers this process's boot, once a command that it has proposed for it is applied.
func (n *Node) noteBoot(c fsm.BootNode) {
	if m := n.nodes.Load().node(c.Node); m != nil && m.Name == n.cfg.Name && m.Boot <= c.Boot {
		n.boot.Store(c.Boot)
	}
}

// isLaterBoot reports whether a boot of this node came after that of this process.
func (n *Node) isLaterBoot(boot uint64) bool {
	own := n.boot.Load()
	return own != 0 && boot > own
}

// checkBoot ends the process if its node has a later boot.
func (n *Node) checkBoot(latest uint64) {
	if n.isLaterBoot(latest) {
		n.fail(fmt.Errorf("another node runs as %q, or did so earlier, and the cluster has accepted it in place of this one (boot %d after %d). "+
			"Stop the node that runs from a copy of the data directory, and start the original again. `bursar cluster status` shows the accepted node's address", n.cfg.Name, latest, n.boot.Load()))
	}
}

// boots returns the latest boot of each node, by number.
func (t *nodeTable) boots() (all []uint64) {
	for i := range t.nodes {
		all = append(all, t.nodes[i].Boot)
	}
	return all
}

// checkHistory refuses a node whose log has boots that the leader's lacks. Copies that have formed a cluster of their own have
// other entries under the same terms and indexes, which raft cannot tell.
func (l *leadership) checkHistory(ctx context.Context, name string, theirs []uint64) error {
	isAhead := func() bool {
		ours := readNodes(l.n.machine).boots()
		for i, boot := range theirs {
			if i >= len(ours) || boot > ours[i] {
				return true
			}
		}
		return false
	}
	if !isAhead() {
		return nil
	}
	index, err := l.readIndex(ctx) // this leader may be deposed, or not have applied them yet
	if err == nil {
		err = l.n.machine.WaitApplied(ctx, index)
	}
	if err != nil || !isAhead() {
		return err
	}
	return fmt.Errorf("%w: the data directory of %q has been used in a copy of this cluster, so its log no longer matches. Start the node from its original directory, or with an empty --data-dir", peer.ErrRefused, name)
}
