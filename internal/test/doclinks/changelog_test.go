package doclinks

import (
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	changelog = "CHANGELOG.md"

	// maxStepsBeforeUpgrade bounds what an operator must do before replacing the first binary.
	maxStepsBeforeUpgrade = 10
)

var (
	numberedHeading = regexp.MustCompile(`(?m)^#+ \d+\. `)
	tableRow        = regexp.MustCompile(`(?m)^\| `)
)

func TestEachReleaseBeginsWithHighlightsAndFewSteps(t *testing.T) {
	for _, page := range append(releasePages(t), changelog) {
		level := "\n## "
		if page == changelog {
			level = "\n### " // below "Unreleased"
		}
		sections := strings.Split(read(t, page), level)[1:]
		if len(sections) < 2 {
			t.Errorf("%s has %d sections, want at least 2", page, len(sections))
			continue
		}
		if !strings.HasPrefix(sections[0], "Highlights\n") {
			t.Errorf("%s does not begin with its highlights", page)
		}
		if !strings.HasPrefix(sections[1], "Before you upgrade\n") {
			t.Errorf(`%s has no "Before you upgrade" after its highlights`, page)
		}
		if steps := countSteps(sections[1]); steps > maxStepsBeforeUpgrade {
			t.Errorf("%s has %d steps before the upgrade, want at most %d", page, steps, maxStepsBeforeUpgrade)
		}
	}
}

func TestTheChangelogListsEveryRelease(t *testing.T) {
	listed := links(changelog, read(t, changelog))
	for _, page := range releasePages(t) {
		if !slices.Contains(listed, page) {
			t.Errorf("%s has no link to %s", changelog, page)
		}
	}
}

// countSteps counts a section's numbered headings. In a section without any, it counts the rows of the section's table.
func countSteps(section string) int {
	if headings := numberedHeading.FindAllString(section, -1); len(headings) > 0 {
		return len(headings)
	}
	const headerRows = 1
	return max(0, len(tableRow.FindAllString(section, -1))-headerRows)
}

func releasePages(t *testing.T) []string {
	t.Helper()
	pages, err := fs.Glob(repository, "docs/releases/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("found %d pages of releases: %v", len(pages), err)
	}
	return pages
}
