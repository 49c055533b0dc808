// Package catalog has the built-in prices: the lowest layer of the price book.
//
// catalog.txt is made by cmd/pricecatalog and is not edited by hand. A node never prices by this
// copy: the leader puts it into the log, so that all replicas price alike.
//
// facts.txt and retirements.txt, which facts.go reads, are made likewise. No cost depends on them, so each node uses its own copy.
package catalog
