package routetest

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/filesearch"
)

const (
	peoplePseudonyms = `{"pseudonymize":["member","end_user"]}`
	erasures         = "/v1/accounts/acme/erasures"
)

// usedBy records an event of a member and an end user, which charges the budgets that they have at the root.
func usedBy(p *admintest.Plane, account, id, member, endUser, model string, usd int64, at time.Time) {
	e := schema.Event{
		Account: account, ID: id, Hash: api.TokenDigest(id), Member: member, Model: model, Chain: []string{account},
		Usage: []schema.Quantity{{Capability: "usd", Amount: usd}}, At: at.UnixMilli(), ReceivedAt: at.UnixMilli(), Node: 1,
	}
	if endUser != "" {
		e.Subjects = schema.Subjects("end_user:" + endUser + "\n")
	}
	p.Machine.View(func(v *fsm.View) {
		for _, subject := range []string{"member:" + member, "end_user:" + endUser} {
			for _, a := range v.BudgetsOf(account, schema.Spender{Entity: account, Subject: subject}) {
				start, _ := period.Newest().Period(a.Cadence, e.At)
				e.Charges = append(e.Charges, lease.Charge{Budget: lease.BudgetKey{Assignment: a.Num, Start: start}, Amount: usd})
			}
		}
	})
	p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{e}}}})
}

// itemTexts returns the items of a list as texts.
func itemTexts(p *admintest.Plane, path string, text func(item json.RawMessage) string) (all []string) {
	for after := ""; ; {
		page := admintest.Decoded[client.List[json.RawMessage]](p.T.(*testing.T), p.Must("GET", path+after, "").Body)
		for _, item := range page.Items {
			all = append(all, text(item))
		}
		if page.Next == nil {
			return all
		}
		after = "&after=" + url.QueryEscape(*page.Next)
	}
}

// Three accounts get the same events. One has names, one has pseudonyms, and one changes its mind again and again.
func TestReportsAndFiltersAreTheSameWithPseudonyms(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Must("PUT", "/v1/accounts/always", `{"name":"Always","pseudonymize":["member","end_user"]}`)
	p.Must("PUT", "/v1/accounts/mixed", `{"name":"Mixed"}`)
	members, users := []string{"", "ada@acme.test", "bo@acme.test", "ü@acme.test"}, []string{"", "u-1", "u 2", "~x", "äsa"}
	rng, today := rand.New(rand.NewPCG(6, 1)), time.Now().UTC().Truncate(24*time.Hour)
	for i := range 120 {
		if i%30 == 29 {
			p.Must("PUT", "/v1/accounts/mixed", []string{peoplePseudonyms, `{"pseudonymize":[]}`, `{"pseudonymize":["end_user"]}`, peoplePseudonyms}[i/30])
		}
		member, user, model := members[rng.IntN(len(members))], users[rng.IntN(len(users))], []string{"a", "b", "c"}[rng.IntN(3)]
		at := today.Add(-time.Duration(1+rng.IntN(150)) * time.Minute)
		for _, account := range []string{"acme", "always", "mixed"} {
			usedBy(p, account, fmt.Sprint("e", i), member, user, model, int64(1+i), at)
		}
	}
	span := fmt.Sprintf("from=%s&to=%s", today.Add(-24*time.Hour).Format(time.RFC3339), today.Format(time.RFC3339))
	asText := func(item json.RawMessage) string { return string(item) }
	namedLine := func(item json.RawMessage) string {
		l := admintest.Decoded[client.LedgerLine](t, item)
		name := func(stored string) string {
			if named, ok := l.Names[stored]; ok {
				return named
			}
			return stored
		}
		return fmt.Sprint(l.Seq, name(api.OrEmpty(l.Member)), " ", name(l.Subjects["end_user"]))
	}
	for _, filter := range []string{"", "&member=ada@acme.test", "&member=%C3%BC@acme.test", "&subject=end_user:u+2", "&member=bo@acme.test&subject=end_user:%C3%A4sa", "&member=nobody"} {
		compare := func(path string, ordered bool, text func(json.RawMessage) string) {
			want := itemTexts(p, "/v1/accounts/acme/"+path+filter, text)
			if len(want) == 0 != strings.Contains(filter, "nobody") {
				t.Fatalf("%s%s has %d items", path, filter, len(want))
			}
			for _, account := range []string{"always", "mixed"} {
				got := itemTexts(p, "/v1/accounts/"+account+"/"+path+filter, text)
				if !ordered {
					slices.Sort(want)
					slices.Sort(got)
				}
				if diff := cmp.Diff(want, got); diff != "" {
					t.Errorf("%s/%s%s (-names +pseudonyms):\n%s", account, path, filter, diff)
				}
			}
		}
		compare("ledger?limit=7", true, namedLine)
		compare("ledger?limit=7&order=asc", true, namedLine)
		for _, groups := range []string{"", "&group_by=member", "&group_by=subject:end_user,model", "&group_by=model"} {
			compare("usage?bucket=hour&"+span+groups, true, asText)
			compare("usage?bucket=day&limit=2&"+span+groups, false, asText)
			compare("usage?bucket=minute&limit=1000&"+span+groups, true, asText)
		}
	}
	for _, path := range []string{"usage/top?group_by=member&capability=usd&limit=2&", "usage/top?group_by=subject:end_user&capability=usd&limit=2&", "statements/preview?group_by=subject:end_user&"} {
		want := p.Must("GET", "/v1/accounts/acme/"+path+span, "").JSON
		for _, account := range []string{"always", "mixed"} {
			got := p.Must("GET", "/v1/accounts/"+account+"/"+path+span, "").JSON
			for _, field := range []string{"items", "series", "groups", "subtotals"} {
				if diff := cmp.Diff(want[field], got[field]); diff != "" {
					t.Errorf("%s/%s, %s (-names +pseudonyms):\n%s", account, path, field, diff)
				}
			}
		}
	}
}

func TestAnOldValueThatLooksLikeAPseudonymGetsNobodysName(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	usedBy(p, "acme", "old", "", "~1", "m", 1, time.Now())
	p.Must("PUT", "/v1/accounts/acme", peoplePseudonyms)
	usedBy(p, "acme", "new", "", "jane", "m", 1, time.Now())
	if got := p.Must("GET", "/v1/accounts/acme/ledger?subject=end_user:jane", "").Items("event_id"); !slices.Equal(got, []string{"new"}) {
		t.Errorf("jane has the events %q", got)
	}
}

// inState returns which of some texts any row of the replicated state has.
func inState(p *admintest.Plane, texts ...string) []string {
	found, err := filesearch.In("state", p.Must("POST", "/v1/cluster/backup", "").Body, texts...)
	if err != nil {
		p.T.Fatal(err)
	}
	return found
}

// useEverywhere makes a member with an address, and puts the address in every place that takes one. It returns the member's id.
func useEverywhere(f *admintest.Front, email string) (member string) {
	const account = "/v1/accounts/acme"
	with := func(body string) string { return strings.ReplaceAll(body, "EMAIL", email) }
	f.Join("owner@acme.test")
	her := f.NewBrowser()
	her.Must(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"name":"Marguerite Marked","password":%q}`, f.Invite(email, "owner", "acme"), admintest.GoodPassword))
	member = her.Must(0, "GET", account+"/me", "").JSON["member"].(map[string]any)["id"].(string)
	her.Must(0, "POST", "/v1/me/tokens", with(`{"name":"of EMAIL","account":"acme","permissions":["key:read"]}`))
	her.Must(0, "PUT", "/v1/accounts/acme", `{"name":"Acme Inc."}`)
	her.Must(0, "POST", account+"/keys", with(`{"name":"EMAIL on a laptop","entity":"acme","own":true}`))
	f.Must("POST", account+"/keys", with(`{"name":"shared with EMAIL","entity":"acme"}`))
	f.Must("POST", "/v1/tokens", with(`{"name":"for EMAIL","role":"auditor","account":"acme"}`))
	f.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"user"}]}`)
	f.Must("PUT", account+"/entities", with(`{"entities":[{"id":"desk","type":"user","name":"EMAIL","metadata":{"contact":"mailto:EMAIL"}}]}`))
	f.Must("POST", account+"/embeds", with(`{"entity":"desk","permissions":["entity:read"],"user_name":"Marked <EMAIL>"}`))
	f.Must("PUT", account+"/policies/only", with(`{"members":{"allow":["EMAIL"]}}`))
	f.Must("PUT", account+"/policies/all-but", with(`{"members":{"deny":["EMAIL","bo@acme.test"]}}`))
	f.Must("PUT", account+"/channels/mail", with(`{"type":"email","to":["EMAIL"],"to_concerned":true,"events":["*"]}`))
	f.Must("PUT", account+"/assignments", with(`{"assignments":[{"entity":"desk","capability":"usd","limit":9,"cadence":"month"},
		{"entity":"acme","subject":"member:EMAIL","capability":"usd","limit":10,"cadence":"month","alert_thresholds":[50]},
		{"entity":"acme","subject":"end_user:EMAIL","capability":"usd","limit":10,"cadence":"month","alert_thresholds":[50]}]}`))
	desk := f.Assignment("desk", "usd").ID
	f.Must("POST", account+"/assignments/"+desk+"/raises", with(`{"amount":1,"reason":"EMAIL asked"}`))
	her.Must(0, "POST", account+"/requests", with(`{"assignment":"`+desk+`","amount":1,"reason":"reach me at EMAIL"}`))
	if r := f.Call(f.Root, "POST", account+"/members", with(`{"email":"EMAIL","roles":[{"role":"owner","entity":"acme"}]}`)); r.Status != 409 {
		f.T.Fatalf("a second invitation: %d %s", r.Status, r.Body)
	}
	usedBy(f.Plane, "acme", "e1", email, email, "m", 6, time.Now())
	usedBy(f.Plane, "acme", "e2", strings.ToUpper(email), "", "m", 1, time.Now())
	return member
}

func TestAnErasedAddressIsInNoRowOfTheState(t *testing.T) {
	t.Parallel()
	const email = "marked@acme.test"
	f := admintest.NewFront(t)
	f.Must("PUT", "/v1/accounts/acme", peoplePseudonyms)
	member := useEverywhere(f, email)
	for _, path := range []string{"ledger", "alerts?event=budget.*", "alerts?event=request.*", "audit?action=assignment.put", "audit?action=request.create"} {
		if r := f.Must("GET", "/v1/accounts/acme/"+path, ""); !strings.Contains(string(r.Body), email) {
			t.Errorf("%s does not show the name: %s", path, r.Body)
		}
	}
	asMember := `{"subject":"member:Marked@acme.test"}`
	if r := f.Call(f.Root, "POST", erasures, asMember); r.Status != 409 {
		t.Fatalf("a member who is not removed: %d %s", r.Status, r.Body)
	}
	f.Must("DELETE", "/v1/accounts/acme/members/"+member, "")
	ledger := f.Must("GET", "/v1/accounts/acme/ledger", "").Items("hash")

	dry := admintest.Decoded[client.Erasure](t, f.Must("POST", erasures, strings.Replace(asMember, "{", `{"dry_run":true,`, 1)).Body)
	if len(inState(f.Plane, email)) == 0 || dry.ID != "" {
		t.Fatalf("the dry run has erased: %+v", dry)
	}
	done := admintest.Decoded[client.Erasure](t, f.Must("POST", erasures, asMember).Body)
	dry.ID, dry.DryRun = done.ID, false
	if diff := cmp.Diff(dry, done); diff != "" {
		t.Errorf("(-dry run +erasure):\n%s", diff)
	}
	want := map[string]int64{"members": 1, "keys": 2, "tokens": 1, "entities": 3, "policies": 2, "channels": 1, "budgets": 1, "raises": 1, "requests": 1, "pseudonyms": 2, "embed_user_names": 1}
	if diff := cmp.Diff(want, done.Removed); diff != "" || done.ClearLines+done.ClearEntries != 0 || !strings.Contains(done.Remaining[0], "subject end_user") {
		t.Errorf("%+v; removed (-want +got):\n%s", done, diff)
	}
	f.Must("POST", erasures, `{"subject":"end_user:`+email+`"}`)
	if found := inState(f.Plane, email, "Marguerite"); len(found) > 0 {
		t.Errorf("the state still has %q", found)
	}

	if got := f.Must("GET", "/v1/accounts/acme/ledger?member="+*done.Pseudonym, "").Items("hash"); !slices.Equal(got, ledger) {
		t.Errorf("the lines of %s have the hashes %q, and had %q", *done.Pseudonym, got, ledger)
	}
	if r := f.Must("GET", "/v1/audit/verify", ""); r.JSON["valid"] != true {
		t.Errorf("the audit trail: %s", r.Body)
	}
	if r := f.Must("GET", "/v1/accounts/acme/audit?action=person.erase&target="+done.ID, ""); !strings.Contains(string(r.Body), `"pseudonym":"`+*done.Pseudonym+`"`) {
		t.Errorf("the erasure's audit entry: %s", r.Body)
	}
	if allow := admintest.Decoded[client.Policy](t, f.Must("GET", "/v1/accounts/acme/policies/only", "").Body).Members.Allow; len(allow) != 1 {
		t.Errorf("a policy that allowed only her now allows %q", allow)
	}
	if r := f.NewBrowser().Do(0, "POST", "/v1/sessions", admintest.CredentialsOf(email, admintest.GoodPassword, "")); r.Status < 400 {
		t.Errorf("she signs in: %s", r.Body)
	}
	if again := f.Must("POST", "/v1/accounts/acme/members", `{"email":"`+email+`"}`).JSON["id"]; again == member {
		t.Error("an invitation has brought the erased member back")
	}
}

func TestAnErasureWithoutPseudonymsSaysWhatRemains(t *testing.T) {
	t.Parallel()
	const email = "marked@acme.test"
	f := admintest.NewFront(t)
	f.Must("DELETE", "/v1/accounts/acme/members/"+useEverywhere(f, email), "")
	f.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"`+email+`","type":"user"}]}`)
	f.Must("PUT", "/v1/accounts/other", `{"name":"Other"}`)
	f.Must("POST", "/v1/accounts/other/members", `{"email":"`+email+`"}`)
	x := admintest.Decoded[client.Erasure](t, f.Must("POST", erasures, `{"subject":"member:`+email+`"}`).Body)
	if x.Pseudonym != nil || x.ClearLines != 2 || x.ClearEntries < 10 || !strings.Contains(x.Remaining[2], "the ID "+email+" of a team, customer or key") {
		t.Errorf("%+v", x)
	}
	for _, path := range []string{"alerts", "leavers", "audit?action=person.erase"} {
		if r := f.Must("GET", "/v1/accounts/acme/"+path, ""); strings.Contains(string(r.Body), email) {
			t.Errorf("%s has the name: %s", path, r.Body)
		}
	}
	deliveries, _, err := notice.List(f.Machine, "acme", "mail", "", 100)
	if err != nil || len(deliveries) == 0 {
		t.Fatalf("no deliveries: %v", err)
	}
	for _, d := range deliveries {
		if text := fmt.Sprint(d.Left, d.Alert.Budget, string(d.Alert.Details)); strings.Contains(text, email) {
			t.Errorf("a delivery has the name: %s", text)
		}
	}
	if got := f.Must("GET", "/v1/accounts/other/members", "").Items("email"); !slices.Equal(got, []string{email}) {
		t.Errorf("the other account has the members %q", got)
	}
}

func TestOnlyAnOwnerErasesAndNotWhileCallsRun(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	owner, body := f.Join("owner@acme.test"), `{"subject":"end_user:u-17"}`
	all, _ := json.Marshal(people.Permissions)
	f.Must("PUT", "/v1/accounts/acme/roles/deputy", `{"name":"Deputy","tier":"account","permissions":`+string(all)+`}`)
	deputy := f.NewBrowser()
	deputy.Must(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"name":"Bo","password":%q}`, f.Invite("bo@acme.test", "deputy", "acme"), admintest.GoodPassword))
	if r := deputy.Do(0, "POST", erasures, body); r.Status != 403 {
		t.Errorf("a role with every other permission: %d %s", r.Status, r.Body)
	}
	if r := f.Call(f.Root, "PUT", "/v1/accounts/acme/roles/eraser", `{"name":"x","tier":"account","permissions":["person:erase"]}`); r.Status != 400 {
		t.Errorf("a custom role with the permission: %d %s", r.Status, r.Body)
	}
	for _, subject := range []string{"u-17", "End:u", "end_user:", `end_user:a\nb`} {
		if r := owner.Do(0, "POST", erasures, `{"subject":"`+subject+`"}`); r.Status != 400 || r.Field() != "subject" {
			t.Errorf("%q: %d %s", subject, r.Status, r.Body)
		}
	}
	f.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"acme","subject":"end_user:u-17","capability":"usd","limit":10,"cadence":"month"}]}`)
	f.Machine.View(func(v *fsm.View) {
		f.Reserved[v.BudgetsOf("acme", schema.Spender{Entity: "acme", Subject: "end_user:u-17"})[0].Num] = 1
	})
	if r := owner.Do(0, "POST", erasures, body); r.Status != 409 {
		t.Errorf("with a reservation on a node's lease: %d %s", r.Status, r.Body)
	}
	clear(f.Reserved)
	if x := admintest.Decoded[client.Erasure](t, owner.Must(0, "POST", erasures, body).Body); x.Removed["budgets"] != 1 {
		t.Errorf("%+v", x)
	}
}
