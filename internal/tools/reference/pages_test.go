package reference

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// These tests read the committed pages of the APIs, which a test in cmd/bursar keeps current.

var (
	fence       = regexp.MustCompile("(?ms)^```.*?^```$")
	headingLine = regexp.MustCompile(`(?m)^#+ (.*)$`)
	targetTag   = regexp.MustCompile(`<a id="([^"]+)">`)
	// sectionLine matches the heading of a route or a type.
	sectionLine = regexp.MustCompile(`(?m)^### ([A-Z]+ /.*|\w+ (?:object|values))$`)
)

func apiPages(t *testing.T) map[string]string {
	folder := os.DirFS("../../../docs/reference")
	names := []string{dataFile, controlIndex}
	for _, s := range subjects {
		names = append(names, s.file())
	}
	pages := map[string]string{}
	for _, name := range names {
		text, err := fs.ReadFile(folder, name)
		if err != nil {
			t.Fatal(err)
		}
		pages[name] = fence.ReplaceAllString(string(text), "")
	}
	return pages
}

// anchorsOf counts the headings and the targets of a page, by their anchors.
func anchorsOf(page string) map[string]int {
	counts := map[string]int{}
	for _, m := range headingLine.FindAllStringSubmatch(page, -1) {
		counts[anchor(m[1])]++
	}
	for _, m := range targetTag.FindAllStringSubmatch(page, -1) {
		counts["#"+m[1]]++
	}
	return counts
}

// GitHub and Python-Markdown number repeated headings differently, and only Python-Markdown merges hyphens.
func TestAnchorsAreTheSameOnGitHubAndOnTheSite(t *testing.T) {
	for name, page := range apiPages(t) {
		for anchor, count := range anchorsOf(page) {
			if count > 1 || strings.Contains(anchor, "--") {
				t.Errorf("%s has the anchor %s %d times", name, anchor, count)
			}
		}
	}
}

func TestTheIndexHasTheAnchorOfEveryRouteAndType(t *testing.T) {
	pages := apiPages(t)
	inIndex := anchorsOf(pages[controlIndex])
	for _, s := range subjects {
		headings := s.tags
		for _, m := range sectionLine.FindAllStringSubmatch(pages[s.file()], -1) {
			headings = append(headings, m[1])
		}
		if len(headings) == len(s.tags) {
			t.Errorf("%s has no route", s.file())
		}
		for _, heading := range headings {
			if inIndex[anchor(heading)] == 0 {
				t.Errorf("%s lacks %s, of %s", controlIndex, anchor(heading), s.file())
			}
		}
	}
}

func TestAtLeastFortyRoutesHaveAnExample(t *testing.T) {
	routes := 0
	for _, page := range apiPages(t) {
		for _, section := range sectionLine.Split(page, -1) {
			if strings.Contains(section, "\n#### Example: ") {
				routes++
			}
		}
	}
	if routes < 40 {
		t.Errorf("only %d routes have an example", routes)
	}
}
