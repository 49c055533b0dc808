package ctl

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/internal/sorting"
)

type mcpServerCmd struct {
	Set    mcpServerSetCmd    `cmd:"" help:"Create or change an MCP server, which gateways serve at /mcp/ID."`
	List   mcpServerListCmd   `cmd:"" help:"List MCP servers, without their credentials."`
	Get    mcpServerGetCmd    `cmd:"" help:"Show an MCP server."`
	Test   mcpServerTestCmd   `cmd:"" help:"Test the connection from a node to an MCP server, and list its tools with their prices."`
	Health mcpServerHealthCmd `cmd:"" help:"Show the errors and latency of MCP servers in the last hour."`
	Delete mcpServerDeleteCmd `cmd:"" help:"Delete an MCP server."`
}

var mcpServerColumns = []cli.Column[client.MCPServer]{
	{Title: "SERVER", Cell: func(m client.MCPServer) string { return m.ID }},
	{Title: "URL", Cell: func(m client.MCPServer) string { return m.URL }},
	{Title: "CREDENTIAL", Cell: func(m client.MCPServer) string { return cli.YesNo(m.CredentialSet) }},
	{Title: "HEADERS", Cell: func(m client.MCPServer) string { return strings.Join(m.HeaderNames, ",") }},
	{Title: "PRICES", Cell: func(m client.MCPServer) string {
		tools := sorting.Keys(m.Prices)
		return describeLists(cli.Mapped(tools, func(tool string) string { return tool + "=$" + client.Dollars(m.Prices[tool]) }), nil)
	}},
}

// mcpServerColumnsOf returns the columns for the servers of an account, or for shared servers if account is empty.
func mcpServerColumnsOf(account string) []cli.Column[client.MCPServer] {
	describeReach := func(m client.MCPServer) string {
		who := []string{cmp.Or(account, "operators")}
		if m.Accounts != nil {
			who = append(who, *m.Accounts...)
		}
		if m.NeedsPolicy != nil {
			return strings.Join(who, ",") + " (by policy)"
		}
		return strings.Join(who, ",")
	}
	return append(slices.Clone(mcpServerColumns), cli.Column[client.MCPServer]{Title: "OPEN TO", Cell: describeReach})
}

// secretFlags give the secrets of an MCP server or a guardrail.
type secretFlags struct {
	CredentialFile string            `names:"credential" help:"File that holds the credential. Use - to read it from standard input. Omit this flag to keep the stored credential, unless you are changing the URL." placeholder:"FILE"`
	Header         map[string]string `names:"headers" xor:"headers" mapsep:"none" help:"Header to send with each request; repeatable. To read the value from an environment variable, write 'NAME=$VARIABLE'. Omit this flag to keep the stored headers." placeholder:"NAME=VALUE"`
	NoHeaders      bool              `names:"headers" xor:"headers" help:"Remove the stored headers."`
}

// secrets returns what the flags give. Nil headers keep the stored ones.
func (f *secretFlags) secrets() (credential string, headers map[string]string, err error) {
	if credential, err = cli.ReadSecret("--credential-file", f.CredentialFile); err != nil {
		return "", nil, err
	}
	if len(f.Header) > 0 || f.NoHeaders {
		headers = map[string]string{}
		maps.Copy(headers, f.Header)
	}
	if err := gateway.HeadersFromEnvironment(headers); err != nil {
		return "", nil, cli.UsageError{Err: fmt.Errorf("--header: %w", err)}
	}
	return credential, headers, nil
}

// mcpServerRef names an MCP server in a command.
type mcpServerRef struct {
	ID      string `arg:"" help:"ID of the server, of your choice."`
	Account string `help:"Account that the server belongs to. Default: it is a shared server, which is open to the operators' account." placeholder:"ID"`
}

type mcpServerSetCmd struct {
	mcpServerRef
	URL        string            `name:"url" needed:"" help:"URL of the server's Streamable HTTP endpoint." placeholder:"URL"`
	Price      map[string]string `names:"prices" mapsep:"none" help:"Price in dollars of one call to a tool, such as search=0.005; repeatable. Use '*=0' to make all other tools free." placeholder:"TOOL=DOLLARS"`
	FreeErrors bool              `help:"Do not charge for tool calls that return an error (isError)."`
	TimeoutMS  int64             `name:"timeout-ms" help:"How long to wait for data from the server during a request, in milliseconds. Default: 120000." placeholder:"MS"`

	OpenTo      []string `sets:"accounts" help:"Open a shared server to this account, besides the operators' account; repeatable. Use '*' for all accounts." placeholder:"ACCOUNT"`
	NeedsPolicy *bool    `negatable:"" help:"Close the server to every key without a policy whose --allow-tool names the server. Customers' keys always need such a policy."`
	secretFlags
	cli.AdminFlags
	cli.ChangeFlags[client.MCPServer]
}

func (c *mcpServerSetCmd) Run(ctx context.Context, k *kong.Context) (err error) {
	m := cli.CopyFlags(k, client.MCPServer{ID: c.ID, Prices: map[string]int64{}})
	m.NeedsPolicy = c.NeedsPolicy
	for tool, text := range c.Price {
		if m.Prices[tool], err = cli.ParseAmount(text, usdDecimals); err != nil {
			return cli.UsageError{Err: fmt.Errorf("--price %s: %w", tool, err)}
		}
	}
	if m.Credential, m.Headers, err = c.secrets(); err != nil {
		return err
	}
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, mcpServerColumnsOf(c.Account)).One(s.PutMCPServer(ctx, c.Account, m))
	})
}

type mcpServerListCmd struct {
	Account string `help:"List this account's own servers. Default: the shared servers." placeholder:"ID"`
	cli.AdminFlags
}

func (c *mcpServerListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, mcpServerColumnsOf(c.Account)).All(s.MCPServers(ctx, c.Account))
	})
}

type mcpServerGetCmd struct {
	mcpServerRef
	cli.AdminFlags
}

func (c *mcpServerGetCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, mcpServerColumnsOf(c.Account)).One(s.MCPServer(ctx, c.Account, c.ID))
	})
}

type mcpServerDeleteCmd struct {
	mcpServerRef
	cli.AdminFlags
}

func (c *mcpServerDeleteCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return s.DeleteMCPServer(ctx, c.Account, c.ID) })
}
