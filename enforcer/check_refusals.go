package enforcer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/pause"
)

// A person who was refused wants to know why. So each node keeps the latest refused checks in
// memory, by account. It forgets them when it stops.

// Bounds of the refused checks that a node keeps, about 25 MB when full. Checks of one account do
// not push out those of another, unless more accounts have some than the node keeps.
const (
	maxRefusalsKept     = 256
	maxRefusalsAccounts = 256
	maxRefusalsNamed    = 4                // entities of one call that are shown
	maxRefusalPath      = 32               // entities by which a refusal is found
	retriesWithin       = 15 * time.Second // a gateway tries a refused call again within this time, or never
)

// Refusal is a check that was refused, or that an observed limit or policy would have refused.
type Refusal struct {
	At        int64          `msgpack:"t"` // Unix milliseconds, of the node's clock
	Code      Code           `msgpack:"c"`
	Key       string         `msgpack:"k,omitempty"` // id
	Entities  []string       `msgpack:"e,omitempty"` // that the call named, maxRefusalsNamed at most
	Model     string         `msgpack:"m,omitempty"`
	Requested []fsm.Quantity `msgpack:"r,omitempty"` // that the call asked for
	DeniedBy  *Denied        `msgpack:"d,omitempty"`
	Policy    string         `msgpack:"p,omitempty"`
	BoundTo   string         `msgpack:"b,omitempty"`
	Detail    string         `msgpack:"w,omitempty"`
	Event     string         `msgpack:"v,omitempty"` // see Call.name
	Observed  bool           `msgpack:"o,omitempty"` // the call was not refused, because the cause only observes
	Path      []string       `msgpack:"h,omitempty"` // the call's entities with all above them, as the tree stood
	owner     string         // see displacedRefusals

	// Of a call that a gateway has reported.
	Request  string `msgpack:"i,omitempty"` // the id that its response has
	Provider string `msgpack:"n,omitempty"` // at which it has failed
}

// Denied is the budget that refused a call, as the decision saw it.
type Denied struct {
	Assignment fsm.Assignment `msgpack:"a"`
	EntityType string         `msgpack:"t"`
	Limit      int64          `msgpack:"l"`
	Raised     int64          `msgpack:"x"`
	Used       int64          `msgpack:"u"`
	Reserved   int64          `msgpack:"r"`
	Standing   int64          `msgpack:"-"` // see Decision
	Requested  int64          `msgpack:"q"`
	ResetsAt   int64          `msgpack:"s"` // fsm.Forever: never
	Credits    *CreditBalance `msgpack:"cr,omitempty"`
	Own        int64          `msgpack:"w,omitempty"` // see Decision
	HasDerived bool           `msgpack:"d,omitempty"` // the caller pays in a capability that follows cost

	HasBookings bool `msgpack:"b,omitempty"`
}

// refusals keeps refused checks. It is safe for concurrent use.
type refusals struct {
	mu        sync.Mutex
	accounts  map[string]*refusedOf
	displaced displacedRefusals
	lastTry   atomic.Int64 // when a check with an Event was last refused
}

// refusedOf has the refused checks of one account.
type refusedOf struct {
	last   int64
	latest []*Refusal     // the oldest first
	byKey  map[string]int // how many of them each has; calls without a key count as one
}

func (r *refusals) add(account string, x Refusal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	of := r.accounts[account]
	if of == nil {
		if len(r.accounts) >= maxRefusalsAccounts {
			r.forget()
		}
		if r.accounts == nil {
			r.accounts = map[string]*refusedOf{}
		}
		of = &refusedOf{byKey: map[string]int{}}
		r.accounts[account] = of
	}
	of.last = x.At
	if x.Event != "" && !x.Observed {
		r.lastTry.Store(x.At)
		of.drop(x.Event)
		r.displaced.drop(account, x.Event)
	}
	if len(of.latest) == maxRefusalsKept {
		r.displaced.add(account, of.makeRoom())
	}
	of.latest = append(of.latest, &x)
	of.byKey[x.Key]++
}

// makeRoom removes the oldest refusal of the key that has most, so that one key cannot push out the others'.
func (of *refusedOf) makeRoom() (removed *Refusal) {
	most := 0
	for _, n := range of.byKey {
		most = max(most, n)
	}
	i := slices.IndexFunc(of.latest, func(x *Refusal) bool { return of.byKey[x.Key] == most })
	removed = of.latest[i]
	of.remove(i)
	return removed
}

func (of *refusedOf) remove(i int) {
	key := of.latest[i].Key
	of.latest = slices.Delete(of.latest, i, i+1)
	if of.byKey[key]--; of.byKey[key] == 0 {
		delete(of.byKey, key)
	}
}

// drop removes the refusal of an earlier try of a call, which has waited or asked for less since.
func (of *refusedOf) drop(event string) {
	if i := slices.IndexFunc(of.latest, func(x *Refusal) bool { return x.Event == event && !x.Observed }); i >= 0 {
		of.remove(i)
	}
}

// passed forgets that a call was refused before it passed. It takes no lock while no such call is being refused.
func (r *refusals) passed(account, event []byte, now int64) {
	if now-r.lastTry.Load() > retriesWithin.Milliseconds() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if of := r.accounts[string(account)]; of != nil {
		of.drop(view(event))
		r.displaced.drop(view(account), view(event))
	}
}

// forget drops the account whose latest refusal is the oldest.
func (r *refusals) forget() {
	oldest := ""
	for account, of := range r.accounts {
		if oldest == "" || of.last < r.accounts[oldest].last {
			oldest = account
		}
	}
	delete(r.accounts, oldest)
}

// RefusalsRequest asks for an account's latest refusals. Empty fields match all.
type RefusalsRequest struct {
	Account string `msgpack:"a"`
	Entity  string `msgpack:"e"` // that the call named, is below, or was refused by
	Key     string `msgpack:"k"`
	Code    Code   `msgpack:"c"`
	Limit   int    `msgpack:"l"`
	Request string `msgpack:"i,omitempty"`
}

// RefusalsReply has the refusals, newest first.
type RefusalsReply struct {
	Refusals []Refusal `msgpack:"r"`
}

func (q *RefusalsRequest) match(x *Refusal) bool {
	return (q.Key == "" || q.Key == x.Key) && (q.Code == "" || q.Code == x.Code) && (q.Request == "" || q.Request == x.Request) &&
		(q.Entity == "" || x.concerns(q.Entity))
}

// concerns reports whether a refused call has an entity on its path or among its names, or was refused there.
func (x *Refusal) concerns(entity string) bool {
	hasBudget := x.DeniedBy != nil && x.DeniedBy.Assignment.Entity == entity
	return hasBudget || x.BoundTo == entity || slices.Contains(x.Path, entity) || slices.Contains(x.Entities, entity)
}

// candidates returns the refusals that may match. They never change, so no check waits while they are compared.
func (r *refusals) candidates(q *RefusalsRequest) (all []*Refusal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if q.Entity != "" || q.Key != "" {
		all = r.displaced.of(q.Account)
	}
	if of := r.accounts[q.Account]; of != nil {
		all = append(all, of.latest...)
	}
	return all
}

func (r *refusals) find(q *RefusalsRequest) (reply RefusalsReply) {
	found := slices.DeleteFunc(r.candidates(q), func(x *Refusal) bool { return !q.match(x) })
	slices.SortStableFunc(found, func(a, b *Refusal) int { return cmp.Compare(a.At, b.At) })
	for _, x := range slices.Backward(found) {
		if len(reply.Refusals) == q.Limit {
			break
		}
		reply.Refusals = append(reply.Refusals, *x)
	}
	return reply
}

// findRefusals returns this node's refusals that match.
func (e *Enforcer) findRefusals(q *RefusalsRequest) RefusalsReply {
	reply := e.refusals.find(q)
	if q.Request != "" && len(reply.Refusals) == 0 {
		return e.responses.find(q)
	}
	return reply
}

// refuse keeps a refused check.
func (e *Enforcer) refuse(c *Call, d *Decision, sc *scratch) {
	if len(sc.path) == 0 && e.account(e.catalog.Load(), c.Account) == nil {
		return // the key is unknown, so the check belongs to no account
	}
	if d.Code == CodeProviderBlocked && len(c.Provider) > 0 && len(c.name()) > 0 {
		return // a gateway tries the next provider, and reports the call if none is left
	}
	x := e.refusal(c, sc, d.Code)
	x.Policy, x.BoundTo, x.Detail = d.Policy, d.BoundTo, d.Detail
	if d.Denied.Assignment != nil {
		e.explainHolds(c, d)
		x.DeniedBy = d.Denied.denied(d.Requested)
		x.DeniedBy.Standing, x.DeniedBy.Own, x.DeniedBy.HasDerived = d.Standing, d.Own, len(d.Derived) > 0
		e.firstRefusals.note(c, d, sc)
		isProviders := d.Denied.Assignment.Spender().SubjectName() == fsm.SubjectProvider
		if isProviders && len(c.Provider) > 0 && c.growth == nil {
			return // as above
		}
	}
	e.refusals.add(string(c.Account), x)
	e.alertIfUnpriced(string(c.Account), &x)
}

// denied returns a row as that of the budget which has no room for an amount.
func (r *Row) denied(amount int64) *Denied {
	return &Denied{
		Assignment: *r.Assignment, EntityType: r.EntityType, Limit: r.Limit, Raised: r.Raised, Used: r.Used, Reserved: r.Reserved, Requested: amount, ResetsAt: r.End,
		HasBookings: r.HasBookings,
		Credits:     r.Credits,
	}
}

func (e *Enforcer) refusal(c *Call, sc *scratch, code Code) Refusal {
	x := Refusal{At: e.now(), Code: code, Key: string(c.key), Model: string(c.Model), Event: string(c.name())}
	path := sc.path[:min(len(sc.path), maxRefusalPath)]
	named := c.Entities[:min(len(c.Entities), maxRefusalsNamed)]
	ids := make([]string, len(path), len(path)+max(1, len(named))) // one allocation for both lists
	for i, at := range path {
		ids[i] = at.id
	}
	x.Path, x.Entities, x.owner = slices.Clip(ids), ids[len(path):], refusalOwner(path)
	for _, id := range named {
		x.Entities = append(x.Entities, string(id))
	}
	for _, u := range c.Usage {
		x.Requested = append(x.Requested, fsm.Quantity{Capability: string(u.Capability), Amount: u.Amount})
	}
	if len(c.Entities) == 0 && len(sc.path) > 1 {
		x.Entities = append(x.Entities, sc.path[1].id) // the entity that the key belongs to
	}
	return x
}

// NodeRefusal is a refusal, with the node that has refused.
type NodeRefusal struct {
	Node fsm.NodeNum
	Refusal
}

// refusalsWait is how long this node waits for another node's refusals.
const refusalsWait = time.Second

// ClusterRefusals returns the latest refusals of all live nodes, newest first, and which nodes did not answer.
func (e *Enforcer) ClusterRefusals(ctx context.Context, q RefusalsRequest) (all []NodeRefusal, silent []fsm.NodeNum) {
	ctx, cancel := context.WithTimeout(ctx, refusalsWait)
	defer cancel()
	var mu sync.Mutex
	var asks sync.WaitGroup
	for _, node := range e.roster.Load().Live {
		asks.Go(func() {
			var reply RefusalsReply
			var err error
			if node == e.c.Node {
				reply = e.findRefusals(&q)
			} else {
				err = e.peers.Call(ctx, node, MethodRefusals, &q, &reply)
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				silent = append(silent, node)
			}
			for _, x := range reply.Refusals {
				all = append(all, NodeRefusal{node, x})
			}
		})
	}
	asks.Wait()
	slices.SortFunc(all, func(a, b NodeRefusal) int { return cmp.Or(cmp.Compare(b.At, a.At), cmp.Compare(a.Node, b.Node)) })
	all = oncePerCall(all)
	slices.Sort(silent)
	return all[:min(len(all), q.Limit)], silent
}

// oncePerCall keeps the first refusal of each call, whose tries may have gone to several nodes.
func oncePerCall(all []NodeRefusal) []NodeRefusal {
	seen := map[string]bool{}
	return slices.DeleteFunc(all, func(x NodeRefusal) bool {
		if x.Event == "" || x.Observed {
			return false
		}
		again := seen[x.Event]
		seen[x.Event] = true
		return again
	})
}

func (e *Enforcer) handleRefusals(q *RefusalsRequest) (*RefusalsReply, error) {
	if len(q.Account) > fsm.MaxIDBytes || q.Limit < 0 {
		return nil, fmt.Errorf("an account's id of %d bytes, or %d refusals", len(q.Account), q.Limit)
	}
	reply := e.findRefusals(q)
	return &reply, nil
}

// Bounds of firstRefusals. A refusal that finds no place is reported with a later one.
const (
	maxRefusalsQueued     = 256
	maxRefusalsRemembered = 4096
)

// smallerTryWithin is the time in which a gateway's call asks for less after a refusal, and may pass after all.
const smallerTryWithin = time.Second

type firstRefusal struct {
	fsm.NoteRefusal
	account string
	due     time.Time // zero: the refusal is final

	unpriced *fsm.Alert // in place of the others; see price_alert.go
}

// firstRefusals has the log raise an alert when a budget first refuses a call at a limit. No check waits for that.
type firstRefusals struct {
	queue chan firstRefusal

	mu   sync.Mutex
	seen map[fsm.NoteRefusal]bool // queued or reported; it only spares work, because the log ignores a repeat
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
	x := fsm.NoteRefusal{Budget: fsm.BudgetKey{Assignment: by.Assignment.Num, Start: by.Start}, Limit: by.Limit}
	x.Early = by.isFarFromLimit()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.seen[x] {
		return
	}
	first := firstRefusal{NoteRefusal: x, account: by.Assignment.Account}
	if len(c.name()) > 0 {
		first.due = time.Now().Add(smallerTryWithin)
	}
	select {
	case f.queue <- first:
		if f.seen == nil || len(f.seen) >= maxRefusalsRemembered {
			f.seen = map[fsm.NoteRefusal]bool{}
		}
		f.seen[x] = true
	default:
	}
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
			e.m.View(func(v *fsm.View) { news = v.RefusalIsNews(note) })
			if !news {
				continue
			}
			hasPassedSince := !x.due.IsZero() && !e.refusals.stillRefused(&x)
			if hasPassedSince || e.Propose(ctx, note) != nil {
				f.mu.Lock()
				delete(f.seen, x.NoteRefusal)
				f.mu.Unlock()
			}
		}
	}
}

// stillRefused reports whether a call that the budget has refused at that limit has not passed since.
func (r *refusals) stillRefused(x *firstRefusal) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	of := r.accounts[x.account]
	return of != nil && slices.ContainsFunc(of.latest, func(listed *Refusal) bool {
		by := listed.DeniedBy
		return by != nil && !listed.Observed && by.Assignment.Num == x.Budget.Assignment && by.Limit == x.Limit && (listed.Event == "" || by.Requested > by.Limit-by.Used-by.Standing)
	})
}
