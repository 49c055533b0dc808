// Package keys serves what admits a call: API keys, trusted tokens and policies.
//
// Of the packages beside it, it may import api, attention, budgets and ledger.
//
//	routes.go             the handlers and their routes
//	key.go                API keys
//	key_owner.go          what keeps a member's keys to that member's budgets
//	key_life.go           how long a new key may last
//	key_move.go           moving a shared key
//	key_search.go         finding a key by its secret or its hint
//	key_last_use.go       when keys were last used
//	key_address_stop.go   keys whose latest call an IP list refused
//	key_import.go         keys whose secrets another gateway issued
//	key_exposed.go        mail about a key that has leaked
//	trust.go              issuers whose tokens act as keys; package trusted verifies those
//	policy.go, policy_rights.go, policy_effective.go   policies, who may change them, and which apply
//	policy_unbind.go      unbinding more entities than one Raft entry can
//	policy_plan.go        all policies of one entity, replaced in one step
//	plan*.go              customers' plans: who may set them, their conversions, warnings, and what was paid
//	check_*.go            dry runs of a check, replays of the ledger, and recent refusals
package keys
