// Package providers serves what gateways call, and what that costs: providers, MCP servers, guardrails, log exports and prices.
//
// Of the packages beside it, it may import api, attention and budgets.
//
//	routes.go          the handlers and their routes
//	provider*.go       providers, their health and their connection tests
//	service*.go        the same for MCP servers and guardrails
//	gateway_probe.go   a test call through the gateway
//	sink.go            log exports
//	price*.go          the price book and its layers
package providers
