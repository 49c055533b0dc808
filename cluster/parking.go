package cluster

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Raft sends each follower an empty AppendEntries after every CommitTimeout, beside its heartbeats. The
// timeout must be short, because raft also retries and catches up by it. So a pipeline parks a request
// that would tell the follower nothing, and with it the goroutine that replicates to that follower.
//
// Invariant: a request stays parked only while that goroutine has nothing else to do. It goes on when
//
//   - this node begins to append to its log, which comes before raft has entries to send or a follower to drop;
//   - raft's role changes, because a deposed leader's heartbeats end only with that goroutine;
//   - a heartbeat to the follower fails or is overdue: the pipeline may be broken, or has to stand in for it;
//   - maxParked has passed, so that a connection that was silently lost is noticed before a write needs it.
//
// To raft, a parked request is a delayed message.

const (
	maxParked = 2 * time.Second
	// heartbeatsOverdue parts of the heartbeat timeout without an answer make a heartbeat overdue. Raft sends
	// one after every fifth of it at the latest.
	heartbeatsOverdue = 3
)

// parking holds the parked requests of all pipelines. Its zero value parks nothing.
type parking struct {
	overdue time.Duration
	last    atomic.Uint64 // index of the last entry that the log has or is being given

	mu     sync.Mutex
	heard  map[raft.ServerID]time.Time // when a heartbeat was last answered
	parked map[raft.ServerID]*parkedRequest
}

// parkedRequest goes on when its timer fires.
type parkedRequest struct {
	timer *time.Timer
	until time.Time
}

func (p *parking) init(heartbeatTimeout time.Duration) {
	p.overdue = heartbeatTimeout / heartbeatsOverdue
	p.heard, p.parked = make(map[raft.ServerID]time.Time), make(map[raft.ServerID]*parkedRequest)
}

// park waits while there is nothing to send to a follower that has the log up to index. leads reports whether
// this node still leads the request's term.
func (p *parking) park(to raft.ServerID, index uint64, leads func() bool) {
	p.mu.Lock()
	left := p.overdue - time.Since(p.heard[to])
	if p.overdue == 0 || left <= 0 || index != p.last.Load() || !leads() || p.parked[to] != nil {
		p.mu.Unlock()
		return
	}
	r := &parkedRequest{timer: time.NewTimer(left), until: time.Now().Add(maxParked)}
	p.parked[to] = r
	p.mu.Unlock()

	<-r.timer.C

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.parked[to] == r {
		delete(p.parked, to)
	}
}

// heartbeat notes the outcome of a heartbeat.
func (p *parking) heartbeat(to raft.ServerID, answered bool) {
	if p.overdue == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	now, r := time.Now(), p.parked[to]
	if answered {
		p.heard[to] = now
	} else {
		delete(p.heard, to)
	}
	switch {
	case r == nil:
	case answered && now.Before(r.until):
		r.timer.Reset(p.overdue)
	default:
		p.releaseOne(to, r)
	}
}

// release lets every parked request go on.
func (p *parking) release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for to, r := range p.parked {
		p.releaseOne(to, r)
	}
}

// releaseOne lets one request go on. p.mu is held.
func (p *parking) releaseOne(to raft.ServerID, r *parkedRequest) {
	delete(p.parked, to)
	r.timer.Reset(0)
}

// roleObserver returns what releases parked requests and waiting heartbeats when raft's role changes. Raft
// calls the filter in the goroutine that has changed the role.
func (t *noticeTransport) roleObserver() *raft.Observer {
	return raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		if _, role := o.Data.(raft.RaftState); role {
			t.parking.release()
			t.pacer.hurry()()
		}
		return false
	})
}

// releasingLog is a log that releases the parked requests before it appends. They travel during the write.
type releasingLog struct {
	raft.LogStore
	parking *parking
}

// StoreLog implements raft.LogStore.
func (l releasingLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (l releasingLog) StoreLogs(entries []*raft.Log) error {
	if len(entries) > 0 {
		l.parking.last.Store(entries[len(entries)-1].Index)
		l.parking.release()
	}
	return l.LogStore.StoreLogs(entries)
}
