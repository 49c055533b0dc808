package archtest

import (
	"go/parser"
	"go/token"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// maxUnmapped is how many files a package may have besides doc.go before it needs a map.
const maxUnmapped = 3

// fileName finds lease.go and put_*.go. With a folder before it, a name is another package's.
var fileName = regexp.MustCompile(`[\w*/]*\w\*?\.go\b`)

func TestMapsNameEveryFileAndNoOther(t *testing.T) {
	files := map[string][]string{}
	for _, s := range sources(t) {
		if folder, name := path.Dir(s.path), path.Base(s.path); !s.test && name != "doc.go" {
			files[folder] = append(files[folder], name)
		}
	}
	for folder, names := range files {
		doc := path.Join(folder, "doc.go")
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, doc), nil, parser.ParseComments)
		if err != nil {
			t.Error(err)
			continue
		}
		var comments strings.Builder // a package that users import has its map below the package clause
		for _, comment := range file.Comments {
			comments.WriteString(comment.Text())
		}
		unnamed := slices.Clone(names)
		for _, pattern := range fileName.FindAllString(comments.String(), -1) {
			if strings.Contains(pattern, "/") || strings.HasSuffix(pattern, "_test.go") || pattern == "doc.go" {
				continue
			}
			matches := func(name string) bool { ok, _ := path.Match(pattern, name); return ok }
			if unnamed = slices.DeleteFunc(unnamed, matches); !slices.ContainsFunc(names, matches) {
				t.Errorf("%s names %s, which is not there", doc, pattern)
			}
		}
		if len(names) > maxUnmapped && len(unnamed) > 0 {
			t.Errorf("%s: add to its map of files: %s", doc, strings.Join(unnamed, ", "))
		}
	}
}
