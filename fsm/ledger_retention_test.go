package fsm

import (
	"context"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// aged makes a ledger of three months with n lines in each, the first two in finalized statements.
func aged(t fataler, n int) *desk {
	d := newAcme(t)
	d.must(PutInvoice{Account: "acme", Settings: schema.DefaultInvoiceSettings()})
	for month := range 3 {
		for i := range n {
			e := schema.Event{Account: "acme", ID: fmt.Sprintf("evt-%d-%d", month, i), Node: 1, At: d.now, ReceivedAt: d.now,
				Chain: []string{"a", "p", "o", "acme"}, Model: fmt.Sprintf("model-%d", month),
				Usage: []schema.Quantity{{Capability: schema.CapRequests, Amount: 1}}}
			copy(e.Hash[:], e.ID)
			e.Subjects = fmt.Appendf(nil, "end_user:u-%d\n", i%5)
			d.must(Reconcile{Parts: []schema.Part{{Node: 1, Events: []schema.Event{e}}}})
			d.now += 1000
		}
		if month == 0 {
			d.must(Correct{Account: "acme", Items: []Correction{{ID: "c-1", Event: "evt-0-3", Kind: schema.KindVoid}}})
		}
		d.now += 31 * schema.DayMS
	}
	for range 2 {
		draft, err := DraftStatement(context.Background(), d.m, "acme", StatementQuery{})
		if err != nil {
			t.Fatalf("draft: %v", err)
		}
		d.must(FinalizeStatement{Head: draft.StatementHead, Rows: draft.StatementRows})
	}
	return d
}

// dropAll proposes what is due until nothing is, and returns how many entries that took.
func dropAll(t fataler, d *desk) (entries int) {
	for {
		due, err := d.m.NextDrop("acme", d.now)
		if err != nil {
			t.Fatalf("due: %v", err)
		}
		if due == nil {
			return entries
		}
		d.must(*due)
		entries++
	}
}

func retentionOf(d *desk) (s RetentionState) {
	d.m.View(func(v *View) { s, _ = v.Retention("acme") })
	return s
}

func TestRetentionDropsWhatIsOldAndStated(t *testing.T) {
	d := aged(t, 200)
	if n := dropAll(t, d); n != 0 {
		t.Fatalf("%d drops without being asked", n)
	}
	sums, _, err := d.m.storedUsage(ledger.UsageQuery{Bucket: schema.BucketMonth, From: testNow - 40*schema.DayMS, To: d.now, Limit: 10})
	if err != nil {
		t.Fatal(err)
	}
	d.must(SetRetention{Account: "acme", Retention: schema.Retention{Days: 30}})
	if n := dropAll(t, d); n != 1 {
		t.Fatalf("%d drops", n)
	}
	// 401 lines are in the two statements, of which 384 are whole blocks; the third month is in none.
	if s := retentionOf(d); s.Dropped != 384 || s.Last != 601 {
		t.Fatalf("%+v", s)
	}
	if again, _, err := d.m.storedUsage(ledger.UsageQuery{Bucket: schema.BucketMonth, From: testNow - 40*schema.DayMS, To: d.now, Limit: 10}); err != nil ||
		!cmp.Equal(sums, again) {
		t.Errorf("sums were %v and are %v, %v", sums, again, err)
	}
	for range 2 {
		sound(t, d.m)
		lines, next, err := d.m.ListLedger(context.Background(), "acme", ledger.Filter{OldestFirst: true}, 0, 3)
		if err != nil || len(lines) != 3 || lines[0].Seq != 385 || next != 387 {
			t.Errorf("oldest first: %d lines, next %d, %v", len(lines), next, err)
		}
		lines, next, err = d.m.ListLedger(context.Background(), "acme", ledger.Filter{}, 387, 1000)
		if err != nil || len(lines) != 2 || next != 0 {
			t.Errorf("newest first: %d lines, next %d, %v", len(lines), next, err)
		}
		lines, _, err = d.m.ListLedger(context.Background(), "acme", ledger.Filter{Model: "model-0"}, 0, 1000)
		if err != nil || len(lines) != 0 {
			t.Errorf("of the first month: %d lines, %v", len(lines), err)
		}
		if _, _, ok, err := d.m.Event("acme", "evt-0-5"); ok || err != nil {
			t.Errorf("an event that was dropped is known: %v", err)
		}
		d.close()
		d.open()
	}
	out := verifyWith(t, d.m, "acme", 0)
	if out.First != 385 || out.Dropped != 384 || out.UncheckedSums == 0 || out.UncheckedStatements != 2 {
		t.Errorf("%+v", out)
	}
	d.close()
}

func TestAnEventOfAClosedTimeCountsOnce(t *testing.T) {
	d := aged(t, 200)
	d.must(SetRetention{Account: "acme", Retention: schema.Retention{Days: 30}})
	dropAll(t, d)
	closed := retentionOf(d).DroppedUntil
	settleAt := func(id string, at int64) schema.EventOutcome {
		e := schema.Event{
			Account: "acme", ID: id, Node: 1, At: at, Chain: []string{"acme"}, Usage: []schema.Quantity{{Capability: schema.CapRequests, Amount: 1}},
		}
		copy(e.Hash[:], id)
		d.must(Reconcile{Parts: []schema.Part{{Node: 1, Events: []schema.Event{e}}}})
		return d.seen.Events[0].Outcome
	}
	for _, c := range []struct {
		id   string
		at   int64
		want schema.EventOutcome
	}{
		{"evt-0-5", testNow + 6000, schema.TooOld}, // dropped
		{"new", closed, schema.TooOld},             // nobody can tell
		{"new", closed + 1, schema.Settled},        // none of that time was dropped
		{"evt-2-1", closed, schema.Duplicate},      // known all the same
		{"new-2", d.now, schema.Settled},           // of the present
	} {
		if got := settleAt(c.id, c.at); got != c.want {
			t.Errorf("event %s at %s: outcome %d, want %d", c.id, schema.Timestamp(c.at), got, c.want)
		}
	}
	if err := d.do(Correct{Account: "acme", Items: []Correction{{ID: "c", Event: "evt-0-5", Kind: schema.KindVoid}}}); err == nil ||
		err.Code != schema.CodeNotFound {
		t.Errorf("a correction of an event that was dropped: %v", err)
	}
	back := func(every schema.Every) *schema.Error {
		return d.do(PutAssignments{Account: "acme", Items: []AssignmentPut{{Backfill: true, Assignment: schema.Assignment{
			ID: "asg_" + string(every), Entity: "a", Capability: schema.CapRequests, Cadence: schema.Cadence{Every: every}, Limit: 10, Enforcement: schema.Soft,
			Mode: schema.Cap}}}})
	}
	if err := back(schema.EveryNever); err != nil {
		t.Errorf("a backfill over lines that were dropped, whose sums are left: %v", err)
	}
	if _, err := DraftStatement(context.Background(), d.m, "acme", StatementQuery{From: testNow, To: testNow + schema.DayMS}); err == nil {
		t.Error("a draft of lines that were dropped")
	}
	if _, err := DraftStatement(context.Background(), d.m, "acme", StatementQuery{}); err != nil {
		t.Errorf("a draft of the next month: %v", err)
	}
	if err := back(schema.EveryHour); err != nil {
		t.Errorf("a backfill of the present hour: %v", err)
	}
	sound(t, d.m)
	d.close()
}

func TestWhatMayNotGoStays(t *testing.T) {
	for name, c := range map[string]struct {
		retention schema.Retention
		through   uint64
		elapse    int64
		code      schema.Code
	}{
		"no retention":           {schema.Retention{}, 64, 0, schema.CodeConflict},
		"too young":              {schema.Retention{Days: 200}, 64, 0, schema.CodeConflict},
		"old enough":             {schema.Retention{Days: 200}, 64, 200 * schema.DayMS, ""},
		"not the end of a block": {schema.Retention{Days: 30}, 63, 0, ""},
		"in no statement":        {schema.Retention{Days: 30}, 448, 100 * schema.DayMS, schema.CodeConflict},
		"not exported":           {schema.Retention{Days: 30, RequireExport: true}, 64, 0, schema.CodeConflict},
		"beyond the end":         {schema.Retention{Days: 30}, 6400, 0, schema.CodeConflict},
		"nothing":                {schema.Retention{Days: 30}, 0, 0, schema.CodeConflict},
		"in order":               {schema.Retention{Days: 30}, 384, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			d := aged(t, 200)
			defer d.close()
			d.must(SetRetention{Account: "acme", Retention: c.retention})
			d.now += c.elapse
			err := d.do(DropLines{Account: "acme", Through: c.through})
			if c.code == "" && err != nil || c.code != "" && (err == nil || err.Code != c.code) {
				t.Errorf("got %v, want %q", err, c.code)
			}
			if dropped := retentionOf(d).Dropped; c.code != "" && dropped != 0 {
				t.Errorf("%d lines are gone", dropped)
			}
		})
	}
}

func TestExportIsAcknowledgedByWhoHasIt(t *testing.T) {
	d := aged(t, 200)
	defer d.close()
	d.must(SetRetention{Account: "acme", Retention: schema.Retention{Days: 30, RequireExport: true}})
	line, _, err := d.m.ListLedger(context.Background(), "acme", ledger.Filter{OldestFirst: true}, 199, 1)
	if err != nil {
		t.Fatal(err)
	}
	if err := d.do(MarkExported{Account: "acme", Through: 200}); err == nil || err.Code != schema.CodeConflict {
		t.Errorf("without the hash: %v", err)
	}
	if err := d.do(MarkExported{Account: "acme", Through: 20_000}); err == nil || err.Code != schema.CodeConflict {
		t.Errorf("beyond the end: %v", err)
	}
	dropAll(t, d)
	if s := retentionOf(d); s.Dropped != 0 {
		t.Fatalf("%+v", s)
	}
	d.must(MarkExported{Account: "acme", Through: 200, Hash: line[0].Hash})
	d.must(MarkExported{Account: "acme", Through: 100}) // said before
	dropAll(t, d)
	if s := retentionOf(d); s.Dropped != 192 || s.Exported != 200 {
		t.Fatalf("%+v", s)
	}
	sound(t, d.m)
}

// Replicas that restart between drops write the same, the times of the stride of 4,096 lines that the drop cuts in two among it.
func TestRetentionIsTheSameAfterRestarts(t *testing.T) {
	notShort(t)
	stores := map[bool]map[string]string{}
	for _, restart := range []bool{false, true} {
		d := aged(t, 200)
		d.must(SetRetention{Account: "acme", Retention: schema.Retention{Days: 30}})
		dropAll(t, d)
		for batch := range 40 {
			if restart && batch%7 == 0 {
				d.close()
				d.open()
			}
			var events []schema.Event
			for i := range 100 {
				events = append(events, schema.Event{
					Account: "acme", ID: fmt.Sprint("late-", batch, "-", i), Node: 1, At: d.now, Chain: []string{"a", "acme"},
					Usage: []schema.Quantity{{Capability: schema.CapRequests, Amount: 1}},
				})
			}
			d.must(Reconcile{Parts: []schema.Part{{Node: 1, Events: events}}})
		}
		sound(t, d.m)
		stores[restart] = dump(t, d.m)
		d.close()
	}
	if diff := cmp.Diff(stores[false], stores[true]); diff != "" {
		t.Fatalf("(-without +with restarts):\n%s", diff)
	}
}
