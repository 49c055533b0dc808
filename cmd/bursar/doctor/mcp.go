package doctor

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// maxMCPCallersNamed bounds the accounts or customers that one finding names.
const maxMCPCallersNamed = 20

// checkMCPServers names the accounts to which shared MCP servers are open, and the customers for whom an upgrade has
// kept servers open.
func checkMCPServers(ctx context.Context, r *Report, admin *client.Admin, accounts []string) {
	shared, err := within(ctx, func(ctx context.Context) ([]client.MCPServer, error) {
		return client.Collect(admin.MCPServers(ctx, ""))
	})
	if err != nil && statusOf(err) != http.StatusForbidden { // an account's token may not list them
		r.Check("MCP servers", "").unread(err)
	}
	for _, m := range shared {
		if m.Accounts != nil {
			message := "Besides the operators' account, this shared server is open to these accounts: %s."
			r.Check("MCP servers", m.ID).OK(fmt.Sprintf(message, nameCallers(*m.Accounts)))
		}
	}
	for _, account := range accounts {
		checkMCPCustomers(ctx, r.Check("MCP servers", account), admin, account)
	}
}

// checkMCPCustomers warns of the upgrade's policies, because nobody has chosen those customers.
func checkMCPCustomers(ctx context.Context, c Check, admin *client.Admin, account string) {
	policies, err := within(ctx, func(ctx context.Context) ([]client.Policy, error) {
		return client.Collect(admin.Policies(ctx, account))
	})
	if err != nil && statusOf(err) != http.StatusNotFound { // the account has just been deleted
		c.unread(err)
	}
	for _, p := range policies {
		if !strings.HasPrefix(p.ID, access.MCPCallersPrefix) || p.Tools == nil {
			continue
		}
		bound, err := within(ctx, func(ctx context.Context) (client.Bindings, error) { return admin.Bindings(ctx, account, p.ID) })
		if err != nil {
			c.unread(err)
		}
		if len(bound.Entities) == 0 {
			continue
		}
		message := fmt.Sprintf("These customers had called %s before the upgrade, so the policy %s keeps that open to them: %s.",
			strings.Join(namedServers(p.Tools.Allow), " and "), p.ID, nameCallers(bound.Entities))
		c.Warn(message, fmt.Sprintf("They read the server's data with your credential. Bind a policy of your own with "+
			"--allow-tool to those that are meant to, then run `%s`.", input.Command("policy delete %s %s", account, p.ID)))
	}
}

// namedServers returns the IDs of the servers in a list of tools.
func namedServers(tools []string) (servers []string) {
	for _, tool := range tools {
		if server := modelname.ToolServer(tool); server != "" {
			servers = append(servers, server)
		}
	}
	return slices.Compact(servers)
}

func nameCallers(ids []string) string {
	named := strings.Join(ids[:min(len(ids), maxMCPCallersNamed)], ", ")
	if more := len(ids) - maxMCPCallersNamed; more > 0 {
		return fmt.Sprintf("%s and %d more", named, more)
	}
	return named
}
