package cluster

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/internal/pause"
)

// Raft sends a heartbeat after a random tenth to fifth of the heartbeat timeout, and each one wakes two
// processes. So a heartbeat waits for the tick on which nodes do their other periodic work.
//
// Invariant: no heartbeat waits beyond that fifth after the last one was sent, while a caller waits for
// proof of leadership, or after raft's role has changed.

// heartbeatPacer delays heartbeats until a tick. Its zero value delays none.
type heartbeatPacer struct {
	every time.Duration

	mu      sync.Mutex
	due     map[raft.ServerID]time.Time // the tick after the last heartbeat
	urgent  int                         // rounds of confirmation under way
	release chan struct{}               // closed to end the present waits; nil while there are none
}

func (p *heartbeatPacer) init(heartbeatTimeout time.Duration) {
	p.every, p.due = heartbeatTimeout/5, make(map[raft.ServerID]time.Time)
}

// isHeartbeat tells a heartbeat from other requests, as raft's transport does.
func isHeartbeat(req *raft.AppendEntriesRequest) bool {
	return req.PrevLogEntry == 0 && len(req.Entries) == 0 && req.LeaderCommitIndex == 0
}

// wait returns when a heartbeat to a follower is to be sent.
func (p *heartbeatPacer) wait(to raft.ServerID) {
	if p.every == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if left := time.Until(p.due[to]); left > 0 && p.urgent == 0 {
		if p.release == nil {
			p.release = make(chan struct{})
		}
		release := p.release
		p.mu.Unlock()
		select {
		case <-time.After(left):
		case <-release:
		}
		p.mu.Lock()
	}
	// Raft's next heartbeat comes after half of the interval at the earliest. If the next tick is sooner, it
	// goes at once, and the one after it is on a tick again.
	p.due[to] = time.Now().Add(pause.UntilTick(p.every))
}

// hurry sends the waiting heartbeats, and delays no others until done is called.
func (p *heartbeatPacer) hurry() (done func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.urgent++
	if p.release != nil {
		close(p.release)
		p.release = nil
	}
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.urgent--
	}
}
