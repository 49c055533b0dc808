package insight

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/syncmap"
)

// fileName takes another number when rows or rules change.
const fileName = "cache-misses-1.db"

var errDamaged = errors.New("the sums of cache misses are damaged, and will be rebuilt")

// Cache has one node's sums of cache misses. It is safe for concurrent use.
type Cache struct {
	m    *fsm.Machine
	path string
	wake chan struct{}

	writing sync.Mutex // one step or scrub at a time
	loaded  bool
	damaged atomic.Bool

	file sync.RWMutex // held to use db, and exclusively to change it
	db   *bbolt.DB    // nil until there is something to store

	// reached has a followed by account. It is ahead of the file's progress only by lines without a thread.
	reached syncmap.Map
}

// followed is an account's progress in memory.
type followed struct {
	progress
	saved   uint64 // the file's Through
	dropped uint64 // lines that retention had dropped when the old rows were last deleted
}

// NewCache returns the sums that are kept in a directory. They follow the ledger once Run is called.
func NewCache(m *fsm.Machine, dir string) *Cache {
	return &Cache{m: m, path: filepath.Join(dir, fileName), wake: make(chan struct{}, 1)}
}

func (c *Cache) followed(account string) followed {
	stored, _ := syncmap.Of(&c.reached).Load(account)
	f, _ := stored.(followed)
	return f
}

// guard turns the panics with which bbolt meets a damaged file into an error. A report must not end a node.
func (c *Cache) guard(use func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("%w: %v", errDamaged, cause)
		}
		if errors.Is(err, errDamaged) {
			c.damaged.Store(true)
		}
	}()
	return use()
}

func (c *Cache) open() error {
	if c.db != nil {
		return nil
	}
	c.file.Lock()
	defer c.file.Unlock()
	return c.guard(func() (err error) {
		c.db, err = bbolt.Open(c.path, 0o600, &bbolt.Options{Timeout: time.Second, FreelistType: bbolt.FreelistMapType})
		return err
	})
}

// load reads each account's progress, once. It starts anew if the file cannot be read.
func (c *Cache) load() error {
	if c.damaged.Load() {
		return c.discard()
	}
	if c.loaded {
		return nil
	}
	c.loaded = true
	if _, err := os.Stat(c.path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	readAll := func(tx *bbolt.Tx) error {
		return tx.ForEach(func(account []byte, rows *bbolt.Bucket) error {
			var p progress
			err := decode(rows.Get([]byte(keyProgress)), &p)
			syncmap.Of(&c.reached).Store(string(account), followed{progress: p, saved: p.Through})
			return err
		})
	}
	if c.open() != nil || c.guard(func() error { return c.db.View(readAll) }) != nil {
		return c.discard()
	}
	return nil
}

// discard deletes the file, so that all accounts are judged again.
func (c *Cache) discard() error {
	c.damaged.Store(true) // until it is gone
	syncmap.Of(&c.reached).Clear()
	_ = c.Close() // nothing in it is needed
	if err := os.RemoveAll(c.path); err != nil {
		return err
	}
	c.damaged.Store(false)
	return nil
}

// Close closes the file. Run must have ended.
func (c *Cache) Close() error {
	c.file.Lock()
	defer c.file.Unlock()
	db := c.db
	if c.db = nil; db == nil {
		return nil
	}
	return db.Close()
}

// Scrub takes the bytes of purged accounts off the disk. Deleted rows would stay in free pages, so it starts anew.
func (c *Cache) Scrub(context.Context) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	if err := c.load(); err != nil {
		return err
	}
	hasPurged := false
	for id := range syncmap.Of(&c.reached).Range {
		if account := id.(string); c.followed(account).saved > 0 {
			c.m.View(func(v *fsm.View) { hasPurged = hasPurged || v.Tombstone(account) != nil })
		}
	}
	if !hasPurged {
		return nil
	}
	return c.discard()
}

// read calls f with an account's rows, if it has any.
func (c *Cache) read(account string, f func(rows *bbolt.Bucket) error) error {
	c.file.RLock()
	defer c.file.RUnlock()
	if c.db == nil {
		return nil
	}
	return c.guard(func() error {
		return c.db.View(func(tx *bbolt.Tx) error {
			if rows := tx.Bucket([]byte(account)); rows != nil {
				return f(rows)
			}
			return nil
		})
	})
}

// write changes an account's rows in one transaction. With anew, it begins without any.
func (c *Cache) write(account string, anew bool, f func(rows *bbolt.Bucket) error) error {
	if err := c.open(); err != nil {
		return err
	}
	return c.guard(func() error {
		return c.db.Update(func(tx *bbolt.Tx) error {
			if anew {
				if err := tx.DeleteBucket([]byte(account)); err != nil && !errors.Is(err, bolterrors.ErrBucketNotFound) {
					return err
				}
			}
			rows, err := tx.CreateBucketIfNotExists([]byte(account))
			if err != nil {
				return err
			}
			rows.FillPercent = 0.8 // most keys begin with the present time
			return f(rows)
		})
	})
}
