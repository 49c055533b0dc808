// Package doctor checks an installation and says what to fix. It changes nothing in the cluster, and sends the token only
// to the addresses that it is given.
//
//	report.go    findings, and how they are printed
//	machine.go   limits for certificates and disks, which settings and running nodes share
//	node.go      what one node tells without a token: readiness and metrics
//	ledger.go    sealing, segments and the archive
//	cluster.go   restores, versions, clocks and distance
//	members.go   dead and removed nodes, quorum, cluster ids and slow disks
//	service.go   providers, prices and backups
//	sinks.go     log exports
//	mcp.go       MCP servers that are open to other accounts, or that an upgrade has kept open to customers
//	trusts.go    trusts that do not say whose tokens they accept
//	groups.go    roles that are mapped to no group of the directory
//	reprice.go   calls that were charged before a change of their price was known
//	age.go       how old the prices and the time zones are; tokens that expire soon
//	capacity.go  limits that growth is about to reach
//	keys.go      customers' keys that may name other entities; personal keys without a role
//	unattributed.go   calls that named no existing entity
//	observing.go   entities whose limits refuse nothing
//	credits.go   second budgets that stand in the way of credits
//	credits_forfeited.go   credits that a forfeit has taken
//	credits_debt.go   what customers owe after their last period
//	billing_day.go   monthly limits that miss their customer's billing day
//	webhooks.go  alerts that never reached their receiver
//	urls.go      the addresses that people and AI clients use
//	audited_urls.go   URLs that may hold a token, and that old audit entries show
//
// Package main checks settings files, because it has the flags.
package doctor
