package fsm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/fsm/store"
	"github.com/bursar-dev/bursar/fsm/verify"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// twins are two machines with the same log, except that only one seals. They must give the same answers.
type twins struct {
	t             *testing.T
	plain, sealed *desk
	dice          *rand.Rand
	sent          []schema.Event
}

func newTwins(t *testing.T, seed uint64) *twins {
	w := &twins{t: t, plain: newAcme(t), sealed: newAcme(t), dice: rand.New(rand.NewPCG(seed, 0))}
	t.Cleanup(func() { w.plain.close(); w.sealed.close() })
	w.both(PutAccount{ID: "acme", Name: "Acme", Timezone: "Asia/Kolkata"})
	w.both(PutEntities{Account: "acme", Items: []schema.Entity{{ID: "a", Type: "team", Parent: "p", Metadata: map[string]string{"cc": "4711"}}}})
	w.both(PutInvoice{Account: "acme", Settings: schema.DefaultInvoiceSettings()})
	return w
}

// both proposes a command as a node does, and compares the outcomes.
func (w *twins) both(body Body) *schema.Error {
	w.t.Helper()
	whole, err := w.sealed.m.WithHistory(w.t.Context(), body)
	if err != nil {
		w.t.Fatal(err)
	}
	want, got := w.plain.do(body), w.sealed.do(whole)
	if diff := cmp.Diff(fmt.Sprint(want), fmt.Sprint(got)); diff != "" {
		w.t.Fatalf("%T (-plain +sealed):\n%s", body, diff)
	}
	return got
}

// only applies a command of sealing, and keeps the other log in step.
func (w *twins) only(body Body) {
	w.t.Helper()
	w.sealed.must(body)
	w.plain.must(Tick{})
}

func (w *twins) wait(ms int64) { w.plain.now, w.sealed.now = w.plain.now+ms, w.sealed.now+ms }

// record settles events of many shapes. One in late has a time up to 40 days ago; 0: none has.
func (w *twins) record(n, late int) {
	var events []schema.Event
	for range n {
		pick, now := w.dice.IntN, w.plain.now
		e := schema.Event{
			Account: "acme", ID: fmt.Sprintf("evt-%d", len(w.sent)), Node: 1, At: now - w.dice.Int64N(90*schema.MinuteMS) - 1, ReceivedAt: now,
			Chain:  [][]string{{"alice", "a", "p", "o", "acme"}, {"b", "p", "o", "acme"}, {"acme"}}[pick(3)],
			Member: []string{"", "mem_1", "mem_2"}[pick(3)], Model: []string{"small", "large"}[pick(2)], Key: fmt.Sprintf("key_%d", pick(50)),
			Usage: []schema.Quantity{
				{Capability: schema.CapRequests, Amount: 1}, {Capability: schema.CapUSD, Amount: 100 + w.dice.Int64N(1e6)},
			}, Subjects: fmt.Appendf(nil, "end_user:u-%d\n", pick(9)),
		}
		copy(e.Hash[:], e.ID)
		switch pick(12) {
		case 0:
			e.Billing = &schema.Billing{Parts: []schema.CallPart{
				{
					Model: e.Model, Usage: []schema.Quantity{
						{Capability: schema.CapRequests, Amount: 1}, {Capability: schema.CapUSD, Amount: e.Usage[1].Amount - 70},
					},
				}, {Model: "judge", Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 70}}},
			}}
		case 1:
			e.Metadata, e.Unattributed, e.Basis = map[string]string{"note": "é"}, true, schema.Held
		case 2:
			e.At = now // it had no time of its own
		case 3:
			e.SetTime(e.At, true) // it has its reservation's
		}
		if late > 0 && pick(late) == 0 {
			e.At -= w.dice.Int64N(40 * schema.DayMS)
		}
		events, w.sent = append(events, e), append(w.sent, e)
	}
	w.send(events...)
}

func (w *twins) extent() (x LedgerExtent) {
	w.sealed.m.View(func(v *View) { x = append(v.Ledgers(), x)[0] }) // acme comes before the rows
	return x
}

func (w *twins) sealAll() {
	w.t.Helper()
	for x := w.extent(); x.Sealed < x.Last; x = w.extent() {
		s, err := w.sealed.m.BuildSegment(w.t.Context(), "acme")
		if err != nil {
			w.t.Fatal(err)
		}
		w.only(SealLines{*s})
	}
}

func (w *twins) evictAll() {
	for {
		var due *EvictLines
		if w.sealed.m.View(func(v *View) { due = v.NextEviction("acme") }); due == nil {
			return
		}
		w.only(*due)
	}
}

func (w *twins) forgetAll() {
	for {
		due, err := w.sealed.m.NextForget(w.t.Context(), "acme", w.sealed.now, 0)
		if err != nil {
			w.t.Fatal(err)
		}
		if due == nil {
			return
		}
		w.only(*due)
	}
}

// send settles events as a node and a leader do: those that the sealed twin passes over are recalled and sent again.
func (w *twins) send(events ...schema.Event) {
	var old []schema.Event
	w.sealed.m.View(func(v *View) {
		for _, e := range events {
			if v.MayHaveForgotten(&e) && !v.Closed("acme", e.At) {
				old = append(old, e)
			}
		}
	})
	last := w.extent().Last
	if w.only(settle(1, old...)); w.extent().Last != last {
		w.t.Fatalf("%d old events are settled without a search", w.extent().Last-last)
	}
	due, err := w.sealed.m.NextRecalls(w.t.Context())
	if err != nil {
		w.t.Fatal(err)
	}
	for _, c := range due {
		w.only(c)
	}
	w.both(settle(1, events...))
	if got := len(w.sealed.seen.Events); got != len(events) {
		w.t.Fatalf("%d of %d events have an outcome", got, len(events))
	}
}

// sealRows seals every sum and audit entry from before the present hour, day or month.
func (w *twins) sealRows() {
	now := w.sealed.now
	for _, old := range w.sealed.m.OldRows(RowAges{now + 1, now, now, now}) {
		c, err := w.sealed.m.BuildRows(w.t.Context(), old, 1)
		if err != nil {
			w.t.Fatal(err)
		}
		if c != nil {
			w.only(*c)
		}
	}
}

func (w *twins) correct() {
	c := Correction{ID: fmt.Sprint("c-", w.plain.index), Event: w.sent[w.dice.IntN(min(len(w.sent), 40))].ID, Kind: schema.KindVoid, Reason: "twice"}
	if w.dice.IntN(4) > 0 {
		c.Kind, c.Usage = schema.KindAdjust, []schema.Quantity{{Capability: schema.CapUSD, Amount: 100 + w.dice.Int64N(1000)}}
	}
	w.both(Correct{Account: "acme", Items: []Correction{c}})
	w.same("correction", func(m *Machine) (any, error) { return m.Correction("acme", c.ID) })
}

func (w *twins) backfill() {
	every := []schema.Every{schema.EveryHour, schema.EveryDay, schema.EveryMonth, schema.EveryNever}[w.dice.IntN(4)]
	a := schema.Assignment{
		ID: fmt.Sprint("asg_", w.plain.index), Entity: "a", Capability: schema.CapUSD, Cadence: schema.Cadence{Every: every, Timezone: "UTC"}, Limit: 1e15,
	}
	if w.both(PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: a, Backfill: true}}}) != nil {
		return
	}
	w.same("backfill", func(m *Machine) (used any, _ error) {
		m.View(func(v *View) {
			x := v.Assignments("acme", "a")[0]
			start, _ := period.Newest().Period(x.Cadence, v.Now())
			used = v.Budget(x, start).Used
		})
		return used, nil
	})
	w.both(DeleteAssignment{"acme", a.ID})
}

func (w *twins) finalizeAndDrop() {
	if s, err := DraftStatement(w.t.Context(), w.sealed.m, "acme", StatementQuery{FinalizeAt: w.sealed.now}); err == nil {
		w.both(FinalizeStatement{Head: s.StatementHead, Rows: s.StatementRows})
	}
	for {
		due, err := w.sealed.m.NextDrop("acme", w.sealed.now)
		if err != nil {
			w.t.Fatal(err)
		}
		if due == nil {
			break
		}
		w.sealed.must(*due)
		w.plain.must(DropLines{Account: "acme", Through: due.Through})
	}
	w.same("the next drop", func(m *Machine) (any, error) { return m.NextDrop("acme", w.sealed.now) })
}

// same compares what both machines answer.
func (w *twins) same(what string, ask func(m *Machine) (any, error)) {
	w.t.Helper()
	want, wantErr := ask(w.plain.m)
	got, gotErr := ask(w.sealed.m)
	a, _ := schema.EncodeValue(want)
	b, _ := schema.EncodeValue(got)
	if fmt.Sprint(wantErr) != fmt.Sprint(gotErr) || !bytes.Equal(a, b) {
		w.t.Fatalf("%s: errors %v and %v; (-plain +sealed):\n%.3000s", what, wantErr, gotErr, cmp.Diff(want, got))
	}
}

func allPages(m *Machine, f ledger.Filter, limit int) (all []byte, err error) {
	var packer schema.EventPacker
	for after := uint64(0); ; {
		lines, next, err := m.ListLedger(context.Background(), "acme", f, after, limit)
		for i := range lines {
			all = schema.AppendLedgerLine(all, &packer, &lines[i])
		}
		if after = next; next == 0 || err != nil {
			return all, err
		}
	}
}

func (w *twins) compareReads() {
	w.t.Helper()
	ctx, now := w.t.Context(), w.plain.now
	from := now - w.dice.Int64N(50*schema.DayMS)
	for _, f := range []ledger.Filter{
		{}, {Entity: "a", Model: "judge"}, {Key: "key_7"}, {Key: "absent"}, {Subject: "end_user:u-3", Member: "mem_1"}, {Basis: "held"}, {Unattributed: true},
		{From: from, To: from + 20*schema.DayMS}, {EventID: w.sent[w.dice.IntN(40)].ID}, {EventID: "absent"},
	} {
		f.OldestFirst = w.dice.IntN(2) == 0
		limit := []int{7, 64, 1000}[w.dice.IntN(3)]
		w.same(fmt.Sprintf("pages of %d with %+v", limit, f), func(m *Machine) (any, error) { return allPages(m, f, limit) })
	}
	for _, q := range []StatementQuery{
		{}, {Layout: &schema.StatementLayout{Depth: 3, MergeModels: true}}, {Layout: &schema.StatementLayout{EntityType: "team", GroupBy: "metadata:cc"}},
		{Layout: &schema.StatementLayout{GroupBy: "subject:end_user"}}, {From: from, To: now + schema.DayMS}, {From: from, To: now + schema.DayMS, Entity: "b"},
	} {
		w.same(fmt.Sprintf("statement %+v", q), func(m *Machine) (any, error) {
			s, err := DraftStatement(ctx, m, "acme", q)
			if err != nil {
				return nil, err
			}
			days, err := StatementDays(ctx, m, s)
			return []any{s, days}, err
		})
	}
	for _, bucket := range []schema.Bucket{schema.BucketMinute, schema.BucketHour, schema.BucketMonth} {
		q := ledger.UsageQuery{
			GroupBy: []schema.Dimension{"metadata:cc", ledger.ByModel}, Bucket: bucket, From: from, To: now + schema.DayMS, Limit: ledger.MaxPage,
		}
		w.same("cost centers by "+string(bucket), func(m *Machine) (any, error) { rows, _, err := m.usage(q); return rows, err })
		q.GroupBy, q.Entity = []schema.Dimension{ledger.ByMember}, "p"
		w.same("members by "+string(bucket), func(m *Machine) (any, error) {
			rows, _, err := m.usage(q)
			return rows, err
		})
	}
	w.compareRows(from)
	sound(w.t, w.sealed.m)
}

// compareRows compares what is read from stored sums and from the audit trail.
func (w *twins) compareRows(from int64) {
	w.t.Helper()
	for _, q := range []ledger.UsageQuery{
		{GroupBy: []schema.Dimension{ledger.ByEntity, ledger.ByModel}}, {Entity: "b", From: from}, {GroupBy: []schema.Dimension{ledger.ByEntityType}},
		{Member: "mem_2"},
		{GroupBy: []schema.Dimension{"subject:end_user", ledger.ByCapability}}, {Subject: "end_user:u-3"},
	} {
		q.Bucket, q.To, q.Limit = schema.Buckets[w.dice.IntN(3)].Bucket, w.plain.now+schema.DayMS, []int{5, ledger.MaxPage}[w.dice.IntN(2)]
		w.same(fmt.Sprintf("usage %+v", q), func(m *Machine) (any, error) {
			var all []ledger.UsageRow
			for q := q; ; {
				rows, next, err := m.storedUsage(q)
				if all, q.After = append(all, rows...), next; next == "" || err != nil {
					return all, err
				}
			}
		})
	}
	f, after := AuditFilter{Account: "acme", OldestFirst: w.dice.IntN(2) == 0}, w.dice.Uint64N(12)
	w.same(fmt.Sprintf("audit trails with %+v after %d", f, after), func(m *Machine) (any, error) {
		all, _, err1 := m.ListAudit(f, after, ledger.MaxPage)
		own, _, err2 := m.ListAccountAudit(f, after, ledger.MaxPage)
		entries, brokenAt, err3 := m.VerifyAudit()
		ownEntries, ownBrokenAt, err4 := m.VerifyAccountAudit("acme")
		return []any{all, own, entries, brokenAt, ownEntries, ownBrokenAt}, errors.Join(err1, err2, err3, err4)
	})
}

func TestOldSumsAndAuditEntriesLeaveTheStateAndStillCount(t *testing.T) {
	w := newTwins(t, 1)
	w.record(300, 0)
	w.wait(40 * schema.DayMS)
	w.both(PutAccount{ID: "other"}) // so that every entry of acme can go
	late := w.sent[0]
	late.ID = "late"
	series := w.sealed.m.OldRows(RowAges{Hours: w.sealed.now})[2] // hours by entity
	overtaken, err := w.sealed.m.BuildRows(t.Context(), series, 1)
	if err != nil || overtaken == nil {
		t.Fatalf("%v, %v", overtaken, err)
	}
	w.send(late)
	w.plain.must(Tick{})
	w.sealed.refuse(schema.CodeConflict, *overtaken)
	for _, id := range []string{"later", "latest"} {
		w.sealRows()
		rows := map[string]int{}
		for key := range w.sealed.dump() {
			rows[key[:min(len(key), 7)]]++
			rows[key[:1]]++
		}
		if rows["wacme\x00h"]+rows["wacme\x00d"] != 0 || rows["u"] != 1 {
			t.Fatalf("the store still has %d sums by hour, %d by day and %d audit entries", rows["wacme\x00h"], rows["wacme\x00d"], rows["u"])
		}
		w.sealed.close()
		w.sealed.open()
		late.ID = id
		w.send(late)
		w.correct()
		w.compareReads()
	}
}

func TestPastBudgetsAreDeletedButTheLatest(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	d.must(PutAssignments{
		Account: "acme", Items: []AssignmentPut{{Assignment: schema.Assignment{
			ID: "asg_m", Entity: "a", Capability: schema.CapRequests, Cadence: schema.Cadence{Every: schema.EveryMinute, Timezone: "UTC"}, Limit: 9,
		}}},
	})
	a, _ := d.m.Assignment("acme", "asg_m")
	first := d.now
	charge := func(id string, at int64) {
		start, _ := period.Newest().Period(a.Cadence, at)
		d.must(settle(1, schema.Event{
			Account: "acme", ID: id, Node: 1, At: at, Chain: []string{"a", "acme"}, Usage: []schema.Quantity{{Capability: schema.CapRequests, Amount: 1}},
			Charges: []lease.Charge{{
				Budget: lease.BudgetKey{Assignment: a.Num, Start: start}, Amount: 1,
			}},
		}))
	}
	prune := func() (budgets int) {
		if due, _, err := d.m.NextPrune(0); err != nil {
			t.Fatal(err)
		} else if due != nil {
			d.must(*due)
		}
		for key := range d.dump() {
			if strings.HasPrefix(key, string(schema.BudgetPrefix(a.Num))) {
				budgets++
			}
		}
		sound(t, d.m)
		return budgets
	}
	for i := range schema.KeptPeriods + 50 {
		charge(fmt.Sprint("evt-", i), d.now)
		d.now += schema.MinuteMS
	}
	if n := prune(); n < schema.KeptPeriods+50 {
		t.Errorf("%d budgets of the last hours are left", n)
	}
	d.now += 100 * 365 * schema.DayMS // or the clock is wrong
	d.must(Tick{})
	if n := prune(); n != schema.KeptPeriods {
		t.Errorf("%d budgets are left, want %d", n, schema.KeptPeriods)
	}
	charge("late", first)
	sound(t, d.m)
	if n := prune(); n != schema.KeptPeriods {
		t.Errorf("after a late event %d budgets are left, want %d", n, schema.KeptPeriods)
	}
}

func TestSealingChangesNoAnswer(t *testing.T) {
	notShort(t)
	for _, seed := range suite.Size([]uint64{1}, []uint64{0, 1, 2}) {
		w := newTwins(t, seed)
		w.both(SetRetention{"acme", schema.Retention{Days: 30}})
		w.record(64, 0)
		for step := range 90 {
			switch w.dice.IntN(12) {
			case 0, 1, 2:
				w.record(1+w.dice.IntN(130), 200*int(seed))
			case 3:
				w.sealAll()
			case 4:
				w.sealAll()
				w.evictAll()
				w.forgetAll()
				w.sealRows()
			case 5, 6:
				w.correct()
			case 7:
				w.backfill()
			case 8:
				w.wait(w.dice.Int64N(25 * schema.DayMS))
				w.finalizeAndDrop()
			case 9:
				again, other := w.sent[w.dice.IntN(len(w.sent))], w.sent[w.dice.IntN(len(w.sent))]
				other.Hash[31]++
				w.send(again, other)
				w.sealed.close()
				w.sealed.open()
			case 10:
				lines, _, _ := w.plain.m.ListLedger(context.Background(), "acme", ledger.Filter{OldestFirst: true}, w.dice.Uint64N(w.extent().Last), 1)
				for _, l := range lines {
					w.both(MarkExported{Account: "acme", Through: l.Seq, Hash: l.Hash})
				}
			}
			if step%15 == 14 {
				w.compareReads()
			}
		}
		if x := w.extent(); x.Dropped == 0 || x.Sealed == 0 {
			t.Errorf("seed %d has not both sealed and dropped: %+v", seed, x)
		}
	}
}

// sealedTwins have 9,000 lines in one segment of three row groups, and 200 in a second.
func sealedTwins(t *testing.T) (*twins, []schema.Segment) {
	w := newTwins(t, 1)
	for _, n := range []int{9000, 200} {
		w.record(n, 0)
		w.sealAll()
	}
	w.evictAll()
	w.forgetAll()
	list, _, err := w.sealed.m.ListSegments("acme", 0, 10)
	if err != nil || len(list) != 2 {
		t.Fatalf("%d segments: %v", len(list), err)
	}
	return w, list
}

func TestSealedLinesLeaveTheStateAndReturnFromABackup(t *testing.T) {
	notShort(t)
	w, list := sealedTwins(t)
	rows := map[byte]int{}
	for key := range w.sealed.dump() {
		rows[key[0]]++
	}
	if rows[schema.TableLedger] != 9200%schema.BlockLines || rows[schema.TableIndex] > 100 || rows[schema.TableFilter] > 0 || rows[schema.TableTimes] > 64 ||
		rows[schema.TableEvent] > 9200*3/10 {
		t.Errorf("the store still has %d lines, %d event IDs, %d index rows and %d time ranges", rows[schema.TableLedger], rows[schema.TableEvent],
			rows[schema.TableIndex], rows[schema.TableTimes])
	}
	var backup bytes.Buffer
	if _, err := w.sealed.m.WriteBackup(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}
	if info, err := store.CheckBackup(bytes.NewReader(backup.Bytes())); err != nil || len(info.Segments) != 2 || info.Bytes != int64(backup.Len()) {
		t.Errorf("%+v of %d bytes: %v", info, backup.Len(), err)
	}
	var bare bytes.Buffer
	if _, err := w.sealed.m.WriteSnapshot(&bare); err != nil {
		t.Fatal(err)
	}
	flipped := bytes.Clone(backup.Bytes())
	flipped[len(flipped)-int(list[1].File.Bytes)/2] ^= 1
	for name, damaged := range map[string][]byte{"without segments": bare.Bytes(), "cut": backup.Bytes()[:backup.Len()-9], "changed": flipped} {
		if _, err := store.CheckBackup(bytes.NewReader(damaged)); !errors.Is(err, store.ErrDamagedSnapshot) {
			t.Errorf("a backup %s: %v", name, err)
		}
	}
	w.sealed.close()
	w.sealed.fs = vfs.NewMem()
	w.sealed.open()
	if err := w.sealed.m.InstallBackup(&backup); err != nil {
		t.Fatal(err)
	}
	w.correct()
	w.compareReads()
}

func TestACommandWithoutItsSealedLinesIsRejected(t *testing.T) {
	w, _ := sealedTwins(t)
	a := schema.Assignment{ID: "asg_1", Entity: "a", Capability: schema.CapUSD, Cadence: schema.Cadence{Every: schema.EveryNever}, Limit: 1}
	for _, c := range []Body{
		Correct{Account: "acme", Items: []Correction{{ID: "c", Event: "evt-1", Kind: schema.KindVoid}}},
		MarkExported{Account: "acme", Through: 5},
		PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: a, Backfill: true}}, History: &schema.SealedLines{Through: 64}},
	} {
		if err := w.sealed.refuse(schema.CodeConflict, c); !IsStaleHistory(err) {
			t.Errorf("%T: %v", c, err)
		}
	}
}

func TestAnOldEventCountsOnceWhateverOvertakesItsSearch(t *testing.T) {
	w := newTwins(t, 1)
	seal := func() { w.record(100, 0); w.sealAll(); w.evictAll(); w.forgetAll() }
	seal()
	late := schema.Event{Account: "acme", ID: "late", Node: 1, At: w.plain.now - schema.DayMS, ReceivedAt: w.plain.now, Chain: []string{"acme"}}
	w.only(settle(1, late))
	slow, err := w.sealed.m.NextRecalls(t.Context())
	if err != nil || len(slow) != 1 || slow[0].Items[0].Seq != 0 {
		t.Fatalf("the search gives %+v, %v", slow, err)
	}
	w.send(late)
	w.only(slow[0]) // while the state has the ID
	w.send(late)
	seal()
	w.plain.must(Tick{})
	if err := w.sealed.do(slow[0]); !IsStaleHistory(err) { // after it has left
		t.Errorf("a search from before the event was settled: %v", err)
	}
	timeless := w.sent[slices.IndexFunc(w.sent, func(e schema.Event) bool { return e.At == e.ReceivedAt })]
	timeless.At, timeless.ReceivedAt = w.plain.now, w.plain.now
	inherited := w.sent[slices.IndexFunc(w.sent, func(e schema.Event) bool { return e.TimeFlag })]
	inherited.ReceivedAt = w.plain.now
	inherited.SetTime(w.plain.now, true)
	w.send(late, timeless, inherited)
	for _, e := range w.sealed.seen.Events {
		if e.Outcome != schema.Duplicate {
			t.Errorf("event %s has outcome %d", e.ID, e.Outcome)
		}
	}
	w.compareReads()
}

func TestTheResultsOfSearchesLeaveTheState(t *testing.T) {
	w := newTwins(t, 1)
	w.record(128, 0)
	w.sealAll()
	w.evictAll()
	w.forgetAll()
	ids := func() (n int) {
		for key := range w.sealed.dump() {
			if key[0] == schema.TableEvent {
				n++
			}
		}
		return n
	}
	before := ids()
	late := schema.Event{Account: "acme", ID: "late", Node: 1, At: w.plain.now - schema.DayMS, ReceivedAt: w.plain.now, Chain: []string{"acme"}}
	again := append(slices.Clone(w.sent), late)
	if w.send(again...); ids() <= before+1 {
		t.Fatalf("%d ids before the searches, and %d after", before, ids())
	}
	w.plain.now += 2 * schema.DayMS
	w.sealed.now += 2 * schema.DayMS
	w.both(Tick{})
	due, _, err := w.sealed.m.NextPrune(0)
	if err != nil || due == nil {
		t.Fatal(due, err)
	}
	if w.only(*due); ids() != before+1 { // the late event is not sealed yet
		t.Errorf("%d ids before the searches, and %d two days later", before, ids())
	}
	last := w.extent().Last
	if w.send(again...); w.extent().Last != last {
		t.Errorf("%d events count twice", w.extent().Last-last)
	}
	sound(t, w.sealed.m)
}

func TestOnlyTheNextLinesOfThisLedgerAreSealedAndEvicted(t *testing.T) {
	w := newTwins(t, 1)
	w.record(200, 0)
	d := w.sealed
	d.refuse(schema.CodeConflict, EvictLines{"acme", 64})
	loser, _ := d.m.BuildSegment(t.Context(), "acme")
	w.record(56, 0)
	s, err := d.m.BuildSegment(t.Context(), "acme")
	if err != nil {
		t.Fatal(err)
	}
	foreign := *s
	foreign.LastHash[0]++
	d.refuse(schema.CodeConflict, SealLines{foreign})
	if _, err := d.m.PruneSegments("acme"); err != nil || !d.m.segments.Has(&loser.File) {
		t.Errorf("a file that may still be listed is deleted: %v", err)
	}
	d.must(SealLines{*s})
	d.refuse(schema.CodeConflict, SealLines{*loser})
	d.refuse(schema.CodeConflict, EvictLines{"acme", 256}) // the last line stays
	if _, err := d.m.PruneSegments("acme"); err != nil || d.m.segments.Has(&loser.File) || !d.m.segments.Has(&s.File) {
		t.Errorf("after pruning, the listed file is there: %v, the other: %v; %v", d.m.segments.Has(&s.File), d.m.segments.Has(&loser.File), err)
	}
}

func TestALostSegmentIsNamedAndThenRepaired(t *testing.T) {
	w, list := sealedTwins(t)
	d, file := w.sealed, &list[0].File
	path := "state/segments/" + file.Name()
	byEntity := StatementQuery{Entity: "b"} // which reads lines
	var good bytes.Buffer
	if err := d.m.segments.Export(t.Context(), file, &good); err != nil {
		t.Fatal(err)
	}
	overwrite := func(path string, content []byte) {
		f, _ := d.fs.Create(path, vfs.WriteCategoryUnspecified)
		f.Write(bytes.Clone(content))
		f.Close()
	}
	flipped := bytes.Clone(good.Bytes())
	flipped[len(flipped)/2] ^= 1
	for name, damage := range map[string]func(){
		"deleted": func() { d.fs.Remove(path) },
		"changed": func() { overwrite(path, flipped) },
		"cut, with its index": func() {
			overwrite(path, flipped[:100])
			overwrite("state/segments/"+file.Index().Name(), flipped[:100])
		},
	} {
		damage()
		d.close()
		d.open()
		_, pages := allPages(d.m, ledger.Filter{}, ledger.MaxPage)
		_, statement := DraftStatement(t.Context(), d.m, "acme", byEntity)
		for _, err := range []error{pages, statement} {
			if lost, ok := errors.AsType[*segment.UnavailableError](err); !ok || lost.File != *file {
				t.Errorf("%s: %v", name, err)
			}
		}
		if out, err := d.m.VerifyLedger(t.Context(), "acme", verify.Options{Recompute: RecomputeStatement}); err != nil || out.FaultCount != 1 ||
			!strings.Contains(out.Faults[0].Where, file.Name()) {
			t.Errorf("%s: verification finds %+v, %v", name, out, err)
		}
		d.m.segments.SetSource(func(_ context.Context, _ *segment.File, receive func(io.Reader) error) error {
			if receive(bytes.NewReader(flipped)) == nil {
				t.Error("a damaged copy is accepted")
			}
			return receive(bytes.NewReader(good.Bytes()))
		})
		w.same(name, func(m *Machine) (any, error) { return DraftStatement(t.Context(), m, "acme", byEntity) })
	}
}

func TestAReportOfWholeSegmentsReadsNoLine(t *testing.T) {
	notShort(t)
	w, list := sealedTwins(t)
	for i := range list {
		if err := w.sealed.m.segments.Evict(&list[i].File); err != nil {
			t.Fatal(err)
		}
	}
	q := ledger.UsageQuery{
		GroupBy: []schema.Dimension{"metadata:cc"}, Bucket: schema.BucketDay, From: testNow - 2*schema.DayMS, To: testNow + schema.DayMS, Limit: 10,
	}
	rows, _, err := w.sealed.m.usage(q)
	if err != nil || len(rows) != 2 || rows[0].Events+rows[1].Events != 9200 {
		t.Errorf("%+v, %v", rows, err)
	}
	w.same("a statement", func(m *Machine) (any, error) { return DraftStatement(t.Context(), m, "acme", StatementQuery{}) })
}

// BenchmarkSegments compares a statement of sealed lines with one of the same lines in the store.
func BenchmarkSegments(b *testing.B) {
	const lines = 100_000
	d := newAcme(b)
	defer d.close()
	for i := 0; i < lines; i += 1000 {
		events := make([]schema.Event, 1000)
		for j := range events {
			e := schema.Event{Account: "acme", ID: fmt.Sprintf("evt_%026x", rand.Uint64()), Node: 1, At: d.now - 5, ReceivedAt: d.now, Model: "large",
				Chain: []string{fmt.Sprint("user-", j), "a", "p", "o", "acme"}, Usage: []schema.Quantity{
					{Capability: schema.CapRequests, Amount: 1}, {Capability: schema.CapUSD, Amount: rand.Int64N(1e7)},
				}}
			e.Hash = (&schema.Line{Event: e}).ChainHash(e.Hash)
			events[j] = e
		}
		d.must(settle(1, events...))
	}
	statement := func(b *testing.B) {
		for b.Loop() {
			if _, err := DraftStatement(b.Context(), d.m, "acme", StatementQuery{}); err != nil {
				b.Fatal(err)
			}
		}
	}
	b.Run("stored", statement)
	var s *schema.Segment
	b.Run("seal", func(b *testing.B) {
		for b.Loop() {
			s, _ = d.m.BuildSegment(b.Context(), "acme")
		}
		b.ReportMetric(float64(s.File.Bytes)/lines, "bytes/line")
	})
	d.must(SealLines{*s})
	b.Run("sealed", statement)
}
