package fsm

import (
	"context"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

var peopleSubjects = []string{"end_user", schema.SubjectMember}

func pseudonymize(subjects ...string) PutAccount {
	return PutAccount{ID: "acme", Name: "Acme", Pseudonymize: &Pseudonymize{Subjects: subjects}}
}

func (r *rig) namedEvent(id, member, subjects string) schema.Event {
	e := r.event(id, lease.BudgetKey{}, 1, 0, 0)
	e.Member, e.Subjects, e.Charges = member, schema.Subjects(subjects), nil
	return e
}

// storedNames returns the member and the subjects of each line, as it is stored.
func (r *rig) storedNames() (all []string) {
	lines, _, err := r.m.ListLedger(context.Background(), "acme", ledger.Filter{OldestFirst: true}, 0, 100)
	if err != nil {
		r.t.Fatal(err)
	}
	for _, l := range lines {
		all = append(all, strings.Join(strings.Fields(l.Event.Member+" "+string(l.Event.Subjects)), " "))
	}
	return all
}

func TestPseudonymsDependOnTheLogAlone(t *testing.T) {
	r := newRig(t)
	r.must(pseudonymize(peopleSubjects...))
	r.apply(
		settle(1, r.namedEvent("a", "Ada@example.com", "end_user:u-1\nsession:s\n"), r.namedEvent("b", "ada@example.com", "end_user:~1\n")),
		settle(1, r.namedEvent("c", "", "end_user:u-1\nsession:~2\n")),
		Erase{"acme", "ers_1", "end_user:u-1"},
		settle(1, r.namedEvent("d", "", "end_user:u-1\n")),
	)
	r.must(pseudonymize())
	r.must(settle(1, r.namedEvent("e", "ada@example.com", "end_user:~5\n")))
	want := []string{"~1 end_user:~2 session:s", "~1 end_user:~3", "end_user:~2 session:~4", "end_user:~5", "ada@example.com end_user:~6"}
	if diff := cmp.Diff(want, r.storedNames()); diff != "" {
		t.Errorf("lines (-want +got):\n%s", diff)
	}
	names := r.m.Names("acme")
	for stored, name := range map[string]string{"~1": "~1", "~2": "~2", "~3": "~1", "~5": "u-1", "~9": "~9"} {
		if got := names.Name("end_user", stored); got != name {
			t.Errorf("end user %s is %q, want %q", stored, got, name)
		}
	}

	cold := emptyRig(t, vfs.NewMem()) // restarts after each entry, so it never has a cache
	for _, e := range r.log {
		if _, err := cold.m.Apply([]Entry{e}); err != nil {
			t.Fatal(err)
		}
		cold.reopen()
	}
	if cold.m.s.sum != r.m.s.sum {
		t.Errorf("a replica that restarts has the checksum %x and the lines %q; want %x", cold.m.s.sum, cold.storedNames(), r.m.s.sum)
	}
}

func TestACorrectionChargesTheBudgetOfTheNameBehindAPseudonym(t *testing.T) {
	r := newRig(t)
	r.must(pseudonymize("end_user"))
	r.must(PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: schema.Assignment{
		ID: "own", Entity: "acme", Subject: "end_user:u-1", Capability: schema.CapTokens, Limit: 100, Cadence: schema.Cadence{Every: schema.EveryNever},
		Enforcement: schema.Soft,
	}}}})
	r.must(settle(1, r.namedEvent("a", "", "end_user:u-1\n")))
	r.must(Correct{
		Account: "acme", Items: []Correction{{
			ID: "c", Event: "a", Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapTokens, Amount: 7}},
		}},
	})
	line, err := r.m.Correction("acme", "c")
	if err != nil || len(line.Event.Charges) != 1 || line.Event.Charges[0].Amount != 7 || string(line.Event.Subjects) != "end_user:~1\n" {
		t.Errorf("the correction is %+v, %v; want 7 charged, for end_user:~1", line.Event, err)
	}
}

func TestAnErasureWaitsForTheRowsOfTheName(t *testing.T) {
	r := newRig(t)
	r.must(part(1, func(p *schema.Part) {
		p.Holds = []schema.Hold{{Reservation: "r", Account: "acme", Expires: r.now + 60_000, Caller: "\x0dend_user:u-1\n"}}
	}))
	r.refused(schema.CodeConflict, Erase{"acme", "ers_1", "end_user:u-1"})
	r.must(Erase{"acme", "ers_2", "end_user:u"})
}

func TestAnErasureWaitsUntilCreditsAreVoid(t *testing.T) {
	r := newRig(t)
	r.must(pseudonymize("end_user"))
	r.must(PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: schema.Assignment{
		ID: "own", Entity: "acme", Subject: "end_user:jane", Capability: schema.CapTokens, Cadence: schema.Cadence{Every: schema.EveryNever},
		Enforcement: schema.Hard,
	}}}})
	r.must(GrantCredits{Account: "acme", Assignment: "own", Terms: credit.CreditTerms{ID: "pack", Amount: 5, Reason: "for end_user:jane"}})
	erase := Erase{"acme", "ers_1", "end_user:jane"}
	r.refused(schema.CodeConflict, erase)
	r.must(VoidCredits{"acme", "own", "pack"})
	if p, err := r.m.PreviewErasure(t.Context(), erase); err != nil || len(p.Remaining) != 1 || !strings.HasPrefix(p.Remaining[0], "credit grants") {
		t.Errorf("the preview is %+v, %v", p, err)
	}
	r.must(erase)
	lower, upper := schema.TableRange(schema.TableCredits)
	_ = r.m.scan(lower, upper, false, func(_, value []byte) (bool, error) {
		var row schema.CreditRow
		if err := schema.DecodeValue(value, &row); err != nil || row.Subject != "" {
			t.Errorf("the credits are still those of %q: %v", row.Subject, err)
		}
		return true, nil
	})
}
