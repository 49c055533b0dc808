// Package doclinks has only tests. They check that every link in the documentation resolves, that
// the source names only pages and anchors that exist, and that the index and the site's navigation
// list every page. They also check that no page sends a user to a design document or a Go file,
// that each release begins with its highlights and at most ten steps,
// and that nothing sends a reader to an address at which nothing is published.
package doclinks
