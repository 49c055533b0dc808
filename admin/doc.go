// Package admin is the control plane: the HTTP API by which administrators and CI configure a
// cluster and read its books. Every node serves it.
//
// It is not for: deciding calls (package enforcer), or what commands mean (package fsm).
//
// This package only puts the API together (routes.go), and names what a node needs of it (exports.go). Its tests are
// those of all routes at once, and of what the kernel does to any request. Each subject's routes are tested in
// internal/routetest.
//
// The routes are in the packages below internal:
//
//	api         the kernel: routing, callers, permissions, input and errors
//	accounts    accounts, entities, entity types and capabilities; erasure
//	attention   whether a problem is solved, for the lists of the other packages
//	budgets     budgets, defaults, raises, credits and balances
//	keys        API keys, trusted tokens and policies
//	ledger      ledger lines, usage, statements and reconciliation
//	members     members, roles, access tokens and SCIM
//	ops         nodes, backups, metrics, alerts and the audit trail
//	portal      a member's home, requests for more and their approval, child keys and embedded views
//	preview     what a write would do, and writes that change only some fields
//	providers   providers, MCP servers, guardrails, log exports and prices
//	signin      passwords, passkeys, SSO, logins and the first setup
//
// Each says which of the others it may import, and internal/test/archtest holds it to that.
//
// Package change compares, merges and words settings. Package deliver carries alerts to people, package scim speaks SCIM, package statement lays out statements, package bill
// compares them with a provider's bill, package insight finds cache misses and the drivers of spend, and package console has the pages.
//
// # Invariants
//
//   - Nothing is decided from a state older than the barrier (internal/api/route_guard.go), which includes the caller's
//     own token, unless the caller asks for ?consistency=stale.
//   - A write is one command that the leader commits. Its answer is read from the local replica
//     after the command was applied there.
//   - Whatever is done is on the audit trail, because the command that does it writes the entry. An export changes
//     nothing, so it calls API.NoteExport before its response begins.
//   - The secret of a token is in one answer and nowhere else. The replica has digests.
//   - Amounts are integers from the wire to the store. Ratios are compared by cross-multiplication.
package admin
