package refusallog

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	iofs "io/fs"
	"slices"
	"syscall"
	"unique"

	"github.com/cockroachdb/pebble/v2"

	"github.com/bursar-dev/bursar/internal/compaction"
	"github.com/bursar-dev/bursar/internal/durable"
)

// The unexported methods of this file need the mutex disk, except for flush.

var errClosed = errors.New("the log of refusals is closed")

// pebbleLog drops Pebble's news of its daily work.
type pebbleLog struct{ c *Config }

func (pebbleLog) Infof(string, ...any) {}

func (p pebbleLog) Errorf(format string, args ...any) {
	p.c.Logger.Warn("the log of refusals has an error", "dir", p.c.Dir, "error", fmt.Sprintf(format, args...))
}

func (p pebbleLog) Fatalf(format string, args ...any) { p.c.Fatalf(format, args...) }

func pebbleOf(l *Log) *pebble.DB { return l.db.(*pebble.DB) }

func (l *Log) open() error {
	if err := durable.MakeDir(l.c.FS, l.c.Dir); err != nil {
		return err
	}
	o := &pebble.Options{
		FS:                 l.c.FS,
		Logger:             pebbleLog{&l.c},
		FormatMajorVersion: pebble.FormatValueSeparation, // as the outbox
		DisableTableStats:  true,
		EventListener: &pebble.EventListener{
			DataCorruption: func(pebble.DataCorruptionInfo) { l.isDamaged.Store(true) },
			BackgroundError: func(err error) {
				if !pebble.IsCorruptionError(err) { // Pebble would repeat the work without end
					l.c.Fatalf("%v", err)
				}
				l.wake()
			},
		},
	}
	o.Experimental.CompactionScheduler = compaction.NewScheduler()
	db, err := pebble.Open(l.c.Dir, o)
	if err == nil {
		l.db = db
	}
	return err
}

func (l *Log) closeStore() error {
	if l.db == nil {
		return nil
	}
	db := pebbleOf(l)
	l.db = nil
	return db.Close()
}

// prepare opens and loads the store, if it exists or is needed. A store that cannot be read is deleted.
func (l *Log) prepare(isNeeded bool) error {
	if l.isDamaged.Load() && l.scrubbing.TryLock() {
		defer l.scrubbing.Unlock()
		if err := l.discard(errors.New("a file is damaged")); err != nil {
			return err
		}
	}
	if l.db != nil {
		return nil
	}
	_, err := l.c.FS.Stat(l.c.Dir)
	if !errors.Is(err, iofs.ErrNotExist) {
		if err = l.open(); err == nil {
			err = l.load()
		}
		if err == nil {
			return nil
		}
		if isSystemsRefusal(err) {
			return errors.Join(err, l.closeStore())
		}
		if err := l.discard(err); err != nil {
			return err
		}
	}
	if !isNeeded {
		return nil
	}
	if err := l.open(); err != nil {
		return err
	}
	l.isLoaded = true
	return pebbleOf(l).Set(markKey, binary.LittleEndian.AppendUint64(nil, l.c.Mark()), pebble.NoSync)
}

// isSystemsRefusal reports whether an error says nothing of the files, as a full disk or a missing permission does.
func isSystemsRefusal(err error) bool {
	errno, isErrno := errors.AsType[syscall.Errno](err)
	return isErrno && errno != syscall.EIO && !errors.Is(errno, iofs.ErrNotExist)
}

// discard deletes the store.
func (l *Log) discard(why error) error {
	l.c.Logger.Warn("the log of refusals cannot be read, so this node starts an empty one", "dir", l.c.Dir, "error", why)
	_ = l.closeStore() // its files are deleted next
	for seq := range l.rows {
		l.dropStored(seq)
	}
	l.isDamaged.Store(false)
	return l.c.FS.RemoveAll(l.c.Dir)
}

// load builds the index of the rows, once.
func (l *Log) load() error {
	if l.isLoaded {
		return nil
	}
	var all []*entry
	var unreadable [][]byte
	err := l.scan([]byte{recordPrefix}, func(key, value []byte) bool {
		account, seq, isKey := parseKey(key)
		r, isRow := parseRow(value)
		if isKey && isRow {
			all = append(all, &entry{header: r.header, account: unique.Make(account), seq: seq})
		} else {
			unreadable = append(unreadable, slices.Clone(key))
		}
		return true
	})
	for _, key := range unreadable {
		err = errors.Join(err, pebbleOf(l).Delete(key, pebble.NoSync))
	}
	if err != nil {
		return err
	}
	slices.SortFunc(all, func(a, b *entry) int { return cmp.Compare(a.seq, b.seq) })
	oldest := l.c.Now() - retention.Milliseconds()
	for _, e := range all {
		l.lastSeq = e.seq
		l.rows[e.seq] = e
		l.restore(e, oldest)
	}
	l.isLoaded = true
	return nil
}

// restore puts a loaded entry into the index, unless it is too old or a queued one has replaced it.
func (l *Log) restore(e *entry, oldest int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e.at < oldest || l.tries[e.try] != nil {
		l.drop(e)
		return
	}
	if e.try != 0 {
		l.tries[e.try] = e
	}
	l.place(e, l.stored, l.maxStored)
}

// scan visits the rows whose keys have a prefix, from the last to the first. There may be no store.
func (l *Log) scan(prefix []byte, visit func(key, value []byte) (more bool)) error {
	if l.db == nil {
		return nil
	}
	end := slices.Clone(prefix)
	end[len(end)-1]++
	it, err := pebbleOf(l).NewIter(&pebble.IterOptions{LowerBound: prefix, UpperBound: end})
	if err != nil {
		return err
	}
	for it.Last(); it.Valid() && visit(it.Key(), it.Value()); {
		it.Prev()
	}
	return it.Close()
}

// flush writes the queue, and returns the number of its records.
func (l *Log) flush() int {
	l.disk.Lock()
	defer l.disk.Unlock()
	written, err := l.write()
	if err != nil {
		l.c.Logger.Warn("refusals cannot be written to the disk", "dir", l.c.Dir, "error", err)
	}
	return written
}

// write stores the queue, and deletes the rows of dropped entries.
func (l *Log) write() (written int, err error) {
	if l.isClosed {
		return 0, errClosed
	}
	l.mu.Lock()
	hasQueued := l.queued.root.bytes > 0
	l.mu.Unlock()
	if err := l.prepare(hasQueued); err != nil || l.db == nil {
		return 0, err
	}
	batch := pebbleOf(l).NewBatch()
	defer batch.Close()
	queue := l.takeQueue()
	if len(queue) > 0 && l.c.BeforeEncode != nil {
		l.c.BeforeEncode()
	}
	for _, e := range queue {
		terms, body, unencoded := e.record.Encode(e.account.Value())
		err = cmp.Or(err, unencoded)
		if l.admit(e, unencoded == nil) {
			_ = batch.Set(recordKey(e.account.Value(), e.seq), encodeRow(e.header, terms, body), nil) // see commit
		}
	}
	return len(queue), errors.Join(err, commit(l, batch))
}

// admit gives an entry of the queue its place in the store, unless it has been dropped meanwhile.
func (l *Log) admit(e *entry, isEncoded bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	e.record = nil
	if !isEncoded || e.isGone {
		l.drop(e)
		return false
	}
	l.lastSeq++
	e.seq = l.lastSeq
	l.rows[e.seq] = e
	l.place(e, l.stored, l.maxStored)
	return true
}

// commit adds the deletion of dropped entries to a batch, and syncs it. To add to a batch without an index cannot fail.
func commit(l *Log, batch *pebble.Batch) error {
	l.mu.Lock()
	dropped := l.dropped
	l.dropped = nil
	l.mu.Unlock()
	for _, e := range dropped {
		delete(l.rows, e.seq)
		_ = batch.Delete(recordKey(e.account.Value(), e.seq), nil)
	}
	if batch.Empty() {
		return nil
	}
	return batch.Commit(pebble.Sync)
}

func (l *Log) readMark() (uint64, error) {
	var mark uint64
	err := l.scan(markKey, func(_, value []byte) bool {
		_, _ = binary.Decode(value, binary.LittleEndian, &mark) // 0 has the caller begin again
		return false
	})
	return mark, err
}

func (l *Log) sift(mark uint64, sieves map[string]Sieve) (err error) {
	batch := pebbleOf(l).NewBatch()
	defer batch.Close()
	for account, sieve := range sieves {
		unread := l.scan(accountPrefix(account), func(key, value []byte) bool {
			r, _ := parseRow(value)
			keep, instead := sieve(r.body)
			if instead != nil {
				terms, body, unencoded := instead.Encode(account)
				keep = unencoded == nil
				_ = batch.Set(key, encodeRow(headerOf(account, instead.Label()), terms, body), nil)
			}
			if !keep {
				_, seq, _ := parseKey(key)
				l.dropStored(seq)
			}
			return true
		})
		if unread != nil {
			return unread
		}
	}
	_ = batch.Set(markKey, binary.LittleEndian.AppendUint64(nil, mark), nil)
	return commit(l, batch)
}

// Scrub removes the bytes of dropped and replaced records from the files. Rows are deleted one by one, so a compaction
// drops their values. Pebble recycles its logs with their old content, but deletes those that it finds when it opens.
func (l *Log) Scrub(ctx context.Context) error {
	l.flush() // which may discard a damaged store
	l.scrubbing.Lock()
	defer l.scrubbing.Unlock()
	l.disk.Lock()
	_, err := l.write()
	db, isOpen := l.db.(*pebble.DB)
	l.disk.Unlock()
	if err != nil || !isOpen {
		return err
	}
	if err := db.Flush(); err != nil {
		return err
	}
	if err := db.Compact(ctx, markKey, []byte{recordPrefix + 1}, false); err != nil {
		return err
	}
	l.disk.Lock()
	defer l.disk.Unlock()
	if err := l.closeStore(); err != nil {
		return err
	}
	if err := l.open(); err != nil {
		return err
	}
	return l.closeStore() // which waits until the old files are deleted
}

// Close closes the store. Call it after Run has returned.
func (l *Log) Close() error {
	l.scrubbing.Lock()
	defer l.scrubbing.Unlock()
	l.disk.Lock()
	defer l.disk.Unlock()
	l.isClosed = true
	return l.closeStore()
}
