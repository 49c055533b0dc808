package enforcer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

// A person who was refused wants to know why. So each node keeps its refused checks in a refusallog.Log:
// check_refusals_stored.go has their form there, and check_refusals_erase.go takes erased names out.

const (
	maxRefusalsNamed = 4                // entities of one call that are shown
	maxRefusalPath   = 32               // entities by which a refusal is found
	retriesWithin    = 15 * time.Second // a gateway tries a refused call again within this time, or never
)

// Refusal is a check that was refused, or that an observed limit or policy would have refused. A check that got
// ReasonLeaseUnreachable is a Refusal too, with that reason as its Code.
type Refusal struct {
	At        int64             `msgpack:"t"` // Unix milliseconds, of the node's clock
	Code      Code              `msgpack:"c"`
	Key       string            `msgpack:"k,omitempty"` // id
	Entities  []string          `msgpack:"e,omitempty"` // that the call named, maxRefusalsNamed at most
	Model     string            `msgpack:"m,omitempty"`
	Requested []schema.Quantity `msgpack:"r,omitempty"` // that the call asked for
	DeniedBy  *Denied           `msgpack:"d,omitempty"`
	Policy    string            `msgpack:"p,omitempty"`
	BoundTo   string            `msgpack:"b,omitempty"`
	Detail    string            `msgpack:"w,omitempty"`
	Event     string            `msgpack:"v,omitempty"` // see Call.name
	Observed  bool              `msgpack:"o,omitempty"` // the call was not refused, because the cause only observes
	Path      []string          `msgpack:"h,omitempty"` // the call's entities with all above them, as the tree stood
	Member    string            `msgpack:"u,omitempty"`
	Subjects  schema.Subjects   `msgpack:"s,omitempty"`
	Request   string            `msgpack:"i,omitempty"` // the caller's id of the call, or that of a gateway's response
	Provider  string            `msgpack:"n,omitempty"` // at which a gateway's call has failed
}

// Denied is the budget that refused a call, as the decision saw it.
type Denied struct {
	Assignment schema.Assignment `msgpack:"a"`
	EntityType string            `msgpack:"t"`
	Limit      int64             `msgpack:"l"`
	Raised     int64             `msgpack:"x"`
	Used       int64             `msgpack:"u"`
	Reserved   int64             `msgpack:"r"`
	Requested  int64             `msgpack:"q"`
	ResetsAt   int64             `msgpack:"s"` // schema.Forever: never
	Credits    *CreditBalance    `msgpack:"cr,omitempty"`
	Own        int64             `msgpack:"w,omitempty"` // see Decision
	HasDerived bool              `msgpack:"d,omitempty"` // the caller pays in credits

	HasBookings bool `msgpack:"b,omitempty"`
}

// RefusalsRequest asks for an account's latest refusals. Empty fields match all.
type RefusalsRequest struct {
	Account string `msgpack:"a"`
	Entity  string `msgpack:"e"` // that the call named, is below, or was refused by
	Key     string `msgpack:"k"`
	Code    Code   `msgpack:"c"`
	Limit   int    `msgpack:"l"`
	Request string `msgpack:"i,omitempty"`

	Member    string   `msgpack:"m,omitempty"`
	Subject   string   `msgpack:"s,omitempty"` // name:value
	Within    []string `msgpack:"w,omitempty"` // each is as Entity, and one of them must match
	PerCaller int      `msgpack:"p,omitempty"` // the most of one key or entity at each node; 0: no bound
	Before    int64    `msgpack:"b,omitempty"` // Unix milliseconds

	// Scrub is fsm.Scrubs.Requested at the node that asks. No node answers before it has applied that erasure.
	Scrub uint64 `msgpack:"x,omitempty"`
}

// RefusalsReply has the refusals, newest first.
type RefusalsReply struct {
	Refusals []Refusal `msgpack:"r"`
}

// names returns the request's member and subject as Refusal.names has them.
func (q *RefusalsRequest) names() (all []string) {
	if q.Member != "" {
		all = append(all, memberSubject(q.Member))
	}
	if member, isMember := strings.CutPrefix(q.Subject, schema.SubjectMember+":"); isMember {
		return append(all, memberSubject(member))
	}
	if q.Subject != "" {
		all = append(all, q.Subject)
	}
	return all
}

func (q *RefusalsRequest) match(x *Refusal) bool {
	places, names := x.places(), x.names()
	isPlace := func(id string) bool { return slices.Contains(places, id) }
	lacksName := func(name string) bool { return !slices.Contains(names, name) }
	switch {
	case q.Before != 0 && x.At >= q.Before:
	case q.Key != "" && q.Key != x.Key:
	case q.Code != "" && q.Code != x.Code:
	case q.Request != "" && q.Request != x.Request:
	case q.Entity != "" && !isPlace(q.Entity):
	case len(q.Within) > 0 && !slices.ContainsFunc(q.Within, isPlace):
	case slices.ContainsFunc(q.names(), lacksName):
	default:
		return true
	}
	return false
}

// refuse keeps a refused check.
func (e *Enforcer) refuse(c *Call, d *Decision, sc *scratch) {
	if len(sc.path) == 0 && e.account(e.catalog.Load(), c.Account) == nil {
		return // the key is unknown, so the check belongs to no account
	}
	if d.Code == CodeProviderBlocked && len(c.Provider) > 0 && len(c.name()) > 0 {
		return // a gateway tries the next provider, and reports the call if none is left
	}
	stored := e.refusal(c, sc, d.Code)
	x := &stored.Refusal
	x.Policy, x.BoundTo, x.Detail = d.Policy, d.BoundTo, d.Detail
	if d.Denied.Assignment != nil {
		e.explainHolds(c, d)
		x.DeniedBy = d.Denied.denied(d.Requested)
		x.DeniedBy.Own = d.Own
		x.DeniedBy.HasDerived = len(d.Derived) > 0 || d.OtherCredits
		stored.Standing = d.Standing
		e.firstRefusals.note(c, d, sc)
		if isSkippedProvider(c, d.Denied.Assignment) {
			return // as above
		}
	}
	account := string(c.Account)
	e.alertIfUnpriced(account, x)
	e.keepRefusal(account, stored)
}

// listIfLeaseUnreachable keeps a check that was not decided because a node that is down holds the rest of a budget.
// Unlike a timeout, that lasts, and to the caller it is a refusal.
func (e *Enforcer) listIfLeaseUnreachable(c *Call, sc *scratch, err error) {
	if errors.Is(err, ReasonLeaseUnreachable) && !c.asked {
		e.keepRefusal(string(c.Account), e.refusal(c, sc, Code(ReasonLeaseUnreachable)))
	}
}

// denied returns a row as that of the budget which has no room for an amount.
func (r *Row) denied(amount int64) *Denied {
	return &Denied{
		Assignment: *r.Assignment, EntityType: r.EntityType, Limit: r.Limit, Raised: r.Raised, Used: r.Used, Reserved: r.Reserved, Requested: amount, ResetsAt: r.End,
		HasBookings: r.HasBookings,
		Credits:     r.Credits,
	}
}

func (e *Enforcer) refusal(c *Call, sc *scratch, code Code) *storedRefusal {
	x := Refusal{
		At: e.now(), Code: code, Key: string(c.key), Model: string(c.Model), Event: string(c.name()),
		Member: string(c.Member), Subjects: slices.Clone(c.Subjects), Request: string(c.RequestID),
	}
	path := sc.path[:min(len(sc.path), maxRefusalPath)]
	named := c.Entities[:min(len(c.Entities), maxRefusalsNamed)]
	ids := make([]string, len(path), len(path)+max(1, len(named))) // one allocation for both lists
	for i, at := range path {
		ids[i] = at.id
	}
	x.Path, x.Entities = slices.Clip(ids), ids[len(path):]
	for _, id := range named {
		x.Entities = append(x.Entities, string(id))
	}
	for _, u := range c.Usage {
		x.Requested = append(x.Requested, schema.Quantity{Capability: string(u.Capability), Amount: u.Amount})
	}
	if len(c.Entities) == 0 && len(sc.path) > 1 {
		x.Entities = append(x.Entities, sc.path[1].id) // the entity that the key belongs to
	}
	return &storedRefusal{Refusal: x, Owner: refusalOwner(path), Caller: cmp.Or(x.Key, sc.lastProvisioned())}
}

// refusalOwner reads only the first chain of a path, so that a caller cannot use the share of an entity that it names.
func refusalOwner(path []*compiled) (owner string) {
	for _, at := range path {
		isFirstEntity := owner == "" && at.provisioned && at.kind != schema.TypeKey
		if isFirstEntity || at.kind == fsm.TypeCustomer {
			owner = at.id
		}
		if at.up == nil {
			break
		}
	}
	return owner
}

// lastProvisioned returns the last of the call's names that exists and is no customer, or "".
func (sc *scratch) lastProvisioned() string {
	for _, first := range slices.Backward(sc.named) {
		if at := sc.path[first]; at.provisioned && at.kind != fsm.TypeCustomer {
			return at.id
		}
	}
	return ""
}

// NodeRefusal is a refusal, with the node that has refused.
type NodeRefusal struct {
	Node lease.NodeNum
	Refusal
}

// refusalsWait is how long this node waits for another node's refusals.
const refusalsWait = time.Second

// ClusterRefusals returns the latest refusals of all live nodes, newest first, and which nodes did not answer.
func (e *Enforcer) ClusterRefusals(ctx context.Context, q RefusalsRequest) (all []NodeRefusal, silent []lease.NodeNum) {
	ctx, cancel := context.WithTimeout(ctx, refusalsWait)
	defer cancel()
	e.m.View(func(v *fsm.View) { q.Scrub = v.Scrubs().Requested })
	var mu sync.Mutex
	var asks sync.WaitGroup
	for _, node := range e.roster.Load().Live {
		asks.Go(func() {
			var reply RefusalsReply
			var err error
			if node == e.c.Node {
				reply, err = e.findRefusals(ctx, &q)
			} else {
				err = e.peers.Call(ctx, node, MethodRefusals, &q, &reply)
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				silent = append(silent, node)
			}
			for _, x := range reply.Refusals {
				if q.match(&x) { // during an upgrade, a node may not know every field of q
					all = append(all, NodeRefusal{node, x})
				}
			}
		})
	}
	asks.Wait()
	slices.SortStableFunc(all, func(a, b NodeRefusal) int { return cmp.Or(cmp.Compare(b.At, a.At), cmp.Compare(a.Node, b.Node)) })
	all = oncePerCall(all)
	slices.Sort(silent)
	return all[:min(len(all), q.Limit)], silent
}

// oncePerCall keeps the first refusal of each call, whose tries may have gone to several nodes.
func oncePerCall(all []NodeRefusal) []NodeRefusal {
	seen := map[string]bool{}
	return slices.DeleteFunc(all, func(x NodeRefusal) bool {
		if !x.isTry() {
			return false
		}
		again := seen[x.Event]
		seen[x.Event] = true
		return again
	})
}

func (e *Enforcer) handleRefusals(ctx context.Context, q *RefusalsRequest) (*RefusalsReply, error) {
	if len(q.Account) > schema.MaxIDBytes || q.Limit < 0 {
		return nil, fmt.Errorf("an account's id of %d bytes, or %d refusals", len(q.Account), q.Limit)
	}
	ctx, cancel := context.WithTimeout(ctx, refusalsWait)
	defer cancel()
	reply, err := e.findRefusals(ctx, q)
	return &reply, err
}

// Bounds of firstRefusals. A refusal that finds no place is reported with a later one.
const (
	maxRefusalsQueued     = 256
	maxRefusalsRemembered = 4096
)

// refusalRememberedFor is how long a node does not ask again whether a refusal is news. A budget can have the same limit
// again after its calls have gone on, as the rest of a balance has in each billing period.
const refusalRememberedFor = 10 * time.Second

// smallerTryWithin is the time in which a gateway's call asks for less after a refusal, and may pass after all.
const smallerTryWithin = time.Second

type firstRefusal struct {
	fsm.NoteRefusal
	account string
	entity  string    // of the budget
	due     time.Time // zero: the refusal is final
	latest  *latestRefusal

	// isUnlisted says that the refusal is not in the node's log, because a gateway goes on to the next provider.
	isUnlisted bool

	unpriced *schema.Alert // in place of the others; see price_alert.go
}

// latestRefusal is what a node knows of the refusals of one budget at one limit. firstRefusals.mu guards it.
type latestRefusal struct {
	queuedAt  time.Time
	isQueued  bool
	shortfall lease.Shortfall
}

// firstRefusals has the log raise an alert when a budget first refuses a call at a limit, and keeps the budget's
// lease.Shortfall up to date. No check waits for that. A budget has one place in the queue, and one later report a second.
type firstRefusals struct {
	queue chan firstRefusal

	mu   sync.Mutex
	seen map[fsm.NoteRefusal]*latestRefusal // it only spares work, because the log ignores a repeat
}

// note takes in a refused check.
func (f *firstRefusals) note(c *Call, d *Decision, sc *scratch) {
	by := &d.Denied
	if by.Assignment == nil || by.Assignment.Num == 0 {
		return
	}
	if len(c.name()) > 0 && d.Requested <= by.Limit-by.Used-d.Standing { // a gateway waits for the other calls, and asks again
		return
	}
	left := by.Limit - by.Used
	if left <= 0 && by.Limit > 0 { // the usage raises the alert, once it is in the log
		return
	}
	mayHoldLess := len(c.name()) > 0 && c.padding > 0 && c.growth == nil
	if mayHoldLess && sc.estimateFor(by) <= left { // it asks again with a lower output limit
		return
	}
	if d.onlyRunningCalls() {
		return
	}
	wouldNeverFit := left > 0 && d.Requested > by.Limit
	if left > by.Limit/2 || wouldNeverFit {
		return // the one alert of this limit must be left for when it runs out
	}
	x := fsm.NoteRefusal{Budget: lease.BudgetKey{Assignment: by.Assignment.Num, Start: by.Start}, Limit: by.Limit}
	x.Early = by.isFarFromLimit()
	var shortfall lease.Shortfall
	if left > 0 {
		shortfall = lease.Shortfall{Needed: d.Requested, Spent: by.Used + by.Reserved}
		if mayHoldLess {
			shortfall.Needed = sc.estimateFor(by)
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	last := f.seen[x]
	isRepeat := last != nil && time.Since(last.queuedAt) < refusalRememberedFor
	if isRepeat && last.shortfall.Implies(shortfall, by.Limit) {
		return
	}
	if isRepeat && last.isQueued {
		last.shortfall = shortfall
		return
	}
	first := firstRefusal{NoteRefusal: x, account: by.Assignment.Account, entity: by.Assignment.Entity}
	first.latest = &latestRefusal{queuedAt: time.Now(), isQueued: true, shortfall: shortfall}
	first.isUnlisted = isSkippedProvider(c, by.Assignment)
	if len(c.name()) > 0 || isRepeat {
		first.due = time.Now().Add(smallerTryWithin)
	}
	select {
	case f.queue <- first:
		if f.seen == nil || len(f.seen) >= maxRefusalsRemembered {
			f.seen = map[fsm.NoteRefusal]*latestRefusal{}
		}
		f.seen[x] = first.latest
	default:
	}
}

// take returns the latest shortfall of a refusal that has left the queue.
func (f *firstRefusals) take(first *firstRefusal) lease.Shortfall {
	f.mu.Lock()
	defer f.mu.Unlock()
	first.latest.isQueued = false
	return first.latest.shortfall
}

// isSkippedProvider reports whether a budget's refusal only sends a gateway's call on to the next provider.
func isSkippedProvider(c *Call, refusing *schema.Assignment) bool {
	return refusing.Spender().SubjectName() == schema.SubjectProvider && len(c.Provider) > 0 && c.growth == nil
}

// isFarFromLimit reports whether more than a tenth of a budget can still be spent.
func (r *Row) isFarFromLimit() bool {
	whole := r.Limit
	if r.Credits != nil && r.Credits.Renewing > 0 { // the limit is a sum over all periods
		whole = r.Credits.Renewing
	}
	return r.Remaining > whole/10
}

// reportFirstRefusals runs until ctx ends.
func (e *Enforcer) reportFirstRefusals(ctx context.Context) {
	f := &e.firstRefusals
	for {
		select {
		case <-ctx.Done():
			return
		case x := <-f.queue:
			if x.unpriced != nil {
				e.raisePriceAlert(ctx, x.unpriced)
				continue
			}
			if !x.due.IsZero() && !pause.For(ctx, time.Until(x.due)) {
				return
			}
			note, news := x.NoteRefusal, false
			shortfall := f.take(&x)
			e.m.View(func(v *fsm.View) {
				if v.Version() >= schema.Version14 {
					note.Needed = shortfall.Needed
					note.Spent = shortfall.Spent
				}
				news = v.RefusalIsNews(note)
			})
			if !news {
				continue
			}
			hasPassedSince := !x.due.IsZero() && !x.isUnlisted && !e.stillRefused(&x)
			if hasPassedSince || e.Propose(ctx, note) != nil {
				f.mu.Lock()
				delete(f.seen, x.NoteRefusal)
				f.mu.Unlock()
			}
		}
	}
}
