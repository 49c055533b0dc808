// Package gateway keeps what gateways are told in the replicated state: the AI companies that calls may
// go to (providers), and where copies of calls are sent (sinks). Each belongs to an account, or to the
// whole cluster. It also keeps which account made which stored response (response.go) or other object
// (object.go) and in which project (project.go),
// each account's settings for gateways (settings.go), and which keys were seen in requests (exposed.go).
// service.go has MCP servers and guardrails, mcp_reach.go who may use an MCP server, and erase.go what an erasure does here.
// state.go has the module and its rows, command.go what changes them, and purge.go how an account leaves them.
//
// Credentials are sealed before they are proposed (package internal/vault). So no replica, log, backup or
// audit entry can show them, and the state machine never sees them.
package gateway
