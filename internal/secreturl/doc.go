// Package secreturl hides the parts of a URL that may be a token: its user, path, query and fragment. Nothing in a URL
// says which of them is one, so all of them go.
//
// Audit entries have masks, and replicas compare those. So Mask must never change, and does not depend on net/url.
package secreturl
