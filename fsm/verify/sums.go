package verify

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// maxEntitiesKnown limits the cache of entity types and creation times. A full cache is emptied.
const maxEntitiesKnown = 1 << 16

// sumCheck recomputes the rollups, which are the stored rows of usage sums by hour, day and month. If the rows fit into
// memory, they are compared one by one after the first pass over the ledger lines. Otherwise the rows are divided into
// key ranges, which are compared by fingerprint. Each range that differs takes another pass.
//
// A sum by entity type includes a line only if an entity of that type, among the entities that the line charges,
// existed when the line was settled. An entity never changes its type, so the entity's creation time decides. Within
// one millisecond, the audit trail gives the order.
type sumCheck struct {
	v *verifier
	// ranges divides the account's usage sums into key ranges that each fit into memory, in key order.
	ranges []sumRange
	// stored is the number of usage sums that the account has in the store.
	stored uint64
	// current is the key range of usage sums that this pass compares row by row. It is zero if the pass compares no
	// rows.
	current sumRange

	// prints computes fingerprints. It is nil unless the current pass compares usage sums by fingerprint.
	prints *printer
	// nearest caches the position in ranges that was found last, for each combination of a sum's period (hour, day or
	// month) and dimension (such as entity or member).
	nearest [256]int

	rows map[string]*schema.Rollup
	// overflowed is true if the lines yield more sums than fit into memory, which means that the store lacks many sums.
	overflowed bool
	latest     [len(schema.Buckets)]schema.Interval
	made       map[string]entityMade
	// linePrint is the fingerprint of the amounts that the current ledger line adds to each of its sums.
	linePrint print
	key       []byte
	// chainTypes holds the type of each entity that the current line charges, or "" if the entity did not exist yet.
	chainTypes []string

	// brokenDown is true if the current line also counts in the breakdowns, which are the sums within an entity by
	// provider, member and key. Lines from before breakdowns were introduced may not count there.
	brokenDown bool
}

// newSumCheck divides the account's stored usage sums into key ranges that each fit into memory.
func newSumCheck(v *verifier) (*sumCheck, error) {
	c := &sumCheck{v: v, made: map[string]entityMade{}}
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableRollup, v.account))
	now := sumRange{from: lower}
	rows := 0
	end := func(to []byte) {
		now.to = to
		now.first, now.last = c.times(now.from, to)
		c.ranges = append(c.ranges, now)
		now = sumRange{from: to}
	}
	err := v.Scan(lower, upper, false, func(key, _ []byte) (bool, error) {
		c.stored++
		if rows++; rows > v.maxRows {
			end(slices.Clone(key))
			rows = 1
		}
		return true, v.step()
	})
	end(upper)
	return c, err
}

// times returns a time range that covers every event in the usage sums with keys in [lower, upper). The range is
// unbounded unless both keys have the same period (hour, day or month) and dimension (such as entity or member).
func (c *sumCheck) times(lower, upper []byte) (from, to int64) {
	n := len(schema.RollupPrefix(nil, c.v.account, 0, 0))
	if len(lower) < n+8 || len(upper) < n+8 || !bytes.Equal(lower[:n], upper[:n]) {
		return math.MinInt64, math.MaxInt64
	}
	from, _, _, _ = schema.SplitRollupRow(lower[n:])
	to, _, _, _ = schema.SplitRollupRow(upper[n:])
	for _, b := range schema.Buckets {
		if b.Code == lower[n-2] {
			_, to = c.v.zone.Period(b.Every, to)
		}
	}
	return from, to
}

// beginPrints prepares the first pass over the ledger lines. The pass compares all usage sums row by row if they fit
// into memory, and by fingerprint otherwise.
func (c *sumCheck) beginPrints() {
	if len(c.ranges) == 1 {
		c.begin(c.ranges[0])
		return
	}
	c.begin(sumRange{})
	c.prints = newPrinter()
}

// begin prepares a pass over the ledger lines that compares the usage sums of one key range row by row.
func (c *sumCheck) begin(part sumRange) {
	c.rows, c.overflowed, c.current, c.prints = map[string]*schema.Rollup{}, false, part, nil
}

// line adds a ledger line to each usage sum that the line belongs to and that the current pass checks.
func (c *sumCheck) line(l *schema.Line) error {
	e := &l.Event
	if c.prints == nil && (c.current.to == nil || c.overflowed || e.At < c.current.first || e.At >= c.current.last) {
		return nil
	}
	if err := c.types(l); err != nil {
		return err
	}
	c.brokenDown = c.v.mark.IsBrokenDown(l.Seq)
	e.EachShare(l.EventDelta(), c.share)
	if len(c.rows) > 2*c.v.maxRows+1000 {
		c.overflowed = true
		c.v.fault(Fault{
			Kind: FaultSum, Where: fmt.Sprintf("rows from key %q to %q", c.current.from, c.current.to),
			Want: fmt.Sprintf("more than %d rows", len(c.rows)), Found: fmt.Sprintf("at most %d", c.v.maxRows),
		})
	}
	return nil
}

// share adds one model's share of a ledger line to the hourly, daily and monthly sums of each entity, member, tag and
// other grouping that the line counts in.
func (c *sumCheck) share(e *schema.Event, events int64) {
	if c.prints != nil {
		c.linePrint = c.prints.line(e, events)
	}
	for i := range schema.Buckets {
		span := &c.latest[i]
		if e.At < span.Start || e.At >= span.End {
			span.Start, span.End = c.v.zone.Period(schema.Buckets[i].Every, e.At)
		}
		add := func(name schema.RollupName) { c.add(schema.Buckets[i].Code, span.Start, name, e, events) }
		if c.brokenDown {
			schema.RollupOriginOf(e).EachBreakdown(c.v.account, e.Chain, e.Model, add)
		}
		for j, id := range e.Chain {
			if slices.Index(e.Chain, id) < j {
				continue
			}
			add(schema.RollupName{Dimension: schema.DimEntity, Place: "", Value: id, Model: e.Model})
			if kind := c.chainTypes[j]; kind != "" && !slices.Contains(c.chainTypes[:j], kind) {
				add(schema.RollupName{Dimension: schema.DimType, Place: "", Value: kind, Model: e.Model})
			}
		}
		if e.Member != "" {
			add(schema.RollupName{Dimension: schema.DimMember, Place: "", Value: e.Member, Model: e.Model})
		}
		for pair := range e.Subjects.Pairs() {
			add(schema.RollupName{
				Dimension: schema.DimSubject, Place: "", Value: schema.StringView(pair), Model: e.Model,
			})
		}
	}
}

// add adds an event to one recomputed usage sum, or to the fingerprint of the key range that contains the sum.
func (c *sumCheck) add(bucket byte, start int64, name schema.RollupName, e *schema.Event, events int64) {
	if c.prints != nil && start <= c.v.lostUntil {
		return
	}
	c.key = name.AppendKey(c.key[:0], c.v.account, bucket, start)
	if c.prints != nil {
		part := &c.ranges[c.partOf(bucket^name.Dimension<<3, c.key)]
		part.lines.add(c.prints.row(c.key).times(c.linePrint))
		return
	}
	if bytes.Compare(c.key, c.current.from) < 0 || bytes.Compare(c.key, c.current.to) >= 0 {
		return
	}
	r := c.rows[string(c.key)]
	if r == nil {
		r = &schema.Rollup{}
		c.rows[string(c.key)] = r
	}
	r.AddEvent(e, events)
}

// types sets chainTypes to the type of each entity that a ledger line charges. An entity that did not exist when the
// line was settled gets an empty type.
func (c *sumCheck) types(l *schema.Line) error {
	c.chainTypes = c.chainTypes[:0]
	for _, id := range l.Event.Chain {
		entity, known := c.made[id]
		if !known {
			id = strings.Clone(id)
			var e schema.Entity
			ok, err := c.v.Get(schema.EntityKey(c.v.account, id), &e)
			if ledger.IsReadFailure(err) {
				return err
			}
			if ok && err == nil {
				entity = entityMade{kind: e.Type, at: e.CreatedAt}
			}
		}
		kind := entity.kind
		if kind != "" && id != c.v.account {
			if reset := len(c.v.resets) > 0; !entity.sought && (reset || entity.at == l.Settled) {
				action := schema.ActionEntityPut
				if reset {
					// Match any audit action, because the entity of an API key is created by the key's own audit entry.
					action = ""
				}
				index, err := c.v.auditIndex(action, id, entity.at)
				if err != nil {
					return err
				}
				entity.index, entity.sought = index, true
			}
			if c.v.settledBefore(l, entity.at, entity.index) {
				kind = ""
			}
		}
		if len(c.made) >= maxEntitiesKnown {
			clear(c.made)
		}
		c.made[id] = entity
		c.chainTypes = append(c.chainTypes, kind)
	}
	return nil
}

// partOf returns the index of the key range that contains a usage sum's key. kind stands for the sum's period (hour,
// day or month) and dimension. Successive sums of a kind tend to share a range, so partOf tries the last range first.
func (c *sumCheck) partOf(kind byte, key []byte) int {
	near := &c.nearest[kind]
	if part := &c.ranges[*near]; bytes.Compare(key, part.from) < 0 || bytes.Compare(key, part.to) >= 0 {
		n, found := slices.BinarySearchFunc(c.ranges, key, func(r sumRange, key []byte) int { return bytes.Compare(r.from, key) })
		if !found {
			n--
		}
		*near = max(n, 0)
	}
	return *near
}

// comparePrints compares each key range's fingerprint of the stored sums with the fingerprint computed from the ledger
// lines. It returns the ranges that differ.
func (c *sumCheck) comparePrints() (differ []sumRange, err error) {
	v, n := c.v, len(schema.RollupPrefix(nil, c.v.account, 0, 0))
	for _, part := range c.ranges {
		var stored print
		damaged := false
		err := v.Scan(part.from, part.to, false, func(key, value []byte) (bool, error) {
			if !c.followsFromLines(key) {
				return true, v.step()
			}
			if start, ok := schema.RollupStart(key[min(n, len(key)):]); ok && start <= v.lostUntil {
				v.report.UncheckedSums++
				return true, v.step()
			}
			v.report.Sums++
			p, err := c.prints.rollup(value)
			damaged = damaged || err != nil
			stored.add(c.prints.row(key).times(p))
			return true, v.step()
		})
		if err != nil {
			return nil, err
		}
		if damaged || stored != part.lines {
			differ = append(differ, part)
		}
	}
	return differ, nil
}

// followsFromLines reports whether the row with the given key is a usage sum that the ledger lines alone determine. The
// times of last calls, and the sums of uncertain or unpriced usage that still awaits review, are not checked.
func (c *sumCheck) followsFromLines(key []byte) bool {
	kind := key[len(schema.AccountPrefix(schema.TableRollup, c.v.account)):]
	return len(kind) < 2 || kind[0] != schema.BucketLastCall && kind[1] != schema.DimUncertain &&
		kind[1] != schema.DimUnpriced
}

// compare compares the stored usage sums of the current key range with the recomputed sums, row by row.
func (c *sumCheck) compare() error {
	v := c.v
	if c.current.to == nil {
		return nil
	}
	// Count the sums for the report only if there is one key range. Otherwise comparePrints has already counted them.
	all := len(c.ranges) == 1
	n := len(schema.RollupPrefix(nil, v.account, 0, 0))
	err := v.Scan(c.current.from, c.current.to, false, func(key, value []byte) (bool, error) {
		if !c.followsFromLines(key) {
			return true, v.step()
		}
		want := c.rows[string(key)]
		delete(c.rows, string(key))
		start, ok := schema.RollupStart(key[min(n, len(key)):])
		if ok && start <= v.lostUntil {
			if all {
				v.report.UncheckedSums++
			}
			return true, v.step()
		}
		if all {
			v.report.Sums++
		}
		found, err := schema.DecodeRollup(value)
		switch {
		case err != nil:
			v.fault(Fault{Kind: FaultUnreadable, Where: c.name(key), Found: err.Error()})
		case want == nil && !c.overflowed:
			v.fault(Fault{Kind: FaultSum, Where: c.name(key), Want: "no row", Found: found.String()})
		case want != nil && !slices.Equal(found.Append(nil), want.Append(nil)):
			v.fault(Fault{Kind: FaultSum, Where: c.name(key), Want: want.String(), Found: found.String()})
		}
		return true, v.step()
	})
	if err != nil || c.overflowed {
		return err
	}
	for _, key := range sorting.Keys(c.rows) {
		if start, _, _, ok := schema.SplitRollupRow([]byte(key)[n:]); ok && start > v.lostUntil {
			v.fault(Fault{Kind: FaultSum, Where: c.name([]byte(key)), Want: c.rows[key].String(), Found: "no row"})
		}
	}
	return nil
}

// name describes the usage sum with the given key, for the text of a fault.
func (c *sumCheck) name(key []byte) string {
	n := len(schema.RollupPrefix(nil, c.v.account, 0, 0))
	start, value, model, ok := int64(0), "", "", false
	if len(key) > n {
		start, value, model, ok = schema.SplitRollupRow(key[n:])
	}
	if !ok {
		return fmt.Sprintf("the sum under key %q", key)
	}
	bucket := schema.BucketHour
	for _, b := range schema.Buckets {
		if b.Code == key[n-2] {
			bucket = b.Bucket
		}
	}
	dimension := map[byte]schema.Dimension{
		schema.DimEntity: ledger.ByEntity, schema.DimType: ledger.ByEntityType, schema.DimMember: ledger.ByMember,
		schema.DimSubject:  "subject",
		schema.DimProvider: ledger.ByProvider, schema.DimMemberIn: ledger.ByMember, schema.DimSharedKey: ledger.ByKey,
		schema.DimSessionOf: schema.SubjectSession,
	}[key[n-1]]
	return fmt.Sprintf("the %s of %s by %s %q, model %q", bucket, schema.Timestamp(start), dimension, value, model)
}

// sumRange is the range of usage sums with keys in [from, to). Only ledger lines with event times in [first, last) can
// contribute to these sums.
type sumRange struct {
	from, to    []byte
	first, last int64
	// lines is the fingerprint that the range's sums must have according to the ledger lines.
	lines print
}

// entityMade records an entity's type and when the entity was created.
type entityMade struct {
	// kind is the entity's type, or empty if the store has no such entity.
	kind string
	at   int64
	// index is the log index of the entry that created the entity, or 0 if the index is unknown.
	index uint64
	// sought is true once the audit trail was searched for the log index of the entity's creation.
	sought bool
}
