package fsm

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"
)

var peopleSubjects = []string{"end_user", SubjectMember}

func pseudonymize(subjects ...string) PutAccount {
	return PutAccount{ID: "acme", Name: "Acme", Pseudonymize: &Pseudonymize{Subjects: subjects}}
}

func (r *rig) namedEvent(id, member, subjects string) Event {
	e := r.event(id, BudgetKey{}, 1, 0, 0)
	e.Member, e.Subjects, e.Charges = member, Subjects(subjects), nil
	return e
}

// storedNames returns the member and the subjects of each line, as it is stored.
func (r *rig) storedNames() (all []string) {
	lines, _, err := r.m.ListLedger(context.Background(), "acme", LedgerFilter{OldestFirst: true}, 0, 100)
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
	r.must(PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: Assignment{
		ID: "own", Entity: "acme", Subject: "end_user:u-1", Capability: CapTokens, Limit: 100, Cadence: Cadence{Every: EveryNever}, Enforcement: Soft,
	}}}})
	r.must(settle(1, r.namedEvent("a", "", "end_user:u-1\n")))
	r.must(Correct{Account: "acme", Items: []Correction{{ID: "c", Event: "a", Kind: KindAdjust, Usage: []Quantity{{CapTokens, 7}}}}})
	line, err := r.m.Correction("acme", "c")
	if err != nil || len(line.Event.Charges) != 1 || line.Event.Charges[0].Amount != 7 || string(line.Event.Subjects) != "end_user:~1\n" {
		t.Errorf("the correction is %+v, %v; want 7 charged, for end_user:~1", line.Event, err)
	}
}

func TestAnErasureWaitsForTheRowsOfTheName(t *testing.T) {
	r := newRig(t)
	r.must(part(1, func(p *Part) {
		p.Holds = []Hold{{Reservation: "r", Account: "acme", Expires: r.now + 60_000, Caller: "\x0dend_user:u-1\n"}}
	}))
	r.refused(CodeConflict, Erase{"acme", "ers_1", "end_user:u-1"})
	r.must(Erase{"acme", "ers_2", "end_user:u"})
}

func TestAnErasureWaitsUntilCreditsAreVoid(t *testing.T) {
	r := newRig(t)
	r.must(pseudonymize("end_user"))
	r.must(PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: Assignment{
		ID: "own", Entity: "acme", Subject: "end_user:jane", Capability: CapTokens, Cadence: Cadence{Every: EveryNever}, Enforcement: Hard,
	}}}})
	r.must(GrantCredits{Account: "acme", Assignment: "own", Terms: CreditTerms{ID: "pack", Amount: 5, Reason: "for end_user:jane"}})
	erase := Erase{"acme", "ers_1", "end_user:jane"}
	r.refused(CodeConflict, erase)
	r.must(VoidCredits{"acme", "own", "pack"})
	if p, err := r.m.PreviewErasure(t.Context(), erase); err != nil || len(p.Remaining) != 1 || !strings.HasPrefix(p.Remaining[0], "credit grants") {
		t.Errorf("the preview is %+v, %v", p, err)
	}
	r.must(erase)
	lower, upper := tableRange(tableCredits)
	_ = r.m.scan(lower, upper, false, func(_, value []byte) (bool, error) {
		var row creditRow
		if err := DecodeValue(value, &row); err != nil || row.Subject != "" {
			t.Errorf("the credits are still those of %q: %v", row.Subject, err)
		}
		return true, nil
	})
}

// bracketed is a rewriter that shows what it takes for a name.
var bracketed = rewriter{subjects: peopleSubjects, replace: func(subject, value string) string { return "<" + subject + " " + value + ">" }}

func TestWhereADocumentHasNames(t *testing.T) {
	for doc, want := range map[string]string{
		`{"subject":"end_user:Jane \"J\" Doe"}`:                   `{"subject":"end_user:<end_user Jane \"J\" Doe>"}`,
		`{"subject":"member:u-1","a":{"subject":"session:s"}}`:    `{"subject":"member:<member u-1>","a":{"subject":"session:s"}}`,
		`{"members":{"allow":["u-1","*@a.com"]},"name":"u-1"}`:    `{"members":{"allow":["<member u-1>","*@a.com"]},"name":"u-1"}`,
		`{"reason":"for end_user:u-17, says o'neil@a.co.uk."}`:    `{"reason":"for end_user:<end_user u-17>, says <@ o'neil@a.co.uk>."}`,
		`{"metadata":{"ada@a.com":"mailto:bo@a.com"}}`:            `{"metadata":{"<@ ada@a.com>":"mailto:<@ bo@a.com>"}}`,
		`{"reason":"who is ~3?"}`:                                 `{"reason":"who is <@ ~3>?"}`,
		`{"may":["member:read"],"model":"claude@20240620","n":1}`: `{"may":["member:read"],"model":"claude@20240620","n":1}`,
	} {
		if got := string(bracketed.document([]byte(doc))); got != want {
			t.Errorf("%s becomes\n%s, want\n%s", doc, got, want)
		}
	}
}

func FuzzARewrittenDocumentStaysJSON(f *testing.F) {
	for _, seed := range []string{`{"subject":"end_user:a\\"}`, `["~1","\u0040",{"a":{}}]`, `"a@b.c`, `}}"@":`} {
		f.Add([]byte(seed))
	}
	same := rewriter{subjects: peopleSubjects, replace: func(_, value string) string { return value }}
	f.Fuzz(func(t *testing.T, doc []byte) {
		if got := same.document(doc); string(got) != string(doc) {
			t.Errorf("without a change, %q becomes %q", doc, got)
		}
		if got := bracketed.document(doc); json.Valid(doc) && !json.Valid(got) {
			t.Errorf("%q becomes %q", doc, got)
		}
	})
}
