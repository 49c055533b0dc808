package client

import (
	"context"
	"fmt"
)

// Costs returns the nano-dollars that the ledger gives each of up to 1,000 events, or nil for one without a price.
// It records nothing. It is for the gateway alone.
func (c *Client) Costs(ctx context.Context, events []Event) ([]*int64, error) {
	in := IngestRequest{Events: make([]Event, len(events))}
	for i, e := range events {
		// A price does not depend on who has called.
		in.Events[i] = Event{
			ID: "e", Account: "any", Entities: []string{"any"}, At: e.At,
			Model: e.Model, ServedModel: e.ServedModel, ServiceTier: e.ServiceTier, Conditions: e.Conditions,
			Usage: e.Usage, Parts: e.Parts, CostStated: e.CostStated, Uncertain: e.Uncertain,
		}
	}
	var out List[*int64]
	if err := c.forGateway(ctx, "costs", in, &out); err != nil {
		return nil, err
	}
	if len(out.Items) != len(events) {
		return nil, fmt.Errorf("%d costs for %d events", len(out.Items), len(events))
	}
	return out.Items, nil
}

// Client returns the client that has admitted the call. It is for the gateway alone.
func (g *Governed) Client() *Client { return g.t.Client }
