package export

import (
	"context"
	"fmt"

	"github.com/bursar-dev/bursar/client"
)

// Costs returns the nano-dollars that the ledger gives each of up to 1,000 events, or nil for one without a price.
// It records nothing.
func Costs(ctx context.Context, c *client.Client, events []client.Event) ([]*int64, error) {
	in := client.IngestRequest{Events: make([]client.Event, len(events))}
	for i, e := range events {
		// A price does not depend on who has called.
		in.Events[i] = client.Event{
			ID: "e", Account: "any", Entities: []string{"any"}, At: e.At,
			Model: e.Model, ServedModel: e.ServedModel, ServiceTier: e.ServiceTier, Conditions: e.Conditions,
			Usage: e.Usage, Parts: e.Parts, CostStated: e.CostStated, Uncertain: e.Uncertain,
		}
	}
	var out client.List[*int64]
	if err := c.AskForGateway(ctx, client.GatewayRequest{Path: "/v1/gateway/costs"}, in, &out); err != nil {
		return nil, err
	}
	if len(out.Items) != len(events) {
		return nil, fmt.Errorf("%d costs for %d events", len(out.Items), len(events))
	}
	return out.Items, nil
}
