// Package request has what people ask for when a budget is not enough: more, for a while, with a
// reason. It is a module of the replicated state (see fsm.Module).
//
// A request is about one budget. Somebody else decides on it: an approval makes a raise of that budget
// in the same log entry, so there is no approved request without its raise, and no second raise for it.
//
// Invariants:
//   - A requester has at most one pending request for a budget.
//   - Nobody approves or denies what he has asked for himself, nor what his own API key has.
//   - A request is approved only while the budget's limit is what it was when the request was made. So
//     two approvals for one shortage do not add up unseen.
//   - Waiting calls file no request while another for their budget can be approved.
//   - No removed member has a pending request.
//
// A pending request expires when the time comes until which it asks for more. That follows from the
// log's time and takes no entry.
//
//	request.go    what a request is
//	command.go    what changes one
//	waiting.go    the one that refused calls file, or wait for
//	cancelled.go  waiting tool calls that their clients have given up
//	leavers.go    those that end with a removed member
//	approvers.go  who may decide one
//	erase.go      what the erasure of a person takes from them
//	purge.go      how an account leaves
//	state.go      what there is
package request
