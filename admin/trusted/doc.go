// Package trusted decides on one node as which key a trusted token acts. Package fsm/trust has the trusts. The
// check of each call then judges that key, so keys and tokens meet budgets, policies and revocation on one path.
//
// Invariants:
//   - No claim counts before a key of the trust that is asked has verified the token.
//   - A token writes nothing to the log. Only two things do: the first token of a member, which makes their
//     sign-in key, and an issuer's new keys.
//   - A verified token is remembered until it expires, a trust or a role changes, or a minute has passed.
//   - Tokens that cannot be verified cost an issuer at most one fetch in five seconds from each node.
//
// Files:
//
//	verifier.go   the path of a token, and what is remembered
//	match.go      which trust a token matches, and why none does
//	target.go     the key and the subjects that it then has
//	keys.go       signing keys, and when they are fetched
package trusted
