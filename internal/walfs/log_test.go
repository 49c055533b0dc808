package walfs

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

func TestNoCrashLooksLikeADamagedLog(t *testing.T) {
	for seed := range uint64(8) {
		dice, fs := rand.New(rand.NewPCG(seed, 2)), vfs.NewCrashableMem()
		crash := func() {
			if err := CheckStore(fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50, RNG: dice}), "db"); err != nil {
				t.Errorf("seed %d: %v", seed, err)
			}
		}
		var mu sync.Mutex
		beforeEachWrite := errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
				mu.Lock()
				defer mu.Unlock()
				crash()
			}
			return nil
		})
		writeHistory(t, rand.New(rand.NewPCG(seed, 4)), errorfs.Wrap(fs, beforeEachWrite), func() {})
		db, err := openIn(fs)
		noError(t, err)
		for range 20 {
			noError(t, db.Set([]byte("k"), make([]byte, dice.IntN(blockBytes)), &pebble.WriteOptions{Sync: dice.IntN(3) == 0}))
			crash()
		}
		noError(t, db.Close())
	}
}

func TestADamagedLogIsRefusedOrLosesOnlyItsLastWrites(t *testing.T) {
	const keys = 40
	for seed := range uint64(60) {
		dice, fs := rand.New(rand.NewPCG(seed, 3)), vfs.NewMem()
		db, err := openIn(fs)
		noError(t, err, db.Close())
		db, err = openIn(fs)
		noError(t, err)
		for key := range keys {
			noError(t, db.Set(fmt.Append(nil, key), make([]byte, dice.IntN(200)), pebble.Sync))
		}
		noError(t, db.Close())
		names, _ := fs.List("db")
		path := "db/" + slices.Max(slices.DeleteFunc(names, func(name string) bool { return !isLog(name) }))
		f, err := fs.Open(path)
		noError(t, err)
		content, err := io.ReadAll(f)
		noError(t, err, f.Close(), fs.Remove(path))
		if seed%10 > 0 {
			content[dice.IntN(len(content))] ^= 1 << dice.IntN(8)
			f, err = fs.Create(path, vfs.WriteCategoryUnspecified)
			noError(t, err)
			_, err = f.Write(content)
			noError(t, err, f.Close())
		}
		if CheckStore(fs, "db") != nil {
			continue
		}
		db, err = openIn(fs)
		noError(t, err)
		for key := range keys - 2 { // a write can begin before Pebble has noted the sync of the one before
			_, closer, err := db.Get(fmt.Append(nil, key))
			if err != nil {
				t.Fatalf("seed %d: the store opens without key %d of %d: %v", seed, key, keys, err)
			}
			noError(t, closer.Close())
		}
		noError(t, db.Close())
	}
}

func FuzzMeasureLog(f *testing.F) {
	f.Add([]byte{0, 0, 0, 0, 1, 0, firstKindWithSync, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 'x'})
	f.Fuzz(func(t *testing.T, content []byte) {
		if whole, _ := measureLog(content, 7); whole > uint64(len(content)) {
			t.Errorf("%d of %d bytes are whole", whole, len(content))
		}
	})
}
