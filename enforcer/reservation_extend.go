package enforcer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

// This file changes live reservations: their ends move, and what they hold grows. A reservation on leases
// changes at its origin: the table first, the journal next, and the answer last. A row changes in the log.

// growth is a change of a reservation that is under way. Its origin makes one at a time.
type growth struct {
	was       journal.Reservation // as the reservation is
	rec       journal.Reservation // as it is to be
	wait      int64               // as in Call
	change    uint64              // of the row that was is from
	at        int64               // of the periods in which it holds
	remaining []Remaining         // of the budgets, once it is granted
	headroom  int64               // likewise
	waited    bool                // see reservation
	foreign   bool                // another node made the reservation, so the table lacks it
	sent      bool                // it has to change through the log
	logged    bool                // it is known to be a row
	outgrown  bool                // see reservation
	needs     map[uint64]int64    // of a change that shrinks: what the smaller call needs, by assignment
}

// heldBefore returns what a reservation holds of an assignment before it grows.
func (e *Enforcer) heldBefore(g *growth, it *planItem) (sum int64) {
	replaced := e.predecessors(it)
	for _, h := range g.was.Holds {
		if h.Budget.Assignment == it.meter.num || slices.Contains(replaced, h.Budget) {
			sum += h.Amount
		}
	}
	return sum
}

// errStaleRow says that a row has changed since it was read, and that the replica shows how.
var errStaleRow = errors.New("the reservation has changed")

// errOver says that a reservation has ended while it was to grow.
var errOver = errors.New("the reservation is over")

// errFixed says that a reservation has to stay as it is.
var errFixed = fmt.Errorf("%w: after a restart of its node, this reservation cannot be extended. Make a new one", ErrUnavailable)

const (
	changeWait = forwardWait / 2 // for another change of the same reservation
	changePoll = time.Millisecond
)

// periodsAt returns the time whose periods a call is charged to: a reservation grows where it holds already.
func (c *Call) periodsAt(now int64) int64 {
	if c.growth != nil {
		return c.growth.at
	}
	return now
}

// Extend moves a reservation's expiry to req.TTLMS from now, never nearer, and adds req.Add to what it
// holds, if there is room; see Release. Errors: ErrUnavailable, ErrOverloaded, *RequestError.
func (e *Enforcer) Extend(ctx context.Context, id hold.ID, req *ExtendRequest) (reply ExtendReply, err error) {
	if _, self := e.originOf(id); self {
		reply, err = e.extendHere(ctx, id, req)
	} else {
		reply, err = e.extendForeign(ctx, id, req)
	}
	if err == nil && reply.Field != "" {
		return ExtendReply{}, &RequestError{Field: reply.Field, Message: reply.Message}
	}
	return reply, err
}

// Grows reports whether the request asks for more than time.
func (r *ExtendRequest) Grows() bool {
	return len(r.Add) > 0 || r.As != nil || len(r.Parts) > 0 || r.Begun
}

// extendHere is Extend at the reservation's origin.
func (e *Enforcer) extendHere(ctx context.Context, id hold.ID, req *ExtendRequest) (ExtendReply, error) {
	if err := e.confirmExpiry(ctx, id); err != nil {
		return ExtendReply{}, err
	}
	return untilCurrent(e, req, func() (ExtendReply, error) {
		g, code, err := e.beginChange(ctx, id, req.Account)
		if code != "" || err != nil {
			return ExtendReply{Code: code}, err
		}
		defer e.endChange(g)
		reply, err := e.extend(ctx, g, req)
		if err != nil || reply.ExpiresAt == 0 {
			return reply, err
		}
		return reply, e.journalChange(g)
	})
}

// extendWait returns how long a change may wait for the log.
func (e *Enforcer) extendWait(req *ExtendRequest) time.Duration {
	return max(e.c.CheckWait, time.Duration(req.Wait)*time.Millisecond)
}

// untilCurrent repeats a change for as long as another change of the same row comes first.
func untilCurrent(e *Enforcer, req *ExtendRequest, change func() (ExtendReply, error)) (ExtendReply, error) {
	for until := time.Now().Add(e.extendWait(req)); ; {
		reply, err := change()
		if !errors.Is(err, errStaleRow) {
			return reply, err
		}
		if err := e.giveUp(until); err != nil {
			return ExtendReply{}, err
		}
	}
}

// extend makes a change. A refusal leaves all as it was.
func (e *Enforcer) extend(ctx context.Context, g *growth, req *ExtendRequest) (reply ExtendReply, err error) {
	ttl := min(max(req.TTLMS, schema.MinReserveTTL.Milliseconds()), schema.MaxReserveTTL.Milliseconds())
	g.rec, g.wait = g.was, req.Wait
	g.rec.Expires = max(g.rec.Expires, e.now()+ttl)
	g.sent = g.sent || e.outlivesCarry(g.rec.Holds, g.rec.Expires)
	if len(req.Remove) > 0 && req.Step > g.was.Step {
		g.rec.Step = req.Step
		err = e.shrink(ctx, g, req.Remove, ttl)
		if bad, ok := errors.AsType[*RequestError](err); ok {
			return ExtendReply{Field: "remove", Message: bad.Message}, nil
		}
	} else if req.Grows() && (req.Step == 0 || req.Step > g.was.Step) {
		var refusal *ExtendReply
		g.rec.Step = max(g.was.Step, req.Step)
		if refusal, err = e.grow(ctx, g, req, ttl); refusal != nil {
			return *refusal, nil
		}
	} else if g.mustWrite(req) {
		err = e.lengthen(ctx, g, ttl)
	}
	switch {
	case errors.Is(err, errOver):
		return ExtendReply{Code: CodeReservationExpired}, nil
	case err != nil:
		return ExtendReply{}, err
	}
	e.rates.lengthen(g.rec.Ties, ttl)
	ample := req.Step == 0 && !req.Grows() && e.stillAmple(&g.rec)
	return ExtendReply{ExpiresAt: g.rec.Expires, Remaining: g.remaining, Headroom: g.headroom, Ample: ample}, nil
}

// journalChange journals what a reservation has become before its caller is told, so that it still is after a crash.
func (e *Enforcer) journalChange(g *growth) error {
	rec := g.rec
	if g.outgrown {
		rec.Holds = nil // so that the next boot, too, finds the row larger than the journal
	}
	if err := e.journal.Grow(&rec); err != nil {
		return fmt.Errorf("%w: journal: %w", ErrUnavailable, err)
	}
	return nil
}

// mustWrite reports whether a request that adds nothing has to change the reservation. A stream only asks whether its
// budgets are still ample. But the undo of a repeated growth may be under way, and only a later change makes that stale.
func (g *growth) mustWrite(req *ExtendRequest) bool {
	repeatsGrowth := req.Grows()
	return !g.logged || g.rec.Expires != g.was.Expires || repeatsGrowth
}

// lengthen moves a reservation's end and nothing else.
func (e *Enforcer) lengthen(ctx context.Context, g *growth, ttl int64) (err error) {
	c := &Call{ReserveTTL: ttl, Wait: g.wait, growth: g}
	if !e.needsRow(c, nil, 0) {
		if err := e.unlessStale(); err != nil {
			return err
		}
		err = e.growOnLease(g, nil)
	}
	if e.needsRow(c, nil, 0) { // it may have been sent just now
		_, err = e.growInLog(ctx, g, nil, time.Now().Add(e.tripWait(c)))
	}
	return err
}

// beginChange waits for its turn to change a reservation. code says why that cannot be changed. Errors: ErrUnavailable.
func (e *Enforcer) beginChange(ctx context.Context, id hold.ID, account string) (g *growth, code string, err error) {
	if !e.begun.Load() {
		return nil, "", errStarting // only then does it know which reservations are rows
	}
	ctx, cancel := context.WithTimeout(ctx, changeWait)
	defer cancel()
	for {
		e.table.with(id, func(_ *tableShard, r *reservation, past *ending) {
			if code = extendCode(r, past, account, e.now()); code != "" || r.changing {
				return
			}
			// A crash of the machine may have taken a growth or an end from the journal (rule N8).
			mayBeOutdated := !r.logged && !e.mayGive(e.now())
			if r.spansNodes || mayBeOutdated {
				err = errFixed
				return
			}
			r.changing = true
			g = &growth{sent: r.sent || e.aged(r), logged: r.logged, outgrown: r.outgrown, change: r.change, was: journal.Reservation{
				ID: id, Account: r.account, Expires: r.expires, Step: r.step,
				Holds: placed(r.holds), Ties: slices.Clone(r.ties), Caller: slices.Clone(r.caller),
			}}
			g.waited = r.waited
		})
		if g != nil || code != "" || err != nil {
			return g, code, err
		}
		if !pause.For(ctx, changePoll) {
			return nil, "", fmt.Errorf("%w: another request is changing the reservation", ErrUnavailable)
		}
	}
}

const (
	// maxLeaseAge is how long a reservation may be extended on a lease. The log does not know of it there, and
	// after a day it may forget an idle value of a subject with its budgets.
	maxLeaseAge = 12 * time.Hour
	// longCallAge is just before a gateway's first renewal. From then on, a call with an event on expiry is worth a row,
	// which any node charges if this one is lost (rule N16).
	longCallAge = fsm.LongCall - time.Second
	// slowCommit is from when a call is better off on its lease, where its growth waits for no entry.
	slowCommit = 500 * time.Millisecond
)

// aged reports whether a reservation has to become a row at its next change.
func (e *Enforcer) aged(r *reservation) bool {
	if len(r.caller) == 0 {
		return false
	}
	age := time.Duration(e.now()-r.caller.at()) * time.Millisecond
	if age > maxLeaseAge {
		return true
	}
	isLongCall := age > longCallAge && len(r.caller.event()) > 0
	leaderIsSound := e.hasLeaderContact() && e.peers.CommitTime() < slowCommit
	return isLongCall && leaderIsSound
}

func (e *Enforcer) endChange(g *growth) {
	e.table.with(g.was.ID, func(_ *tableShard, r *reservation, _ *ending) {
		if r != nil {
			r.changing, r.waited = false, g.waited
		}
	})
}

// extendCode says why a reservation cannot be extended, or nothing.
func extendCode(r *reservation, past *ending, account string, now int64) string {
	switch {
	case past != nil && covers(account, past.account):
		return CodeReservationExpired
	case r == nil || !covers(account, r.account):
		return CodeReservationUnknown
	case !r.live(now):
		return CodeReservationExpired
	}
	return ""
}

// grow decides whether a reservation may hold more, as a check of the same caller, and has it hold
// that; or it says why not.
func (e *Enforcer) grow(ctx context.Context, g *growth, req *ExtendRequest, ttl int64) (refusal *ExtendReply, err error) {
	at := time.Now()
	if err := e.readyAt(at); err != nil {
		return nil, err
	}
	if g.outgrown {
		return nil, errFixed
	}
	if len(g.rec.Caller) == 0 { // the first release did not keep whose budgets it holds
		return &ExtendReply{Field: "add", Message: "This reservation was made before the upgrade, so it cannot grow. Reserve the rest with a new check."}, nil
	}
	c := &Call{Account: []byte(g.rec.Account), ReserveTTL: ttl, Wait: g.wait, growth: g}
	c.ReadsOnlyCustomers = req.ReadsOnlyCustomers
	d := &Decision{Code: CodeOK, Index: e.applied.Load()}
	event := caller(g.was.Caller).event()
	e.noteGrowthBegins(c.Account, event)
	var bad *RequestError
	err = cmp.Or(e.growCall(c, g, req), errOutdated)
	for err == errOutdated { // as it is: nobody wraps it
		err = e.decideGrowth(ctx, c, d, at)
	}
	if req.forwarded || errors.Is(err, ErrUnavailable) {
		c.needs(neededAnswer)
	}
	e.noteGrowthEnds(c.Account, event, c.needed)
	switch {
	case errors.As(err, &bad):
		return &ExtendReply{Field: strings.Replace(bad.Field, "usage.", "add.", 1), Message: bad.Message}, nil
	case err != nil:
		return nil, err
	case d.Allowed:
		e.counters.Grown.Add(1)
		g.remaining, g.headroom = d.Remaining, d.Headroom
		return nil, nil
	}
	return &ExtendReply{Refusal: d}, nil
}

// decideGrowth is Check of a call that goes on. Who may call, and how often, was decided when it
// began; whether it may go on is decided by the budgets, and by what has been frozen, archived or
// revoked since.
func (e *Enforcer) decideGrowth(ctx context.Context, c *Call, d *Decision, at time.Time) error {
	sc := getScratch()
	defer putScratch(sc)
	ap, err := e.read(e.catalog.Load(), c, sc)
	if err != nil {
		return err
	}
	if sc.keyGone || len(c.key) > 0 && sc.path[0].key() == nil { // a child key that has been removed since
		d.Code = CodeKeyExpired
		return nil
	}
	key := c.key
	c.key = nil // its secret is not here to be looked at; the key's level says whether it is still good
	code := gate(c, ap, sc, e.c.Wall(at))
	c.key = key // what follows may be outdated, and then the call is read again
	if code != "" {
		d.Code = code
		return nil
	}
	if sc.refusesMember(c, d, ap) {
		return nil
	}
	if refused, err := e.matchCall(ctx, c, d, sc, ap, at); refused || err != nil {
		return err
	}
	sc.keepCaller(e, c, c.growth.at)
	c.growth.rec.Caller = slices.Clone(sc.caller)
	err = e.decide(ctx, c, d, sc, ap, at)
	e.advise(c, d, sc)
	sc.conceal(c, d)
	return err
}

// growOnLease gives a reservation its later end, and what its growth has taken of the leases. Errors: errOver,
// ErrOverloaded, and errOutdated if it has been sent to the log meanwhile.
func (e *Enforcer) growOnLease(g *growth, targets []target) error {
	return e.change(g, targets, func(sh *tableShard, r *reservation) error {
		if g.sent = r.sent; g.sent {
			return errOutdated
		}
		for i := range targets {
			if t := &targets[i]; t.amount > 0 {
				holdIn(&r.holds, t.slot.key).leased.Keep(&t.taken)
			}
		}
		g.rec.Holds = placed(withTargets(r.holds, targets))
		r.become(sh, &g.rec)
		return nil
	})
}

// growInLog does the same with room from the free pools, and makes the reservation a row if it is none. It
// returns the index of the entry. Errors: ErrOverloaded, and those of commitHold.
func (e *Enforcer) growInLog(ctx context.Context, g *growth, targets []target, until time.Time) (index uint64, err error) {
	if err := e.awaitLeader(ctx, until); err != nil { // without a leader it can still be extended on the lease
		return 0, err
	}
	holds := unleased(g.was.Holds)
	if !g.foreign {
		if err := e.change(g, targets, func(_ *tableShard, r *reservation) error {
			r.sent, g.sent, holds = true, true, slices.Clone(r.holds)
			return nil
		}); err != nil {
			return 0, err
		}
	}
	grown := g.lowered(withTargets(holds, targets))
	h := e.newHold(&g.rec, grown)
	if g.outgrown {
		h.Caller, h.Step = "", 0
	} else if h.Caller != "" {
		h.Change, h.After = newChange(), g.change
	}
	if g.needs != nil {
		h.Undoes = h.Change // only such a Hold lowers a row
	}
	if index, err = e.commitHold(ctx, h, until); err != nil {
		if h.Change != 0 && len(targets) > 0 && (errors.Is(err, ErrUnavailable) || ctx.Err() != nil) {
			undo := e.newHold(&g.was, holds)
			undo.Change, undo.After, undo.Undoes = newChange(), g.change, h.Change
			e.agent.undo(undo)
		}
		return 0, err
	}
	if g.rec.Holds, g.rec.Logged = placed(grown), true; g.foreign {
		return index, nil
	}
	return index, e.change(g, nil, func(sh *tableShard, r *reservation) error {
		if r.logged = true; h.Change == 0 || index > r.index { // otherwise the table has followed the log this far
			r.change, r.index = h.Change, index
			r.become(sh, &g.rec)
		}
		return nil
	})
}

// newChange returns the id of a change of a row.
func newChange() uint64 { return rand.Uint64() | 1 }

// change calls f with a reservation that is still live, and may hold the targets, too.
func (e *Enforcer) change(g *growth, targets []target, f func(*tableShard, *reservation) error) (err error) {
	e.table.with(g.was.ID, func(sh *tableShard, r *reservation, _ *ending) {
		switch {
		case r == nil || !r.live(0):
			err = errOver
		case len(r.holds)+len(targets) > schema.MaxHoldBudgets:
			err = fmt.Errorf("%w: the reservation spans too many budgets", ErrOverloaded)
		default:
			err = f(sh, r)
		}
	})
	return err
}

// become gives a reservation the amounts, the end and the caller of a record. What it has on the leases stays.
func (r *reservation) become(sh *tableShard, rec *journal.Reservation) {
	for i := range r.holds {
		r.holds[i].Amount = 0
	}
	for i := range rec.Holds {
		h := holdIn(&r.holds, rec.Holds[i].Budget)
		rec.Holds[i].On = r.id.Node
		h.Placed = rec.Holds[i]
	}
	r.holds = slices.DeleteFunc(r.holds, func(h holdOf) bool { return h.Amount == 0 && h.leased.Amount() == 0 })
	r.expires, r.step, r.caller = max(r.expires, rec.Expires), rec.Step, append(r.caller[:0], rec.Caller...)
	if r.event == "" && r.over == nil {
		sh.expiry.push(r)
	}
}
