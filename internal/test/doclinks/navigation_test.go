package doclinks

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const siteConfiguration = "zensical.toml"

// navigationEntry matches a page, or a pattern for pages, in the site's configuration.
var navigationEntry = regexp.MustCompile(`"([^"\s]+\.md)"`)

// Zensical builds a page that the navigation lacks, and does not warn.
func TestTheSitesNavigationHasEveryPage(t *testing.T) {
	entries := navigationEntry.FindAllStringSubmatch(read(t, siteConfiguration), -1)
	for _, page := range files(t, ".md") {
		coversPage := func(entry []string) bool {
			matches, err := path.Match(entry[1], page)
			return err == nil && matches
		}
		if strings.HasPrefix(page, "docs/") && !slices.ContainsFunc(entries, coversPage) {
			t.Errorf("add %s to nav in %s", page, siteConfiguration)
		}
	}
}
