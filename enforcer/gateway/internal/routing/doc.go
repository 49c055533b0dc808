// Package routing decides in which order the providers of a call are tried.
//
//	spread.go   weights, and sessions that stay at one provider
//	health.go   the outcomes of attempts: pauses and alerts
//	order.go    the providers that are tried last, also after a silence and in a retry
//	reports.go  the same for the console, also of MCP servers and guardrails
package routing
