package meter

import (
	"github.com/bursar-dev/bursar/internal/modelcall/attachment"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// Usage is an amount for each capability.
type Usage = map[string]int64

// Mode says what a call reserves. A policy chooses it.
type Mode int

// The modes.
const (
	Probable  Mode = iota // its probable cost, which grows with the response
	WorstCase             // the most that it can cost: full holds, and every request of a batch
	Strict                // the same, with an output limit that the budgets can pay
	FailOpen              // nothing: no node has decided, and the gateway's own allowance has the worst case
)

// Hangup says what a provider does after a disconnect.
type Hangup int

// The values of a provider's on_hangup.
const (
	Cancels  Hangup = iota // it stops, and bills what it has made
	Drains                 // it may go on
	Finishes               // it goes on, and bills all of the response
)

// Call is the arithmetic of one call. It is not safe for concurrent use.
type Call struct {
	Request *provider.Request
	Mode    Mode
	Hangup  Hangup

	History                  *History
	Account, Provider, Model string // whose history the call reads and adds to
	Guess                    Guess
	Known                    Prefix // of the prompt, that the provider probably has in its cache

	// ReasonsOnlyIfAsked is what the function of that name says of the model.
	ReasonsOnlyIfAsked bool

	// Count returns the tokens of a model's text; nil: provider.Estimate does.
	Count func(model, text string) int64

	// Reserved is never more than the cluster has granted.
	Reserved Amount
	// Ahead: Reserved began as OfferAhead's.
	Ahead bool
	// LimitReserved is the result of AskHold that the budgets have granted, or 0.
	LimitReserved int64
	// Budgeted: a budget applies, so the call has a reservation.
	Budgeted bool

	limit outputLimit // of a strict call, or of a budget's last one
	hold  holdRequest
	run

	usualTools int64 // input tokens beyond one use; see WithUsualTools
}

// Recall reads the account's history of the request's model.
func (c *Call) Recall() { c.Guess = c.History.of(c.key(c.Model)) }

func (c *Call) key(model string) historyKey {
	return historyKey{c.Account, modelKey{provider: c.Provider, model: model}, c.Request.Reasoning}
}

func (c *Call) toolKey(model string) historyKey {
	return historyKey{account: c.Account, modelKey: modelKey{c.Provider, model, true}}
}

// Full reports whether the mode wants the most that the call can cost.
func (c *Call) Full() bool { return c.Mode != Probable }

// Unstoppable reports whether the provider bills all of the response, whatever happens to the connection.
func (c *Call) Unstoppable() bool { return c.Hangup == Finishes || c.Request.Background }

// Measures says in which measures the price book has a price for a model's images or audio.
type Measures struct{ Pieces, Tokens bool }

// InTokens reports whether a call is estimated in tokens. Pieces are known better.
func (m Measures) InTokens() bool { return m.Tokens && !m.Pieces }

// Reported reports whether a response has its final usage, in a measure that has a price, if any has.
func (m Measures) Reported(a *provider.Answer) bool {
	priced := m == Measures{} || m.Pieces && a.Usage.In(false) || m.Tokens && a.Usage.In(true)
	return a.HasFinalUsage() && priced
}

// Prefix is the beginning of a prompt that a provider has cached.
type Prefix struct {
	Tokens    int64 // as the provider counts them
	Cached    int64 // of those
	Audio     int64 // of Cached
	Estimated int64 // as Request.Input and Request.Past count them
	Files     int64 // of Estimated, at least

	// Unproven: no report has shown that the provider has a cache. A call may bet on Cached, but no charge assumes it.
	Unproven bool
}

// inputOf estimates the input of a request that begins with p, and how much of it is cached. correct is applied to the
// estimate of what follows p.
func (p Prefix) inputOf(r *provider.Request, correct func(tokens, files int64) int64) (input, cached int64) {
	rest := max(0, r.Input+r.Past-p.Estimated)
	files := max(0, attachment.Of(r).Files-p.Files)
	return p.Tokens + correct(rest, min(rest, files)), p.Cached
}

// Hit reports whether usage shows that the provider had the prefix, or nearly all of it.
func (p Prefix) Hit(u provider.Usage) bool { return u.Cached >= p.Cached-p.Cached/10 }
