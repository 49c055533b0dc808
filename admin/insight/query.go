package insight

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"

	"go.etcd.io/bbolt"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/sorting"
	"github.com/bursar-dev/bursar/internal/syncmap"
)

// ByCause groups misses by their cause.
const ByCause schema.Dimension = "cause"

// maxGroups bounds the memory of one report.
const maxGroups = 1 << 18

// Another lifetime is advised if it is cheaper by both of these.
const (
	leastGain      = 100_000_000 // ten cents
	leastGainShare = 50          // a fiftieth
)

var groupFields = map[schema.Dimension]int{
	ByCause: byCause, ledger.ByMember: byMember, ledger.ByKey: byKey, ledger.ByModel: byModel, ledger.ByProvider: byProvider,
}

// Groups reports whether cache misses can be grouped by a dimension.
func Groups(by schema.Dimension) bool {
	_, isField := groupFields[by]
	name, isSubject := by.Subject()
	isSubject = isSubject && name != schema.SubjectMember && by.GroupFault() == nil
	return isField || isSubject
}

// Query asks for the cache misses of an account. Empty filters match all.
type Query struct {
	Account string
	Spans   []report.Span // ascending and adjacent
	GroupBy schema.Dimension
	Limit   int // of groups
	Calls   int // how many of the latest misses are listed

	Entity, Member, Subject, Model, Provider, Cause string
}

// filter has a query's filters as the rows have them.
type filter struct {
	equal   [cellFields][]string // one of these; nil: any
	entity  []byte
	subject string
	values  []string // of that subject
}

func newFilter(q *Query, names *ledger.Names) *filter {
	f := &filter{}
	for field, value := range map[int]string{byModel: q.Model, byProvider: q.Provider, byCause: q.Cause} {
		if value != "" {
			f.equal[field] = []string{value}
		}
	}
	if q.Member != "" {
		f.equal[byMember] = names.StoredForms(schema.SubjectMember, q.Member)
	}
	if q.Entity != "" && q.Entity != q.Account {
		f.entity = []byte("\n" + q.Entity + "\n")
	}
	if subject, value, ok := strings.Cut(q.Subject, ":"); ok {
		f.subject, f.values = subject, names.StoredForms(subject, value)
	}
	return f
}

func isAmong(texts []string, b []byte) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return text == string(b) })
}

func (f *filter) passes(c *storedCell) bool {
	for field := range f.equal {
		if wanted := f.equal[field]; wanted != nil && !isAmong(wanted, c[field]) {
			return false
		}
	}
	hasSubject := f.subject == "" || isAmong(f.values, schema.Subjects(c[bySubjects]).Get(f.subject))
	return hasSubject && bytes.Contains(c[byChain], f.entity)
}

// between yields a table's rows of [from, to).
func between(rows *bbolt.Bucket, table byte, from, to int64) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		cursor, last := rows.Cursor(), timedKey(table, to, nil)
		key, value := cursor.Seek(timedKey(table, from, nil))
		for key != nil && bytes.Compare(key, last) < 0 && yield(key, value) {
			key, value = cursor.Next()
		}
	}
}

func lastBefore(cursor *bbolt.Cursor, bound []byte) (key, value []byte) {
	if next, _ := cursor.Seek(bound); next == nil {
		return cursor.Last()
	}
	return cursor.Prev()
}

// Report adds up the sums. Each usd has only the calls with a thread. Errors: report.ErrTooManyGroups, too.
func (c *Cache) Report(q Query) (client.CacheUsage, error) {
	names := c.m.Names(q.Account)
	f, groups := newFilter(&q, names), map[string]*amounts{}
	out := client.CacheUsage{Items: []client.CacheGroup{}}
	err := c.read(q.Account, func(rows *bbolt.Bucket) error {
		out.Calls = latestMisses(rows, &q, f, c.m.ZoneRules().Zone(c.followed(q.Account).Zone))
		return addUp(rows, &q, f, groups)
	})
	if err != nil {
		return out, err
	}
	for i := range out.Calls {
		out.Calls[i].Member = names.Name(schema.SubjectMember, out.Calls[i].Member)
	}
	var total amounts
	for _, sum := range groups {
		total = total.plus(1, *sum)
	}
	if q.GroupBy == ByCause {
		delete(groups, "")
	}
	groups = named(groups, q.GroupBy, names)
	out.Total, out.Groups = total.wire(""), len(groups)
	for _, id := range costliest(groups, q.Limit) {
		out.Items = append(out.Items, groups[id].wire(id))
	}
	return out, names.Err()
}

func addUp(rows *bbolt.Bucket, q *Query, f *filter, groups map[string]*amounts) error {
	subject, isSubject := q.GroupBy.Subject()
	field := groupFields[q.GroupBy]
	var c storedCell
	for _, span := range q.Spans {
		table := sumTables[span.Bucket].plain
		if isSubject || f.subject != "" {
			table = sumTables[span.Bucket].withSubjects
		}
		for key, value := range between(rows, table, span.From, span.To) {
			if c.split(key[timedPrefix:]); !f.passes(&c) {
				continue
			}
			id := c[field]
			if isSubject {
				id = schema.Subjects(c[bySubjects]).Get(subject)
			}
			sum := groups[string(id)]
			if sum == nil {
				if len(groups) == maxGroups {
					return report.ErrTooManyGroups
				}
				sum = &amounts{}
				groups[string(id)] = sum
			}
			*sum = sum.plus(1, decodeAmounts(value))
		}
	}
	return nil
}

// named puts names in the place of pseudonyms. History may have one name in both forms.
func named(groups map[string]*amounts, by schema.Dimension, names *ledger.Names) map[string]*amounts {
	subject, hasNames := by.Subject()
	if by == ledger.ByMember {
		subject, hasNames = schema.SubjectMember, true
	}
	if !hasNames || !names.HasPseudonyms() {
		return groups
	}
	merged := make(map[string]*amounts, len(groups))
	for stored, sum := range groups {
		name := names.Name(subject, stored)
		if other := merged[name]; other != nil {
			*sum = sum.plus(1, *other)
		}
		merged[name] = sum
	}
	return merged
}

// costliest returns the ids of the groups with the highest excess, in that order.
func costliest(groups map[string]*amounts, limit int) []string {
	type ranked struct {
		id             string
		excess, judged int64
	}
	all := make([]ranked, 0, len(groups))
	for id, sum := range groups {
		all = append(all, ranked{id, sum[excess], sum[judged]})
	}
	sorting.By(all, func(a, b ranked) int {
		if order := cmp.Or(cmp.Compare(b.excess, a.excess), cmp.Compare(b.judged, a.judged)); order != 0 {
			return order
		}
		return cmp.Compare(a.id, b.id)
	})
	ids := make([]string, min(limit, len(all)))
	for i := range ids {
		ids[i] = all[i].id
	}
	return ids
}

func (a amounts) wire(id string) client.CacheGroup {
	g := client.CacheGroup{
		USD: a[spent], JudgedUSD: a[judged], Misses: a[misses], MissedTokens: a[missedTokens], ExcessUSD: a[excess],
		USDWith5m: a[with5m], USDWith1h: a[with1h],
	}
	if id != "" {
		g.ID = &id
	}
	switch gain := a[judged] - min(a[with5m], a[with1h]); {
	case gain < max(leastGain, a[judged]/leastGainShare):
	case a[with1h] < a[with5m]:
		g.CheaperLifetime = "1h"
	default:
		g.CheaperLifetime = "5m"
	}
	return g
}

// latestMisses lists misses of the same whole hours as the sums.
func latestMisses(rows *bbolt.Bucket, q *Query, f *filter, zone period.Zone) (all []client.CacheMiss) {
	if len(q.Spans) == 0 {
		return nil
	}
	_, from := schema.BucketHour.Period(zone, q.Spans[0].From-1)
	_, to := schema.BucketHour.Period(zone, q.Spans[len(q.Spans)-1].To-1)
	cursor, first := rows.Cursor(), timedKey(tableMisses, from, nil)
	key, value := lastBefore(cursor, timedKey(tableMisses, to, nil))
	var c storedCell
	for ; len(all) < q.Calls && bytes.Compare(key, first) >= 0; key, value = cursor.Prev() {
		if rest := c.split(value); f.passes(&c) {
			all = append(all, wireMiss(key, &c, decodeAmounts(rest)))
		}
	}
	return all
}

func wireMiss(key []byte, c *storedCell, a amounts) client.CacheMiss {
	return client.CacheMiss{
		At: time.UnixMilli(timeOf(key[1:])).UTC(), Seq: uint64(timeOf(key[timedPrefix:])), Cause: string(c[byCause]),
		Member: string(c[byMember]), Key: string(c[byKey]), Model: string(c[byModel]), Provider: string(c[byProvider]),
		MissedTokens: a[missedTokens], ExcessUSD: a[excess],
	}
}

// Accounts yields the accounts that may have judged calls.
func (c *Cache) Accounts(yield func(string) bool) {
	for account, f := range syncmap.Of(&c.reached).Range {
		if f.(followed).saved > 0 && !yield(account.(string)) {
			return
		}
	}
}

// Breaks returns the first call of [from, to) that has shown a broken cache, for each member and shared key. Its excess
// is that of its conversation's latest calls.
func (c *Cache) Breaks(account string, from, to int64) (all []client.CacheMiss, err error) {
	names, seen := c.m.Names(account), map[string]bool{}
	err = c.read(account, func(rows *bbolt.Bucket) error {
		for key, value := range between(rows, tableBreaks, from, to) {
			var fields storedCell
			x := wireMiss(key, &fields, decodeAmounts(fields.split(value)))
			x.Member = modelname.Fold(names.Name(schema.SubjectMember, x.Member))
			if spender := cmp.Or(x.Member, x.Key); !seen[spender] {
				seen[spender] = true
				all = append(all, x)
			}
		}
		return nil
	})
	return all, cmp.Or(err, names.Err())
}
