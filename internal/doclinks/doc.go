// Package doclinks has only tests. They check that every link in the documentation resolves, that
// the source names only pages and anchors that exist, and that the index lists every page.
package doclinks
