package client

import (
	"cmp"
	"log/slog"
	"strings"
)

// Usage that does not reach the ledger is logged with whose it was, so that an operator can charge it.
// An event's Key may be a secret, and is left out.

func (c *Client) log() *slog.Logger { return cmp.Or(c.opts.UsageLog, slog.Default()) }

func (c *Client) logOf(e Event) *slog.Logger {
	return c.log().With("event_id", e.ID, "account", e.Account, "entities", e.Entities, "model", e.Model, "usage", e.Usage)
}

func (c *Client) logRejected(e Event, why Rejection) {
	c.logOf(e).Error("bursar: event rejected", "code", why.Code, "detail", why.Detail)
}

func (c *Client) logEstimate(e Event) {
	c.logOf(e).Warn("bursar: the reserved amount is sent as an estimate in place of the rejected event")
}

func (c *Client) logDropped(e Event, why error) {
	c.logOf(e).Error("bursar: event dropped, so its usage may not be recorded", "error", why)
}

// logUnsent writes one line for each caller, because a recorder may close with many thousands of events.
func (c *Client) logUnsent(unsent *UnsentError) {
	type spender struct{ account, entities string }
	counts := map[spender]int{}
	for _, e := range unsent.Events {
		counts[spender{e.Account, strings.Join(e.Entities, ",")}]++
	}
	for who, count := range counts {
		c.log().Error("bursar: the recorder is closed with events unsent",
			"events", count, "account", who.account, "entities", who.entities, "error", unsent.Cause)
	}
}
