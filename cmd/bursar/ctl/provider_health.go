package ctl

import (
	"context"
	"fmt"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
)

var providerHealthColumns = []column[client.ProviderHealth]{
	{title: "PROVIDER", cell: func(h client.ProviderHealth) string { return h.Provider }},
	{title: "SHARED", cell: func(h client.ProviderHealth) string { return yes(!h.Own) }},
	{title: "STATUS", cell: func(h client.ProviderHealth) string { return h.Status }},
	{title: "REQUESTS", number: true, cell: func(h client.ProviderHealth) string { return fmt.Sprint(h.Requests) }},
	{title: "ERRORS", number: true, cell: func(h client.ProviderHealth) string { return fmt.Sprint(h.Errors) }},
	{title: "P50 MS", number: true, cell: func(h client.ProviderHealth) string { return fmt.Sprint(h.LatencyP50MS) }},
	{title: "P95 MS", number: true, cell: func(h client.ProviderHealth) string { return fmt.Sprint(h.LatencyP95MS) }},
	{title: "LAST ERROR", cell: func(h client.ProviderHealth) string { return h.LastError }},
}

type providerHealthCmd struct {
	Account string `help:"This account's requests, to any provider. Default: all accounts' requests to the cluster's providers." placeholder:"ID"`
	AdminFlags
}

func (c *providerHealthCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error { return table(s, providerHealthColumns).all(s.ProviderHealth(ctx, c.Account)) })
}
