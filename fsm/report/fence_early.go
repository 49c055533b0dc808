package report

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: a call may name an entity that does not exist yet, and the entity then inherits the line. If calls name Ada
// beside one customer, and she is created below another, she has arrived from outside without a move.
//
// No record says so. An entity has early usage if its stored sums count more events, up to just after its creation, than
// the customer's lines that have it. Where the lines are dropped or written off, that cannot be told.

const (
	// earlyGrace is for how long after an entity's creation a call that began before is looked for.
	earlyGrace = time.Hour
	// maxEarlyVerdicts bounds an EarlyIndex, which begins again when it is full.
	maxEarlyVerdicts = 1 << 18
)

// EarlyIndex remembers which entities have early usage outside their customer, so that their lines are read once. The zero
// value is empty. It is safe for concurrent use.
type EarlyIndex struct {
	fences atomic.Uint64 // how many have used it

	mu       sync.Mutex
	verdicts map[newcomer]earlyVerdict
}

// newcomer is an entity that may have early usage outside a customer.
type newcomer struct {
	account, customer, id string
	createdAt             int64
}

// earlyVerdict is what the lines have said of a newcomer.
type earlyVerdict struct {
	isForeign bool
	events    int64  // in its early stored sums. The verdict holds until they have more
	isFinal   bool   // no further early line is expected
	fence     uint64 // the serial of the Fence that has judged, whose request need not read the sums again
}

// get returns the zero verdict for a newcomer that has not been judged.
func (x *EarlyIndex) get(n newcomer) earlyVerdict {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.verdicts[n]
}

func (x *EarlyIndex) put(n newcomer, verdict earlyVerdict) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.verdicts == nil || len(x.verdicts) >= maxEarlyVerdicts {
		x.verdicts = map[newcomer]earlyVerdict{}
	}
	x.verdicts[n] = verdict
}

// newcomersPerLock bounds how long applying waits for a fence.
const newcomersPerLock = 1024

// newcomers returns the entities of some ranges that are below the customer, and whose early usage may be in their range. It
// omits those that are known to have none outside the customer. open has, once each, those that are still to be judged.
func (f *Fence) newcomers(ranges []EntityRange) (foreign, open []newcomer) {
	isOpen := map[string]bool{}
	for some := range slices.Chunk(ranges, newcomersPerLock) {
		f.m.View(func(v *fsm.View) {
			for _, r := range some {
				e := v.Entity(f.account, r.Entity)
				if e == nil || e.ID == f.customer || e.Type == schema.TypeKey { // nobody knows a key's id in advance
					continue
				}
				if e.CreatedAt+maxChainAge <= r.From {
					continue
				}
				n := newcomer{f.account, f.customer, e.ID, e.CreatedAt}
				switch verdict := f.early.get(n); {
				case verdict.isForeign:
					foreign = append(foreign, n)
				case verdict.isFinal, verdict.fence == f.serial, isOpen[e.ID]:
				case v.Within(f.account, e.ID, f.customer):
					isOpen[e.ID] = true
					open = append(open, n)
				}
			}
		})
	}
	return foreign, open
}

// foreignNewcomers returns the newcomers of some ranges that have early usage outside the customer.
func (f *Fence) foreignNewcomers(ctx context.Context, ranges []EntityRange) (foreign []newcomer, err error) {
	foreign, open := f.newcomers(ranges)
	if len(open) == 0 {
		return foreign, nil
	}
	err = f.m.ReadLedger(ctx, f.account, func(l *ledger.Reader) error {
		found, err := f.judge(l, open)
		foreign = append(foreign, found...)
		return err
	})
	return foreign, err
}

// judge returns the newcomers that have early usage outside the customer, and notes each verdict in the index.
func (f *Fence) judge(l *ledger.Reader, newcomers []newcomer) (foreign []newcomer, err error) {
	position, err := l.Position()
	if err != nil {
		return nil, err
	}
	// Most entities have no usage before the hour of their creation, so the lines of that time are read apart.
	before, around := earlyRanges(l, newcomers)
	all := slices.Concat(before, around)
	stored, noEdges := make([]ledger.Sum, len(all)), make([]ledger.Sum, len(newcomers))
	if err := addHours(l, before, stored[:len(before)], noEdges); err != nil {
		return nil, err
	}
	if err := addHours(l, around, stored[len(before):], noEdges); err != nil {
		return nil, err
	}
	verdicts, readings := make([]earlyVerdict, len(newcomers)), lineReadings{}
	inside := map[int]*ledger.Sum{} // by index in all
	for i, n := range newcomers {
		parts := [...]int{i, len(before) + i}
		verdicts[i].events = stored[parts[0]].Events() + stored[parts[1]].Events()
		verdicts[i].fence = f.serial
		verdicts[i].isFinal = position.Now > around[i].To+maxChainAge
		if known := f.early.get(n); known.events == verdicts[i].events {
			verdicts[i].isForeign = known.isForeign // another request may just have found that
			continue
		}
		for _, part := range parts {
			if stored[part].Events() > 0 {
				inside[part] = readings.sumOf(f.customer, all[part])
			}
		}
	}
	isUnknown := map[string]bool{}
	for filter, byEntity := range readings {
		err := f.addLines(l, filter, byEntity)
		if errors.Is(err, schema.ErrConflict) { // some are written off
			for id := range byEntity {
				isUnknown[id] = true
			}
		} else if err != nil {
			return nil, err
		}
	}
	for part, sum := range inside {
		if sum.Events() < stored[part].Events() && !isUnknown[all[part].Entity] {
			verdicts[part%len(newcomers)].isForeign = true
		}
	}
	for i, n := range newcomers {
		f.early.put(n, verdicts[i])
		if verdicts[i].isForeign {
			foreign = append(foreign, n)
		}
	}
	return foreign, nil
}

// earlyRanges returns for each newcomer the whole hours before the hour of its creation, and those from then until
// earlyGrace has passed. They omit the hours whose lines retention has dropped.
func earlyRanges(l *ledger.Reader, newcomers []newcomer) (before, around []EntityRange) {
	zone, kept := l.Zone(), int64(0)
	if until, hasDropped := l.DroppedUntil(); hasDropped {
		kept = hourAtOrAfter(until+1, zone)
	}
	for _, n := range newcomers {
		hour, _ := schema.BucketHour.Period(zone, n.createdAt)
		end := hourAtOrAfter(n.createdAt+earlyGrace.Milliseconds(), zone)
		before = append(before, EntityRange{Entity: n.id, From: kept, To: max(kept, hour)})
		around = append(around, EntityRange{Entity: n.id, From: max(kept, hour), To: max(kept, end)})
	}
	return before, around
}
