// Package doclinks has only tests. They check that:
//
//   - every link in the documentation resolves, and the source names only pages and anchors that exist;
//   - the index and the site's navigation list every page;
//   - no page sends a user to a design document, a Go file, or an address at which nothing is published;
//   - each release begins with its highlights and at most ten steps;
//   - the page of errors has every code.
package doclinks
