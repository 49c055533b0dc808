// Package attention decides whether a problem is solved. Refusals, alerts and failures are records of the past, so
// each list that feeds "Needs attention" asks Judge.IsSolved about its items when a request has unsolved=true.
// It serves no route, and checks no permission: each list does that for its own items.
//
// Of the packages beside it, it may import api.
//
//	problem.go   the kinds of problem, and the judge
//	refusal.go   refused and failed calls
//	service.go   providers, MCP servers, guardrails, log exports and alert channels
package attention
