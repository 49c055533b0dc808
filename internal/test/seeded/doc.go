// Package seeded makes property tests draw the same cases in every run, so that a test fails only for
// a change. A package whose tests use rapid imports it for this effect.
//
// RAPID_SEED or -rapid.seed chooses other cases; 0 draws new ones in every run.
package seeded
