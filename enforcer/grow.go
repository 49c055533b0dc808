package enforcer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/pause"
)

// This file changes live reservations at their origin: their ends move, and what they hold grows.
// DESIGN.md says why a hold that grows is never less than was promised and never more than there is room for.

// growth is a change of a reservation that is under way. There is one at a time.
type growth struct {
	rec    journal.Reservation // as the reservation is; it grows by join
	at     int64               // of the periods in which it holds
	caller caller              // as it is once the hold has grown
	grown  Call                // the whole call by then
	order  uint64              // of the latest request to raise its draws; see raise.go
}

// lastOrder is after every request to raise a draw.
const lastOrder = math.MaxUint64

// errOver says that a reservation has ended while it was to grow.
var errOver = errors.New("the reservation is over")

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
	if node, self := e.originOf(id); self {
		reply, err = e.extendHere(ctx, id, req)
	} else {
		ctx, cancel := context.WithTimeout(ctx, forwardWait+e.c.CheckWait)
		defer cancel()
		if req.Reservation = id.String(); e.m.Version() < fsm.Version2 {
			req.As = nil // the origin may not know it; the event will still be priced by its own conditions
		}
		if err := e.peers.Call(ctx, node, MethodExtend, req, &reply); err != nil {
			return ExtendReply{}, fmt.Errorf("%w: extend at its origin: %w", ErrUnavailable, err)
		}
	}
	if err == nil && reply.Field != "" {
		return ExtendReply{}, &RequestError{Field: reply.Field, Message: reply.Message}
	}
	return reply, err
}

// Grows reports whether the request asks for more than time.
func (r *ExtendRequest) Grows() bool { return len(r.Add) > 0 || r.As != nil }

// extendHere journals what a reservation is to be before that counts, so that one that its caller
// believes to be extended, or to have grown, has been after a crash, too. A refusal leaves all as it was.
func (e *Enforcer) extendHere(ctx context.Context, id hold.ID, req *ExtendRequest) (reply ExtendReply, err error) {
	g, code, err := e.beginChange(ctx, id, req.Account)
	if code != "" || err != nil {
		return ExtendReply{Code: code}, err
	}
	defer e.endChange(g)
	if !e.waitedOut(e.now()) {
		// The crash may have taken a growth or an end. So the reservation must end with the watermark (N18).
		return ExtendReply{}, fmt.Errorf("%w: the machine of the reservation's node has crashed, so this reservation cannot be extended any more; make a new one on another node", ErrUnavailable)
	}
	ttl := min(max(req.TTLMS, fsm.MinReserveTTL.Milliseconds()), fsm.MaxReserveTTL.Milliseconds())
	// The answer names the later end, so every holder has to know that one.
	life := min(max(ttl, g.rec.Expires-e.now()), fsm.MaxReserveTTL.Milliseconds())
	keep, cancel := context.WithTimeout(ctx, forwardWait/2)
	defer cancel()
	if err := e.keepDraws(keep, id, g.rec.Holds, life); err != nil {
		return ExtendReply{}, err
	}
	g.rec.Expires = max(g.rec.Expires, e.now()+ttl)
	if req.Grows() && (req.Step == 0 || req.Step > g.rec.Step) {
		g.rec.Step = max(g.rec.Step, req.Step)
		if refusal, err := e.grow(ctx, g, req, life); refusal != nil || err != nil {
			return *cmp.Or(refusal, &ExtendReply{}), err
		}
	} else if err := e.journal.Extend(id, g.rec.Expires); err != nil {
		return ExtendReply{}, fmt.Errorf("%w: journal: %w", ErrUnavailable, err)
	}
	e.table.with(id, func(sh *tableShard, r *reservation, past *ending) {
		if reply.Code = extendCode(r, past, req.Account, 0); reply.Code == "" {
			r.expires, r.step = g.rec.Expires, g.rec.Step
			e.rates.lengthen(r.ties, ttl)
			reply.ExpiresAt = r.expires
			sh.expiry.fix(r.heap)
		}
	})
	return reply, nil
}

// beginChange waits for its turn to change a reservation. code says why that cannot be changed. Errors: ErrUnavailable.
func (e *Enforcer) beginChange(ctx context.Context, id hold.ID, account string) (g *growth, code string, err error) {
	ctx, cancel := context.WithTimeout(ctx, changeWait)
	defer cancel()
	for {
		e.table.with(id, func(_ *tableShard, r *reservation, past *ending) {
			if code = extendCode(r, past, account, e.now()); code != "" || r.changing {
				return
			}
			r.changing = true
			g = &growth{order: e.boot.Load()<<32 | uint64(r.order), rec: journal.Reservation{
				ID: id, Account: r.account, Expires: r.expires, Step: r.step,
				Holds: slices.Clone(r.holds), Ties: slices.Clone(r.ties), Caller: slices.Clone(r.caller),
			}}
		})
		if g != nil || code != "" {
			return g, code, nil
		}
		if !pause.For(ctx, changePoll) {
			return nil, "", fmt.Errorf("%w: another request is changing the reservation", ErrUnavailable)
		}
	}
}

func (e *Enforcer) endChange(g *growth) {
	e.table.with(g.rec.ID, func(_ *tableShard, r *reservation, _ *ending) {
		if r != nil {
			r.changing, r.order = false, uint32(g.order)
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
	if len(g.rec.Caller) == 0 { // the first release did not keep whose budgets it holds
		return &ExtendReply{Field: "add", Message: "this reservation is from before the upgrade and cannot grow; reserve the rest with a new check"}, nil
	}
	c := &Call{Account: []byte(g.rec.Account), ReserveTTL: ttl, growth: g}
	d := &Decision{Code: CodeOK, Index: e.applied.Load()}
	var bad *RequestError
	err = cmp.Or(e.priceGrowth(c, g, req), errOutdated)
	for err == errOutdated { // as it is: nobody wraps it
		err = e.decideGrowth(ctx, c, d, at)
	}
	switch {
	case errors.Is(err, errOver):
		return &ExtendReply{Code: CodeReservationExpired}, nil
	case errors.As(err, &bad):
		return &ExtendReply{Field: strings.Replace(bad.Field, "usage.", "add.", 1), Message: bad.Message}, nil
	case err != nil:
		return nil, err
	case d.Allowed:
		e.counters.Grown.Add(1)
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
	if len(c.key) > 0 && sc.path[0].key() == nil { // a child key that has been removed since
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
	if refused, err := e.matchCall(ctx, c, d, sc, ap, at); refused || err != nil {
		return err
	}
	err = e.decide(ctx, c, d, sc, ap, at)
	e.advise(c, d, sc)
	return err
}

// join makes what is set aside for a growth part of its reservation. On an error the caller still owns
// what is set aside.
//
// It stands in the table first, in the journal next, and is answered last: see drawsStand for the
// first. The request that ends the reservation in between gives all of it back.
func (e *Enforcer) join(g *growth, sc *scratch) error {
	was := g.rec.Holds
	grown := addHolds(was, sc.holds)
	if len(grown) > journal.MaxHolds {
		return fmt.Errorf("%w: the reservation holds of too many budgets", ErrOverloaded)
	}
	before := g.rec.Caller
	if !e.setHolds(g.rec.ID, grown, g.caller) {
		return errOver
	}
	g.rec.Holds, g.rec.Caller = grown, g.caller
	err := fmt.Errorf("%w: a node that was drawn on has restarted", ErrUnavailable)
	if e.drawsStand(sc) {
		rec := g.rec
		rec.Caller = e.journalled(rec.Caller)
		if err = e.journal.Grow(&rec); err == nil {
			return nil
		}
		err = fmt.Errorf("%w: journal: %w", ErrUnavailable, err)
	}
	g.rec.Holds, g.rec.Caller = was, before
	if !e.setHolds(g.rec.ID, was, before) {
		for i := range sc.targets {
			sc.targets[i].amount = 0 // the request that has ended the reservation owns it
		}
	}
	return err
}

// setHolds changes what a live reservation holds. It returns false if that has ended, or an event is settling it.
func (e *Enforcer) setHolds(id hold.ID, holds []hold.Placed, from caller) (live bool) {
	e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) {
		if live = r != nil && r.event == "" && r.over == nil; live {
			r.holds, r.caller = append(r.holds[:0], holds...), append(r.caller[:0], from...)
		}
	})
	return live
}

// sumUsage returns the amounts of a call with more, ascending by capability.
func sumUsage(us []Usage, more []fsm.Quantity) []Usage {
	sum := slices.Clone(us)
	for _, q := range more {
		u := Usage{Capability: []byte(q.Capability), Amount: q.Amount}
		at, found := slices.BinarySearchFunc(sum, u, CompareUsage)
		if found {
			sum[at].Amount = satAdd(sum[at].Amount, q.Amount)
		} else {
			sum = slices.Insert(sum, at, u)
		}
	}
	return sum
}

// addHolds returns holds with more. A budget stands once for each node that something of it is held on.
func addHolds(holds, more []hold.Placed) []hold.Placed {
	sum := slices.Clone(holds)
	for _, m := range more {
		i := slices.IndexFunc(sum, func(h hold.Placed) bool { return h.Budget == m.Budget && h.On == m.On })
		if i < 0 {
			sum = append(sum, m)
		} else {
			sum[i].Amount += m.Amount
		}
	}
	return sum
}

// begin numbers the next request to raise the reservation's draws and returns its id.
func (g *growth) begin() hold.ID {
	g.order++
	return g.rec.ID
}

// on returns what the reservation holds on a node, with what it is to hold there besides.
func (g *growth) on(node fsm.NodeNum, more []hold.Hold) (all []hold.Hold) {
	add := make([]hold.Placed, len(more))
	for i, m := range more {
		add[i] = hold.Placed{Budget: m.Budget, Amount: m.Amount, On: node}
	}
	for _, h := range addHolds(g.rec.Holds, add) {
		if h.On == node {
			all = append(all, hold.Hold{Budget: h.Budget, Amount: h.Amount})
		}
	}
	return all
}

// undo tells the nodes that were to hold more that they are not.
func (g *growth) undo(e *Enforcer, asked []hold.Placed) {
	for i, h := range asked {
		if !slices.ContainsFunc(asked[:i], func(o hold.Placed) bool { return o.On == h.On }) {
			e.notices.lower(g.rec.ID, h.On, g.order, g.on(h.On, nil))
		}
	}
}
