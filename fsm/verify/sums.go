package verify

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// sumCheck recomputes the rollup rows. If there are few, they are compared one by one while the
// lines are read. If there are many, they are cut into parts whose fingerprints are compared, and
// each part that differs takes another pass over the lines.
//
// A row by entity type depends on which entities of a chain existed when the line was settled. An
// entity keeps its type, so the time at which it was made decides: before the line by the log's
// clock, or, in the same millisecond, by the audit trail.
type sumCheck struct {
	v      *verifier
	ranges []sumRange // of the account's rows, sorted by key
	stored uint64     // rows
	now    sumRange   // the part that this pass compares row by row; zero: none

	prints  *printer // nil: this pass compares no fingerprints
	nearest [256]int // part of the latest row, for each bucket length and dimension

	rows   map[string]*schema.Rollup
	over   bool // more rows were computed than memory allows, so the store lacks many
	latest [len(schema.Buckets)]schema.Interval
	made   map[string]entityMade
	adds   print // fingerprint of the present line
	key    []byte
	typed  []string // types of a line's chain

	brokenDown bool // the present line is in the breakdowns
}

// sumRange is a part of the rows: keys in [from, to), which sum lines with times in [first, last).
type sumRange struct {
	from, to    []byte
	first, last int64
	lines       print // of what the lines add to its rows
}

// entityMade is what is known of an entity.
type entityMade struct {
	kind   string // its type; empty: it never existed
	at     int64
	index  uint64 // log index of the entry that made it; 0: not known
	sought bool   // index was looked up
}

// maxEntitiesKnown bounds the entities that are remembered.
const maxEntitiesKnown = 1 << 16

// newSumCheck cuts the rows into parts of at most limit.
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
		if rows++; rows > v.limit {
			end(slices.Clone(key))
			rows = 1
		}
		return true, v.step()
	})
	end(upper)
	return c, err
}

// times returns a range that contains the times summed by rows with keys in [lower, upper). It is
// everything if there is no simple answer.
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

// beginPrints prepares the pass that reads every line. It compares all rows if they are few, and
// fingerprints otherwise.
func (c *sumCheck) beginPrints() {
	if len(c.ranges) == 1 {
		c.begin(c.ranges[0])
		return
	}
	c.begin(sumRange{})
	c.prints = newPrinter()
}

// begin prepares a pass that compares the rows of a part.
func (c *sumCheck) begin(part sumRange) {
	c.rows, c.over, c.now, c.prints = map[string]*schema.Rollup{}, false, part, nil
}

// line adds a line to every row of this pass that it belongs to.
func (c *sumCheck) line(l *schema.Line) error {
	e := &l.Event
	if c.prints == nil && (c.now.to == nil || c.over || e.At < c.now.first || e.At >= c.now.last) {
		return nil
	}
	if err := c.types(l); err != nil {
		return err
	}
	c.brokenDown = c.v.mark.IsBrokenDown(l.Seq)
	e.EachShare(l.Counts(), c.share)
	if len(c.rows) > 2*c.v.limit+1000 {
		c.over = true
		c.v.fault(Fault{
			Kind: FaultSum, Where: fmt.Sprintf("rows from key %q to %q", c.now.from, c.now.to),
			Want: fmt.Sprintf("more than %d rows", len(c.rows)), Found: fmt.Sprintf("at most %d", c.v.limit),
		})
	}
	return nil
}

// share adds what a line has under one model.
func (c *sumCheck) share(e *schema.Event, events int64) {
	if c.prints != nil {
		c.adds = c.prints.line(e, events)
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
			if kind := c.typed[j]; kind != "" && !slices.Contains(c.typed[:j], kind) {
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

func (c *sumCheck) add(bucket byte, start int64, name schema.RollupName, e *schema.Event, events int64) {
	if c.prints != nil && start <= c.v.unsure {
		return
	}
	c.key = name.AppendKey(c.key[:0], c.v.account, bucket, start)
	if c.prints != nil {
		part := &c.ranges[c.partOf(bucket^name.Dimension<<3, c.key)]
		part.lines.add(c.prints.row(c.key).times(c.adds))
		return
	}
	if bytes.Compare(c.key, c.now.from) < 0 || bytes.Compare(c.key, c.now.to) >= 0 {
		return
	}
	r := c.rows[string(c.key)]
	if r == nil {
		r = &schema.Rollup{}
		c.rows[string(c.key)] = r
	}
	r.AddEvent(e, events)
}

// types finds the types that the entities of a line's chain had when the line was settled.
func (c *sumCheck) types(l *schema.Line) error {
	c.typed = c.typed[:0]
	for _, id := range l.Event.Chain {
		x, known := c.made[id]
		if !known {
			id = strings.Clone(id)
			var e schema.Entity
			ok, err := c.v.Get(schema.EntityKey(c.v.account, id), &e)
			if ledger.IsReadFailure(err) {
				return err
			}
			if ok && err == nil {
				x = entityMade{kind: e.Type, at: e.CreatedAt}
			}
		}
		kind := x.kind
		if kind != "" && id != c.v.account {
			if reset := len(c.v.resets) > 0; !x.sought && (reset || x.at == l.Settled) {
				action := schema.ActionEntityPut
				if reset {
					action = "" // a key's entity has the key's entry
				}
				index, err := c.v.auditIndex(action, id, x.at)
				if err != nil {
					return err
				}
				x.index, x.sought = index, true
			}
			if c.v.settledBefore(l, x.at, x.index) {
				kind = ""
			}
		}
		if len(c.made) >= maxEntitiesKnown {
			clear(c.made)
		}
		c.made[id] = x
		c.typed = append(c.typed, kind)
	}
	return nil
}

// partOf returns the part of a row. Rows of one bucket length and dimension usually come in the
// order of their keys.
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

// comparePrints compares the fingerprints of the parts with those of the stored rows. It returns
// the parts that differ.
func (c *sumCheck) comparePrints() (differ []sumRange, err error) {
	v, n := c.v, len(schema.RollupPrefix(nil, c.v.account, 0, 0))
	for _, part := range c.ranges {
		var stored print
		damaged := false
		err := v.Scan(part.from, part.to, false, func(key, value []byte) (bool, error) {
			if !c.followsFromLines(key) {
				return true, v.step()
			}
			if start, ok := schema.RollupStart(key[min(n, len(key)):]); ok && start <= v.unsure {
				v.out.UncheckedSums++
				return true, v.step()
			}
			v.out.Sums++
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

// followsFromLines reports whether a row is a sum of amounts. Doubts and last calls only point to lines.
func (c *sumCheck) followsFromLines(key []byte) bool {
	kind := key[len(schema.AccountPrefix(schema.TableRollup, c.v.account)):]
	return len(kind) < 2 || kind[0] != schema.BucketLastCall && kind[1] != schema.DimUncertain &&
		kind[1] != schema.DimUnpriced
}

// compare compares the rows of this pass one by one.
func (c *sumCheck) compare() error {
	v := c.v
	if c.now.to == nil {
		return nil
	}
	all := len(c.ranges) == 1 // comparePrints counts the rows in the other case
	n := len(schema.RollupPrefix(nil, v.account, 0, 0))
	err := v.Scan(c.now.from, c.now.to, false, func(key, value []byte) (bool, error) {
		if !c.followsFromLines(key) {
			return true, v.step()
		}
		want := c.rows[string(key)]
		delete(c.rows, string(key))
		start, ok := schema.RollupStart(key[min(n, len(key)):])
		if ok && start <= v.unsure {
			if all {
				v.out.UncheckedSums++
			}
			return true, v.step()
		}
		if all {
			v.out.Sums++
		}
		found, err := schema.DecodeRollup(value)
		switch {
		case err != nil:
			v.fault(Fault{Kind: FaultUnreadable, Where: c.name(key), Found: err.Error()})
		case want == nil && !c.over:
			v.fault(Fault{Kind: FaultSum, Where: c.name(key), Want: "no row", Found: found.String()})
		case want != nil && !slices.Equal(found.Append(nil), want.Append(nil)):
			v.fault(Fault{Kind: FaultSum, Where: c.name(key), Want: want.String(), Found: found.String()})
		}
		return true, v.step()
	})
	if err != nil || c.over {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(c.rows)) {
		if start, _, _, ok := schema.SplitRollupRow([]byte(key)[n:]); ok && start > v.unsure {
			v.fault(Fault{Kind: FaultSum, Where: c.name([]byte(key)), Want: c.rows[key].String(), Found: "no row"})
		}
	}
	return nil
}

// name returns a text that identifies the sum with a key.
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
