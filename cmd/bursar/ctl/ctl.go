package ctl

// Commands are the commands that talk to a running cluster. The root command
// line embeds it. Each Run takes a context.Context and a *kong.Context, whose
// Stdout and Stderr it writes to; the root binds the former with
// kong.BindTo(ctx, (*context.Context)(nil)).
type Commands struct {
	Account    accountCmd    `cmd:"" group:"Configure:" help:"Accounts: the tenants."`
	EntityType entityTypeCmd `cmd:"" group:"Configure:" help:"Entity types: the kinds of nodes in a tree."`
	Capability capabilityCmd `cmd:"" group:"Configure:" help:"Capabilities: what is metered."`
	Entity     entityCmd     `cmd:"" group:"Configure:" help:"Entities: the nodes of an account's tree."`
	Assignment assignmentCmd `cmd:"" name:"budget" aliases:"assignment" group:"Configure:" help:"Budgets of entities."`
	Default    defaultCmd    `cmd:"" group:"Configure:" help:"Default budgets: for each member, key, entity of a type or end user."`
	Raise      raiseCmd      `cmd:"" group:"Configure:" help:"Raises: more on top of a limit, for a while."`
	Request    requestCmd    `cmd:"" group:"Configure:" help:"Requests: asking for more, and deciding on it."`
	Key        keyCmd        `cmd:"" group:"Configure:" help:"API keys: for whom, until when, for how much."`
	Member     memberCmd     `cmd:"" group:"Configure:" help:"Members: the people of an account."`
	Role       roleCmd       `cmd:"" group:"Configure:" help:"Roles: what members may do, and where."`
	SCIM       scimCmd       `cmd:"" name:"scim" group:"Configure:" help:"Company directories, such as Okta and Entra ID, that keep an account's members."`
	Policy     policyCmd     `cmd:"" group:"Configure:" help:"Policies: which models, from where, how fast, for how much."`
	Provider   providerCmd   `cmd:"" group:"Configure:" help:"Providers: the AI companies that gateways call."`
	Sink       sinkCmd       `cmd:"" group:"Configure:" help:"Sinks: where copies of AI calls go."`
	CostReport costReportCmd `cmd:"" group:"Configure:" help:"Cost reports: daily reconciliation with OpenAI and Anthropic."`
	Channel    channelCmd    `cmd:"" group:"Configure:" help:"Channels: who is told of alerts."`
	Prices     pricesCmd     `cmd:"" group:"Configure:" help:"The price book: what models cost."`
	Retention  retentionCmd  `cmd:"" group:"Configure:" help:"How long ledger lines are kept."`
	Apply      applyCmd      `cmd:"" group:"Configure:" help:"Bring the configuration to what a file says."`
	IDP        idpCmd        `cmd:"" name:"identity-provider" group:"Configure:" help:"Identity providers: how a company's people sign in."`
	Me         meCmd         `cmd:"" group:"Configure:" help:"My own password, codes, sessions and tokens."`
	Token      tokenCmd      `cmd:"" group:"Configure:" help:"Access tokens."`

	Balance   balanceCmd   `cmd:"" group:"Look:" help:"What budgets have used and have left."`
	Tree      treeCmd      `cmd:"" group:"Look:" help:"Entities with their budgets."`
	Ledger    ledgerCmd    `cmd:"" group:"Look:" help:"Every event that was recorded."`
	Usage     usageCmd     `cmd:"" group:"Look:" help:"What the ledger adds up to, by time and group."`
	Statement statementCmd `cmd:"" group:"Look:" help:"What a month came to: statements and invoices."`
	Reconcile reconcileCmd `cmd:"" group:"Look:" help:"Compare the ledger with a provider's bill."`
	Alert     alertCmd     `cmd:"" group:"Look:" help:"Alerts: thresholds, exhausted budgets, keys, statements."`
	Refusals  refusalsCmd  `cmd:"" group:"Look:" help:"The latest refused checks, and why."`
	Audit     auditCmd     `cmd:"" group:"Look:" help:"Who changed what."`
	Cluster   clusterCmd   `cmd:"" group:"Look:" help:"The nodes and what they hold."`

	Run         runCmd         `cmd:"" group:"Call:" help:"Run a command through the gateway with a budget of its own, and print what it cost."`
	Check       checkCmd       `cmd:"" group:"Call:" help:"Ask whether a call may be made."`
	Ingest      ingestCmd      `cmd:"" group:"Call:" help:"Record what calls used."`
	Reservation reservationCmd `cmd:"" group:"Call:" help:"Amounts held for calls under way."`

	Completion completionCmd `cmd:"" help:"Print a script that completes commands in a shell."`
	Complete   completeCmd   `cmd:"" name:"__complete" hidden:"" passthrough:""`
}
