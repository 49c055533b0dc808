package cluster

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

// leadership is this node's work during one term as leader. It has nothing that the next leader
// would miss: that one learns who is alive, and everything else is in the log.
type leadership struct {
	n        *Node
	term     uint64
	ctx      context.Context // ends with the term
	cancel   context.CancelFunc
	ready    chan struct{} // closed when the term's first entries are applied here
	boots    *boots
	ledUntil int64 // see lastLed
	batch    *batcher
	verifier *verifier
	rates    *rates
	guesses  guesses
	joins    chan struct{} // capacity 1: one membership change at a time

	sealing   atomic.Pointer[sealingFailures] // nil before the first round
	voteWaits repeated                        // that a node waits for its vote; see knownToVoters
	history   historyWait                     // see hasHistory
	replacing replacing
}

const (
	// leaderTick is how often a leader looks at boots and membership.
	leaderTick = 100 * time.Millisecond
	// leaderRetry is the pause after a failed step of taking over.
	leaderRetry = 50 * time.Millisecond
	// stuckTransfer is how long raft may refuse a new leader's entries for a transfer of an earlier
	// term. One that can still end waits for a request (5 s) or a pause between tries (10 s).
	stuckTransfer = 30 * time.Second
)

// watchLeadership follows raft's notifications, which come in order, until the node stops.
func (n *Node) watchLeadership() {
	var l *leadership
	end := func() {
		if l != nil {
			n.lead.Store(nil)
			l.end()
			l = nil
		}
	}
	defer end()
	for {
		select {
		case <-n.ctx.Done():
			return
		case leads := <-n.raft.notify:
			end()
			if leads {
				l = n.beginTerm()
				n.lead.Store(l)
				n.log.Info("this node leads", "term", l.term)
			}
		}
	}
}

func (n *Node) beginTerm() *leadership {
	l := &leadership{
		n: n, term: n.raft.CurrentTerm(),
		ready: make(chan struct{}), joins: make(chan struct{}, 1),
		boots: newBoots(time.Now()),
	}
	l.rates = newRates(l.term, time.Now())
	l.ctx, l.cancel = context.WithCancel(n.ctx)
	l.batch = newBatcher(l.ctx, l.commitParts)
	l.verifier = newVerifier(l.confirm, func() bool { return n.raft.CurrentTerm() == l.term })
	n.wg.Go(l.run)
	n.wg.Go(l.watchOwnClock)
	return l
}

// end releases every caller that waits for the term's leader.
func (l *leadership) end() {
	l.cancel()
	l.batch.close()
	l.n.log.Info("this node is no longer the leader", "term", l.term)
}

// wait waits until the leader may serve.
func (l *leadership) wait(ctx context.Context) error {
	select {
	case <-l.ready:
		if l.ctx.Err() != nil {
			return ErrNotLeader
		}
		return nil
	case <-l.ctx.Done():
		return ErrNotLeader
	case <-ctx.Done():
		return ctx.Err()
	}
}

// run takes over and then looks after the cluster until the term ends.
func (l *leadership) run() {
	l.ledUntil = l.n.lastLed()
	for _, step := range []func() error{l.firstEntry, l.initialize, l.admitConfigured, l.upgradeAtOnce} {
		if !l.insist(step) {
			return
		}
	}
	close(l.ready)
	l.n.wg.Go(l.watchBoots)
	l.n.wg.Go(l.watchMembership)
	l.n.wg.Go(l.watchOwnDisk)
	l.n.wg.Go(l.watchChecksums)
	l.n.wg.Go(l.watchVersion)
	for !l.n.serves() {
		if !pause.For(l.ctx, versionPoll) {
			return
		}
	}
	l.n.wg.Go(l.watchDoubt)
	l.n.wg.Go(l.watchSilences)
	l.n.wg.Go(l.watchSealing)
	l.n.wg.Go(l.watchRollCalls)
	l.n.wg.Go(l.watchRecalls)
	l.n.wg.Go(l.watchPurges)
	for _, duty := range l.n.cfg.Duties {
		l.n.wg.Go(func() { duty(l.ctx, l.proposeDuty) })
	}
}

// insist repeats a step of taking over until it succeeds. It returns false if the term or the node
// ends first.
func (l *leadership) insist(step func() error) bool {
	var refused time.Duration // counted in pauses, so that a pause of the process is one at most
	for {
		err := step()
		if err == nil {
			return true
		}
		if l.ctx.Err() != nil || errors.Is(err, ErrStopped) {
			return false
		}
		if errors.Is(err, raft.ErrLeadershipTransferInProgress) {
			refused += leaderRetry
		}
		if refused > stuckTransfer {
			// Its heartbeats would keep the others from electing a leader that can write.
			l.n.fail(errors.New("raft is stuck in an earlier transfer of leadership and refuses every write: start the node again"))
			return false
		}
		if !l.n.closing.Load() && !errors.Is(err, ErrClockWrong) { // both hand leadership on at once
			l.n.log.Warn("still taking over as leader", "error", err)
		}
		select {
		case <-time.After(leaderRetry):
		case <-l.ctx.Done():
			return false
		}
	}
}

// firstEntry commits an entry of this term. "A leader must have the latest information on which
// entries are committed": only an entry of its own term gives it that (Raft thesis, 6.4). raft's
// own no-op does not reach the state machine, so nobody could wait for its index. An empty command
// does.
func (l *leadership) firstEntry() error {
	_, _, err := l.n.apply(l.ctx, nil)
	// A node that has just restarted knows the time of the earlier entries only now.
	l.n.machine.View(func(v *fsm.View) { l.ledUntil = max(l.ledUntil, v.Now()) })
	return err
}

// proposeDuty commits a command of one of the leader's duties, as the node itself.
func (l *leadership) proposeDuty(ctx context.Context, body fsm.Body) error {
	_, err := l.commit(ctx, &fsm.Command{ID: newCommandID(), Actor: l.n.actor(), Body: body})
	return err
}

// initialize makes the cluster's settings if there are none.
func (l *leadership) initialize() error {
	if l.n.nodes.Load().configured {
		return nil
	}
	id, err := newClusterID()
	if err != nil {
		return err
	}
	init := fsm.Init{ClusterID: id, Shares: schema.DefaultShares, MaxStalenessMS: schema.DefaultMaxStaleness.Milliseconds()}
	// A founder that does not answer now has met this node before, so its program is not too old.
	init.Version = max(l.n.commonVersion(l.ctx, l.n.members(), true), l.n.oldestPeer())
	_, err = l.commit(l.ctx, &fsm.Command{ID: newCommandID(), Actor: l.n.actor(), Body: init})
	return err
}

// admitConfigured adds every server in raft's configuration to the cluster, and notes the leader's present
// address. The others tell theirs when they join.
func (l *leadership) admitConfigured() error {
	for _, s := range l.n.configuration().Servers {
		name, addr := string(s.ID), string(s.Address)
		self := name == l.n.cfg.Name
		if self {
			addr = l.n.port.Advertise
			if err := l.move(s, addr); err != nil {
				return err
			}
		}
		t := l.n.nodes.Load()
		if m := t.named(name); t.wasRemoved(name) || m != nil && (!self || m.Addr == addr) {
			continue
		}
		if err := l.admit(l.ctx, name, addr); err != nil {
			return err
		}
	}
	return nil
}

func (l *leadership) admit(ctx context.Context, name, addr string) error {
	_, err := l.commit(ctx, &fsm.Command{ID: newCommandID(), Actor: l.n.actor(), Body: fsm.AdmitNode{Name: name, Addr: addr}})
	return err
}

// actor is the actor of commands that the cluster itself proposes.
func (n *Node) actor() schema.Actor {
	return schema.Actor{Type: "node", ID: n.cfg.Name, Name: n.cfg.Name}
}

func newCommandID() string { return ulid.Make().String() }
