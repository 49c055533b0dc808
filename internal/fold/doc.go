// Package fold searches names in any case. It allocates nothing for ASCII, because a search reads every name of an account.
package fold
