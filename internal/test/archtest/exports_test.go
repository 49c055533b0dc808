package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	newExportsFile = "testdata/new_exports.txt"
	releasedAPIs   = "../../tools/compat/testdata/releases/*/client*.go.txt"
	apiSuffix      = ".go.txt"
)

// exportsOf returns the exported names of a file, as client/gateway.New or client.Governed.Send. Fields are left out.
func exportsOf(pkg string, file *ast.File) (names []string) {
	add := func(receiver string, name *ast.Ident) {
		if name.IsExported() && (receiver == "" || token.IsExported(receiver)) {
			names = append(names, pkg+"."+strings.TrimPrefix(receiver+"."+name.Name, "."))
		}
	}
	for _, decl := range file.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			add(receiverOf(decl), decl.Name)
		case *ast.GenDecl:
			for _, spec := range decl.Specs {
				switch spec := spec.(type) {
				case *ast.TypeSpec:
					add("", spec.Name)
				case *ast.ValueSpec:
					for _, name := range spec.Names {
						add("", name)
					}
				}
			}
		}
	}
	return names
}

// receiverOf returns the type of a method, or "" for a function.
func receiverOf(f *ast.FuncDecl) (typeName string) {
	if f.Recv == nil {
		return ""
	}
	ast.Inspect(f.Recv.List[0].Type, func(n ast.Node) bool {
		if id, ok := n.(*ast.Ident); ok && typeName == "" {
			typeName = id.Name
		}
		return true
	})
	return typeName
}

// releasedExports returns the names that any release has exported.
func releasedExports(t *testing.T) map[string]bool {
	t.Helper()
	files, err := filepath.Glob(releasedAPIs)
	if err != nil || len(files) == 0 {
		t.Fatalf("no file matches %s: %v", releasedAPIs, err)
	}
	released := map[string]bool{}
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, export := range exportsOf(strings.ReplaceAll(strings.TrimSuffix(filepath.Base(name), apiSuffix), ".", "/"), file) {
			released[export] = true
		}
	}
	return released
}

// A released name can never be removed, so each new one must be chosen, and not leak from a helper.
func TestEachNewExportOfTheClientIsListed(t *testing.T) {
	text, err := os.ReadFile(newExportsFile)
	if err != nil {
		t.Fatal(err)
	}
	listed := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			if listed[line] {
				t.Errorf("%s is twice in internal/test/archtest/%s", line, newExportsFile)
			}
			listed[line] = true
		}
	}
	released, exported := releasedExports(t), map[string]bool{}
	for _, s := range sources(t) {
		if s.folder == "client" && !s.test && s.ast.Name.Name != "main" && !strings.Contains(s.path, "/internal/") {
			for _, name := range exportsOf(path.Dir(s.path), s.ast) {
				exported[name] = true
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(exported)) {
		if !released[name] && !listed[name] {
			t.Errorf("%s is a new export: move it below client/internal, or add it to internal/test/archtest/%s", name, newExportsFile)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(listed)) {
		if !exported[name] || released[name] {
			t.Errorf("%s is no new export: remove it from internal/test/archtest/%s", name, newExportsFile)
		}
	}
}
