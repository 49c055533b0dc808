package main

import (
	"errors"
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/enforcer/server"
	"github.com/bursar-dev/bursar/internal/tools/reference"
)

var writeReference = flag.Bool("write-reference", false, "write the pages of docs/reference")

func referencePages(t *testing.T) map[string]string {
	parser, err := newParser(t.Context(), &commandTree{})
	pages, apiErr := reference.APIs(os.DirFS("../.."), admin.Document(), server.Document())
	if err := errors.Join(err, apiErr); err != nil {
		t.Fatal(err)
	}
	pages["cli.md"] = reference.CLI(parser.Model)
	pages["settings.md"] = reference.Settings(parser.Model)
	for name, fromSource := range map[string]func(fs.FS) (string, error){
		"metrics.md": reference.Metrics, "gateway.md": reference.Gateway, "limits.md": reference.Limits,
		"alert-events.md": reference.AlertEvents, "quirks.md": reference.Quirks,
	} {
		if pages[name], err = fromSource(os.DirFS("../..")); err != nil {
			t.Fatal(err)
		}
	}
	return pages
}

func TestReferenceIsCurrent(t *testing.T) {
	const folder = "../../docs/reference"
	pages := referencePages(t)
	for name, want := range pages {
		path := filepath.Join(folder, name)
		if *writeReference {
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(want), 0o644)); err != nil {
				t.Fatal(err)
			}
		}
		if got, _ := os.ReadFile(path); string(got) != want {
			t.Errorf("docs/reference/%s is stale. Run: %s\n%.2000s", name, reference.Command, cmp.Diff(string(got), want))
		}
	}
	subjectPages, _ := fs.Glob(os.DirFS(folder), reference.ControlFolder+"/*.md")
	for _, name := range subjectPages {
		text, _ := os.ReadFile(filepath.Join(folder, name))
		if pages[name] == "" && strings.HasPrefix(string(text), reference.Marker) {
			t.Errorf("docs/reference/%s is no longer generated. Delete it.", name)
		}
	}
}

func TestReferenceNamesEveryVariable(t *testing.T) {
	parser, err := newParser(t.Context(), &commandTree{})
	if err != nil {
		t.Fatal(err)
	}
	pages := reference.CLI(parser.Model) + reference.Settings(parser.Model)
	top, _ := filepath.Glob("*.go")
	below, _ := filepath.Glob("*/*.go")
	variable := regexp.MustCompile(`"BURSAR_([A-Z_]*[A-Z])"`) // a prefix ends with an underscore
	for _, name := range append(top, below...) {
		if strings.HasSuffix(name, "_test.go") || filepath.Dir(name) == "e2e" {
			continue
		}
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range variable.FindAllStringSubmatch(string(source), -1) {
			ofFlag := strings.ToLower(strings.ReplaceAll(m[1], "_", "-"))
			if !strings.Contains(pages, "`BURSAR_"+m[1]+"`") && !strings.Contains(pages, "--"+ofFlag+"=") {
				t.Errorf("%s reads %s: add it to internal/tools/reference/settings.go", name, m[0])
			}
		}
	}
}
