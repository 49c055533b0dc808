// Package doclinks has only tests. They check that every link in the documentation resolves, that
// the source names only pages and anchors that exist, that the index lists every page, and that
// nothing sends a reader to an address at which nothing is published.
package doclinks
