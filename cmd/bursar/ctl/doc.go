// Package ctl has the commands that talk to a running cluster, one file a resource. Each is a client
// of the API and can do nothing that the API cannot.
//
//	ctl.go         the tree of commands
//
// The commands:
//
//	account*.go    accounts, and summaries of customers
//	entity*.go     entities, their types and their tree
//	budget*.go     budgets (the API's assignments), capabilities, balances, credits, defaults, raises, requests
//	key*.go        API keys, and what is done with a key alone, at a gateway
//	plan*.go       allowances, customers' plans and their periods
//	policy*.go     policies, refusals, and what a proposed policy would deny
//	member*.go     people, their roles, SCIM and erasure
//	auth_*.go      logins, your own sign-in, SSO, access tokens and trusted issuers
//	provider*.go   providers and prices
//	gateway_*.go   the MCP servers, guardrails and sinks that gateways use
//	alert*.go      alerts and their channels
//	import*.go     configuration from a LiteLLM installation
//	check.go       checks and reservations
//	run*.go        a command that runs with a budget of its own
//	ledger*.go     ledger lines: ingest, usage, corrections, export, retention, verification
//	statement*.go  statements and invoices
//	reconcile*.go  comparisons with providers' bills and cost reports
//	audit*.go      the audit trail and its verification
//	cluster*.go    nodes, and the end of a restore
//
// It is not for: running nodes, which package node does. Package cli has what all commands share, and package apply
// has the commands that read and write configuration files.
package ctl
