// Package seller says who sells a model, and whose price stands in for one that is newer than the price book. Both
// follow from the names in the price book. It is pure: no I/O and no clock.
//
// The hazard: a prompt that goes to the wrong vendor has left the company, even if that vendor refuses it and a
// failover hides the fault. So in doubt a name reaches fewer providers, and the operator's own servers first.
//
//	name.go       a model's name as family, line and version
//	directory.go  each seller's models, and how well a name fits them
//	identity.go   which seller a provider is
//	choose.go     the providers that a name may reach
//	stand_in.go   a model's nearest relative
//	successor.go  what else a new version takes from the one before it
package seller
