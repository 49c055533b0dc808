package routing

import (
	"cmp"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
	"github.com/bursar-dev/bursar/internal/modelcall/fair"
)

// The hazard: after some failures no other provider can follow within the same request, as when the client gives up on a
// silence. An SDK has three tries, and would spend them all on the failures that lead to a pause.

const (
	// retriesWithin is longer than a client waits for one try.
	retriesWithin = 30 * time.Minute
	maxLostTries  = 8
)

// Silent pauses a provider for one account, which has waited for its output in vain. The longer that took, the more
// the next try would cost, so the pause is at least as long.
func (h *Health) Silent(account string, t attempt.Target, waited time.Duration) {
	if account == everybody || len(t.Model) > maxModelBytes {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	p, _ := fair.Get(&h.silences, account, t)
	now := time.Now()
	if !now.Before(p.until) {
		p.length = max(p.next(), min(waited, lastPause))
	}
	p.until = now.Add(p.length)
	fair.Put(&h.silences, account, t, p, maxTracked)
}

// LostTry has the retries of one request go to other providers first. The account's other calls stay with their caches.
func (h *Health) LostTry(account string, r attempt.Request, t attempt.Target) {
	if account == everybody || max(len(r.Model), len(t.Model)) > maxModelBytes {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	lost, _ := fair.Recall(&h.retries, account, r)
	lost = append(slices.DeleteFunc(slices.Clone(lost), func(other attempt.Target) bool { return other == t }), t)
	fair.Remember(&h.retries, account, r, lost[max(0, len(lost)-maxLostTries):], retriesWithin)
}

// The places of providers in a call's order. Those that fail quickly come before those that take a whole try.
const (
	placeReady = iota
	placePaused
	placeSilent
	placeLostTry // and one more for each later try
)

func (h *Health) place(account string, r attempt.Request, t attempt.Target) int {
	h.mu.RLock()
	defer h.mu.RUnlock()
	lost, _ := fair.Recall(&h.retries, account, r)
	silence, _ := fair.Get(&h.silences, account, t)
	shared, _ := fair.Get(&h.pauses, everybody, t)
	own, _ := fair.Get(&h.pauses, account, t)
	switch now := time.Now(); {
	case slices.Contains(lost, t):
		return placeLostTry + slices.Index(lost, t)
	case now.Before(silence.until), shared.timedOut && now.Before(shared.until), own.timedOut && now.Before(own.until):
		return placeSilent
	case now.Before(shared.until), now.Before(own.until):
		return placePaused
	}
	return placeReady
}

// Paused reports whether an account's request should try other providers first.
func (h *Health) Paused(account string, r attempt.Request, t attempt.Target) bool {
	return h.place(account, r, t) != placeReady
}

// Hangs reports whether a provider is paused for an account because it has not responded.
func (h *Health) Hangs(account string, t attempt.Target) bool {
	return h.place(account, attempt.Request{}, t) == placeSilent
}

// PausedLast moves the paused providers behind the others, in place.
func PausedLast[T any](h *Health, routes []T, targetOf func(T) attempt.Target, account string, r attempt.Request) {
	if len(routes) < 2 {
		return
	}
	places := map[attempt.Target]int{} // read once, because a pause may end during the sort
	for _, route := range routes {
		places[targetOf(route)] = h.place(account, r, targetOf(route))
	}
	slices.SortStableFunc(routes, func(a, b T) int { return cmp.Compare(places[targetOf(a)], places[targetOf(b)]) })
}
