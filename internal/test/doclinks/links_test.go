package doclinks

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

const index = "docs/README.md"

// folderIndexes names the pages that must list a folder's pages too.
var folderIndexes = map[string]string{
	"docs/reference/control-api": "docs/reference/control-api.md",
	"docs/releases":              "CHANGELOG.md",
}

var (
	repository = os.DirFS("../../..")

	fenced  = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	code    = regexp.MustCompile("`[^`\n]*`")
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ +(.*)$`)
	htmlID  = regexp.MustCompile(`<a (?:id|name)="([^"]+)"`)
	dropped = regexp.MustCompile(`[^\pL\pN _-]`) // from a heading, to make GitHub's anchor of it
	// mention is a page as comments, messages and alert rules name it: from the top of the repository.
	mention = regexp.MustCompile(`\bdocs/(?:reference/(?:[a-z-]+/)?)?[a-z-]+\.md(?:#[a-z0-9-]+)?`)
)

func TestEveryLinkResolves(t *testing.T) {
	for _, page := range files(t, ".md") {
		for _, target := range links(page, read(t, page)) {
			if err := resolve(repository, target); err != nil {
				t.Errorf("%s: %v", page, err)
			}
		}
	}
}

func TestTheSourceNamesPagesThatExist(t *testing.T) {
	for _, file := range files(t, ".go", ".ts", ".tsx", ".py", ".yaml", ".service", ".html") {
		for _, target := range mention.FindAllString(read(t, file), -1) {
			if err := resolve(repository, target); err != nil {
				t.Errorf("%s: %v", file, err)
			}
		}
	}
}

func TestTheIndexListsEveryPage(t *testing.T) {
	listed := map[string][]string{} // by the page that lists them
	for _, page := range files(t, ".md") {
		if !strings.HasPrefix(page, "docs/") || page == index {
			continue
		}
		lists := []string{index}
		if folderIndex, ok := folderIndexes[path.Dir(page)]; ok {
			lists = append(lists, folderIndex)
		}
		for _, list := range lists {
			if listed[list] == nil {
				listed[list] = links(list, read(t, list))
			}
			if !slices.Contains(listed[list], page) {
				t.Errorf("%s has no link to %s", list, page)
			}
		}
	}
}

func TestBrokenLinksAreFound(t *testing.T) {
	const page = "# Okta, `SSO` & more\n## Twice\n## Twice\n```sh\n# comment [x](code.md)\n```\n" +
		"[a](#okta-sso--more) [b](../d/p.md#twice-1) [c](https://example.com/x) `[d](code.md)` [e](#comment) [f](gone.md)"
	var broken []string
	for _, target := range links("d/p.md", page) {
		if resolve(fstest.MapFS{"d/p.md": {Data: []byte(page)}}, target) != nil {
			broken = append(broken, target)
		}
	}
	if want := []string{"d/p.md#comment", "d/gone.md"}; !slices.Equal(broken, want) {
		t.Errorf("found %q, want %q", broken, want)
	}
}

// links returns the targets of a page's links within the repository, as paths from its top.
func links(page, text string) []string {
	var targets []string
	for _, m := range link.FindAllStringSubmatch(code.ReplaceAllString(fenced.ReplaceAllString(text, ""), ""), -1) {
		switch target := m[1]; {
		case strings.Contains(target, ":"): // another site
		case strings.HasPrefix(target, "#"):
			targets = append(targets, page+target)
		default:
			targets = append(targets, path.Join(path.Dir(page), target))
		}
	}
	return targets
}

func resolve(in fs.FS, target string) error {
	file, anchor, _ := strings.Cut(target, "#")
	if _, err := fs.Stat(in, file); err != nil || anchor == "" || path.Ext(file) != ".md" {
		return err
	}
	text, err := fs.ReadFile(in, file)
	if err == nil && !anchors(string(text))[anchor] {
		return fmt.Errorf("%s has no anchor #%s", file, anchor)
	}
	return err
}

// anchorsByText spares parsing a page for each link to it. The reference has thousands.
var anchorsByText = map[string]map[string]bool{}

func anchors(text string) map[string]bool {
	if anchorsByText[text] == nil {
		anchorsByText[text] = parseAnchors(text)
	}
	return anchorsByText[text]
}

func parseAnchors(text string) map[string]bool {
	text = fenced.ReplaceAllString(text, "")
	found := map[string]bool{}
	for _, m := range heading.FindAllStringSubmatch(text, -1) {
		first := strings.ReplaceAll(dropped.ReplaceAllString(strings.ToLower(link.ReplaceAllString(m[1], "")), ""), " ", "-")
		anchor := first
		for n := 1; found[anchor]; n++ {
			anchor = fmt.Sprintf("%s-%d", first, n)
		}
		found[anchor] = true
	}
	for _, m := range htmlID.FindAllStringSubmatch(text, -1) {
		found[m[1]] = true
	}
	return found
}

// files lists the repository's own files with these endings, without what is installed, built or recorded.
func files(t *testing.T, endings ...string) []string {
	t.Helper()
	var found []string
	err := fs.WalkDir(repository, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case !d.IsDir():
			if slices.Contains(endings, path.Ext(name)) {
				found = append(found, name)
			}
		case name != "." && strings.HasPrefix(d.Name(), "."), slices.Contains([]string{"node_modules", "site-packages", "dist", "build", "testdata"}, d.Name()):
			return fs.SkipDir
		}
		return nil
	})
	if err != nil || len(found) == 0 {
		t.Fatalf("found %d files with the endings %q: %v", len(found), endings, err)
	}
	return found
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := fs.ReadFile(repository, file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
