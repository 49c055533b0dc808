package routetest

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// billedOrgs has two orgs that have spent $100 and $40 in January, at a markup of 15%.
func billedOrgs(t *testing.T) *admintest.Walk {
	w := admintest.NewWalk(t)
	w.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"eng","type":"org","name":"Engineering"},{"id":"sales","type":"org"},{"id":"idle","type":"org"}]}`)
	charge(w, "before", 0, 7e9, "search", "eng", "acme") // opens the first statement, and is not billed
	charge(w, "a", 1, 100e9, "search", "eng", "acme")
	charge(w, "b", 1, 40e9, "sales", "acme")
	w.Must("PUT", "/v1/accounts/acme/invoice", `{"buyer":{"name":"Acme Ltd"},"numbers":{"prefix":"A-","digits":2},"markups":[{"percent":"15"}]}`)
	return w
}

// charge records a call in a month of 2026.
func charge(w *admintest.Walk, id string, month time.Month, usd int64, chain ...string) {
	w.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{{
		Account: "acme", ID: id, Hash: api.TokenDigest(id), Entities: chain[:1], Chain: chain, Model: "gpt",
		Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: usd}},
		At:    time.Date(2026, month, 15, 12, 0, 0, 0, time.UTC).UnixMilli(), ReceivedAt: time.Now().UnixMilli(), Node: 1,
	}}}}})
}

func TestAnOrgsPartOfAFinalStatementNeverChanges(t *testing.T) {
	t.Parallel()
	w := billedOrgs(t)
	admin := w.Holding(people.OrgAdmin, "eng")
	admintest.WantStatus(t, "its own buyer", w.Call(admin, "PUT", "/v1/accounts/acme/buyers/eng", `{"name":"Acme Engineering GmbH","tax_id":"DE1"}`), 200)
	admintest.WantStatus(t, "another org's", w.Call(admin, "PUT", "/v1/accounts/acme/buyers/sales", `{"name":"x"}`), 403)
	admintest.WantStatus(t, "the account's settings", w.Call(admin, "PUT", "/v1/accounts/acme/invoice", `{}`), 403)
	w.Must("POST", statementsPath, `{"month":"2026-01","opening_balance":true}`)

	// The statement keeps the org's part. That of a project is computed from the lines.
	paths := []string{"/2026-01?format=json", "/2026-01?format=pdf", "/2026-01?format=focus", "/preview?month=2026-01", "/2026-01?entity=search", "/2026-01?entity=search&format=pdf"}
	read := func() (all [][]byte) {
		for _, path := range paths {
			r := w.Call(admin, "GET", statementsPath+path, "")
			admintest.WantStatus(t, path, r, 200)
			all = append(all, r.Body)
		}
		return all
	}
	first := read()
	s := admintest.Decoded[client.Statement](t, first[0])
	got := fmt.Sprint(s.Final, s.Lines.Count, s.Invoice.Payable.Due, s.Totals[0].Opening, " ", s.EntityName, " ", *s.Invoice.Number, " ", s.Invoice.Buyer.Name)
	if want := "true 1 115000000000 0 Engineering A-01-eng Acme Engineering GmbH"; got != want || !bytes.Equal(first[0], first[3]) {
		t.Errorf("the part is %s, want %s, also as a preview", got, want)
	}
	if project := admintest.Decoded[client.Statement](t, first[4]); project.Invoice.Payable.Due != 115e9 || project.Invoice.Buyer.Name != "Acme Ltd" {
		t.Errorf("the project's part: %+v", project.Invoice)
	}

	w.Must("PUT", "/v1/accounts/acme/invoice", `{"markups":[{"percent":"30"}],"tax":{"percent":"19"}}`)
	w.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"eng","type":"org","name":"Renamed"}]}`)
	if kept := w.Must("GET", "/v1/accounts/acme/buyers/eng", "").JSON["tax_id"]; kept != "DE1" {
		t.Errorf("new invoice settings left the org's tax id %q", kept)
	}
	w.Must("PUT", "/v1/accounts/acme/buyers/eng", `{}`)
	charge(w, "late", 1, 10e9, "search", "eng", "acme")
	for i, again := range read() {
		if !bytes.Equal(first[i], again) {
			t.Errorf("%s has changed:\n%.900s\n%.900s", paths[i], first[i], again)
		}
	}

	preview := admintest.Decoded[client.Statement](t, w.Call(admin, "GET", statementsPath+"/preview?month=2026-02", "").Body)
	w.Must("POST", statementsPath, `{"month":"2026-02"}`)
	next := admintest.Decoded[client.Statement](t, w.Call(admin, "GET", statementsPath+"/2026-02", "").Body)
	if len(next.Adjustments) != 1 || next.Invoice.Payable.Net != 13e9 || preview.Final || preview.Invoice.Payable.Due != next.Invoice.Payable.Due {
		t.Errorf("the late call is not an adjustment of February's preview and part:\n%+v\n%+v", preview, next)
	}
	for _, entity := range []string{"sales", "acme"} {
		admintest.WantStatus(t, "the part of "+entity, w.Call(admin, "GET", statementsPath+"/2026-01?entity="+entity, ""), 403)
	}
	admintest.WantStatus(t, "the part of nothing", w.Call(w.Root, "GET", statementsPath+"/2026-01?entity=nobody", ""), 404)
}

func TestAStatementKeepsTheOrgsPartsAndVerifiesThem(t *testing.T) {
	t.Parallel()
	w := billedOrgs(t)
	w.Must("POST", statementsPath, `{"month":"2026-01","opening_balance":true}`)
	whole, err := w.Machine.Statement("acme", "2026-01")
	if err != nil {
		t.Fatal(err)
	}
	var sum int64
	for _, org := range []string{"eng", "sales", "idle"} {
		part, err := report.StatementPart(t.Context(), nil, whole, org, func() error { return fmt.Errorf("%s needs lines, which retention drops", org) })
		if err != nil {
			t.Fatal(err)
		}
		sum += part.Payable.Due
	}
	if sum != whole.Payable.Due || sum != 161e9 {
		t.Errorf("the parts come to %d, and the whole to %d", sum, whole.Payable.Due)
	}
	lines, _, err := w.Machine.ListLedger(context.Background(), "acme", ledger.Filter{OldestFirst: true}, 0, 100)
	if err != nil {
		t.Fatal(err)
	}
	check := func() string {
		again := report.RecomputeStatement(whole)
		for i := range lines {
			if err := again.Add(&lines[i]); err != nil {
				t.Fatal(err)
			}
		}
		return strings.Join(again.Check(whole, nil), "; ")
	}
	if wrong := check(); wrong != "" {
		t.Error(wrong)
	}
	if whole.Parts[0].Usage[0].Usage[0].Amount++; !strings.Contains(check(), "usage of eng") {
		t.Errorf("a changed part passes: %q", check())
	}
}

func TestOnlyAnEntityThatCanBeBilledHasABuyer(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	for id, want := range map[string]int{"acme": 400, w.Victims["keys"]: 400, "nobody": 404, "search": 200} {
		admintest.WantStatus(t, id, w.Call(w.Root, "PUT", "/v1/accounts/acme/buyers/"+id, `{"name":"x"}`), want)
	}
	admintest.WantStatus(t, "a name with a line break", w.Call(w.Root, "PUT", "/v1/accounts/acme/buyers/eng", `{"name":"x\ny"}`), 400)
}
