package nodeapi

import (
	"context"

	"github.com/bursar-dev/bursar/client"
)

// Query names what a gateway asks about.
type Query struct {
	Account string   `json:"account"`
	IDs     []string `json:"ids,omitempty"` // at most 100
}

const routePrefix = "/v1/gateway/"

// Client asks a gateway's questions. It is safe for concurrent use, and its errors are those of package client.
type Client struct{ cluster *client.Client }

// Of returns a Client that shares the endpoints, the token and the retry budget of cluster.
func Of(cluster *client.Client) Client { return Client{cluster} }

func (c Client) ask(ctx context.Context, route string, in, out any) error {
	return c.cluster.AskForGateway(ctx, client.GatewayRequest{Path: routePrefix + route}, in, out)
}
