package insight

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"go.etcd.io/bbolt"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
	"github.com/bursar-dev/bursar/internal/syncmap"
)

const (
	followEvery = 5 * time.Second
	retryEvery  = time.Minute // for an account whose lines could not be read
	awaitFor    = 2 * time.Second
	awaitPoll   = 10 * time.Millisecond

	stepLines    = 8192    // that are in memory at once
	unsavedLines = 250_000 // without a thread, which a restart reads again
	kept         = 400 * 24 * time.Hour
)

// Run judges new lines until ctx ends, giving way to checks. Nothing that fails here fails the node.
func (c *Cache) Run(ctx context.Context, log *slog.Logger) {
	ctx = pause.Paced(ctx)
	failedAt := map[string]time.Time{}
	for ctx.Err() == nil {
		isBehind := false
		for _, x := range c.ledgers() { // in turns, so that a long history holds up no other account
			if time.Since(failedAt[x.Account]) < retryEvery {
				continue
			}
			more, err := c.step(ctx, x)
			if err == nil {
				delete(failedAt, x.Account)
				isBehind = isBehind || more
				continue
			}
			if failedAt[x.Account].IsZero() && ctx.Err() == nil {
				log.Warn("cache misses are not judged for now", "account", x.Account, "error", err)
			}
			failedAt[x.Account] = time.Now()
		}
		if !isBehind {
			select {
			case <-ctx.Done():
			case <-c.wake:
			case <-pause.Tick(followEvery):
			}
		}
	}
}

func (c *Cache) ledgers() (all []fsm.LedgerExtent) {
	c.m.View(func(v *fsm.View) {
		all = slices.DeleteFunc(v.Ledgers(), func(x fsm.LedgerExtent) bool { return v.Account(x.Account) == nil })
	})
	return all
}

// Await gives the background work a moment to judge the lines that an account has now. It returns how many are left,
// and from when on calls are covered.
func (c *Cache) Await(ctx context.Context, account string) (pending uint64, since int64) {
	all := c.ledgers()
	i := slices.IndexFunc(all, func(x fsm.LedgerExtent) bool { return x.Account == account })
	if i < 0 {
		return 0, 0
	}
	ctx, cancel := context.WithTimeout(ctx, awaitFor)
	defer cancel()
	for first := true; ; first = false {
		f := c.followed(account)
		pending = all[i].Last - min(all[i].Last, f.Through)
		if pending > 0 && first {
			select {
			case c.wake <- struct{}{}:
			default:
			}
		}
		if pending == 0 || !pause.For(ctx, awaitPoll) {
			return pending, f.Since
		}
	}
}

// step judges an account's next lines, and reports whether there are more.
func (c *Cache) step(ctx context.Context, x fsm.LedgerExtent) (more bool, err error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	if err := c.load(); err != nil {
		return false, err
	}
	f := c.followed(x.Account)
	isCurrent := f.Through == x.Last && f.dropped == x.Dropped
	isReplaying := f.Through > x.Last // after a crash, the state catches up from the log
	if isCurrent || isReplaying {
		return false, nil
	}
	isPruned := true
	err = c.m.ReadLedger(ctx, x.Account, func(l *ledger.Reader) error {
		u := newUpdate(ctx, c.m, l, f.progress)
		if err := u.gather(x); err != nil {
			return err
		}
		mayLoseRows := u.Since != f.Since || u.anew || f.dropped != x.Dropped
		hasOldRows := f.saved > 0 && mayLoseRows
		f.progress = u.progress
		if len(u.threads) == 0 && !hasOldRows && f.Through < f.saved+unsavedLines {
			return nil
		}
		f.saved = f.Through
		return c.write(x.Account, u.anew, func(rows *bbolt.Bucket) (err error) {
			if err := u.apply(rows); err != nil {
				return err
			}
			isPruned, err = prune(rows, u.Since)
			return err
		})
	})
	if err != nil {
		return false, err
	}
	if isPruned {
		f.dropped = x.Dropped
	}
	syncmap.Of(&c.reached).Store(x.Account, f)
	return f.Through < x.Last || !isPruned, pause.Step(ctx)
}

// gather reads the next lines, and moves the progress behind them.
func (u *update) gather(x fsm.LedgerExtent) error {
	position, err := u.ledger.Position()
	if err != nil {
		return err
	}
	hash, err := u.hashOf(u.Through, x)
	if err != nil {
		return err
	}
	var unknown [32]byte
	isOtherLedger := hash != u.Hash && hash != unknown && u.Hash != unknown
	if u.anew = isOtherLedger || u.Zone != u.ledger.Zone().Name; u.anew {
		u.progress = progress{Zone: u.ledger.Zone().Name}
	}
	_, u.Since = schema.BucketDay.Period(u.ledger.Zone(), max(0, position.Now-kept.Milliseconds()))
	if until, dropped := u.ledger.DroppedUntil(); dropped { // an hour that lacks lines could not be judged again
		_, next := schema.BucketHour.Period(u.ledger.Zone(), until)
		u.Since = max(u.Since, next)
	}
	after := max(u.Through, x.Dropped)
	if after < x.Sealed { // these may have to come from the archive
		if found, err := hasSessions(u.ledger, u.Since); err != nil {
			return err
		} else if !found {
			after = x.Last
		}
	}
	u.Through = min(x.Last, after+stepLines)
	if u.Hash, err = u.hashOf(u.Through, x); err != nil {
		return err
	}
	return u.eachCall(ledger.Filter{From: u.Since}, after, func(id threadID, c call) {
		u.threads[id] = append(u.threads[id], c)
	})
}

// hashOf returns a line's hash, or zero if the line is sealed.
func (u *update) hashOf(seq uint64, x fsm.LedgerExtent) (hash [32]byte, err error) {
	if seq <= x.Sealed {
		return hash, nil
	}
	err = u.ledger.Walk(&ledger.Filter{SkipWrittenOff: true}, seq-1, seq, readLines, func(l *schema.Line) error {
		hash = l.Hash
		return nil
	})
	return hash, err
}

func readLines(*schema.Segment) (taken bool, err error) { return false, nil }

// hasSessions reports whether any call has had a session since the month of a time began.
func hasSessions(l *ledger.Reader, since int64) (found bool, err error) {
	const stem = schema.SubjectSession + ":"
	month, _ := schema.BucketMonth.Period(l.Zone(), since)
	it, err := l.Sums(schema.BucketMonth, ledger.SumBySubject, month, schema.Forever)
	if err != nil {
		return false, err
	}
	for !found && it.Seek(ledger.SumKey{Start: month, Value: stem}) {
		found = strings.HasPrefix(it.Key().Value, stem)
		month = max(month+1, it.Key().Start)
	}
	return found, it.Close()
}

// prune deletes some of the rows before a time, and reports whether that were all.
func prune(rows *bbolt.Bucket, since int64) (all bool, err error) {
	var old [][]byte
	for _, table := range []byte(timedTables) {
		for key := range between(rows, table, 0, since) {
			if len(old) >= stepLines {
				break
			}
			old = append(old, slices.Clone(key))
			if table == tableThreadHours {
				old = append(old, hourOfThreadKey(threadID(key[timedPrefix:]), timeOf(key[1:])))
			}
		}
	}
	for _, key := range old {
		err = cmp.Or(err, rows.Delete(key))
	}
	return len(old) < stepLines, err
}
