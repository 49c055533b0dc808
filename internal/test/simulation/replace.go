package simulation

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// In some seeds one node goes for good, while the other faults go on, and nobody helps the cluster. The rules:
//
//   - The cluster ends with as many voters as it began with, unless the node was removed.
//   - Only a lost disk loses events, and only those that no other node has acknowledged.
//   - Nothing stays in doubt; see finale.

// replaceFrom is the first seed whose scenario may have a departure or a crawling disk; see moreFrom.
const replaceFrom = 7_000_000_000

// departure is how a node goes.
type departure string

const (
	lostForSameName departure = "lost, same name"
	lostForNewName  departure = "lost, new name"
	cutOffAndBack   departure = "cut off, replaced, back"
	downAndBack     departure = "down, replaced, back"
	removedRunning  departure = "removed while it runs"
)

// crawlingDisk is a disk that is slow for long enough to cost its node the leadership.
const crawlingDisk fault = "crawling disk"

const (
	replaceAfter = 12 * time.Second
	// departureWait bounds each step of a departure, which other faults may hold up until the chaos ends.
	departureWait = 2 * time.Minute
)

func (c *Scenario) departs(d *dice) {
	if c.Crowd || c.Duration == longRun {
		return
	}
	if d.chance(15) {
		c.Faults, c.Duration = append(c.Faults, crawlingDisk), max(c.Duration, 10*time.Second)
	}
	if !d.chance(25) {
		return
	}
	c.Departure = pick(d, lostForSameName, lostForNewName, cutOffAndBack, downAndBack, removedRunning)
	c.Faults = slices.DeleteFunc(c.Faults, func(f fault) bool { return f == longPartition })
	c.Admin = slices.DeleteFunc(c.Admin, func(a adminAct) bool { return a == joinNode || a == removeNode })
	c.Duration, c.Pace, c.FaultEvery = 20*time.Second, max(c.Pace, 300*time.Millisecond), max(c.FaultEvery, 3*time.Second)
}

func (w *World) replaceAfter() time.Duration {
	if w.c.Departure == "" && w.c.Silence == "" {
		return 0
	}
	return replaceAfter
}

// depart has one node go.
func (w *World) depart() {
	d := newDice(w.seed, streamDeparture)
	time.Sleep(d.wait(500*time.Millisecond, 3*time.Second))
	h := pick(d, w.all()...)
	if l := w.leader(); l != nil && d.chance(40) {
		h = l.h
	}
	w.history.note("chaos", "%s: %s", h.name, w.c.Departure)
	w.begins()
	defer w.ends()
	w.mu.Lock()
	w.removed[h.name], w.departed = true, h.name
	w.mu.Unlock()
	voters := w.c.Nodes
	switch w.c.Departure {
	case lostForSameName, lostForNewName:
		w.loseDisk(h, d)
	case cutOffAndBack, downAndBack:
		w.replaceAndBringBack(h, d)
	case removedRunning:
		w.removeRunning(h, d)
		voters--
	}
	w.within(departureWait, fmt.Sprintf("the cluster has %d voters, without the node that has gone", voters), func() bool { return w.votersWithout(h.name) == voters })
	w.oracle.count(func(s *Stats) *int64 { return &s.Departures })
}

// powerOff ends whatever runs on a machine, also a process that another fault is just starting.
func (w *World) powerOff(h *host, reboot bool) {
	for range 2 {
		h.crash(h.running(), reboot, "it departs")
		time.Sleep(time.Millisecond)
	}
}

func (w *World) loseDisk(h *host, d *dice) {
	w.powerOff(h, true)
	h.mu.Lock()
	h.disk = newDisk()
	h.mu.Unlock()
	h.disksLost.Add(1)
	w.oracle.losesDisk(h.name)
	time.Sleep(d.wait(0, 3*time.Second))
	if w.c.Departure == lostForNewName {
		w.joinOne(d)
		return
	}
	w.mu.Lock()
	delete(w.removed, h.name)
	w.mu.Unlock()
	w.restart(h)
}

func (w *World) replaceAndBringBack(h *host, d *dice) {
	if w.c.Departure == downAndBack {
		w.powerOff(h, d.chance(50))
	}
	w.linksMu.Lock()
	w.links.pin(h.name, append(w.names(), fmt.Sprintf("n%d", w.c.Nodes+1)))
	w.linksMu.Unlock()
	time.Sleep(d.wait(0, 3*time.Second))
	w.joinOne(d)
	w.within(departureWait, h.name+" is replaced", func() bool { return w.votersWithout(h.name) > 0 })
	w.oracle.forgets(h.name)                            // it records no event on expiry any more
	time.Sleep(pick(d, 0, time.Second, 80*time.Second)) // the last: its leases have been freed
	w.linksMu.Lock()
	w.links.unpin()
	w.linksMu.Unlock()
	w.awaitHandOver(h)
}

// awaitHandOver starts a removed node again, as its supervisor would, until it has handed its outbox over.
func (w *World) awaitHandOver(h *host) {
	w.within(departureWait, h.name+" hands its events over and ends", func() bool {
		if h.running() != nil {
			return false
		}
		if h.handedOver.Load() {
			return true
		}
		if err := h.start(); err != nil {
			w.oracle.fail("%v", err)
		}
		return false
	})
	w.oracle.forgets(h.name)
}

func (w *World) removeRunning(h *host, d *dice) {
	w.within(departureWait, h.name+" is asked to leave", func() bool {
		if err := h.start(); err != nil { // another fault may have ended it
			w.oracle.fail("%v", err)
		}
		return w.remove(d, h.name)
	})
	w.awaitHandOver(h)
}

// votersWithout returns how many voters the leader has, or 0 while the first node of a name is a member.
func (w *World) votersWithout(name string) (voters int) {
	l := w.leader()
	if l == nil {
		return 0
	}
	removed := false
	l.machine.View(func(v *fsm.View) {
		removed = slices.ContainsFunc(v.Nodes(), func(n *schema.Node) bool { return n.Name == name && n.RemovedAt != 0 })
	})
	for _, n := range l.cluster.Status().Nodes {
		if n.Voter && removed {
			voters++
		}
	}
	return voters
}

// hasGone reports whether a node of a name has left the cluster, or is about to.
func (w *World) hasGone(name string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.removed[name] || w.departed == name
}

// handOver does what cmd/bursar does when a node learns that it was removed.
func (p *process) handOver() {
	p.leave()
	p.cancel()
	p.work.Wait()
	p.calls.Wait()
	if p.enforcer.Load() == nil {
		if err := p.openEnforcer(p.cluster.Number()); err != nil {
			p.h.w.history.note(p.h.name, "open the outbox: %v", err)
			return
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	events, err := p.enforcer.Load().HandOverOutbox(ctx, p.cluster.CallAnyMember)
	p.h.w.history.note(p.h.name, "handed over %d events: %v", events, err)
	if err == nil && !p.dead.Load() {
		p.h.handedOver.Store(true)
	}
}

// losesDisk notes that what only one node has acknowledged may be gone.
func (o *oracle) losesDisk(node string) {
	o.forgets(node)
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, e := range o.events {
		delete(e.keptBy, node)
		e.acked = e.acked && (e.quorum || len(e.keptBy) > 0)
	}
}
