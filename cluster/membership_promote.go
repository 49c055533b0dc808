package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/internal/pause"
)

// catchUpWithin is how soon a node without a vote must have applied what is committed now, to count
// as caught up.
const catchUpWithin = time.Second

// watchMembership brings raft's configuration in line with the replicated membership, step by step.
// So a new leader finishes what the last one has begun. Removed nodes leave the configuration, and
// nodes that have caught up with the log and the sealed history get a vote.
func (l *leadership) watchMembership() {
	for {
		select {
		case <-pause.Tick(leaderTick):
		case <-l.ctx.Done():
			return
		}
		for _, s := range l.n.configuration().Servers {
			l.tend(s)
		}
		l.replaceLost()
	}
}

// tend takes one step for one server, if one is due.
func (l *leadership) tend(s raft.Server) {
	name := string(s.ID)
	t := l.n.nodes.Load()
	m := t.named(name)
	switch {
	case t.wasRemoved(name) && name != l.n.cfg.Name:
		if l.lockMembership(l.ctx) != nil {
			return
		}
		defer l.unlockMembership()
		if !l.n.nodes.Load().wasRemoved(name) {
			return
		}
		err := l.n.change(func() raft.IndexFuture { return l.n.raft.RemoveServer(s.ID, 0, enqueueTimeout) })
		l.n.log.Info("a removed node left the configuration", "peer", name, "error", err)
	case m != nil && m.Removing:
		l.removeIfStopped(m)
	case m != nil && s.Suffrage == raft.Nonvoter && l.isFitToVote(name) && !l.mayHaveToReplace(m) && l.knownToVoters(name):
		if l.lockMembership(l.ctx) != nil {
			return
		}
		defer l.unlockMembership()
		if m := l.n.nodes.Load().named(name); m == nil || m.Removing {
			return
		}
		err := l.place(raft.Server{ID: s.ID, Suffrage: raft.Voter}, string(s.Address))
		l.n.log.Info("a node caught up and became a voter", "peer", name, "error", err)
	case m != nil && !m.Dead && m.Addr != string(s.Address):
		if l.lockMembership(l.ctx) != nil {
			return
		}
		defer l.unlockMembership()
		servers := l.n.configuration().Servers
		if m := l.n.nodes.Load().named(name); m != nil && slices.Contains(servers, s) {
			_ = l.move(s, m.Addr) // the next tick repeats it
		}
	}
}

// isFitToVote reports whether a node has the log, the sealed history and a right clock.
func (l *leadership) isFitToVote(name string) bool {
	return l.caughtUp(name) && l.n.clockAgrees(l.ctx, name) && l.hasHistory(name)
}

// caughtUp reports whether the node applies what is committed now within catchUpWithin.
func (l *leadership) caughtUp(name string) bool {
	ctx, cancel := context.WithTimeout(l.ctx, catchUpWithin)
	defer cancel()
	index := l.n.raft.CommitIndex()
	var a indexAnswer
	err := l.n.rpc.Call(ctx, l.n.target(name), methodWaitApplied, indexRequest{index}, &a)
	return err == nil && a.Index >= index
}
