package ctl

import (
	"context"
	"fmt"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
)

type providerTestCmd struct {
	ID      string `arg:"" help:"ID of the provider."`
	Account string `help:"Account that the provider belongs to. Default: the whole cluster." placeholder:"ID"`
	AdminFlags
}

var providerTestColumns = []column[client.ProviderTest]{
	{title: "OK", cell: func(t client.ProviderTest) string { return yes(t.OK) }},
	{title: "CAUSE", cell: func(t client.ProviderTest) string { return t.Cause }},
	{title: "MS", number: true, cell: func(t client.ProviderTest) string { return fmt.Sprint(t.LatencyMS) }},
	{title: "MESSAGE", cell: func(t client.ProviderTest) string { return t.Message }},
}

// Run prints the result. The exit code tells a script whether the test has passed.
func (c *providerTestCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error {
		result, err := s.TestProvider(ctx, c.Account, c.ID, nil)
		if err := table(s, providerTestColumns).one(result, err); err != nil || result.OK {
			return err
		}
		return fmt.Errorf("the connection test of %s failed: %s", c.ID, result.Cause)
	})
}
