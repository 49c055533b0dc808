package routetest

import (
	"encoding/csv"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestEveryAuditActionNamesEveryKindOfActor(t *testing.T) {
	t.Parallel()
	actions := slices.Compact(slices.Sorted(slices.Values(append(actionsOfRoutes(t), actionsInSource(t)...))))
	unfinished := regexp.MustCompile(`[{}\[\]|~]|  | [.,:]|%!|former|\bentity|\bsubject`)
	for _, pseudonyms := range []bool{false, true} {
		t.Run(fmt.Sprint("pseudonyms ", pseudonyms), func(t *testing.T) {
			t.Parallel()
			p := newPlane(t)
			if pseudonyms {
				p.Must("PUT", "/v1/accounts/acme", `{"pseudonymize":["member","end_user"]}`)
			}
			p.Ada(people.Owner, "acme")
			key := p.Must("POST", "/v1/accounts/acme/keys", `{"name":"ci","entity":"acme"}`).JSON["id"].(string)
			for _, c := range []struct {
				actor schema.Actor
				want  string // a pattern for the start of the sentence
			}{
				{schema.Actor{Type: fsm.ActorMember, ID: "mem_test", Name: "Ada"}, "Ada"},
				{schema.Actor{Type: fsm.ActorMember, ID: "per_ada", Name: "Ada"}, "Ada"},
				{schema.Actor{Type: fsm.ActorMember, ID: "per_01ARZ3NDEKTSV4RRFFQ69G5FAV"}, "The member per_01ARZ3NDEKTSV4RRFFQ69G5FAV"},
				{schema.Actor{Type: fsm.ActorToken, ID: "tok_gone", Name: "deploy"}, "The access token deploy"},
				{schema.Actor{Type: fsm.ActorKey, ID: key, Name: "ci"}, "The key ci"},
				{schema.Actor{Type: fsm.ActorEmbed, ID: "mem_test", Name: "emb_1"}, "A user of an embedded view"},
				{schema.Actor{Type: fsm.ActorNode, ID: "n1"}, "(Bursar|Somebody tried|Ada signed)"},
				{schema.Actor{Type: fsm.ActorProvider, ID: "scim", Name: "SCIM"}, `(The directory \(SCIM\)|Ada signed)`},
				{schema.Actor{Type: fsm.ActorProvider, ID: "okta", Name: "Ada via okta"}, "(The identity provider okta|Ada signed)"},
			} {
				for _, action := range actions {
					for _, reason := range []string{"", "forbidden: no"} {
						if _, err := p.Cluster.Apply(c.actor, fsm.Note{Account: "acme", Action: action, Target: "mem_test", Reason: reason}); err != nil {
							t.Fatal(c.actor, err)
						}
					}
				}
				page := p.Must("GET", fmt.Sprint("/v1/accounts/acme/audit?limit=", 2*len(actions)), "")
				whole := regexp.MustCompile("^" + c.want + ` [a-z].*\.$`)
				for _, e := range admintest.Decoded[client.List[client.AuditEntry]](t, page.Body).Items {
					if !whole.MatchString(e.Sentence) || unfinished.MatchString(e.Sentence) {
						t.Errorf("%s by %s %s: %s", e.Action, c.actor.Type, c.actor.ID, e.Sentence)
					}
				}
			}
			p.Cluster.Apply(schema.Actor{
				Type: fsm.ActorProvider, ID: "okta", Name: "Ada via okta",
			}, fsm.Note{Account: "acme", Action: "session.create", Target: "mem_test"})
			if got, want := p.latestEntry(t).Sentence, "Ada signed in through okta."; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

func TestOnlyTheOperatorsLearnWhichOperatorHasActed(t *testing.T) {
	for _, pseudonyms := range []string{`[]`, `["member"]`} {
		f := admintest.NewFront(t)
		zoe := f.NewBrowser()
		zoe.Must(0, "POST", "/v1/setup", admintest.SetupOf(setupLink(f, "n1"), "zoe@initech.test"))
		zoe.Must(0, "POST", "/v1/me/name", `{"name":"Zoe"}`)
		for _, account := range []string{"initech", "acme"} {
			f.Must("PUT", "/v1/accounts/"+account, `{"pseudonymize":`+pseudonyms+`}`)
		}
		latest := func(token, query string) (sentence, whole string) {
			body := f.Call(token, "GET", "/v1/audit?limit=1&"+query, "").Body
			return admintest.Decoded[client.List[client.AuditEntry]](t, body).Items[0].Sentence, string(body)
		}
		zoe.Must(0, "PUT", "/v1/providers/shared", `{"kind":"demo"}`)
		if got, _ := latest(f.Token(schema.RoleAuditor, "initech"), "action=provider.put"); got != "Zoe created the provider shared." {
			t.Errorf("with pseudonyms %s, the operators read: %s", pseudonyms, got)
		}
		tenant := f.Token(schema.RoleAuditor, "acme")
		zoe.Must(0, "POST", "/v1/keys/import", `{"account":"acme","entity":"acme","name":"old","sha256":"`+strings.Repeat("ab", 32)+`"}`)
		if _, whole := latest(tenant, "action=key."); strings.Contains(strings.ToLower(whole), `"zoe`) {
			t.Errorf("with pseudonyms %s, the tenant reads: %s", pseudonyms, whole)
		}
		f.Must("POST", "/v1/accounts/acme/freeze", "")
		zoe.Must(0, "DELETE", "/v1/accounts/acme", "")
		got, whole := latest(tenant, "action=account.delete")
		if !strings.HasPrefix(got, "An operator deleted") || strings.Contains(strings.ToLower(whole), `"zoe`) {
			t.Errorf("with pseudonyms %s, the tenant reads: %s", pseudonyms, whole)
		}
		if got, _ := latest(f.Root, "action=account.delete"); !strings.HasPrefix(got, "Zoe deleted") {
			t.Errorf("with pseudonyms %s, root reads: %s", pseudonyms, got)
		}
	}
}

func TestTheAuditTableHasBothValuesAndNoFormulaOrErasedName(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	const base = "/v1/accounts/acme"
	p.Must("PUT", base, `{"timezone":"Asia/Tokyo","pseudonymize":["member"]}`)
	member := p.Must("POST", base+"/members", `{"email":"eve@acme.test","name":"=Eve()","roles":[{"role":"auditor","entity":"acme"}]}`).JSON["id"].(string)
	const budget = `{"assignments":[{"entity":"acme","subject":"member:eve@acme.test","capability":"usd","cadence":"day",`
	p.Must("PUT", base+"/assignments", budget+`"limit":100000000000}]}`)
	p.Must("PUT", base+"/assignments", budget+`"limit":400000000000,"enforcement":"soft"}]}`)
	p.Must("PUT", base+"/policies/p", `{}`)
	p.Must("PUT", base+"/policies/p", `{"members":{"deny":["eve@acme.test"]}}`)
	p.Must("PUT", base+"/policies/p", `{}`)
	p.Cluster.Apply(schema.Actor{Type: fsm.ActorMember, ID: member}, fsm.Note{Account: "acme", Action: "ledger.export"})
	table := func() string {
		return string(p.CallWith(p.Root, "GET", base+"/audit", "", map[string]string{"Accept": api.TypeCSV}).Body)
	}
	text := table()
	for _, want := range []string{
		"Time (Asia/Tokyo),What happened\n", "exported the audit trail.", ",'=Eve() exported the ledger.",
		"limit from $100.00 to $400.00; from refusing calls to only warning.", "blocked members from none to eve@acme.test.",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in\n%s", want, text)
		}
	}
	if _, err := csv.NewReader(strings.NewReader(text)).ReadAll(); err != nil {
		t.Error(err)
	}
	p.Must("DELETE", base+"/members/"+member, "")
	p.Must("POST", base+"/erasures", `{"subject":"member:eve@acme.test"}`)
	if text := table(); strings.Contains(text, "eve@") || strings.Contains(text, "Eve") || !strings.Contains(text, "Erased member exported") {
		t.Errorf("after the erasure:\n%s", text)
	}
}
