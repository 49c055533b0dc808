// Package plan has the rules of a customer's plan: when its periods begin and end, and how many credits each gets.
// It is pure: requests and times go in, and decisions come out. Package fsm carries those out on a credit grant.
//
// Invariants of a Subscription:
//
//	P1  Its periods do not overlap, and each closes once.
//	P2  A period is granted the highest allowance that was chosen in it, once. So no order of changes earns more.
//	P3  The same Request again changes nothing, whatever time has passed and however the plan was edited.
//	P4  Nothing is granted while it is paused or has no plan, and no overage is permitted.
//	P5  The result does not depend on when Advance is called, because each change is made as of its own time.
//
// Its files:
//
//	allowance.go      what a plan gives, and a customer's choice of one
//	price.go          what that costs
//	subscription.go   a customer's plan through its changes
//	schedule.go       the billing day
package plan
