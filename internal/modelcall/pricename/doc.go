// Package pricename says under which names the price book is asked for a call at one provider, and in which order: the
// operator's price_as, the seller's and the region's prefixes, the maker's own name, and a relative that stands in.
// It is pure, and knows no price. Package internal/seller chooses the relative.
//
//	names.go  the rules
package pricename
