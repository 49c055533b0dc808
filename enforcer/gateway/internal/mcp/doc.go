// Package mcp reads as much of the Model Context Protocol as a gateway needs to judge and charge a message: its
// envelope. It knows the Streamable HTTP transport of revision 2026-07-28, which is stateless, and of the earlier
// revisions with sessions. It keeps no state, and converts nothing between revisions.
//
//	request.go  a client's message, and the headers that mirror it
//	reply.go    a server's message, and how it ends a call
//	errors.go   the messages that a gateway sends in a server's place
//	tools.go    prices, and lists of tools as policies filter them
//	list.go     a client that asks a server for its tools
//	events.go   server-sent events
//	session.go  session ids that belong to one API key
//	task.go     task ids that belong to one API key
//	json.go     walks over valid JSON
package mcp
