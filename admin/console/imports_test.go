package console

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// staticImport matches an import or re-export of another source file. A lazy import() is not one.
var staticImport = regexp.MustCompile(`(?m)^(?:import|export) (?:[^;"]* from )?"(\.[^"]*)";`)

func TestSourcesImportEachOtherWithoutCycles(t *testing.T) {
	src := os.DirFS("web/src")
	imports := map[string][]string{}
	err := fs.WalkDir(src, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".ts" && path.Ext(name) != ".tsx" {
			return err
		}
		text, err := fs.ReadFile(src, name)
		module := strings.TrimSuffix(strings.TrimSuffix(name, path.Ext(name)), "/index")
		for _, m := range staticImport.FindAllSubmatch(text, -1) {
			imports[module] = append(imports[module], strings.TrimSuffix(path.Join(path.Dir(name), string(m[1])), "/index"))
		}
		return err
	})
	if err != nil || !slices.Contains(imports["pages/Ledger"], "parts/LinePanel") {
		t.Fatalf("the imports were not read: pages/Ledger has %v: %v", imports["pages/Ledger"], err)
	}
	done := map[string]bool{}
	var visit func(module string, chain []string)
	visit = func(module string, chain []string) {
		if i := slices.Index(chain, module); i >= 0 {
			t.Errorf("import cycle: %s → %s", strings.Join(chain[i:], " → "), module)
			return
		}
		if done[module] {
			return
		}
		for _, next := range imports[module] {
			visit(next, append(chain, module))
		}
		done[module] = true
	}
	for module := range imports {
		visit(module, nil)
	}
}
