package archtest

import (
	"go/parser"
	"go/token"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const adminInternal = "admin/internal/"

// adminSiblings lists, for each package of the control plane, those beside it that it may import.
var adminSiblings = map[string][]string{
	"api":       {},
	"attention": {"api"},
	"budgets":   {"api"},
	"ledger":    {"api", "attention"},
	"members":   {"api"},
	"preview":   {"api"},
	"providers": {"api", "attention", "budgets"},
	"accounts":  {"api", "budgets", "keys"},
	"keys":      {"api", "attention", "budgets", "ledger"},
	"ops":       {"api", "attention", "ledger"},
	"signin":    {"api", "members"},
	"portal":    {"api", "attention", "budgets", "keys", "ledger", "members"},
	"admintest": {"api"},
	"routetest": {"api", "keys", "ledger", "members", "ops", "portal", "signin"},
}

func TestTheControlPlanesPackagesImportOnlyTheirSiblings(t *testing.T) {
	for _, s := range sources(t) {
		name, inside := strings.CutPrefix(path.Dir(s.path), adminInternal)
		if !inside {
			continue
		}
		allowed, listed := adminSiblings[name]
		if !listed {
			t.Errorf("%s: add %s to adminSiblings, with what it may import", s.path, name)
			continue
		}
		if s.test {
			allowed = append([]string{name, "admintest"}, allowed...)
		}
		for _, spec := range s.ast.Imports {
			imported, _ := strconv.Unquote(spec.Path.Value)
			if sibling, ok := strings.CutPrefix(imported, module+"/"+adminInternal); ok && !slices.Contains(allowed, sibling) {
				t.Errorf("%s: %s must not import %s; it may import %v", s.at(spec), name, sibling, allowed)
			}
		}
	}
}

func TestTheControlPlanesPackagesSayWhatTheyMayImport(t *testing.T) {
	sentence := regexp.MustCompile(`Of the packages beside it, it may import ([a-z, ]+)\.`)
	for name, allowed := range adminSiblings {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, adminInternal, name, "doc.go"), nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		found := sentence.FindStringSubmatch(file.Doc.Text())
		if found == nil {
			t.Errorf("the comment of %s has no sentence like %q", name, sentence)
			continue
		}
		said := slices.DeleteFunc(strings.Fields(strings.ReplaceAll(found[1], ",", "")), func(word string) bool { return word == "and" || word == "none" })
		if !slices.Equal(said, allowed) {
			t.Errorf("the comment of %s says that it may import %v, and adminSiblings says %v", name, said, allowed)
		}
	}
}
