package signin

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/password"
	"github.com/bursar-dev/bursar/cluster/guess"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Bounds of guesses at this node.
const (
	maxLocksKnown = 10_000
	maxBusy       = 10 * time.Second // of waiting for others who guess at the same
)

// locks remembers what the leader has locked. So most guesses during a lock cost nothing, and a new leader
// does not open it.
type locks struct {
	mu    sync.Mutex
	until map[guess.Key]time.Time
	told  map[guess.Key]time.Time // locks of which somebody was told, until their end
}

func (l *locks) wait(key guess.Key) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Until(l.until[key])
}

func (l *locks) add(key guess.Key, wait time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.until) >= maxLocksKnown || l.until == nil {
		l.until = map[guess.Key]time.Time{} // the leader knows them
	}
	l.until[key] = time.Now().Add(wait)
}

// news reports whether there is a lock of which nobody was told yet. It does so once for each lock.
func (l *locks) news(key guess.Key) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := time.Now(); !l.until[key].After(now) || l.told[key].After(now) {
		return false
	}
	if len(l.told) >= maxLocksKnown || l.told == nil {
		l.told = map[guess.Key]time.Time{}
	}
	l.told[key] = l.until[key]
	return true
}

// errLocked is the same for an email that nobody has.
func errLocked(wait time.Duration) error {
	p := api.NewProblem(http.StatusTooManyRequests, api.CodeOverloaded, "There were too many failed attempts. Retry in %v.", wait.Round(time.Second)+time.Second)
	return p.WithRetryAfter(wait)
}

// guess has a password looked at: it waits for a place to hash at, takes a guess from the leader, and calls
// look. The caller reports how the guess went, whatever guess returns without an error.
func (h *Handlers) guess(ctx context.Context, q *password.Queue, key guess.Key, look func()) error {
	if wait := h.locks.wait(key); wait > 0 {
		return errLocked(wait)
	}
	var failed error
	err := q.Do(ctx, func() bool {
		if failed = h.takeGuess(ctx, key); failed != nil {
			return false
		}
		look()
		return true
	})
	if err == password.ErrBusy {
		return errBusy
	}
	if err == nil {
		err = failed
	}
	return err
}

// takeGuess asks the leader for a guess. It waits while as many as are free are under way.
func (h *Handlers) takeGuess(ctx context.Context, key guess.Key) error {
	for end := time.Now().Add(maxBusy); ; {
		answer, err := h.Cluster().Guess(ctx, guess.Request{Key: key, Step: guess.Take})
		switch {
		case err != nil:
			return fmt.Errorf("asking the leader to allow a sign-in attempt: %w", err)
		case answer.Locked:
			h.locks.add(key, answer.Wait)
			return errLocked(answer.Wait)
		case answer.Wait == 0:
			return nil
		case time.Now().After(end):
			return api.NewProblem(http.StatusTooManyRequests, api.CodeOverloaded, "Another sign-in with this email is in progress. Retry in a moment.")
		}
		select {
		case <-time.After(answer.Wait):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// report tells the leader how a guess went. If it cannot be told, the guess counts as wrong.
func (h *Handlers) report(ctx context.Context, key guess.Key, step guess.Step) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), api.BarrierWait)
	defer cancel()
	if _, err := h.Cluster().Guess(ctx, guess.Request{Key: key, Step: step}); err != nil {
		h.Log().Warn("a sign-in's outcome could not be reported to the leader", "error", err)
	}
}

// tellLocked adds an alert to each account of a person at whose password somebody guesses too often. A node
// calls it when it hears of the lock, so there are at most as many log entries as nodes for each lock.
func (h *Handlers) tellLocked(p *people.Person) {
	ctx, cancel := context.WithTimeout(context.Background(), api.WriteWait)
	defer cancel()
	var members []*people.Member
	h.Machine().View(func(v *fsm.View) { members = people.Of(v).Memberships(p.ID, api.Now()) })
	for _, m := range members {
		report := notice.Report{Alert: schema.Alert{Event: schema.EventMemberLocked, Account: m.Account, Target: m.ID}}
		if _, err := h.Cluster().Propose(ctx, schema.Actor{Type: "node", ID: h.NodeName(), Name: h.NodeName()},
			notice.Body(notice.Command{Report: &report})); err != nil {
			h.Log().Warn("a member is locked out, and the alert could not be raised", "account", m.Account, "member", m.ID, "error", err)
		}
	}
}
