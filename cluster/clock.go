package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/pause"
	"github.com/bursar-dev/bursar/internal/syncmap"
)

// The hazard: the log's time is the highest that any leader has stamped, and a node finds the present
// period by its own clock. One wrong clock would move the first for good, and spend the wrong budgets.
//
// Invariant: a node stamps an entry only if a majority of the nodes has answered it, and if at that
// moment more of the known clocks are within fsm.ClockSlack of its own, which counts, than are not.
//
//   - A reading of another clock goes on by this machine's monotonic clock. So a step of the own clock
//     shows in the very stamp that it would spoil, and a node that has died still breaks a tie.
//   - Two nodes that disagree and know no third clock both stop: neither can tell which is right.
//   - An older program answers without its clock. It counts as an answer, and for neither side.
//   - A node alone has only the log to go by: see TimeAhead.

const (
	clockEvery = time.Second            // how often the other clocks are read
	clockSoon  = 100 * time.Millisecond // the same, while this node's clock is in doubt
	clockDrift = 10_000                 // two clocks drift apart by at most one part in so many
)

// Errors of CheckClock.
var (
	ErrClockUnknown = errors.New("this node has not compared its clock with a majority of the nodes yet")
	ErrClockWrong   = errors.New("this node's clock disagrees with the other nodes")
)

// reading is what another node has last said about its clock.
type reading struct {
	wall  int64         // Unix milliseconds; 0: its program does not tell
	at    time.Time     // halfway between question and answer
	error time.Duration // half of the round trip
	wrong bool          // it takes its own clock for wrong
	write time.Duration // of its disk; see disk_speed.go

	trips [4]time.Duration // the latest round trips, the newest first
}

// roundTrip returns the distance to the node. It is the least of the latest trips, because a busy node answers late.
// It is 0 for a node that has stopped answering, whose last slow answers must not lengthen every timeout.
func (r reading) roundTrip() time.Duration {
	if time.Since(r.at) > 10*clockEvery {
		return 0
	}
	return slices.Min(r.trips[:])
}

// offset returns how far wall, the own clock at now, is ahead of the other, and whether that is certainly too far.
func (r reading) offset(now time.Time, wall int64) (offset time.Duration, far bool) {
	const most = int64(200 * 365 * 24 * time.Hour / time.Millisecond) // a Duration holds it
	age := now.Sub(r.at)
	offset = time.Duration(min(max(wall-r.wall-age.Milliseconds(), -most), most)) * time.Millisecond
	return offset, offset.Abs() > fsm.ClockSlack+r.error+age/clockDrift
}

// clocks has the latest reading of each other node, by name.
type clocks struct{ m syncmap.Map }

func (c *clocks) of(name string) (reading, bool) {
	known, _ := syncmap.Of(&c.m).Load(name)
	r, ok := known.(reading)
	return r, ok
}

// heard takes in the answer to a question that was sent at sent.
func (c *clocks) heard(i *introduction, sent time.Time) {
	trip := time.Since(sent)
	r := reading{wall: i.Wall, at: sent.Add(trip / 2), error: trip / 2, wrong: i.WrongClock, write: i.Write, trips: [...]time.Duration{trip, trip, trip, trip}}
	if before, ok := c.of(i.Name); ok {
		copy(r.trips[1:], before.trips[:])
	}
	syncmap.Of(&c.m).Store(i.Name, r)
}

// judge returns why the own clock, which shows wall at now, cannot be trusted among the other nodes, or
// nil. quorum is how many nodes must have answered, this one included.
func (c *clocks) judge(others []string, quorum int, now time.Time, wall int64) error {
	answered, agree := 1, 1
	var disagree []string
	for _, name := range others {
		r, ok := c.of(name)
		if !ok {
			continue
		}
		if answered++; r.wall == 0 {
			continue
		}
		switch offset, far := r.offset(now, wall); {
		case !far:
			agree++
		case offset > 0:
			disagree = append(disagree, fmt.Sprintf("%v ahead of %s", offset.Round(time.Second), name))
		default:
			disagree = append(disagree, fmt.Sprintf("%v behind %s", -offset.Round(time.Second), name))
		}
	}
	switch {
	case len(disagree) >= agree:
		return fmt.Errorf("%w: it is %s, and the limit is %v; synchronize the clocks with NTP", ErrClockWrong, strings.Join(disagree, " and "), fsm.ClockSlack)
	case answered < quorum:
		return ErrClockUnknown
	}
	return nil
}

// others returns the names of the other voters, and how many nodes must have answered, this one
// included. The clock of a node that is joining does not count: it could stop a cluster of one.
func (n *Node) others() (names []string, quorum int) {
	voters := 0
	for _, s := range n.configuration().Servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		if voters++; string(s.ID) != n.cfg.Name {
			names = append(names, string(s.ID))
		}
	}
	if len(names) == voters { // this node has no vote, so its own answer is none of theirs
		return names, voters/2 + 2
	}
	return names, voters/2 + 1
}

// CheckClock returns nil if this machine's clock, read at now, agrees with the other nodes. Otherwise
// the error matches ErrClockWrong or ErrClockUnknown, and the node must not decide by it.
func (n *Node) CheckClock(now time.Time) error {
	others, quorum := n.others()
	return n.clocks.judge(others, quorum, now, n.cfg.Wall(now))
}

// TimeAhead returns how far the log's time is ahead of this machine's clock, or 0. If that is more than
// fsm.ClockSlack, new limits miss the budgets that this node would spend, until fsm.ResetTime.
func (n *Node) TimeAhead() time.Duration {
	var logged int64
	n.machine.View(func(v *fsm.View) { logged = v.Now() })
	return max(0, time.UnixMilli(logged).Sub(time.UnixMilli(n.cfg.Wall(time.Now()))))
}

// stamp returns the time of an entry. After an error, which matches ErrNotLeader, none may be proposed.
func (n *Node) stamp(ctx context.Context) (int64, error) {
	now := time.Now()
	err := n.CheckClock(now)
	if errors.Is(err, ErrClockUnknown) { // it was elected, so a majority is there
		n.readClocks(ctx)
		now = time.Now()
		err = n.CheckClock(now)
	}
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrNotLeader, err)
	}
	return n.cfg.Wall(now), nil
}

// readClocks asks every other node for its clock.
func (n *Node) readClocks(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	others, _ := n.others()
	var wg sync.WaitGroup
	for _, name := range others {
		wg.Go(func() { _, _ = n.probe(ctx, n.target(name)) }) // the last reading stays
	}
	wg.Wait()
	var farthest time.Duration
	for _, name := range others {
		r, _ := n.clocks.of(name)
		farthest = max(farthest, r.roundTrip())
	}
	n.farthest.Store(int64(farthest.Truncate(time.Millisecond)))
}

// RoundTrip implements enforcer.Peers. The readings of the other voters' clocks measure it.
func (n *Node) RoundTrip() time.Duration { return time.Duration(n.farthest.Load()) }

// watchClocks keeps the readings fresh until the node stops.
func (n *Node) watchClocks() {
	for {
		n.readClocks(n.ctx)
		n.followDisks()
		every := clockEvery
		if errors.Is(n.CheckClock(time.Now()), ErrClockUnknown) {
			every = clockSoon
		}
		select {
		case <-pause.Tick(every):
		case <-n.ctx.Done():
			return
		}
	}
}

// clockIsWrong reports whether another node has said that its clock is wrong.
func (n *Node) clockIsWrong(name string) bool {
	r, _ := n.clocks.of(name)
	return r.wrong
}

// clockAgrees asks a node for its clock, and reports whether that is near this node's, or not told.
func (n *Node) clockAgrees(ctx context.Context, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if _, err := n.probe(ctx, n.target(name)); err != nil {
		return false
	}
	now := time.Now()
	return n.clocks.judge([]string{name}, 1, now, n.cfg.Wall(now)) == nil
}

// watchOwnClock hands leadership on while this node's clock is wrong. The node may still win an election:
// its log may be the longest, and nobody else could lead before having that.
func (l *leadership) watchOwnClock() {
	for {
		select {
		case <-pause.Tick(leaderTick):
		case <-l.ctx.Done():
			return
		}
		if why := l.n.CheckClock(time.Now()); errors.Is(why, ErrClockWrong) {
			l.n.readClocks(l.ctx)
			if errors.Is(l.n.CheckClock(time.Now()), ErrClockWrong) && l.handOver(l.ctx, "") == nil {
				l.n.log.Warn("leadership is handed over", "reason", why)
			}
		}
	}
}
