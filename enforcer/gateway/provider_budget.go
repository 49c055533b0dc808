package gateway

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/failover"
)

// The hazard: a call waits for one provider's budget, or is cut at its last cents, while another provider has room.
//
// So a call asks its providers in rounds, each for all that it wants and without waiting. A provider whose budget refuses goes
// to the end of the routes. Rounds repeat while only running calls are in the way somewhere. In the last round each budget is
// asked as a key's is, so a call may take less.

// The pause between two rounds grows with the time that the call has waited.
const (
	shortestRoundPause = 50 * time.Millisecond
	longestRoundPause  = time.Second
)

// budgetRounds is a call's search for a provider whose budget has room.
type budgetRounds struct {
	failover.Choice

	// number counts the rounds before the present one.
	number int
	// isLast says that no round follows.
	isLast bool
	// settled is when a call in the way was last settled, or seen running.
	settled time.Time
	// refusal is that of the provider which will have room first, among those that have refused for good.
	refusal error
}

// budgetRefusals is what a provider's budget has said to one call.
type budgetRefusals struct {
	count int
	last  error
}

// isProvidersBudget reports whether a provider's budget has refused a call.
func isProvidersBudget(err error) bool {
	by := decisionOf(err).DeniedBy
	return by != nil && strings.HasPrefix(by.Subject, client.SubjectProvider+":")
}

// beginTurn prepares the admission at the first of the routes. If that begins a round, it may wait.
func (g *Gateway) beginTurn(c *call, routes []route) {
	rounds := c.rounds
	if routes[0].refusals.count > rounds.number {
		rounds.number++
		rounds.isLast = len(routes) == 1 || !g.awaitRound(c, routes)
	}
	rounds.HasOthers = len(routes) > 1 && !rounds.isLast
}

// awaitRound reports whether the call has waited for running calls, so that another round may find room.
func (g *Gateway) awaitRound(c *call, routes []route) bool {
	rounds := c.rounds
	mayPassSoon := func(r route) bool { return client.MayPassSoon(r.refusals.last) }
	if c.request.Tentative || !slices.ContainsFunc(routes, mayPassSoon) {
		return false
	}
	if rounds.WaitsSince.IsZero() {
		rounds.WaitsSince = time.Now()
		rounds.settled = rounds.WaitsSince
	}
	waited := time.Since(rounds.WaitsSince)
	if waited >= failover.LongestWait || time.Since(rounds.settled) >= failover.HoldWait {
		return false
	}
	if !g.waiting.Take(c.who.Account, minWaitingBytes, g.maxWaitingBytes()) {
		return false
	}
	defer g.waiting.Give(c.who.Account, minWaitingBytes)
	return g.pause(c.r.Context(), min(shortestRoundPause+waited/2, longestRoundPause)) == nil
}

// passOver takes in a refusal by the budget of the first route. Unless that is final, it adds the route to the end.
func (b *budgetRounds) passOver(routes []route, refusal error) []route {
	to := routes[0]
	if !b.HasOthers {
		if b.refusal == nil || hasRoomBefore(refusal, b.refusal) {
			b.refusal = refusal
		}
		return routes
	}
	now, before := decisionOf(refusal).DeniedBy, decisionOf(to.refusals.last).DeniedBy
	hasSettled := before != nil && before.Used != now.Used
	if hasSettled || now.OnlyRunningCalls() {
		b.settled = time.Now()
	}
	to.isFirstChoice = false
	to.refusals = budgetRefusals{count: b.number + 1, last: refusal}
	return append(routes, to)
}

// hasRoomBefore reports whether the budget of one refusal will have room before that of another.
func hasRoomBefore(a, b error) bool {
	if client.MayPassSoon(a) != client.MayPassSoon(b) {
		return client.MayPassSoon(a)
	}
	first, second := decisionOf(a).DeniedBy.ResetsAt, decisionOf(b).DeniedBy.ResetsAt
	if first == nil || second == nil {
		return first != nil
	}
	return first.Before(*second)
}

// noProviderLeft adds to the refusal by a provider's budget that no other provider takes over.
func noProviderLeft(refusal error) error {
	if d := decisionOf(refusal); d.Detail == "" {
		d.Detail = "No other provider that can serve this request has enough budget left."
	}
	return refusal
}

var errNoPlaceForProvider = badBody("This call has too many tags. Send at most %d tags, because Bursar adds one of its own to track provider budgets.",
	client.MaxSubjects-1)

// limitsProviders reports whether an account's providers had budgets when it last called. It asks nobody.
func (s *settings) limitsProviders(account string) bool {
	return s.entry(account).limitsProviders.Load()
}

// mayLimitProviders is limitsProviders, but also knows of budgets from the account's settings, before any call has met them.
func (s *settings) mayLimitProviders(account string) bool {
	known := s.entry(account).known.Load()
	isInSettings := known != nil && known.LimitsProviders
	return isInSettings || s.limitsProviders(account)
}

// noteProviderBudgets remembers what an admission has shown of the account. governed is nil after a refusal.
func (g *Gateway) noteProviderBudgets(c *call, governed *client.Governed) {
	limits := c.rounds.Tags
	if governed != nil && !governed.Decision().Degraded {
		limits = governed.Decision().LimitsProviders
	}
	if known := &g.settings.entry(c.who.Account).limitsProviders; known.Load() != limits {
		known.Store(limits)
	}
}

// askProviderBudgets asks whether an account's providers have budgets now.
func (g *Gateway) askProviderBudgets(ctx context.Context, account string) (bool, error) {
	now, err := g.settings.entry(account).ask(ctx, g.opts.Client, account)
	return now.LimitsProviders, err
}

// withoutCallersProvider removes a caller's own value of client.SubjectProvider, unless it is certain that no budget counts it.
func (g *Gateway) withoutCallersProvider(ctx context.Context, account string, subjects client.Subjects) client.Subjects {
	if subjects[client.SubjectProvider] == "" {
		return subjects
	}
	if g.settings.limitsProviders(account) {
		return withProvider(subjects, "")
	}
	ctx, cancel := context.WithTimeout(ctx, settingsWait)
	defer cancel()
	if limits, err := g.askProviderBudgets(ctx, account); limits || err != nil {
		return withProvider(subjects, "")
	}
	return subjects
}

// withProvider returns a copy of subjects that names a provider, or none if id is empty.
func withProvider(subjects client.Subjects, id string) client.Subjects {
	changed := client.Subjects{}
	maps.Copy(changed, subjects)
	changed[client.SubjectProvider] = id
	if id == "" {
		delete(changed, client.SubjectProvider)
	}
	return changed
}
