package ctl

import (
	"context"
	"fmt"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/message"
)

var serviceTestColumns = []column[client.ServiceTest]{
	{title: "OK", cell: func(t client.ServiceTest) string { return yes(t.OK) }},
	{title: "CAUSE", cell: func(t client.ServiceTest) string { return t.Cause }},
	{title: "MS", number: true, cell: func(t client.ServiceTest) string { return fmt.Sprint(t.LatencyMS) }},
	{title: "MESSAGE", cell: func(t client.ServiceTest) string { return t.Message }},
}

var mcpToolColumns = []column[client.MCPTool]{
	{title: "TOOL", cell: func(t client.MCPTool) string { return t.Name }},
	{title: "PRICE", number: true, cell: func(t client.MCPTool) string {
		if t.USD == nil {
			return "none"
		}
		return "$" + client.Dollars(*t.USD)
	}},
	{title: "DESCRIPTION", cell: func(t client.MCPTool) string { return t.Description }},
}

// printServiceTest prints a result. The exit code tells a script whether the test has passed.
func printServiceTest(s *Conn, id string, result client.ServiceTest, err error) error {
	if err := table(s, serviceTestColumns).one(result, err); err != nil || result.OK {
		return err
	}
	return message.New("The connection test of %s failed (%s).", id, result.Cause)
}

type mcpServerTestCmd struct {
	mcpServerRef
	AdminFlags
}

func (c *mcpServerTestCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error {
		result, err := s.TestMCPServer(ctx, c.Account, c.ID, nil)
		if len(result.Tools) > 0 && s.Format != OutputJSON {
			return table(s, mcpToolColumns).list(result.Tools, err)
		}
		return printServiceTest(s, c.ID, result, err)
	})
}

type guardrailTestCmd struct {
	guardrailRef
	AdminFlags
}

func (c *guardrailTestCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error {
		result, err := s.TestGuardrail(ctx, c.Account, c.ID, nil)
		return printServiceTest(s, c.ID, result, err)
	})
}

func serviceHealthColumns(title string) []column[client.ServiceHealth] {
	return []column[client.ServiceHealth]{
		{title: title, cell: func(h client.ServiceHealth) string { return h.ID }},
		{title: "SHARED", cell: func(h client.ServiceHealth) string { return yes(!h.Own) }},
		{title: "STATUS", cell: func(h client.ServiceHealth) string { return h.Status }},
		{title: "REQUESTS", number: true, cell: func(h client.ServiceHealth) string { return fmt.Sprint(h.Requests) }},
		{title: "ERRORS", number: true, cell: func(h client.ServiceHealth) string { return fmt.Sprint(h.Errors) }},
		{title: "P50 MS", number: true, cell: func(h client.ServiceHealth) string { return fmt.Sprint(h.LatencyP50MS) }},
		{title: "P95 MS", number: true, cell: func(h client.ServiceHealth) string { return fmt.Sprint(h.LatencyP95MS) }},
		{title: "LAST ERROR", cell: func(h client.ServiceHealth) string { return h.LastError }},
	}
}

type mcpServerHealthCmd struct {
	Account string `help:"Show results for this account's requests only. Without this flag, the results cover all accounts, but only the MCP servers that they share." placeholder:"ID"`
	AdminFlags
}

func (c *mcpServerHealthCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error {
		return table(s, serviceHealthColumns("SERVER")).all(s.MCPServerHealth(ctx, c.Account))
	})
}

type guardrailHealthCmd struct {
	Account string `arg:"" help:"ID of the account."`
	AdminFlags
}

func (c *guardrailHealthCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error {
		return table(s, serviceHealthColumns("GUARDRAIL")).all(s.GuardrailHealth(ctx, c.Account))
	})
}
