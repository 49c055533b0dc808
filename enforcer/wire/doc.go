// Package wire converts an enforcer's decisions to the API's types, so that the data plane and the control plane word a
// refusal alike.
//
//	verdict.go   a decision, and the cadence and credits of the budget that has refused
//	provider.go  a provider, to and from its stored form
package wire
