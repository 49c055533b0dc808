// Package listing makes the directory of sellers from the price book. Package internal/seller has its rules.
//
//	listing.go  the directory of a book, and a cache of the latest
//	facts.go    a model's facts, or its predecessor's
package listing
