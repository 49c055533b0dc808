// Package portal serves self-service: what a member, an API key or an embedded view sees of its own budgets, and
// how it gets more.
//
// Of the packages beside it, it may import api, attention, budgets, keys, ledger and members.
//
//	routes.go             the handlers and their routes
//	home.go               a member's keys and budgets
//	home_remaining.go     how many dollars the member and each key can spend
//	member_*.go           a member's activity, usable models, and why their calls are refused; all members with their spend
//	team_*.go             the report on teams, its weekly summary as a duty of the leader, and who subscribes to that
//	request.go            requests for more budget
//	request_approval.go   who may approve or deny one; fsm/request/approvers.go has a lead's limit, and who is asked
//	request_review.go     names, approvers and effects of a request, as the caller may see them
//	request_spend.go      what an approver sees of the requester's spend
//	holder.go             a key's balance and child keys, which come by way of a gateway
//	holder_pace.go        how fast a holder may make child keys
//	embed.go              tokens of embedded views
//	names.go              the names of the ids that a page shows
package portal
