package fsm

import (
	"context"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestSubjectsHaveOneFormInAnyOrder(t *testing.T) {
	const want = "end:a:b\nend2:é\nend_user:u-17\n"
	pairs := [][2]string{{"end_user", "u-17"}, {"end", "a:b"}, {"end2", "é"}}
	for _, order := range [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
		var s Subjects
		for _, i := range order {
			s, _ = s.With([]byte(pairs[i][0]), []byte(pairs[i][1]))
		}
		if string(s) != want || !s.Valid() {
			t.Errorf("order %v: %q, want %q", order, s, want)
		}
	}
	s := Subjects(want)
	for name, value := range map[string]string{"end": "a:b", "end_user": "u-17", "end_": "", "session": "", "": ""} {
		if got := s.Get(name); string(got) != value {
			t.Errorf("%q is %q, want %q", name, got, value)
		}
	}
	if n := testing.AllocsPerRun(10, func() { _, _ = s.Get("end_user"), s.Valid() }); n > 0 {
		t.Errorf("reading allocates %v times", n)
	}
}

func FuzzSubjects(f *testing.F) {
	for _, s := range []string{"a:b\n", "b:1\na:1\n", "a:1\na:2\n", "a:\n", "a\n", "a:b", "member:x\n", "a:\u0085\n", "a:\xff\n", "A:b\n"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		again, err := NewSubjects(Subjects(b).Map())
		if same := err == nil && string(again) == string(b); same != Subjects(b).Valid() {
			t.Fatalf("%q: valid %v, and packed again %q, %v", b, !same, again, err)
		}
	})
}

// The bytes were written by hand from the form that ledger_hash.go documents. They never change.
func TestChainHashOfSubjectsIsThatOfTheDocumentedForm(t *testing.T) {
	l := fullLine()
	var s chainScratch
	without := hex.EncodeToString(s.appendContent(nil, &l, false))
	l.Event.Subjects = Subjects("a:x\nbc:y:z\n")
	const tail = "ffffffffffffffff" + "0000000000000002" + "000000000000000161" + "000000000000000178" + "00000000000000026263" + "0000000000000003793a7a"
	if got := hex.EncodeToString(s.appendContent(nil, &l, false)); got != without+tail {
		t.Errorf("content is %s, want %s", got, without+tail)
	}
}

// subjectDesk has 300 calls of 7 end users over three hours, some in sessions, two corrected.
func subjectDesk(t *testing.T) (*desk, []Event) {
	d := newAcme(t)
	var all []Event
	for i := range 300 {
		values := map[string]string{"end": "u-1", "end_user": fmt.Sprint("u-", []int{1, 2, 3, 10, 11, 12, 100}[i%7]), "end_user2": "u-1"}
		if i%3 == 0 {
			values["session"] = fmt.Sprint("s:", i/50)
		}
		e := Event{
			Account: "acme", ID: fmt.Sprint("e", i), Chain: []string{"a", "p", "o", "acme"}, Model: fmt.Sprint("m", i%2), Member: "ada",
			Usage: []Quantity{{CapTokens, int64(i)}}, At: d.now - int64(i)*36_000, ReceivedAt: d.now, Node: 1,
		}
		if copy(e.Hash[:], e.ID); i%10 != 9 {
			e.Subjects, _ = NewSubjects(values)
		}
		all = append(all, e)
	}
	for batch := range slices.Chunk(all, 40) {
		d.must(Reconcile{Parts: []Part{{Node: 1, Events: batch}}})
	}
	d.must(Correct{Account: "acme", Items: []Correction{
		{ID: "c1", Event: "e3", Kind: KindVoid}, {ID: "c2", Event: "e6", Kind: KindAdjust, Usage: []Quantity{{CapTokens, 1000}}},
	}})
	all[3].Usage, all[6].Usage = []Quantity{{CapTokens, 0}}, []Quantity{{CapTokens, 1000}}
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
		q := UsageQuery{From: d.now - 4*hourMS, To: d.now + hourMS, GroupBy: []Dimension{BySubject(name), ByModel}}
		q.Limit = MaxPage
		byMinute, _, err := d.m.usage(UsageQuery{Bucket: BucketMinute, From: q.From, To: q.To, GroupBy: q.GroupBy, Limit: MaxPage})
		if err != nil {
			t.Fatal(err)
		}
		q.Bucket, q.Limit = BucketHour, 3
		for bucket, rows := range map[Bucket][]UsageRow{BucketMinute: byMinute, BucketHour: d.everything(q)} {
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
		lines, next, err := d.m.ListLedger(context.Background(), "acme", LedgerFilter{Subject: pair, OldestFirst: true}, 0, MaxPage)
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
	user := []Dimension{BySubject("end_user")}
	for i, tc := range []struct {
		field string
		q     UsageQuery
	}{
		{"group_by", UsageQuery{GroupBy: []Dimension{BySubject("")}}},
		{"group_by", UsageQuery{GroupBy: []Dimension{BySubject("End")}}},
		{"group_by", UsageQuery{GroupBy: []Dimension{BySubject(SubjectMember)}}},
		{"group_by", UsageQuery{GroupBy: []Dimension{BySubject("a"), BySubject("b")}}},
		{"subject", UsageQuery{Subject: "end_user"}},
		{"subject", UsageQuery{Subject: "end_user:\x00"}},
		{"subject", UsageQuery{GroupBy: user, Entity: "p"}},
		{"subject", UsageQuery{GroupBy: user, Member: "ada"}},
		{"subject", UsageQuery{GroupBy: user, Subject: "session:s"}},
		{"subject", UsageQuery{GroupBy: []Dimension{ByEntity}, Subject: "session:s"}},
	} {
		tc.q.Bucket, tc.q.To = BucketDay, d.now
		_, _, err := d.m.storedUsage(tc.q)
		if e, ok := err.(*Error); !ok || !slices.Equal(fieldsOf(e), []string{tc.field}) {
			t.Errorf("query %d: %v, want an error in %s", i, err, tc.field)
		}
	}
}
