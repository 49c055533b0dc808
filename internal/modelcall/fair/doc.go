// Package fair has bounded structures that accounts share, so that one account's load cannot push another out.
// [Quota] divides an amount, such as memory. [Map] divides the entries of a cache, and those of a [Memo] expire.
//
// Map and Memo have functions in place of methods, because every package that can reach a generic type compiles the
// type's methods again.
package fair
