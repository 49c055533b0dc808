package enforcer

import (
	"testing"
	"time"
)

func TestAsksAreForWhatWaitsAndForWhatIsLow(t *testing.T) {
	base := numbers{shares: 5, nodes: 3, left: 10_000, free: 5_000, avg: 1}
	for _, c := range []struct {
		name                   string
		set                    func(*numbers)
		needMin, needSum, want int64
		ok                     bool
	}{
		{"nothing is wanted without demand", func(n *numbers) { n.avail = 0 }, 0, 0, 0, false},
		{"target is four seconds of demand", func(n *numbers) { n.rate, n.avail = 50, 70 }, 0, 0, 130, true},
		{"a large budget is asked for a whole target", func(n *numbers) { n.rate, n.avail, n.left = 50, 170, 100_000 }, 0, 0, 200, true},
		{"a node that leaves asks for nothing", func(n *numbers) { n.rate, n.leaving = 50, true }, 0, 0, 0, false},
		{"target is at most half an even share", func(n *numbers) { n.rate, n.avail = 10_000, 0 }, 0, 0, 1_000, true},
		{"or one large call, where that is more", func(n *numbers) { n.rate, n.avg = 10_000, 800 }, 0, 0, 1_600, true},
		{"as far as every node can have one", func(n *numbers) { n.rate, n.avg = 10_000, 2_000 }, 0, 0, 2_000, true},
		{"and only where calls arrive", func(n *numbers) { n.avg = 800 }, 0, 0, 0, false},
		{"rare calls keep four in hand, and ask for eight", func(n *numbers) { n.rate, n.avg, n.share = 1, 100, 1_000 }, 0, 0, 800, true},
		{"but for no more than a slice", func(n *numbers) { n.rate, n.avg, n.share = 1, 5_000, 1_000 }, 0, 0, 1_000, true},
		{"a slice may be more than half an even share", func(n *numbers) { n.rate, n.avail, n.share = 10_000, 1_500, 2_500 }, 0, 0, 1_000, true},
		{"and is not filled after every call", func(n *numbers) { n.rate, n.avail, n.share = 10_000, 1_800, 2_500 }, 0, 0, 0, false},
		{"nine tenths of the target is enough on a tick", func(n *numbers) { n.rate, n.avail = 50, 180 }, 0, 0, 0, false},
		{"half of the target is enough in between", func(n *numbers) { n.rate, n.avail, n.urgent = 50, 100, true }, 0, 0, 0, false},
		{"under half is not", func(n *numbers) { n.rate, n.avail, n.urgent = 50, 99, true }, 0, 0, 125, true},
		{"who waits is asked for less what is there", func(n *numbers) {
			n.avail, n.waiting, n.waitMin, n.waitSum = 3, 2, 5, 13
		}, 2, 10, 0, true},
		{"who waits is asked for on top of the excess", func(n *numbers) {
			n.avail, n.waiting, n.waitMin, n.waitSum = -4, 1, 5, 5
		}, 9, 9, 4, true},
		{"one ask at a time", func(n *numbers) { n.waiting, n.waitMin, n.waitSum, n.inFlight = 1, 5, 5, true }, 0, 0, 0, false},
		{"a tight budget is not asked", func(n *numbers) { n.rate, n.tight = 50, true }, 0, 0, 0, false},
		{"an empty pool is asked, so that the shortage is known", func(n *numbers) {
			n.free, n.waiting, n.waitMin, n.waitSum = 0, 1, 5, 5
		}, 5, 5, 0, true},
		{"a tight budget is asked once it would ease", func(n *numbers) { n.rate, n.tight, n.eases = 50, true, true }, 0, 0, 200, true},
		{"but not over the heads of those who wait", func(n *numbers) {
			n.tight, n.eases, n.waiting, n.waitMin, n.waitSum = true, true, 1, 5, 5
		}, 0, 0, 0, false},
		{"a replica that does not show why an ask was unmet waits for the tick", func(n *numbers) {
			n.unmet, n.urgent, n.waiting, n.waitMin, n.waitSum = true, true, 1, 5, 5
		}, 0, 0, 0, false},
		{"nothing is wanted of a period that is over", func(n *numbers) { n.rate, n.ended = 50, true }, 0, 0, 0, false},
		{"nothing is wanted again of a pool that has just given nothing", func(n *numbers) { n.rate, n.emptyGrant = 50, true }, 0, 0, 0, false},
		{"who waits asks such a pool all the same", func(n *numbers) {
			n.emptyGrant, n.waiting, n.waitMin, n.waitSum = true, 1, 5, 5
		}, 5, 5, 0, true},
		{"an open budget that has just given nothing is not asked again at once", func(n *numbers) {
			n.open, n.tight, n.emptyGrant, n.urgent, n.waiting, n.waitMin, n.waitSum = true, true, true, true, 1, 5, 5
		}, 0, 0, 0, false},
		{"it is on the tick", func(n *numbers) {
			n.open, n.tight, n.emptyGrant, n.free, n.waiting, n.waitMin, n.waitSum = true, true, true, 0, 1, 5, 5
		}, 5, 5, 0, true},
		{"nothing is wanted of an empty pool", func(n *numbers) { n.rate, n.free = 50, 0 }, 0, 0, 0, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := base
			c.set(&n)
			needMin, needSum, want, ok := n.ask()
			if ok != c.ok || ok && (needMin != c.needMin || needSum != c.needSum || want != c.want) {
				t.Errorf("ask of %+v\n = %d, %d, %d, %v, want %d, %d, %d, %v", n, needMin, needSum, want, ok, c.needMin, c.needSum, c.want, c.ok)
			}
		})
	}
}

func TestReleasesGiveBackWhatIsNotNeededHere(t *testing.T) {
	for _, c := range []struct {
		name string
		n    numbers
		want int64
	}{
		{"two half-shares and some lines are kept", numbers{avail: 208}, 0},
		{"more is trimmed to one half-share", numbers{avail: 209}, 109},
		{"a slice stays as its budget runs down", numbers{avail: 250, share: 250}, 0},
		{"nothing is trimmed while checks wait", numbers{avail: 300, waiting: 1}, 0},
		{"nothing is trimmed that a check needs which waits for another budget", numbers{avail: 300, needed: 92}, 0},
		{"what is over that is", numbers{avail: 300, needed: 90}, 110},
		{"all of a tight budget goes back", numbers{avail: 7, tight: true, waiting: 1}, 7},
		{"but for what is held", numbers{tight: true}, 0},
		{"excess goes back though it cannot be spent", numbers{avail: -1, excess: 4, tight: true}, 3},
		{"long after an ask, two slices and some lines are kept", numbers{avail: 48, slice: 20}, 0},
		{"more is trimmed to one slice", numbers{avail: 49, slice: 20}, 29},
		{"or to the demand", numbers{avail: 200, slice: 20, rate: 10}, 160},
		{"a period that is over is left alone", numbers{avail: 900, ended: true}, 0},
	} {
		c.n.shares, c.n.left, c.n.free, c.n.avg = 5, 1_000, 100, 1
		if got := c.n.release(); got != c.want {
			t.Errorf("%s: %d go back, want %d", c.name, got, c.want)
		}
	}
}

func TestRateFollowsDemandAndDiesDown(t *testing.T) {
	rate := int64(0)
	for range 50 {
		rate = smooth(rate, 10)
	}
	if rate < 90 || rate > 100 {
		t.Errorf("rate %d after 10 a tick, want nearly 100 a second", rate)
	}
	for range 50 {
		rate = smooth(rate, 0)
	}
	if rate != 0 {
		t.Errorf("rate %d after five idle seconds, want 0", rate)
	}
	if r := smooth(1<<62, 1<<62); r <= 0 {
		t.Errorf("rate of absurd demand is %d", r)
	}
}

func TestACallAfterAPauseCountsForThatTime(t *testing.T) {
	for pause, want := range map[time.Duration]int64{tick: 4_000, 500 * time.Millisecond: 2_000, time.Second: 1_000, time.Hour: 500} {
		if got := rateAfterPause(0, 1_000, pause); got != want {
			t.Errorf("1,000 after %v are %d a second, want %d", pause, got, want)
		}
	}
	if got := rateAfterPause(0, 1, time.Hour); got != 1 {
		t.Errorf("one unit gives a rate of %d, want 1", got)
	}
}
