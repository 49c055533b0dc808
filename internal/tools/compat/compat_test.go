package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/tools/go/packages"
)

const root = "../../.."

// lastRecord is the record of the last release, 0.12.0.
const lastRecord = releasesDir + "/70de4778"

func readFile(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// dependOnWorkingTree lists the tree's folders: go test caches a result by the files that the
// test itself has looked at, and does not see what the go command reads for it.
func dependOnWorkingTree(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("builds the program")
	}
	err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && (d.Name() == "node_modules" || d.Name() == ".git") {
			return filepath.SkipDir
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestWhatTheLastReleaseOfferedStaysOrIsInTheChangelog(t *testing.T) {
	dependOnWorkingTree(t)
	now, err := describe(t.Context(), root, t.Output())
	if err != nil {
		t.Fatal(err)
	}
	released := surface{}
	released.read(readFile(t, filepath.Join(lastRecord, surfaceFile)))
	changesSince := readFile(t, root+"/CHANGELOG.md") // earlier releases are in docs/releases
	for _, b := range unannounced(released.breaks(now), changesSince) {
		t.Errorf("%s. Restore it, or name `%s` in CHANGELOG.md with an upgrade step.", b, b.name())
	}
}

func TestTheLastReleasesGoProgramsCompile(t *testing.T) {
	dependOnWorkingTree(t)
	config := &packages.Config{Context: t.Context(), Mode: packages.NeedName | packages.NeedSyntax | packages.NeedTypes, Tests: true}
	programs, err := packages.Load(config, "./"+lastRecord+"/example", "./"+lastRecord+"/snippets")
	if err != nil || len(programs) < 2 {
		t.Fatalf("%d packages: %v", len(programs), err)
	}
	for _, p := range programs {
		for _, err := range p.Errors {
			t.Error(err)
		}
	}
}
