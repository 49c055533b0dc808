// Package preview says what a write would do, and makes writes that change only some fields.
//
// It knows no handler. A preview copies the rows that a write concerns (fsm.Sandbox), sends the write to the same routes
// over that copy, and compares what a GET returns before and after. So a new resource or field needs no code here, a
// write fails as it really would, and the changes have only what the caller may read. Package change compares, merges
// and words the resources.
//
// Of the packages beside it, it may import api.
//
//	routes.go            the two routes
//	target.go            which resources a write is about, and how they are read
//	edit*.go             filling in the fields that a write keeps, until no other write comes first
//	sandbox.go           what the copy has
//	preview.go           a write in a sandbox
//	callers.go           the rules in effect before and after, and whom their differences concern
//	callers_limits.go    who loses a hard limit
//	callers_policies.go  who loses or gains a policy's restriction
//	callers_rests.go     who has no allocation when nothing is unallocated, now or from the renewal on
//	callers_status.go    who is switched off or on, and what outlasts an ending
//	move.go              a member's limits and models before and after a move
//	plan_words.go        a change of a customer's plan, in names and plain words
//	warn_no_effect.go    limits and models that a stricter rule overrules
//	warn_cleared.go      the fields that are cleared
//	warn_budgets.go      second budgets, other limits, usage that does not count, and budgets that are used up
//	warn_names.go        names that match nothing
//	warn_sign_in.go      whom and what a sign-in rule stops, and the tokens that end with a member
//	warn_routes.go       models that change or lose their provider
//	warn_prices.go       prices that are lost or missing, and discounts that match nothing
//	warn_discounts.go    discounts that multiply
//	warn_shared.go       the accounts that share a rate or a price
package preview
