package gateway

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/export"
)

// FailOpen lets a gateway admit calls by itself while no node can decide. Budgets do not apply to them. The
// zero value keeps the gateway closed.
type FailOpen struct {
	For time.Duration // from the first such call of an outage
	USD int64         // that they may cost together, in billionths of a dollar
}

// ClusterWait returns the client.Options.ClusterWait for a gateway, so that its calls outlast an election and a slow
// leader. One that fails open waits for an election only.
func ClusterWait(f FailOpen) time.Duration {
	if f.For > 0 {
		return 2 * time.Second
	}
	return 10 * time.Second
}

// Invariants of failing open:
//
//   - A call is admitted only while no node is ready, and only if the cluster has recently allowed one like it
//     and has not refused its key since. That is known in memory only: a gateway that restarts admits nothing.
//   - The most that a call can cost is taken from the allowance, on disk, before the call goes out. What it did
//     not use comes back when it ends. A crash gives nothing back.
//   - The allowance is renewed only when the ledger has every such call, and the cluster has been back for a
//     while. So neither a restart nor a cluster that comes and goes makes it larger.
const (
	recentlyAllowed = 15 * time.Minute // before the outage
	renewAfter      = time.Minute      // without an outage
	maxAllowed      = 100_000          // kinds of calls that are remembered
)

// standby implements client.Standby. A nil one admits nothing.
type standby struct {
	FailOpen
	g      *Gateway
	log    *slog.Logger
	prices priceMemory
	calls  prometheus.Counter

	mu        sync.Mutex
	allowance allowance
	allowed   map[string]map[callKind]time.Time // by key id: when the cluster last allowed such a call
	kinds     int                               // in allowed
	latest    time.Time                         // of those times
	away      time.Time                         // when no node was last found ready, or the gateway started
	running   map[string]standIn                // by event id
	exhausted bool                              // the log has said so
	unchecked int                               // calls that were admitted since the cluster's latest decision
}

// standIn is a call that the standby has admitted.
type standIn struct {
	prices tokenPrices
	taken  int64
}

// callKind stands for all that a policy may judge a call by, and for the secret: a rotation keeps the key's id.
type callKind [sha256.Size]byte

func kindOfCall(c client.CheckRequest) callKind {
	text, _ := json.Marshal([]any{c.Key, c.Entities, c.Member, c.IP, c.Alias, c.Provider, c.Subjects[client.SubjectEndUser], c.Subjects[client.SubjectTool], priceKeyOf(c)}) // strings do not fail
	return sha256.Sum256(text)
}

func openStandby(g *Gateway) (*standby, error) {
	if g.opts.FailOpen.For <= 0 || g.opts.FailOpen.USD <= 0 {
		return nil, nil
	}
	s := &standby{
		FailOpen: g.opts.FailOpen, g: g, log: g.log, away: time.Now(), running: map[string]standIn{},
		prices: priceMemory{client: g.opts.Client},
		calls:  prometheus.NewCounter(prometheus.CounterOpts{Name: "bursar_gateway_fail_open_calls_total", Help: "Calls allowed without a decision of the cluster."}),
	}
	return s, s.allowance.read(g.opts.Dir)
}

// Decided implements client.Standby.
func (s *standby) Decided(c client.CheckRequest, allowed bool) {
	kind := kindOfCall(c)
	if allowed {
		s.prices.refresh(c)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unchecked > 0 {
		s.log.Warn("a node decides again: calls are checked", "unchecked", s.unchecked)
		s.unchecked = 0
	}
	if !allowed {
		s.kinds -= len(s.allowed[c.KeyID])
		delete(s.allowed, c.KeyID)
		return
	}
	if s.allowed == nil || s.kinds >= maxAllowed {
		s.allowed, s.kinds = map[string]map[callKind]time.Time{}, 0
	}
	if s.allowed[c.KeyID] == nil {
		s.allowed[c.KeyID] = map[callKind]time.Time{}
	}
	if _, known := s.allowed[c.KeyID][kind]; !known {
		s.kinds++
	}
	s.latest = time.Now()
	s.allowed[c.KeyID][kind] = s.latest
	s.renew()
}

// renew begins a whole allowance if the last outage is over.
func (s *standby) renew() {
	if s.allowance.Since.IsZero() || time.Since(s.away) < renewAfter || len(s.running) > 0 || s.g.journal.Has(failedOpen) {
		return
	}
	spent := s.allowance.Spent
	if err := s.allowance.write(time.Time{}, 0); err != nil {
		s.log.Error("the fail-open allowance cannot be renewed", "error", err)
		s.away = time.Now() // to try again later
		return
	}
	s.exhausted = false
	s.log.Info("the ledger has every call of the outage: the fail-open allowance is renewed", "spent_usd", client.Dollars(spent))
}

// outage returns when the outage began, and whether its minutes and dollars last.
func (s *standby) outage() (since time.Time, lasts bool) {
	if since = s.allowance.Since; since.IsZero() {
		since = time.Now()
	}
	age := time.Since(since) // negative: the clock was set back, so nobody knows
	return since, age >= 0 && age < s.For && s.allowance.Spent < s.USD
}

// Admit implements client.Standby.
func (s *standby) Admit(_ context.Context, c client.CheckRequest, event string, cause error) bool {
	if !errors.Is(s.g.state(), errNoNode) {
		return false // a cluster that is busy, or near the end of a budget, is not away
	}
	prices, priced := s.prices.of(c)
	kind := kindOfCall(c)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.away = time.Now()
	since, lasts := s.outage()
	if !priced || since.Sub(s.allowed[c.KeyID][kind]) > recentlyAllowed {
		return false
	}
	most := prices.cost(c.Usage)
	if !lasts || most > s.USD-s.allowance.Spent {
		if !s.exhausted {
			s.log.Error("the fail-open allowance does not cover a call: it is refused", "since", since.UTC(), "spent_usd", client.Dollars(s.allowance.Spent))
		}
		s.exhausted = true
		return false
	}
	if err := s.allowance.write(since, s.allowance.Spent+most); err != nil {
		s.log.Error("the fail-open allowance cannot be written: the call is refused", "error", err)
		return false
	}
	if s.unchecked == 0 {
		s.log.Warn("no node can decide: failing open", "for", s.For.String(), "usd", client.Dollars(s.USD), "error", cause)
	}
	s.unchecked++
	s.running[event] = standIn{prices, most}
	s.calls.Inc()
	return true
}

// ended puts what a call has cost in place of what was taken for it. The next write has that.
func (s *standby) ended(e client.Event) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if call, ok := s.running[e.ID]; ok {
		delete(s.running, e.ID)
		s.allowance.Spent += max(e.Usage["usd"], call.prices.cost(export.TotalUsage(e.Usage, e.Parts))) - call.taken
	}
}

// canAdmit reports whether some call would be admitted. It is asked while no node is ready.
func (s *standby) canAdmit() bool {
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.away = time.Now()
	since, lasts := s.outage()
	return lasts && s.kinds > 0 && since.Sub(s.latest) <= recentlyAllowed
}

// remaining returns the dollars that are left of the allowance.
func (s *standby) remaining() float64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, lasts := s.outage(); !lasts {
		return 0
	}
	return float64(s.USD-s.allowance.Spent) / 1e9
}

func failedOpen(e *client.Event) bool { return slices.Contains(e.Uncertain, client.MarkFailOpen) }
