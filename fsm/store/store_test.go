package store

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm/internal/kv"
)

// Pebble takes its memtables out of the cache. A cache no larger than they are
// holds no block, and every look-up of an event reads and decompresses one.
func TestBlocksStayCachedWhileMemtablesAreFull(t *testing.T) {
	notShort(t)
	st, err := Open("store", Options{FS: vfs.NewMem(), Failure: NewFailure(quiet())})
	if err != nil {
		t.Fatal(err)
	}
	defer st.DB.Close()
	const (
		valueBytes = 8 << 10
		keys       = 4 * storeMemTableSize / valueBytes
		read       = 1000
	)
	rng := rand.NewChaCha8([32]byte{1})
	value := make([]byte, valueBytes)
	key := func(i int) []byte { return binary.BigEndian.AppendUint64(nil, uint64(i)) }
	for i := range keys {
		_, _ = rng.Read(value) // never fails
		if err := st.DB.Set(key(i), value, pebble.NoSync); err != nil {
			t.Fatal(err)
		}
	}
	pass := func() {
		for i := range read {
			_, closer, err := st.DB.Get(key(i))
			if err != nil {
				t.Fatal(err)
			}
			if err := closer.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
	pass()
	before := kv.Pebble(st.DB).Metrics().BlockCache
	pass()
	after := kv.Pebble(st.DB).Metrics().BlockCache
	if misses := after.Misses - before.Misses; after.Hits-before.Hits < read || misses > read/10 {
		t.Errorf("reading %d keys again: %d blocks from the cache, %d from the disk", read, after.Hits-before.Hits, misses)
	}
}
