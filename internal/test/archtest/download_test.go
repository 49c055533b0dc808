package archtest

import (
	"compress/flate"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// maxModuleBytes bounds the zip file of the module, which every program that imports client downloads whole.
const maxModuleBytes = 12_000_000

// clientMayCompile lists the modules of others that package client may import, directly or through packages of ours.
var clientMayCompile = []string{
	"github.com/aws/smithy-go",          // Transport ends a stream of Bedrock with an error frame
	"github.com/oklog/ulid/v2",          // NewEventID
	"github.com/vmihailenco/msgpack/v5", // Options.Encoding
	"golang.org/x/mod",                  // ReadCheckpoint verifies a signed note
}

func TestTheClientCompilesNothingThatOnlyTheGatewayNeeds(t *testing.T) {
	for imported, importer := range linkedBy(t, "client") {
		host, _, _ := strings.Cut(imported, "/")
		if !strings.Contains(host, ".") {
			continue // the standard library, or ours
		}
		provides := func(module string) bool { return strings.HasPrefix(imported+"/", module+"/") }
		if !slices.ContainsFunc(clientMayCompile, provides) {
			t.Errorf("%s imports %s, so every user of client compiles it: move its use to a package that client does not import", importer, imported)
		}
	}
}

func TestTheModuleIsASmallDownload(t *testing.T) {
	tree := os.DirFS(root)
	isIgnored := gitIgnores(t, tree)
	var size byteCount
	compressor, _ := flate.NewWriter(&size, 5) // the level of archive/zip, which is valid
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		skip := d.Name() == ".git" || isIgnored(name)
		if d.IsDir() {
			if _, err := fs.Stat(tree, path.Join(name, "go.mod")); skip || err == nil {
				return fs.SkipDir
			}
		}
		if skip || !d.Type().IsRegular() {
			return nil
		}
		content, err := fs.ReadFile(tree, name)
		if err != nil {
			return err
		}
		compressor.Reset(&size)
		if _, err := compressor.Write(content); err != nil {
			return err
		}
		return compressor.Close()
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("the module has %d bytes, compressed", size)
	if size > maxModuleBytes {
		t.Errorf("that is more than %d: put a go.mod into a folder of large test data, which leaves it out", maxModuleBytes)
	}
}

// byteCount is a writer that counts what it discards.
type byteCount int

func (n *byteCount) Write(p []byte) (int, error) {
	*n += byteCount(len(p))
	return len(p), nil
}

// gitIgnores returns a function that reports whether a .gitignore in a folder above a path names it. It knows
// neither ** nor negation.
func gitIgnores(t *testing.T, tree fs.FS) func(name string) bool {
	patterns := map[string][]string{} // by folder
	return func(name string) bool {
		for folder := name; folder != "."; {
			folder = path.Dir(folder)
			if _, read := patterns[folder]; !read {
				text, err := fs.ReadFile(tree, path.Join(folder, ".gitignore"))
				if err != nil && !os.IsNotExist(err) {
					t.Fatal(err)
				}
				patterns[folder] = strings.Split(string(text), "\n")
			}
			for _, pattern := range patterns[folder] {
				subject := path.Base(name)
				if pattern = strings.TrimSuffix(pattern, "/"); strings.Contains(pattern, "/") {
					pattern, subject = path.Join(folder, strings.TrimPrefix(pattern, "/")), name
				}
				if matches, _ := path.Match(pattern, subject); matches {
					return true
				}
			}
		}
		return false
	}
}
