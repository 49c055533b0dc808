package ctl

import (
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

// Commands are the commands that talk to a running cluster. The root command
// line embeds it. Each Run takes a context.Context and a *kong.Context, whose
// Stdout and Stderr it writes to; the root binds the former with
// kong.BindTo(ctx, (*context.Context)(nil)).
type Commands struct {
	Account    accountCmd    `cmd:"" group:"Configure:" help:"Accounts: the separate tenants of a cluster."`
	EntityType entityTypeCmd `cmd:"" group:"Configure:" help:"Entity types, such as org, team or project."`
	Capability capabilityCmd `cmd:"" aliases:"metric" group:"Configure:" help:"Metrics: what budgets count, such as dollars or tokens."`
	Entity     entityCmd     `cmd:"" group:"Configure:" help:"Entities: an account's teams, projects and customers."`
	Assignment assignmentCmd `cmd:"" name:"budget" aliases:"assignment" group:"Configure:" help:"Budgets: limits on the spend or usage of entities."`
	Default    defaultCmd    `cmd:"" group:"Configure:" help:"Default budgets: automatically give each member, key, team or end user a budget of their own."`
	Credit     creditCmd     `cmd:"" group:"Configure:" help:"Prepaid credits: grant, debit and refund customers' credits."`
	Raise      raiseCmd      `cmd:"" group:"Configure:" help:"Temporary raises of a limit."`
	Request    requestCmd    `cmd:"" group:"Configure:" help:"Requests for more budget, and their approval."`
	Key        keyCmd        `cmd:"" group:"Configure:" help:"API keys, with their expiry and budgets."`
	Trust      trustCmd      `cmd:"" group:"Configure:" help:"Trusted issuers, whose JWTs are accepted in place of API keys."`
	Member     memberCmd     `cmd:"" group:"Configure:" help:"Members: the people of an account."`
	Role       roleCmd       `cmd:"" group:"Configure:" help:"Roles: the permissions that members have in the account, a team or a project."`
	SCIM       scimCmd       `cmd:"" name:"scim" group:"Configure:" help:"SCIM provisioning of members from a directory such as Okta or Entra ID."`
	Policy     policyCmd     `cmd:"" group:"Configure:" help:"Policies: allowed models, tools and IPs, rate limits and budgets."`
	Provider   providerCmd   `cmd:"" group:"Configure:" help:"Providers: the model APIs that gateways call."`
	MCPServer  mcpServerCmd  `cmd:"" name:"mcp-server" group:"Configure:" help:"MCP servers: the tools that gateways serve, and their prices."`
	Guardrail  guardrailCmd  `cmd:"" group:"Configure:" help:"Guardrails: services that scan prompts and responses."`
	Sink       sinkCmd       `cmd:"" group:"Configure:" help:"Log export: where copies of AI calls are sent."`
	CostReport costReportCmd `cmd:"" group:"Configure:" help:"Import vendors' bills, and compare your recorded costs with OpenAI's and Anthropic's cost reports every day."`
	Channel    channelCmd    `cmd:"" group:"Configure:" help:"Alert channels: webhooks, Slack and email."`
	Prices     pricesCmd     `cmd:"" group:"Configure:" help:"The price book: what models cost."`
	Retention  retentionCmd  `cmd:"" group:"Configure:" help:"How long ledger lines are kept."`
	Apply      apply.Command `cmd:"" group:"Configure:" help:"Apply a configuration file."`
	Import     importCmd     `cmd:"" group:"Configure:" help:"Import keys, teams and budgets from another gateway."`
	IDP        idpCmd        `cmd:"" name:"identity-provider" group:"Configure:" help:"Identity providers for SSO."`
	Me         meCmd         `cmd:"" group:"Configure:" help:"Your password, 2FA, sessions, logins and personal tokens."`
	Token      tokenCmd      `cmd:"" group:"Configure:" help:"Access tokens."`

	Balance   balanceCmd   `cmd:"" group:"Report and operate:" help:"Used and remaining amounts of budgets."`
	Tree      treeCmd      `cmd:"" group:"Report and operate:" help:"Show the tree of teams and other entities, with their budgets."`
	Ledger    ledgerCmd    `cmd:"" group:"Report and operate:" help:"The ledger: every recorded usage event."`
	Usage     usageCmd     `cmd:"" group:"Report and operate:" help:"Usage totals by time and group."`
	Statement statementCmd `cmd:"" group:"Report and operate:" help:"Monthly statements and invoices."`
	Reconcile reconcileCmd `cmd:"" group:"Report and operate:" help:"Compare the ledger with a provider's bill."`
	Alert     alertCmd     `cmd:"" group:"Report and operate:" help:"Alerts about budget thresholds, exhausted budgets, keys and statements."`
	Refusals  refusalsCmd  `cmd:"" group:"Report and operate:" help:"Show the most recently refused calls, and why each was refused."`
	Audit     auditCmd     `cmd:"" group:"Report and operate:" help:"The audit trail: who changed what."`
	Erase     eraseCmd     `cmd:"" group:"Report and operate:" help:"Erase a member's or end user's personal data. The amounts that they spent stay in the ledger."`
	Cluster   clusterCmd   `cmd:"" group:"Report and operate:" help:"The cluster's nodes: show their status, remove one, or recover from a failure."`

	Run         runCmd         `cmd:"" group:"Call:" help:"Run a command through the gateway with a budget of its own, and print what it cost."`
	Check       checkCmd       `cmd:"" group:"Call:" help:"Check whether a call is allowed."`
	Ingest      ingestCmd      `cmd:"" group:"Call:" help:"Record usage events."`
	Reservation reservationCmd `cmd:"" group:"Call:" help:"Reservations: budget set aside for calls in progress."`

	Login      loginCmd      `cmd:"" group:"Sign in:" help:"Log in through your browser, so that you can make AI calls and run bursar commands."`
	Logout     logoutCmd     `cmd:"" group:"Sign in:" help:"End your login."`
	Whoami     whoamiCmd     `cmd:"" group:"Sign in:" help:"Show who you are signed in as, and on which cluster."`
	PrintToken printTokenCmd `cmd:"" group:"Sign in:" help:"Print a short-lived token that lets an agent or an SDK make AI calls as you."`
	Contexts   contextCmd    `cmd:"" name:"context" group:"Sign in:" help:"Contexts: saved clusters, each with a login or token and a default account."`

	Completion cli.CompletionCmd `cmd:"" help:"Print a shell completion script."`
	Complete   cli.CompleteCmd   `cmd:"" name:"__complete" hidden:"" passthrough:""`
}
