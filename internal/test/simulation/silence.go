package simulation

import (
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm"
)

// In some seeds a node stays silent for about as long as its leases are kept, while callers go on. Nobody replaces it.
// Beside all other rules, its leases are freed after that wait and never sooner, and it returns as a member.

// The seeds from silenceFrom to silenceTo have a silence, and take its kinds in turn.
const (
	silenceFrom = 8_000_000_000
	silenceTo   = 9_000_000_000
)

// silence is how a node stays away.
type silence string

const (
	backJustBefore    silence = "cut off, back just before its leases are freed"
	backJustAfter     silence = "cut off, back just after"
	withDeposedLeader silence = "cut off together with the leader"
	downForLong       silence = "down, back just after"
)

var silences = []silence{backJustBefore, backJustAfter, withDeposedLeader, downForLong}

// freeingWait is how long a silent node keeps its leases, as docs/guarantees.md promises.
const freeingWait = 75 * time.Second

func (c *Scenario) fallsSilent(seed uint64) {
	c.Silence = silences[seed%uint64(len(silences))]
	c.Nodes = 3
	if c.Silence == withDeposedLeader {
		c.Nodes = 5
	}
	// Another election would begin the wait anew.
	c.Departure = ""
	c.Faults = nil
	c.Admin = slices.DeleteFunc(c.Admin, func(a adminAct) bool { return a == joinNode || a == removeNode })
	c.Crowd = false
	c.Clients = min(c.Clients, 4)
	c.Duration = freeingWait + 20*time.Second
	c.Pace = time.Second
}

// fallSilent takes a follower away, and brings it back.
func (w *World) fallSilent() {
	d := newDice(w.seed, streamDeparture)
	time.Sleep(d.wait(time.Second, 4*time.Second))
	if !w.within(departureWait, "there is a leader", func() bool { return w.leader() != nil }) {
		return
	}
	leader := w.leader().h
	followers := slices.DeleteFunc(slices.Clone(w.all()), func(h *host) bool { return h == leader })
	silent := []*host{pick(d, followers...)}
	if w.c.Silence == withDeposedLeader {
		silent = append(silent, leader)
	}
	w.history.note("chaos", "%s: %s", silent[0].name, w.c.Silence)
	w.begins()
	defer w.ends()
	began := time.Now()
	if w.c.Silence == downForLong {
		w.powerOff(silent[0], d.chance(50))
	}
	w.cutOff(silent)

	// A leader counts from the last heartbeat, but also waits for the time of the death, which is a second later.
	time.Sleep(time.Until(began.Add(freeingWait - time.Second)))
	for _, h := range silent {
		if w.wasFreed(h) {
			w.oracle.fail("FREED EARLY: %s has been silent for %v", h.name, time.Since(began))
		}
		w.oracle.forgets(h.name) // its events on expiry come too late to be set aside
	}
	if w.c.Silence != backJustBefore {
		w.within(15*time.Second, "the silent nodes' leases are freed", func() bool {
			return !slices.ContainsFunc(silent, func(h *host) bool { return !w.wasFreed(h) })
		})
	}
	w.linksMu.Lock()
	w.links.unpin()
	w.linksMu.Unlock()
	w.restart(silent[0])
	w.within(departureWait, "the silent nodes are back", w.allReady)
}

// cutOff parts some hosts from all others, until the links are unpinned.
func (w *World) cutOff(side []*host) {
	all := w.all()
	names := w.names()
	w.linksMu.Lock()
	defer w.linksMu.Unlock()
	for _, inside := range side {
		for _, outside := range all {
			if !slices.Contains(side, outside) {
				w.links.pinned = append(w.links.pinned, way{inside.name, outside.name}, way{outside.name, inside.name})
			}
		}
	}
	for _, x := range w.links.pinned {
		w.links.block(x)
	}
	w.links.look(names)
}

// wasFreed reports whether any replica shows that a host's leases have been freed.
func (w *World) wasFreed(h *host) (freed bool) {
	for _, p := range w.up() {
		p.machine.View(func(v *fsm.View) {
			for _, n := range v.Nodes() {
				if n.Name == h.name && len(n.Silences) > 0 {
					freed = true
				}
			}
		})
	}
	return freed
}
