// Package meter decides what one call to a provider reserves, when its reservation must grow, and what it is charged.
//
// It does no I/O and reads no clock: responses and times go in, and amounts come out. client.Governed has the locks and
// the timers, and asks the cluster. A [Call] is used in this order:
//
//	Offers             what to reserve, with smaller amounts for the end of a budget
//	AskHold            the output that the budgets hold with an offer
//	Start              the request goes out
//	Observe, Needs     after each event, and every TickEvery of a silence
//	Granted, Refused   what the cluster has said about a growth
//	Stop, Charge       how the call has ended, and what it is charged without reported usage
//
// The transcripts in testdata have a worked example of each rule.
//
// # Files
//
//	call.go       Call, its modes, and what its provider does after a disconnect
//	amount.go     what is reserved
//	plan.go       the first reservation
//	files.go      how the estimates of text and of files are corrected
//	preamble.go   what a provider adds to each prompt
//	tools.go      the fees and the input of hosted tools, and what has no worst case
//	hold.go       the output that budgets hold beyond that: a slow start
//	limit.go      output limits: those that a provider may pass, and that of a budget's last call
//	strict.go     the output limit that a strict call can pay for
//	defaults.go   the output limit of a request that sets none
//	rejection.go  the output limit that a provider takes, and the errors that are charged
//	run.go        the growths of a running call
//	steps.go      their sizes
//	silence.go    the time in which a model may make tokens that do not show
//	reasoning.go  the models that reason only if asked
//	charge.go     how a call ends, and what it is charged
//	estimate.go   what the default mode would charge a call that reserves its worst case
//	seen.go       what has come of a response without usage
//	overrun.go    why a call has used more than it had reserved
//	history.go, learn.go    what an account's earlier calls teach
package meter
