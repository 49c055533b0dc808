// Package fold searches names in any case. It allocates nothing for ASCII, because a search reads many names.
//
//	fold.go      a text in a name
//	filter.go    ranks of matches, and the filter with which a search skips names
package fold
