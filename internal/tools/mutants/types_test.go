package main

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/tools/go/packages"

	"github.com/bursar-dev/bursar/internal/test/suite"
)

// The switched bugs share their binaries, so one that no longer compiles would keep all others from running.
// This checks types only, which takes seconds where compiling takes minutes.
func TestEveryBugCompiles(t *testing.T) {
	chosen := suite.Size(bugs[:1], bugs)
	switched, err := switchesFor(root, chosen)
	if err != nil {
		t.Fatal(err)
	}
	var folders []string
	for _, b := range chosen {
		folders = append(folders, "./"+path.Dir(b.file))
	}
	slices.Sort(folders)
	mode := packages.NeedName | packages.NeedFiles | packages.NeedImports | packages.NeedDeps | packages.NeedExportFile | packages.NeedModule
	loaded, err := packages.Load(&packages.Config{Dir: root, Mode: mode}, slices.Compact(folders)...)
	if err != nil || packages.PrintErrors(loaded) > 0 {
		t.Fatalf("the packages do not load: %v", err)
	}
	exportFiles := map[string]string{}
	packages.Visit(loaded, nil, func(p *packages.Package) { exportFiles[p.PkgPath] = p.ExportFile })
	imports := importer.ForCompiler(token.NewFileSet(), "gc", func(name string) (io.ReadCloser, error) { return os.Open(exportFiles[name]) })
	for _, p := range loaded {
		checkTypes(t, p, imports, switched.files)
		for _, b := range chosen {
			if switched.bugs[b.name] || !contains(p, b.file) {
				continue
			}
			mutated, err := b.mutate(root)
			if err != nil {
				t.Fatal(err)
			}
			t.Run(b.name, func(t *testing.T) { checkTypes(t, p, imports, map[string][]byte{b.file: mutated}) })
		}
	}
}

func contains(p *packages.Package, file string) bool {
	return p.PkgPath == path.Join(p.Module.Path, path.Dir(file))
}

// checkTypes checks a package with some files of the module replaced or added.
func checkTypes(t *testing.T, p *packages.Package, imports types.Importer, overlay map[string][]byte) {
	sources := map[string]any{}
	for _, name := range p.GoFiles {
		sources[name] = nil // the parser reads it
	}
	for name, text := range overlay {
		if contains(p, name) {
			sources[filepath.Join(p.Module.Dir, name)] = text
		}
	}
	set := token.NewFileSet()
	var files []*ast.File
	for name, source := range sources {
		file, err := parser.ParseFile(set, name, source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	config := types.Config{Importer: imports, Error: func(err error) { t.Error(err) }}
	config.Check(p.PkgPath, set, files, nil)
}
