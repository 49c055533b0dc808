package simulation

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// neighboursFrom is the first seed whose scenario may have neighbours; see moreFrom.
const neighboursFrom = 1 << 51

// neighbour is something beside the cluster, or something planned, that must stop no node.
type neighbour string

const (
	copiedDisks  neighbour = "copied disks"
	newAddresses neighbour = "new addresses"
	olderDisk    neighbour = "older disk"
	slowLink     neighbour = "slow link"
	plannedStops neighbour = "planned stops"
)

// servesWait is how soon every node decides and records again after a neighbour.
const servesWait = 15 * time.Second

// meets gives half of the scenarios neighbours in place of faults. A copy beside a partition is a move, which may lose what
// only the original knew.
func (c *Scenario) meets(d *dice) {
	if !d.chance(50) || c.Crowd || c.Duration == longRun {
		return
	}
	c.Faults, c.Admin, c.Departure, c.Duration = nil, nil, "", d.wait(3*time.Second, 8*time.Second)
	for range d.between(1, 3) {
		c.Neighbours = append(c.Neighbours, pick(d, copiedDisks, copiedDisks, newAddresses, olderDisk, slowLink, plannedStops))
	}
}

// meetNeighbours lets one neighbour after the other come and go. Callers are the judge.
func (w *World) meetNeighbours() {
	d := newDice(w.seed, streamNeighbour)
	w.begins()
	defer w.ends()
	images := w.takeImages(nil)
	w.welcomeGuest(d)
	for _, n := range w.c.Neighbours {
		time.Sleep(d.wait(0, time.Second))
		w.history.note("chaos", "neighbour: %s", n)
		w.oracle.count(func(s *Stats) *int64 { return &s.Neighbours })
		switch images = w.takeImages(images); n {
		case copiedDisks:
			w.startCopies(d, images)
		case newAddresses:
			w.moveNodes(d)
		case olderDisk:
			w.returnWithOlderDisk(d)
		case slowLink:
			w.catchUpSlowly(d)
		case plannedStops:
			w.restartInTurn(d)
		}
		if w.oracle.hasFailed() || !w.everyNodeServes(string(n)) {
			return
		}
	}
}

// image is a node's disk at some moment, and where the nodes ran then.
type image struct {
	disk  *disk
	addrs []string
}

// takeImages adds an image of each node's disk, as it is now.
func (w *World) takeImages(images map[string][]image) map[string][]image {
	if images == nil {
		images = map[string][]image{}
	}
	for _, p := range w.up() {
		images[p.h.name] = append(images[p.h.name], image{p.disk.crash(false, 0, w.seed), w.addrs()})
	}
	return images
}

func (w *World) addrs() (all []string) {
	for _, h := range w.all() {
		all = append(all, h.addr())
	}
	return all
}

// members returns what the log says of each node's process.
func (w *World) members() (all []string) {
	ctx, cancel := context.WithTimeout(context.Background(), servesWait)
	defer cancel()
	p := w.up()[0]
	if _, err := p.cluster.Barrier(ctx); err != nil {
		return []string{err.Error()}
	}
	for _, m := range p.cluster.Status().Nodes {
		all = append(all, fmt.Sprint(m.Name, " at ", m.Addr, ", boot ", m.Boot))
	}
	return all
}

// startCopies runs copies of some disks, of any age, beside the originals.
func (w *World) startCopies(d *dice, images map[string][]image) {
	before, originals := w.members(), w.all()
	if d.chance(60) {
		originals = []*host{pick(d, originals...)}
	}
	keepAddresses, joinEachOther := d.chance(20), d.chance(50)
	var copies []*host
	var among []string
	findsCluster := map[*host]bool{} // one that knows only addresses which the cluster has left cannot learn that it is a copy
	for _, o := range originals {
		c := &host{w: w, name: o.name, machine: "copy-" + o.name, kernel: 1, isCopy: true}
		from := pick(d, images[o.name]...)
		c.disk = from.disk.crash(false, 0, w.seed)
		c.setAddr(c.machine + ":7000")
		if keepAddresses { // its settings name the original's address
			c.advertise = o.addr()
		}
		isInUse := func(addr string) bool { return addr != c.advertise && slices.Contains(w.addrs(), addr) }
		findsCluster[c] = !joinEachOther || slices.ContainsFunc(from.addrs, isInUse)
		copies, among = append(copies, c), append(among, c.addr())
	}
	for _, c := range copies {
		if joinEachOther {
			c.join = among
		}
		w.restart(c)
		time.Sleep(d.wait(0, 100*time.Millisecond))
	}
	lasts := pick(d, d.wait(0, time.Second), 6*time.Second)
	time.Sleep(lasts / 2)
	if d.chance(40) {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		w.history.note("chaos", "transfer of leadership: %v", w.anyone(d).cluster.TransferLeadership(ctx, ""))
		cancel()
	}
	time.Sleep(lasts / 2)
	for _, c := range copies {
		if c.running() != nil && lasts > time.Second && findsCluster[c] {
			w.oracle.fail("the copy of %s still runs after %v", c.name, lasts)
		}
		c.crash(c.running(), false, "the neighbour goes")
	}
	if after := w.members(); !slices.Equal(before, after) {
		w.oracle.fail("A COPY HAS CHANGED THE CLUSTER: from %q to %q", before, after)
	}
}

// moveNodes restarts one node or all at new addresses, or all at each other's.
func (w *World) moveNodes(d *dice) {
	moving, exchange := w.all(), false
	if d.chance(40) {
		moving = []*host{pick(d, moving...)}
	} else {
		exchange = d.chance(50)
	}
	var addrs []string
	for _, h := range moving {
		addrs = append(addrs, h.addr())
		if len(moving) == 1 && d.chance(50) {
			h.stop(h.running(), 5*time.Second)
		}
		h.crash(h.running(), false, "it moves")
	}
	for i, h := range moving {
		if exchange {
			h.setAddr(addrs[(i+1)%len(addrs)])
		} else {
			h.setAddr(fmt.Sprintf("%s-%d:7000", h.name, d.upTo(1<<30)))
		}
	}
	for _, h := range moving {
		time.Sleep(d.wait(0, 500*time.Millisecond))
		w.restart(h)
	}
}

// returnWithOlderDisk sets a stopped node's disk back by some boots, in which no caller has used it.
func (w *World) returnWithOlderDisk(d *dice) {
	<-w.stop // an image has only the events and reservations of its time
	w.calls.Wait()
	time.Sleep(time.Second)
	h := pick(d, w.all()...)
	h.stop(h.running(), 5*time.Second)
	image := h.disk.crash(false, 0, w.seed)
	for range d.between(1, 3) {
		w.restart(h)
		w.within(servesWait, h.name+" is back", w.allReady)
		h.stop(h.running(), 5*time.Second)
	}
	before := w.members()
	h.mu.Lock()
	h.disk = image
	h.mu.Unlock()
	w.restart(h)
	if w.everyNodeServes("an older disk") && slices.Equal(before, w.members()) {
		w.oracle.fail("%s has taken the boot of an earlier process: %q", h.name, before)
	}
}

// catchUpSlowly has a node miss more of the log than its link carries in raft's timeout.
func (w *World) catchUpSlowly(d *dice) {
	const entryBytes = 200 << 10
	h, entries := pick(d, w.all()...), d.between(3, 12)
	rate := entries * entryBytes / d.between(7, 14)
	h.stop(h.running(), 5*time.Second)
	ballast := fsm.PutEntities{Account: guestAccount}
	for i := range 1000 {
		ballast.Items = append(ballast.Items, schema.Entity{ID: fmt.Sprint("ballast", i), Type: "user", Name: strings.Repeat("x", entryBytes/1000-30)})
	}
	for range entries {
		w.mustPropose(d, ballast)
	}
	limit := func(bytesPerSecond int64) {
		for _, o := range w.names() {
			w.links.net.Limit(o, h.name, bytesPerSecond)
		}
	}
	limit(rate)
	defer limit(0)
	w.restart(h)
	needs := time.Duration(entries*entryBytes/rate) * time.Second
	w.within(3*needs+servesWait, fmt.Sprintf("%s catches up at %d bytes a second", h.name, rate), w.allReady)
}

// mustPropose repeats a command until it is committed.
func (w *World) mustPropose(d *dice, body fsm.Body) {
	w.within(servesWait, fmt.Sprintf("%T is committed", body), func() bool { return w.propose(d, body) == done })
}
