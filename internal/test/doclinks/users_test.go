package doclinks

import (
	"path"
	"slices"
	"strings"
	"testing"
)

// performancePage may link to Go files, because the benchmarks' programs are the method of its figures.
const performancePage = "bench/README.md"

func TestNoPageSendsAUserToADesignOrAGoFile(t *testing.T) {
	for _, page := range files(t, ".md") {
		for _, target := range links(page, read(t, page)) {
			if sendsUserToSource(page, target) {
				t.Errorf("%s links to %s: say what the user needs on the page, or in docs/reference/cases", page, target)
			}
		}
	}
}

func TestLinksToTheSourceAreFound(t *testing.T) {
	for _, c := range []struct {
		page, target string
		want         bool
	}{
		{"docs/gateway.md", "enforcer/gateway/DESIGN.md#holds", true},
		{"docs/reference/cases/budgets.md", "enforcer/LEASES.md", true},
		{"docs/clients.md", "client/doc.go", true},
		{"docs/clients.md", "client/example_test.go#L10", true},
		{"SECURITY.md", "enforcer/DESIGN.md", true},
		{"client/python/README.md", "client/DESIGN.md", true},
		{performancePage, "client/DESIGN.md", true},
		{performancePage, "bench/budget.go", false},
		{"README.md", "client/example/quickstart/main.go", false},
		{"docs/install.md", "deploy/haproxy.cfg", false},
		{"docs/contributing/glossary.md", "fsm/DESIGN.md", false},
		{"CONTRIBUTING.md", "enforcer/check.go", false},
		{"client/DESIGN.md", "client/doc.go", false},
	} {
		if got := sendsUserToSource(c.page, c.target); got != c.want {
			t.Errorf("a link from %s to %s: found %t, want %t", c.page, c.target, got, c.want)
		}
	}
}

// sendsUserToSource reports whether a link leads from a user's page to a design document, or to a Go file that is no example.
func sendsUserToSource(page, target string) bool {
	file, _, _ := strings.Cut(target, "#")
	switch {
	case !isForUsers(page):
		return false
	case isDesign(file):
		return true
	case page == performancePage, strings.HasPrefix(file, "client/example/"):
		return false
	default:
		return path.Ext(file) == ".go"
	}
}

func isForUsers(page string) bool {
	if isDesign(page) || strings.HasPrefix(page, "docs/contributing/") {
		return false
	}
	top, _, _ := strings.Cut(page, "/")
	return slices.Contains([]string{"README.md", "CHANGELOG.md", "SECURITY.md", "bench", "client", "deploy", "docs"}, top)
}

func isDesign(file string) bool {
	return path.Base(file) == "DESIGN.md" || file == "enforcer/LEASES.md"
}
