// Package vault encrypts secrets that have to be read back later, such as credentials for other
// companies, so that they can be stored and replicated.
//
// Secrets are sealed under a keyset. The keyset is itself encrypted, or wrapped, under the master key,
// which only the operator's machines have. An attacker with the stored bytes and not the master key has
// nothing.
//
// Each secret is bound to its cluster, its account and its place there. So a sealed secret that is
// moved to another account or field does not open.
package vault
