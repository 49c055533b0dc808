package upgrade

import (
	"crypto/sha256"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

var whatToDo = regexp.MustCompile("(start|run) that version")

func TestAnythingOfALaterVersionStopsTheNodeBeforeItWrites(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	set := func(t *testing.T, dir, key, value string) {
		db, err := pebble.Open(dir, &pebble.Options{ErrorIfNotExists: true})
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(db.Set([]byte(key), []byte(value), pebble.Sync), db.Close()); err != nil {
			t.Fatal(err)
		}
	}
	for name, plant := range map[string]func(t *testing.T, dir string){
		"the state in": func(t *testing.T, dir string) {
			set(t, filepath.Join(dir, "state", "store-000001"), "\x01format", "\x00\x00\x00\x63")
		},
		"CURRENT": func(t *testing.T, dir string) {
			writeFile(t, filepath.Join(dir, "state", "CURRENT"), "bursar state 9\nstore-000001\n")
		},
		"log entry": func(t *testing.T, dir string) {
			logs := openLog(t, dir)
			var l raft.Log
			last, err := logs.LastIndex()
			err = errors.Join(err, logs.GetLog(last, &l))
			err = errors.Join(err, logs.StoreLog(&raft.Log{Index: last + 1, Term: l.Term, Data: []byte("\xb5\x63\x02sum and body")}), logs.Close())
			if err != nil {
				t.Fatal(err)
			}
		},
		"outbox": func(t *testing.T, dir string) {
			set(t, filepath.Join(dir, "outbox"), "e\x00\x00\x00\x00\x00\x00\x01\x00", "\x63events")
		},
		"gateway/calls": func(t *testing.T, dir string) {
			if err := os.Mkdir(filepath.Join(dir, "gateway"), 0o700); err != nil {
				t.Fatal(err)
			}
			writeFile(t, filepath.Join(dir, "gateway", "calls"), `{"version":99}`+"\n")
		},
		".journal": func(t *testing.T, dir string) {
			files, _ := filepath.Glob(filepath.Join(dir, "journal", "*.journal"))
			path := files[len(files)-1]
			writeFile(t, path, strings.Replace(string(readFile(t, path)), "bursarJ1", "bursarJ9", 1))
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := releasedCluster(t)
			unpack(t, filepath.Join(releasedDir, "b732b6f", stopped, "nodes.tar.gz"), c.Dir)
			n := c.Nodes[2]
			plant(t, n.Dir)
			before := fingerprints(t, n.Dir)
			c.Start(2)
			code, said := n.Wait(e2e.StopWithin), n.Logged()
			if code == e2e.ExitDone || !strings.Contains(said, name) || !whatToDo.MatchString(said) {
				t.Errorf("exit code %d, want a refusal that names %q and says what to do:\n%s", code, name, said)
			}
			if diff := cmp.Diff(before, fingerprints(t, n.Dir)); diff != "" {
				t.Errorf("the directory was changed:\n%s", diff)
			}
		})
	}
}

// fingerprints returns the hash of every file below dir.
func fingerprints(t *testing.T, dir string) map[string][32]byte {
	t.Helper()
	all := map[string][32]byte{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		all[path] = sha256.Sum256(data)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}
