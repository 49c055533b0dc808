package filesearch

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestFindsADeletedRowInACompressedTable(t *testing.T) {
	files := vfs.NewMem()
	db, err := pebble.Open("node/store", &pebble.Options{FS: files, DisableWAL: true, DisableAutomaticCompactions: true})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 100 { // the keys share a prefix, so no file has the whole of this one
		err = errors.Join(err, db.Set(fmt.Appendf(nil, "person-%03d@example.com", i), nil, pebble.NoSync))
	}
	err = errors.Join(err, db.Flush(), db.DeleteRange([]byte("p"), []byte("q"), pebble.NoSync), db.Flush(), db.Close())
	if err != nil {
		t.Fatal(err)
	}
	found, err := Find(files, "node", "Person-057@example.com", "person-100@example.com")
	if err != nil || len(found) != 1 || !strings.HasSuffix(found[0], ".sst: Person-057@example.com") {
		t.Errorf("found %q, error %v; want person 57 in one table", found, err)
	}
}

func TestFindsATextInNestedGzipStreams(t *testing.T) {
	content := bytes.Repeat([]byte("ada@example.com "), 50)
	for range 2 {
		b := bytes.NewBufferString("a header")
		w := gzip.NewWriter(b)
		if _, err := w.Write(content); errors.Join(err, w.Close()) != nil {
			t.Fatal("the stream was not written")
		}
		content = append(b.Bytes(), "a footer"...)
	}
	found, err := In("backup", content, "com ada@example.com ada", "bob@example.com")
	if want := []string{"backup: com ada@example.com ada"}; err != nil || !slices.Equal(found, want) {
		t.Errorf("found %q, error %v; want %q", found, err, want)
	}
}
