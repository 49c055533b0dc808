package client

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// HostedMCP stands in a policy's lists of tools for every MCP server that a provider calls by itself.
const HostedMCP = "hosted:mcp"

// toolPrefix begins the name of a tool in the ledger: mcp/SERVER/TOOL.
const toolPrefix = "mcp/"

// markUnpricedTool says that a tool has no price, so that its line has no cost.
const markUnpricedTool = "price.tool"

// AdmitTool asks whether who may call a tool, given as SERVER/TOOL, and reserves its price in nano-dollars; nil: it
// has none. The call ends by ChargeTool or by Release. Errors: as AdmitTo. It is for the gateway alone.
func (t *Transport) AdmitTool(ctx context.Context, who CheckRequest, tool string, price *int64, metadata map[string]string) (*Governed, error) {
	id := NewEventID()
	who.Tool, who.Model, who.Usage = tool, toolPrefix+tool, Usage{"requests": 1, "usd": *cmp.Or(price, new(int64))}
	g := &Governed{t: t, began: time.Now(), once: true, turn: make(chan struct{}, 1), event: Event{
		ID: id, Account: who.Account, Entities: who.chargedEntities(), Key: cmp.Or(who.KeyID, who.Key), Member: who.Member, Subjects: who.Subjects,
		Model: who.Model, Usage: who.Usage, Metadata: metadata, At: time.Now().UTC().Truncate(time.Millisecond),
	}}
	if price == nil {
		if err := t.judgeUnpricedTool(ctx, who); err != nil {
			return nil, err
		}
		g.event.mark(markUnpricedTool)
	}
	who.OnExpiry = &OnExpiry{EventID: id} // if this machine is lost, the price counts
	t.journalUnsent(g.event)
	reservation, err := t.reserve(g.reserving(ctx, g.Event), patience{least: time.Now().Add(holdWait)}, who.Account, who, onlyHeld)
	if err != nil {
		g.endRefused(g.event)
		return nil, err
	}
	g.decision, g.event.Reservation = reservation.Decision(), reservation.ID()
	if expires := g.decision.ExpiresAt; expires != nil { // it is charged to the period that holds it
		g.event.At = expires.Add(-aiHoldTTL).UTC()
	}
	g.journalReserved()
	g.keepAlive(reservation.ID())
	return g, nil
}

// judgeUnpricedTool refuses a tool without a price where a hard budget follows cost, as a model without one is refused.
func (t *Transport) judgeUnpricedTool(ctx context.Context, c CheckRequest) error {
	c.Usage, c.Explain = Usage{"requests": 0, "usd": 0}, true
	d, err := t.Client.Check(ctx, c)
	switch {
	case err != nil:
		return err
	case !d.Allowed:
		return &DeniedError{Decision: d}
	case !d.AllowUnpriced && d.hasHardCostBudget():
		return unpriced(d, "The tool %q has no price, so this call cannot be checked against a hard budget. "+
			"An operator can add a price to its MCP server, or declare it free with the price 0.", c.Tool)
	}
	return nil
}

// hasHardCostBudget reports whether an explained decision shows a hard budget that follows cost.
func (d *CheckResponse) hasHardCostBudget() bool {
	return slices.ContainsFunc(d.Chain, func(row ChainRow) bool {
		return d.followsCost(row.Capability) && row.Enforcement == "hard" && row.Limit != nil
	})
}

// SendTool writes a tool call to the journal, so that a crash charges it, and sends out with a body. A server reads it once
// at most. The error matches ErrNothingDone if none has. It is for the gateway alone.
func (g *Governed) SendTool(base http.RoundTripper, out *http.Request, body []byte) (*http.Response, error) {
	if err := g.t.journal().Begin(g.event); err != nil {
		return nil, &nothingDoneError{err}
	}
	return g.deliver(base, out, body)
}

// ChargeTool records a tool call at its price. With a doubt, the server has not said how the call ended, and the line is
// uncertain for that reason. It does nothing once the call has ended. It is for the gateway alone.
func (g *Governed) ChargeTool(doubt string) {
	if !g.end() {
		return
	}
	e := g.event
	if e.Basis = BasisTold; doubt != "" {
		e.Basis, e.Uncertain = BasisHeld, append(slices.Clone(e.Uncertain), doubt)
	}
	g.t.journal().Settle(e)
}

// judgeHostedMCP asks the policies about a request that has the provider call MCP servers, which no gateway sees.
func (g *Governed) judgeHostedMCP(ctx context.Context) error {
	if !slices.ContainsFunc(g.request.Tools, provider.Tool.CallsMCP) {
		return nil
	}
	c := g.asked
	c.Tool, c.Model, c.Alias, c.Usage = HostedMCP, g.route.Model, "", Usage{"requests": 0}
	d, err := g.t.Client.Check(ctx, c)
	if err == nil && d.Code == CodeToolBlocked {
		return &DeniedError{Decision: d}
	}
	return err
}
