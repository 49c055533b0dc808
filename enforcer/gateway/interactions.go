package gateway

import (
	"regexp"
	"strings"
)

// An interaction is a call like any other, and is stored like a response. This file has its paths.

// interactionPath has Google's version, perhaps a project, and the rest from /interactions on.
var interactionPath = regexp.MustCompile(`^/(v1|v1beta|v1alpha|v1beta1)(?:/projects/(\w[\w.:@-]*)/locations/[^/]+)?(/interactions(?:/[^/]+)?)$`)

func splitInteraction(path string) (version, project, rest string) {
	if !strings.Contains(path, "/interactions") { // most calls need no regular expression
		return "", "", ""
	}
	parts := interactionPath.FindStringSubmatch(path)
	if parts == nil {
		return "", "", ""
	}
	return parts[1], parts[2], parts[3]
}

// objectPath returns a path as objectRoutes has it.
func objectPath(path string) string {
	if _, _, rest := splitInteraction(path); rest != "" {
		return "/v1" + rest
	}
	return path
}

// interaction returns the parts of the path of a request that makes, reads or deletes an interaction. rest is empty for any other.
func (h hop) interaction() (version, project, rest string) {
	if h.request == nil {
		return splitInteraction(h.path())
	}
	if e := h.request.Endpoint; e.Path == "/interactions" {
		return e.Version, e.Project, e.Path
	}
	return "", "", ""
}

// interactionQuery keeps the parameter with which Google's examples for curl ask for a stream.
func interactionQuery(h hop) string {
	if h.in.URL.Query().Get("alt") == "sse" {
		return "alt=sse"
	}
	return ""
}
