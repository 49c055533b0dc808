package fsm

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// subjectDesk has 300 calls of 7 end users over three hours, some in sessions, two corrected.
func subjectDesk(t *testing.T) (*desk, []schema.Event) {
	d := newAcme(t)
	var all []schema.Event
	for i := range 300 {
		values := map[string]string{"end": "u-1", "end_user": fmt.Sprint("u-", []int{1, 2, 3, 10, 11, 12, 100}[i%7]), "end_user2": "u-1"}
		if i%3 == 0 {
			values["session"] = fmt.Sprint("s:", i/50)
		}
		e := schema.Event{
			Account: "acme", ID: fmt.Sprint("e", i), Chain: []string{"a", "p", "o", "acme"}, Model: fmt.Sprint("m", i%2), Member: "ada",
			Usage: []schema.Quantity{{Capability: schema.CapTokens, Amount: int64(i)}}, At: d.now - int64(i)*36_000, ReceivedAt: d.now, Node: 1,
		}
		if copy(e.Hash[:], e.ID); i%10 != 9 {
			e.Subjects, _ = schema.NewSubjects(values)
		}
		all = append(all, e)
	}
	for batch := range slices.Chunk(all, 40) {
		d.must(Reconcile{Parts: []schema.Part{{Node: 1, Events: batch}}})
	}
	d.must(Correct{Account: "acme", Items: []Correction{
		{ID: "c1", Event: "e3", Kind: schema.KindVoid}, {
			ID: "c2", Event: "e6", Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapTokens, Amount: 1000}},
		},
	}})
	all[3].Usage, all[6].Usage = []schema.Quantity{{Capability: schema.CapTokens, Amount: 0}}, []schema.Quantity{{Capability: schema.CapTokens, Amount: 1000}}
	return d, all
}

func TestUsageBySubjectIsTheSumOfTheCorrectedLines(t *testing.T) {
	d, events := subjectDesk(t)
	defer d.close()
	for _, name := range []string{"end", "end_user", "session", "task"} {
		want := map[string]int64{}
		for _, e := range events {
			if value := e.Subjects.Get(name); value != nil {
				want[string(value)] += e.Usage[0].Amount
			}
		}
		q := ledger.UsageQuery{From: d.now - 4*schema.HourMS, To: d.now + schema.HourMS, GroupBy: []schema.Dimension{ledger.BySubject(name), ledger.ByModel}}
		q.Limit = ledger.MaxPage
		byMinute, _, err := d.m.usage(ledger.UsageQuery{Bucket: schema.BucketMinute, From: q.From, To: q.To, GroupBy: q.GroupBy, Limit: ledger.MaxPage})
		if err != nil {
			t.Fatal(err)
		}
		q.Bucket, q.Limit = schema.BucketHour, 3
		for bucket, rows := range map[schema.Bucket][]ledger.UsageRow{schema.BucketMinute: byMinute, schema.BucketHour: d.everything(q)} {
			got := map[string]int64{}
			for _, r := range rows {
				got[r.Subject] += r.Usage[0].Amount
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s by %s (-lines +sums):\n%s", name, bucket, diff)
			}
		}
		for _, value := range slices.Sorted(maps.Keys(want)) {
			q.GroupBy, q.Subject = nil, name+":"+value
			var got int64
			for _, r := range d.everything(q) {
				got += r.Usage[0].Amount
			}
			if got != want[value] {
				t.Errorf("%s has used %d, want %d", q.Subject, got, want[value])
			}
		}
	}
	sound(t, d.m)
}

func TestLedgerFindsTheLinesOfASubject(t *testing.T) {
	d, events := subjectDesk(t)
	defer d.close()
	for _, pair := range []string{"end_user:u-1", "end_user:u-10", "session:s:0", "session:s", "user:u-1"} {
		var want, got []string
		for _, e := range append(slices.Clone(events), events[3], events[6]) {
			if strings.Contains("\n"+string(e.Subjects), "\n"+pair+"\n") {
				want = append(want, e.ID)
			}
		}
		lines, next, err := d.m.ListLedger(context.Background(), "acme", ledger.Filter{Subject: pair, OldestFirst: true}, 0, ledger.MaxPage)
		for _, l := range lines {
			got = append(got, l.Event.ID)
		}
		if diff := cmp.Diff(want, got); diff != "" || next != 0 || err != nil {
			t.Errorf("%s: next %d, %v (-want +got):\n%s", pair, next, err, diff)
		}
	}
}

func TestUsageRefusesSubjectsThatItCannotSum(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	user := []schema.Dimension{ledger.BySubject("end_user")}
	for i, tc := range []struct {
		field string
		q     ledger.UsageQuery
	}{
		{"group_by", ledger.UsageQuery{GroupBy: []schema.Dimension{ledger.BySubject("")}}},
		{"group_by", ledger.UsageQuery{GroupBy: []schema.Dimension{ledger.BySubject("End")}}},
		{"group_by", ledger.UsageQuery{GroupBy: []schema.Dimension{ledger.BySubject(schema.SubjectMember)}}},
		{"group_by", ledger.UsageQuery{GroupBy: []schema.Dimension{ledger.BySubject("a"), ledger.BySubject("b")}}},
		{"subject", ledger.UsageQuery{Subject: "end_user"}},
		{"subject", ledger.UsageQuery{Subject: "end_user:\x00"}},
		{"subject", ledger.UsageQuery{GroupBy: user, Entity: "p"}},
		{"subject", ledger.UsageQuery{GroupBy: user, Member: "ada"}},
		{"subject", ledger.UsageQuery{GroupBy: user, Subject: "session:s"}},
		{"subject", ledger.UsageQuery{GroupBy: []schema.Dimension{ledger.ByEntity}, Subject: "session:s"}},
	} {
		tc.q.Bucket, tc.q.To = schema.BucketDay, d.now
		_, _, err := d.m.storedUsage(tc.q)
		if e, ok := err.(*schema.Error); !ok || !slices.Equal(fieldsOf(e), []string{tc.field}) {
			t.Errorf("query %d: %v, want an error in %s", i, err, tc.field)
		}
	}
}
