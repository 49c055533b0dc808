package enforcer

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A stream that has reserved ahead gives the excess back when a budget is no longer ample.
//
// The hazard is that of a release: an event that another node has accepted may have spent the room. So a reservation
// shrinks only through the log, where it is or becomes a row, and the room is free when that entry is applied (rule N5).

// shrink lowers what a reservation holds to what its call needs without some amounts. Errors: *RequestError, errOver,
// and those of growInLog.
func (e *Enforcer) shrink(ctx context.Context, g *growth, remove []schema.Quantity, ttl int64) error {
	at := time.Now()
	if err := e.readyAt(at); err != nil {
		return err
	}
	if g.outgrown || len(g.was.Caller) == 0 {
		return errFixed
	}
	c := &Call{Account: []byte(g.was.Account), ReserveTTL: ttl}
	g.at = caller(g.was.Caller).read(c)
	c.unpad() // a call that gives something back no longer counts on its limit
	for _, q := range remove {
		i := slices.IndexFunc(c.Usage, func(u Usage) bool { return string(u.Capability) == q.Capability })
		if i < 0 || c.Usage[i].Amount < q.Amount {
			return &RequestError{Field: "remove", Message: fmt.Sprintf("The field remove has more %s than the reservation holds. Remove at most the amount that was reserved.", q.Capability)}
		}
		c.Usage[i].Amount -= q.Amount
	}
	var err error
	if g.needs, err = e.needsOf(c); err != nil {
		return err
	}
	g.rec.Caller, c.growth = appendCaller(nil, c, g.at), g
	_, err = e.growInLog(ctx, g, nil, at.Add(e.tripWait(c)))
	return err
}

// needsOf returns what a call that was read from a reservation needs of each assignment.
func (e *Enforcer) needsOf(c *Call) (map[uint64]int64, error) {
	sc := getScratch()
	defer putScratch(sc)
	ap, err := e.read(e.catalog.Load(), c, sc)
	if err != nil {
		return nil, err
	}
	sc.call = c
	sc.addSpenders(e, ap, c.Subjects, sc.member(c.Member), e.now())
	if err := sc.match(e); err != nil {
		return nil, err
	}
	needs := make(map[uint64]int64, len(sc.targets))
	for i := range sc.targets {
		needs[sc.targets[i].item.meter.num] = sc.targets[i].amount
	}
	return needs, nil
}

// lowered cuts holds down to what a change that shrinks leaves. A budget that the call no longer matches keeps its hold.
func (g *growth) lowered(holds []holdOf) []holdOf {
	for i := range holds {
		if need, matches := g.needs[holds[i].Budget.Assignment]; matches {
			holds[i].Amount = min(holds[i].Amount, need)
		}
	}
	return holds
}

// stillAmple is Decision.Ample for a reservation that has been granted.
func (e *Enforcer) stillAmple(rec *journal.Reservation) bool {
	if len(rec.Caller) == 0 || len(caller(rec.Caller).event()) == 0 {
		return false
	}
	for _, h := range rec.Holds {
		if s := e.slot(h.Budget); s != nil && s.headroom(h.Amount, e.now()) < maxHeadroomCalls {
			return false
		}
	}
	return true
}
