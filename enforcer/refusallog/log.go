package refusallog

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unique"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/internal/pause"
)

// The bounds of a log. A record counts as minRecordBytes at least, so the store has at most maxRecords. Their index takes
// up to 100 MB of memory if each has a spender of its own, and 25 MB if they have few spenders.
const (
	retention      = 14 * 24 * time.Hour
	maxStoredBytes = 128 << 20
	maxQueuedBytes = 16 << 20
	minRecordBytes = 1 << 10
	maxRecords     = maxStoredBytes / minRecordBytes

	// After a write, Run rests for minRest, or longer if it has to keep to maxWritesPerSecond. Raft shares the disk.
	minRest            = 100 * time.Millisecond
	maxWritesPerSecond = 5_000

	expireEvery = time.Hour
)

// levels is the depth of Label.Spender.
const levels = 3

// Record is what a Log keeps.
type Record interface {
	Label() Label
	// Encode returns the texts by which a Query finds the record, and its stored form. It is never called within Add.
	Encode(account string) (terms []string, body []byte, err error)
}

// Label is what a Log needs to know of a record at once.
type Label struct {
	At int64 // Unix milliseconds
	// Spender has the groups that share an account's room, outermost first; see Hash.
	Spender [levels]uint64
	// Try names a call that may be tried again. A record replaces the one with the same Try. It may be empty.
	Try string
	// Bytes is no less than the record takes.
	Bytes int
}

// Config says where a Log is.
type Config struct {
	FS     vfs.FS
	Dir    string // it is made with the first record
	Logger *slog.Logger
	Now    func() int64 // Unix milliseconds
	// Fatalf ends the process, when Pebble cannot go on after a failed write.
	Fatalf func(format string, args ...any)
	// BeforeEncode is called once for all the records that are written together. It may be nil.
	BeforeEncode func()
	// Mark is stored when the store is made; see Sift.
	Mark func() uint64
}

// Log is the refusals of one node. It is safe for concurrent use.
type Log struct {
	c         Config
	maxQueued int
	maxStored int
	added     chan struct{}

	// mu guards the next four fields and all entries. It is never held while the disk is used.
	mu      sync.Mutex
	queued  *shares
	stored  *shares
	tries   map[uint64]*entry
	dropped []*entry // stored entries whose rows are still to be deleted

	// scrubbing is held while the store is compacted without the mutex disk, and to close the store. It is taken first.
	scrubbing sync.Mutex
	// disk guards the remaining fields. It is taken before mu.
	disk sync.Mutex
	// db is a *pebble.DB, or nil while the store is not open. fsm/internal/kv says why it does not have that type.
	db       any
	isLoaded bool // stored and rows have the rows of the store
	isClosed bool
	lastSeq  uint64
	rows     map[uint64]*entry // by sequence

	isDamaged atomic.Bool
}

// entry is a record that is queued, being written, or stored.
type entry struct {
	header
	account unique.Handle[string]
	record  Record // nil once it is stored
	seq     uint64 // 0 until it is stored
	isGone  bool
	in      *shares // nil: in none
	share   share
}

func (e *entry) path() (path [levels + 1]uint64) {
	path[0] = Hash(e.account.Value())
	copy(path[1:], e.spender[:])
	return path
}

// New returns a log. It opens its store when it first needs it.
func New(c Config) *Log {
	return &Log{
		c: c, maxQueued: maxQueuedBytes, maxStored: maxStoredBytes, added: make(chan struct{}, 1),
		queued: new(shares), stored: new(shares), tries: map[uint64]*entry{}, rows: map[uint64]*entry{},
	}
}

// Add queues a record, which the caller must not use any more.
func (l *Log) Add(account string, r Record) {
	e := &entry{header: headerOf(account, r.Label()), account: unique.Make(account), record: r}
	l.mu.Lock()
	if e.try != 0 {
		l.drop(l.tries[e.try])
		l.tries[e.try] = e
	}
	l.place(e, l.queued, l.maxQueued)
	l.mu.Unlock()
	l.wake()
}

// Withdraw drops the record of a call that has passed at a later try.
func (l *Log) Withdraw(account, try string) {
	name := Hash(account, try)
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.tries[name]; e != nil {
		l.drop(e)
		l.wake()
	}
}

func (l *Log) wake() {
	select {
	case l.added <- struct{}{}:
	default:
	}
}

// place adds an entry to the queue or to the store's index, and makes room there. The caller holds mu.
func (l *Log) place(e *entry, in *shares, maxBytes int) {
	in.add(e, e.path())
	for in.root.bytes > maxBytes {
		l.drop(in.nextToGo())
	}
}

// drop removes an entry, which may be nil. The caller holds mu.
func (l *Log) drop(e *entry) {
	if e == nil || e.isGone {
		return
	}
	e.isGone = true
	if e.in != nil {
		e.in.remove(e)
	}
	if l.tries[e.try] == e {
		delete(l.tries, e.try)
	}
	if e.seq != 0 {
		l.dropped = append(l.dropped, e)
	}
}

// takeQueue empties the queue, and returns its entries, oldest first. Their tries can still be replaced and withdrawn.
func (l *Log) takeQueue() []*entry {
	l.mu.Lock()
	all := l.queued.root.entries(nil)
	for _, e := range all {
		e.in = nil
	}
	l.queued = new(shares)
	l.mu.Unlock()
	slices.SortFunc(all, func(a, b *entry) int { return cmp.Compare(a.share.latest, b.share.latest) })
	return all
}

// Run writes the queue and deletes old records until ctx ends. Then it writes what is left.
func (l *Log) Run(ctx context.Context) {
	expiry := time.NewTicker(expireEvery)
	defer expiry.Stop()
	for ctx.Err() == nil {
		written := l.flush()
		pause.For(ctx, max(minRest, time.Duration(written)*time.Second/maxWritesPerSecond))
		select {
		case <-l.added:
		case <-expiry.C:
			l.expire()
		case <-ctx.Done():
		}
	}
	l.flush()
}

// expire drops the records that are older than retention.
func (l *Log) expire() {
	l.disk.Lock()
	defer l.disk.Unlock()
	oldest := l.c.Now() - retention.Milliseconds()
	for _, e := range l.rows {
		if e.at < oldest {
			l.dropStored(e.seq)
		}
	}
}

// dropStored has the next write delete a row. The caller holds disk.
func (l *Log) dropStored(seq uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.drop(l.rows[seq])
}

// Query chooses records by their terms. It may choose a few more, because terms are stored as short hashes.
type Query struct {
	Account string
	All     []string
	Any     []string // empty: no condition
	Since   int64    // Unix milliseconds
	Before  int64    // likewise; 0: no bound
	// PerCaller skips the records of a caller that has so many accepted ones. A caller is the first two levels of
	// Label.Spender. 0 skips none.
	PerCaller int
}

// Find offers the bodies of an account's records, newest first and queued ones included, until limit of them are accepted.
// A body is valid only during the call of accept.
func (l *Log) Find(q Query, limit int, accept func(body []byte) bool) error {
	l.disk.Lock()
	defer l.disk.Unlock()
	if _, err := l.write(); err != nil {
		return err
	}
	all := appendTerms(nil, q.All)
	anyOf := appendTerms(nil, q.Any)
	since := max(q.Since, l.c.Now()-retention.Milliseconds())
	accepted := map[[2]uint64]int{}
	return l.scan(accountPrefix(q.Account), func(_, value []byte) (more bool) {
		r, _ := parseRow(value) // load has deleted the rows that cannot be parsed
		if limit <= 0 || r.at < since {
			return false
		}
		hasAll := r.mayHave(all) == len(q.All)
		hasAny := len(q.Any) == 0 || r.mayHave(anyOf) > 0
		caller := [2]uint64(r.spender[:2])
		hasEnough := q.PerCaller > 0 && accepted[caller] >= q.PerCaller
		isTooNew := q.Before != 0 && r.at >= q.Before
		if !hasAll || !hasAny || hasEnough || isTooNew {
			return true
		}
		if accept(r.body) {
			accepted[caller]++
			limit--
		}
		return true
	})
}

// Sieve judges the records of an account, one at a time. It returns whether one stays, and what replaces it, or nil.
type Sieve func(body []byte) (keep bool, instead Record)

// Sift changes records, queued ones included, and stores a number with the changes. The number says how far the caller
// has come. plan gets the stored one, and returns the next, and the sieves by account. It is not called if there is no store.
func (l *Log) Sift(plan func(mark uint64) (next uint64, sieves map[string]Sieve, err error)) error {
	l.disk.Lock()
	defer l.disk.Unlock()
	if _, err := l.write(); err != nil || l.db == nil {
		return err
	}
	mark, err := l.readMark()
	if err != nil {
		return err
	}
	next, sieves, err := plan(mark)
	if err != nil {
		return err
	}
	if next == mark && len(sieves) == 0 {
		return nil
	}
	return l.sift(next, sieves)
}
