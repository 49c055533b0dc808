package ctl

import (
	"context"
	"fmt"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

var serviceTestColumns = []cli.Column[client.ServiceTest]{
	{Title: "OK", Cell: func(t client.ServiceTest) string { return cli.YesNo(t.OK) }},
	{Title: "CAUSE", Cell: func(t client.ServiceTest) string { return t.Cause }},
	{Title: "MS", Number: true, Cell: func(t client.ServiceTest) string { return fmt.Sprint(t.LatencyMS) }},
	{Title: "MESSAGE", Cell: func(t client.ServiceTest) string { return t.Message }},
}

var mcpToolColumns = []cli.Column[client.MCPTool]{
	{Title: "TOOL", Cell: func(t client.MCPTool) string { return t.Name }},
	{Title: "PRICE", Number: true, Cell: func(t client.MCPTool) string {
		if t.USD == nil {
			return "none"
		}
		return "$" + client.Dollars(*t.USD)
	}},
	{Title: "DESCRIPTION", Cell: func(t client.MCPTool) string { return t.Description }},
}

// printServiceTest prints a result. The exit code tells a script whether the test has passed.
func printServiceTest(s *cli.Conn, id string, result client.ServiceTest, err error) error {
	if err := cli.Table(s, serviceTestColumns).One(result, err); err != nil || result.OK {
		return err
	}
	return message.New("The connection test of %s failed (%s).", id, result.Cause)
}

type mcpServerTestCmd struct {
	mcpServerRef
	cli.AdminFlags
}

func (c *mcpServerTestCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		result, err := s.TestMCPServer(ctx, c.Account, c.ID, nil)
		if len(result.Tools) > 0 && s.Format != cli.OutputJSON {
			return cli.Table(s, mcpToolColumns).List(result.Tools, err)
		}
		return printServiceTest(s, c.ID, result, err)
	})
}

type guardrailTestCmd struct {
	guardrailRef
	cli.AdminFlags
}

func (c *guardrailTestCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		result, err := s.TestGuardrail(ctx, c.Account, c.ID, nil)
		return printServiceTest(s, c.ID, result, err)
	})
}

func serviceHealthColumns(title string) []cli.Column[client.ServiceHealth] {
	return []cli.Column[client.ServiceHealth]{
		{Title: title, Cell: func(h client.ServiceHealth) string { return h.ID }},
		{Title: "SHARED", Cell: func(h client.ServiceHealth) string { return cli.YesNo(!h.Own) }},
		{Title: "STATUS", Cell: func(h client.ServiceHealth) string { return h.Status }},
		{Title: "REQUESTS", Number: true, Cell: func(h client.ServiceHealth) string { return fmt.Sprint(h.Requests) }},
		{Title: "ERRORS", Number: true, Cell: func(h client.ServiceHealth) string { return fmt.Sprint(h.Errors) }},
		{Title: "P50 MS", Number: true, Cell: func(h client.ServiceHealth) string { return fmt.Sprint(h.LatencyP50MS) }},
		{Title: "P95 MS", Number: true, Cell: func(h client.ServiceHealth) string { return fmt.Sprint(h.LatencyP95MS) }},
		{Title: "LAST ERROR", Cell: func(h client.ServiceHealth) string { return h.LastError }},
	}
}

type mcpServerHealthCmd struct {
	Account string `help:"Show results for this account's requests only. Without this flag, the results cover all accounts, but only the MCP servers that they share." placeholder:"ID"`
	cli.AdminFlags
}

func (c *mcpServerHealthCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, serviceHealthColumns("SERVER")).All(s.MCPServerHealth(ctx, c.Account))
	})
}

type guardrailHealthCmd struct {
	Account string `arg:"" help:"ID of the account."`
	cli.AdminFlags
}

func (c *guardrailHealthCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, serviceHealthColumns("GUARDRAIL")).All(s.GuardrailHealth(ctx, c.Account))
	})
}
