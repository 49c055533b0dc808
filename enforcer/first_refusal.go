package enforcer

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/pause"
)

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
}

// firstRefusals has the log raise an alert when a budget first refuses a call at a limit. No check waits for that.
type firstRefusals struct {
	queue chan firstRefusal

	mu   sync.Mutex
	seen map[fsm.NoteRefusal]bool // queued or reported; it only spares work, because the log ignores a repeat
}

// note takes in a refused check.
func (f *firstRefusals) note(c *Call, d *Decision) {
	by := &d.Denied
	if by.Assignment == nil || by.Assignment.Num == 0 {
		return
	}
	if len(c.OnExpiry) > 0 && d.Requested <= by.Limit-by.Used { // a gateway waits for the other calls, and asks again
		return
	}
	x := fsm.NoteRefusal{Budget: fsm.BudgetKey{Assignment: by.Assignment.Num, Start: by.Start}, Limit: by.Limit}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.seen[x] {
		return
	}
	first := firstRefusal{NoteRefusal: x, account: by.Assignment.Account}
	if len(c.OnExpiry) > 0 {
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

// reportFirstRefusals runs until ctx ends.
func (e *Enforcer) reportFirstRefusals(ctx context.Context) {
	f := &e.firstRefusals
	for {
		select {
		case <-ctx.Done():
			return
		case x := <-f.queue:
			if !x.due.IsZero() && !pause.For(ctx, time.Until(x.due)) {
				return
			}
			news := false
			e.m.View(func(v *fsm.View) { news = v.RefusalIsNews(x.NoteRefusal) })
			if news && (!x.due.IsZero() && !e.refusals.stillRefused(&x) || e.Propose(ctx, x.NoteRefusal) != nil) {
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
	return of != nil && slices.ContainsFunc(of.latest, func(listed Refusal) bool {
		by := listed.DeniedBy
		return by != nil && !listed.Observed && by.Assignment.Num == x.Budget.Assignment && by.Limit == x.Limit && (listed.Event == "" || by.Requested > by.Limit-by.Used)
	})
}
