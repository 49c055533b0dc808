// Package fair has bounded structures that accounts share, so that one account's load cannot push another out.
// [Quota] divides an amount, such as memory. [Map] divides the entries of a cache, and those of a [Memo] expire.
package fair
