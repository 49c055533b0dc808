// Package policy tells whether a policy's lists let a call pass: lists of models, of
// addresses, of members, of tools and of providers.
// It is pure: it has no clock, no locks, and no state but what is
// compiled once for each version of a policy.
//
// Policies are never merged. Each is asked by itself, and the first that says no decides.
// So blocks add up, allowlists intersect, and the answer can name the policy that refused.
// If an allowlist needs a fact that the call lacks, the call is refused.
//
// Names are compared without regard to case (ASCII). A model is compared under all its
// names. In a list, a star stands for any text. Names without a star, and names with one at
// the end, cost the same however many there are.
//
// Rate limits are in package rate. Package enforcer knows which policies apply to a call.
//
//	lists of names                                 names.go
//	all the names of a call's model                model.go
//	a policy's lists, and what they say of a call  policy.go
//	the service tiers that cost extra              tier.go
//	the model to try when a budget refuses         fallback.go
//	hints for the author of an accepted policy     advice.go
package policy
