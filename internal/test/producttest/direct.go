package producttest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

const (
	// longestLeased is the longest reservation that a node may keep to itself. Longer ones are in the log.
	longestLeased = time.Minute
	// longestAwaited bounds the reservations whose expiry a run waits for.
	longestAwaited = 90 * time.Second
	// abandonedAfter is how long after its expiry the log ends a reservation whose node is down.
	abandonedAfter = 30 * time.Second
)

// reservation is a call that a program governs with the Go client.
type reservation struct {
	*oracle.Call
	t        *tenant
	client   *client.Client
	node     atomic.Value // the name of the node that the client reaches
	request  client.CheckRequest
	handle   *client.Reservation // nil: the check was not allowed
	origin   string              // the node that has made it
	ttl      time.Duration
	held     oracle.Usage // for sure
	expires  oracle.Span
	unsure   bool // a growth got no decision
	open     bool // its caller will settle it
	released bool
	event    *oracle.Usage // that the ledger has taken
	ended    oracle.Time   // when a release or an event was acknowledged; 0: never
}

func usageOf(s step) oracle.Usage {
	return oracle.Usage{
		Input: s.number("input", 0), Output: s.number("output", 0), Tokens: s.number("tokens", 0), USD: s.number("usd", 0), Credits: s.number("credits", 0),
		Images: s.number("images", 0),
	}
}

// endUserOf returns a step's end user as its caller sends it. An address has a capital at a place that the call's name chooses.
func endUserOf(s step) string {
	user, name := s.text("end_user", ""), s.args[0]
	if !strings.Contains(user, "@") {
		return user
	}
	at := int(name[len(name)-1]) % len(user)
	return user[:at] + strings.ToUpper(user[at:at+1]) + user[at+1:]
}

func wireUsage(u oracle.Usage) client.Usage {
	wire := client.Usage{"requests": u.Requests, "input_tokens": u.Input, "output_tokens": u.Output, "usd": u.USD, "credits": u.Credits, "images": u.Images}
	if u.Tokens > 0 {
		wire["tokens"] = u.Input + u.Output + u.Tokens
	}
	maps.DeleteFunc(wire, func(_ string, amount int64) bool { return amount == 0 })
	return wire
}

// newReservation returns nil if the step's caller does not exist.
func (t *tenant) newReservation(s step) *reservation {
	if !t.exists(s.args[1]) {
		return nil
	}
	r := &reservation{Call: newCall(s.args[0], s), t: t, held: usageOf(s), ttl: s.duration("ttl", time.Minute)}
	r.held.Requests, r.Model, r.Names = 1, s.text("model", ""), []string{s.text("model", "")}
	r.origin = t.nodeOf(s)
	r.node.Store(r.origin)
	r.client = newClient(func(request *http.Request) (*http.Response, error) {
		return t.nodes[r.node.Load().(string)].Load().RoundTrip(request)
	}, "balancer")
	r.request = client.CheckRequest{Account: t.name, Usage: wireUsage(r.held), Model: r.Model, Member: s.text("member", "")}
	for _, name := range r.Entities {
		r.request.Entities = append(r.request.Entities, t.id(name))
	}
	if key, ok := t.keys[s.args[1]]; ok {
		r.request.Key, r.request.Entities = key.Secret, r.request.Entities[1:]
	}
	if s.has("end_user") {
		r.request.Subjects = client.Subjects{"end_user": endUserOf(s)}
	}
	t.reservations = append(t.reservations, r)
	t.mu.Lock() // the table of controls plays several accounts at once
	t.closers = append([]func(){r.client.Close}, t.closers...)
	t.mu.Unlock()
	t.addCall(r.Call)
	return r
}

// openReservation returns the reservation that a step names, if its caller still has it, and aims its client at the step's node.
func (t *tenant) openReservation(s step) *reservation {
	i := slices.IndexFunc(t.reservations, func(r *reservation) bool { return r.Name == s.args[0] && r.open })
	if i < 0 {
		return nil
	}
	t.reservations[i].node.Store(t.nodeOf(s))
	return t.reservations[i]
}

func (t *tenant) reserve(s step) {
	r := t.newReservation(s)
	if r == nil {
		return
	}
	if s.has("on_expiry") {
		r.request.OnExpiry = &client.OnExpiry{EventID: r.Name}
	}
	var err error
	ctx, stopRenewing := context.WithCancel(context.Background())
	defer stopRenewing() // the story says when a reservation is extended
	r.Admitted = t.timed(func() { r.handle, err = r.client.Reserve(ctx, r.request, r.ttl) })
	r.expires = r.expiry(r.Admitted, r.ttl)
	if r.open = r.decided("check", r.Admitted, r.held, err); r.open {
		r.Grants, r.Holds = []oracle.Grant{{Span: r.Admitted, Total: r.held}}, []oracle.Hold{{Span: r.Admitted, Total: r.held}}
	}
}

// checkWithoutUsage checks a call without stating its usage, and does not make it.
func (t *tenant) checkWithoutUsage(s step) {
	r := t.newReservation(s)
	if r == nil {
		return
	}
	r.request.Usage = nil
	var d *client.CheckResponse
	var err error
	r.Admitted = t.timed(func() { d, err = r.client.Check(context.Background(), r.request) })
	if err == nil && !d.Allowed {
		err = &client.DeniedError{Decision: d}
	}
	least := oracle.Usage{Requests: 1, Tokens: 1, USD: 1, Credits: 1}
	r.AllowedWithoutUsage = r.decided("check", r.Admitted, least, err)
}

func (r *reservation) expiry(asked oracle.Span, ttl time.Duration) oracle.Span {
	const precision = 2 * time.Millisecond
	return oracle.Span{From: max(r.expires.From, asked.From+ttl-precision), To: max(r.expires.To, asked.To+ttl)}
}

// decided reports whether a request was allowed, and tells the oracle of a refusal.
func (r *reservation) decided(what string, span oracle.Span, wanted oracle.Usage, err error) bool {
	what = "the " + what + " of " + r.Name
	denied, isDenial := errors.AsType[*client.DeniedError](err)
	switch {
	case err == nil:
		return true
	case isDenial && denied.Decision.DeniedBy != nil:
		var fields budgetFields
		text := must(json.Marshal(denied.Decision.DeniedBy))
		_ = json.Unmarshal(text, &fields) // it has just been encoded
		r.t.note("  %s is refused: %s", what, text)
		r.t.addRefusal(oracle.Refusal{Span: span, Call: r.Call, Wanted: wanted, By: new(r.t.budget(fields))})
	case isDenial && denied.Decision.Code == client.CodeEntityBlocked && r.t.MayBlock(r.Call, span):
		r.t.note("  %s is refused for what it names", what)
	case isDenial && !r.t.exists(r.Entities[0]):
		r.t.note("  %s is refused: its key is revoked", what)
	case errors.Is(err, client.ErrUnavailable):
		r.t.unavailable(what, span, err)
	case errors.Is(err, client.ErrReservationExpired) || errors.Is(err, client.ErrReservationUnknown):
		if r.t.note("  %s: %v", what, err); r.live() && !r.mayBeLost(span.To) {
			r.t.fail(oracle.WrongAnswer, "%s at %v, before its expiry: %v", what, span.To, err)
		}
	default:
		r.t.fail(oracle.WrongAnswer, "%s: %v", what, err)
	}
	return false
}

func (r *reservation) live() bool {
	return r.handle != nil && r.handle.ID() != "" && r.t.now() < r.expires.From
}

// mayBeLost reports whether the reservation may have been known only to a node that was lost by t.
func (r *reservation) mayBeLost(t oracle.Time) bool {
	return r.ttl <= longestLeased && r.t.lostIn(oracle.Span{From: r.Admitted.From, To: t})
}

// mayBeUnreachable reports whether an event in s may not find the reservation.
func (r *reservation) mayBeUnreachable(s oracle.Span) bool {
	return r.mayBeLost(s.To) || r.ttl <= longestLeased && r.t.faultsSoFar().During(s)
}

func (t *tenant) grow(s step) {
	r, add := t.openReservation(s), usageOf(s)
	if r == nil || r.handle.ID() == "" || add == (oracle.Usage{}) || (add.USD > 0) != (r.held.USD > 0) || (add.Credits > 0) != (r.held.Credits > 0) {
		return
	}
	for range s.number("times", 1) {
		if r.unsure {
			return
		}
		var err error
		total, span := r.held.Plus(add), t.timed(func() { err = r.handle.Grow(context.Background(), r.ttl, wireUsage(add)) })
		allowed := r.decided("growth", span, total, err)
		// A refusal may follow a try whose response was lost.
		if r.unsure = !allowed && t.faultsSoFar().During(span); allowed || r.unsure {
			r.Holds = append(r.Holds, oracle.Hold{Span: span, Total: total})
		}
		if r.expires.To = r.expiry(span, r.ttl).To; !allowed {
			return
		}
		r.held, r.expires, r.Grants = total, r.expiry(span, r.ttl), append(r.Grants, oracle.Grant{Span: span, Total: total})
	}
}

func (t *tenant) extend(s step) {
	r, ttl := t.openReservation(s), duration(s.args[1])
	if r == nil {
		return
	}
	var err error
	span := t.timed(func() { err = r.handle.Extend(context.Background(), ttl) })
	if r.expires.To = r.expiry(span, ttl).To; r.decided("extension", span, r.held, err) {
		r.expires = r.expiry(span, ttl)
	}
}

func (t *tenant) release(s step) {
	r := t.openReservation(s)
	if r == nil {
		return
	}
	r.open = false
	t.await(r.Name+" is released", func() bool {
		var err error
		span := t.timed(func() { err = r.handle.Release(context.Background()) })
		if r.decided("release", span, r.held, err) {
			r.released, r.ended = true, span.To
		}
		r.node.Store(adminNode)
		return r.released || r.mayBeUnreachable(span) || !errors.Is(err, client.ErrUnavailable)
	})
	r.unsure = r.unsure || !r.released
}

// abandon is a caller's crash.
func (t *tenant) abandon(s step) {
	if r := t.openReservation(s); r != nil && r.expires.To < t.now()+longestAwaited {
		r.open = false
	}
}

func (t *tenant) settle(s step) {
	r := t.openReservation(s)
	if r == nil {
		return
	}
	share := func(amount int64) int64 { return (amount*s.number("percent", 100) + 99) / 100 }
	used := r.held
	used.Output, used.Tokens, used.USD, used.Credits = share(used.Output), share(used.Tokens), share(used.USD), share(used.Credits)
	used.Images = share(used.Images)
	e := r.handle.Event(wireUsage(used))
	if soon := (oracle.Span{From: t.now(), To: t.now() + oracle.Grace}); s.has("bare") && r.live() && soon.To < r.expires.From && !r.mayBeUnreachable(soon) {
		e.At, e.Model, e.Member, e.Subjects = time.Time{}, "", "", nil
	}
	if s.has("end_user") && r.request.Subjects == nil {
		e.Subjects, r.AddedSubject = client.Subjects{"end_user": s.text("end_user", "")}, "end_user:"+s.text("end_user", "")
	}
	r.open = false
	r.ingest(e, used)
}

// record ingests usage without a check.
func (t *tenant) record(s step) {
	if r := t.newReservation(s); r != nil {
		c := r.request
		r.Admitted = oracle.Span{From: t.now().Truncate(time.Millisecond), To: t.now()}
		e := client.Event{
			Account: c.Account, Entities: c.Entities, Key: c.Key, Member: c.Member, Subjects: c.Subjects,
			Usage: c.Usage, Model: c.Model, At: time.Now(),
		}
		time.Sleep(s.duration("queued", 0))
		r.ingest(e, r.held)
	}
}

// ingest sends the call's event until a majority has it.
func (r *reservation) ingest(e client.Event, used oracle.Usage) {
	e.ID = r.Name
	var response *client.IngestResponse
	r.Settled = r.t.timed(func() {
		r.t.await(r.Name+" is recorded", func() bool {
			var err error
			span := r.t.timed(func() { response, err = r.client.Ingest(context.Background(), []client.Event{e}) })
			r.node.Store(adminNode)
			return r.decided("event", span, used, err) && (response.Durability == client.DurabilityQuorum || len(response.Rejected) > 0)
		})
	})
	if r.ended = r.Settled.To; response == nil {
		return
	}
	if len(response.Rejected) == 0 {
		r.event = &used
	} else if why := response.Rejected[0]; why.Code != "id_conflict" || !r.mayRecordExpiry() {
		r.t.fail(oracle.WrongAnswer, "the event of %s is rejected: %+v", r.Name, why)
	}
}

// mayRecordExpiry reports whether on_expiry may have taken the event's id before its caller ended the reservation.
func (r *reservation) mayRecordExpiry() bool {
	end := cmp.Or(r.ended, oracle.Never)
	orphan := r.t.faultsSoFar().During(r.Admitted) && (r.event == nil || r.Admitted.From+r.ttl <= end)
	return r.request.OnExpiry != nil && (orphan || r.handle != nil && r.expires.From <= end)
}

// finishReservations settles what is open, and waits for what has to expire.
func (t *tenant) finishReservations() {
	for _, r := range t.reservations {
		t.settle(newStep("settle", r.Name))
	}
	for _, r := range t.reservations {
		if r.handle != nil && r.ended == 0 && r.expires.To < t.now()+longestAwaited {
			time.Sleep(r.expiredBy() - t.now())
		}
	}
}

// expiredBy returns the time by which the reservation's expiry has taken effect.
func (r *reservation) expiredBy() oracle.Time {
	if r.ttl > longestLeased && r.t.lostIn(oracle.Span{From: r.Admitted.From, To: r.expires.To}) {
		return r.t.faults.DoneBy(r.expires.To + abandonedAfter)
	}
	return r.t.faults.DoneBy(r.expires.To)
}

// inDoubt reports whether the reservation was made by a node that is lost, and may have waited for that node in s.
func (r *reservation) inDoubt(s oracle.Span) bool {
	return r.handle != nil && r.t.lost != nil && r.origin == r.t.lost.node && r.Admitted.From <= r.t.lost.at &&
		(r.ended == 0 || r.ended >= s.From) && s.Overlaps(oracle.Span{From: r.expires.From, To: r.expires.To + abandonedAfter + oracle.Grace})
}

// complete tells the oracle how the reservation has ended.
func (r *reservation) complete() {
	faults, expired := r.t.faults, r.expiredBy()
	first, most := r.held, r.held
	if len(r.Holds) > 0 {
		first, most = r.Holds[0].Total, r.Holds[len(r.Holds)-1].Total
	}
	if r.expires.To > 0 && faults.During(r.Admitted) {
		r.Orphan = &oracle.Hold{From: r.Admitted.From, To: faults.DoneBy(r.Admitted.To + r.ttl), Total: first}
	}
	reserved := r.handle != nil && r.handle.ID() != ""
	switch {
	case r.event != nil:
		r.Bills[r.Name] = oracle.Bill{Least: *r.event, Most: *r.event}
		if !reserved || r.Settled.To >= r.expires.From {
			r.Grants, r.Unbound = nil, true
		}
	case r.mayRecordExpiry():
		bill := oracle.Bill{Least: r.held, Most: most, Optional: !reserved || r.released || r.unsure || r.mayBeLost(r.expires.To)}
		if r.Settled, r.AddedSubject = (oracle.Span{From: r.Admitted.From + r.ttl - time.Second, To: expired}), ""; r.Orphan != nil {
			bill.Least = first
		}
		r.Bills[r.Name] = bill
	}
	end := oracle.Span{From: cmp.Or(r.Settled.From, r.ended, r.expires.From), To: cmp.Or(r.Settled.To, r.ended, r.expires.To)}
	freed := min(cmp.Or(r.ended, expired), expired)
	if r.event == nil && !r.released {
		freed = expired
	} else if faults.During(end) {
		freed = faults.DoneBy(end.To)
	}
	for i := range r.Holds {
		r.Holds[i].To = freed
	}
	r.Unbound = r.Unbound || r.mayBeUnreachable(end)
	if r.mayBeLost(end.To) && !r.t.lost.charged { // the operator has freed what it held
		r.Grants = nil
	}
}
