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
	data, dataErr := reference.DataAPI(server.Document())
	control, controlErr := reference.ControlAPI(admin.Document())
	if err := errors.Join(err, dataErr, controlErr); err != nil {
		t.Fatal(err)
	}
	pages := map[string]string{
		"data-api.md": data, "control-api.md": control,
		"cli.md": reference.CLI(parser.Model), "settings.md": reference.Settings(parser.Model),
	}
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
	for name, want := range referencePages(t) {
		path := filepath.Join("../../docs/reference", name)
		if *writeReference {
			if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got, _ := os.ReadFile(path); string(got) != want {
			t.Errorf("docs/reference/%s is stale. Run: %s\n%.2000s", name, reference.Command, cmp.Diff(string(got), want))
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
