// Package batchplan adds up what a provider's batch must reserve, and turns its results into events. A Plan is stored
// as JSON, because a batch outlives the gateway's process. A client.Transport says what one request needs and costs.
//
//	plan.go    Plan, and the Draft to which requests are added
//	hold.go    the batch's reservations
//	charge.go  the events of its results
package batchplan
