package doclinks

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// unpublished matches a link to the module's address, and a command that downloads Bursar from a
// registry. Nothing is published in those places, so a stranger could publish there. The module's
// path as a Go import does not match.
var unpublished = regexp.MustCompile(strings.Join([]string{
	`(://|git@)[^\s"')]*bursar-dev\b`,
	`\b(ghcr|docker|quay)\.io/\S*bursar`,
	`\bgo (install|get|run) (-\S+ )*github\.com/bursar-dev\b`,
	`\b(pipx? install|uv add|npm (install|i)|npx|brew install|docker pull|apt(-get)? install|dnf install) (-\S+ )*['"]?@?bursar\b`,
	`\bhelm repo add bursar\b`,
}, "|"))

func TestNothingPointsToAnUnpublishedAddress(t *testing.T) {
	for _, file := range files(t, ".md", ".go", ".ts", ".tsx", ".js", ".py", ".toml", ".json", ".yaml", ".tpl", ".txt", ".service", ".html", ".cfg", ".conf", "") {
		if file == "internal/test/doclinks/unpublished_test.go" {
			continue
		}
		for line := range strings.Lines(read(t, file)) {
			if strings.Contains(line, "bursar") && unpublished.MatchString(line) {
				t.Errorf("%s points to something that is not published: %s", file, strings.TrimSpace(line))
			}
		}
	}
}

func TestUnpublishedAddressesAreFound(t *testing.T) {
	for line, want := range map[string]bool{
		"go install github.com/bursar-dev/bursar/cmd/bursar@latest": true,
		"Documentation=https://github.com/bursar-dev/bursar":        true,
		"https://pkg.go.dev/github.com/bursar-dev/bursar/client":    true,
		"image: ghcr.io/bursar-dev/bursar:v1":                       true,
		"npm install @bursar-dev/client":                            true,
		"pip install -U bursar":                                     true,
		`import "github.com/bursar-dev/bursar/client"`:              false,
		"go install ./cmd/bursar":                                   false,
		"apt install ./bursar_1.0.0_amd64.deb":                      false,
	} {
		if got := unpublished.MatchString(line); got != want {
			t.Errorf("%q: found %t, want %t", line, got, want)
		}
	}
}

func TestTheREADMELeadsWithCommandsThatWorkInACheckout(t *testing.T) {
	var commands []string
	for _, match := range regexp.MustCompile(`(?m)^\$ (.*?)(?: +#.*)?$`).FindAllStringSubmatch(read(t, "README.md"), 3) {
		commands = append(commands, match[1])
	}
	// One setting for both go commands lets them share their compiled packages.
	if !slices.Equal(commands, []string{"export CGO_ENABLED=0", "go run ./cmd/bursar dev", "go test ./..."}) {
		t.Errorf("the README's first commands are %q", commands)
	}
}
