package admin

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// Every operation of the OpenAPI document is called for what belongs to a project, by those who have nothing
// to do with it. Nothing of it is told, and nothing changes. A new operation is covered as it is.
func TestNobodyReachesWhatIsNotHis(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("takes half a minute with the race detector")
	}
	w := admintest.NewWalk(t)
	operations := w.Operations(t)
	w.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"sales","type":"org"}]}`)
	admin := w.NewMember("acme", people.Grant{Role: people.ProjectAdmin, Entity: "search"})
	former := w.NewMember("acme", people.Grant{Role: people.Owner, Entity: "acme"})
	withoutRole := w.TokenOf("acme", former)
	w.NewMember("acme", people.Grant{Role: people.Owner, Entity: "acme"}) // because the last owner keeps that role
	w.Must("PUT", "/v1/accounts/acme/members/"+former+"/roles", `{"roles":[]}`)
	everything, _ := json.Marshal(people.Permissions)
	w.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"customer"}]}`)
	w.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"initech","type":"customer"}]}`)
	backend := w.Token(schema.RoleBackend, "acme")
	ofBackend, _ := json.Marshal(people.OfTokenRole(schema.RoleBackend))
	callers := map[string]string{
		"a backend token":               backend,
		"a backend's view":              w.Call(backend, "POST", "/v1/accounts/acme/embeds", `{"entity":"initech","permissions":`+string(ofBackend)+`}`).JSON["token"].(string),
		"a narrowed token":              w.Must("POST", "/v1/tokens", `{"name":"x","role":"root","permissions":["provider:read"]}`).JSON["token"].(string),
		"another account's owner":       w.TokenOf("globex", w.NewMember("globex", people.Grant{Role: people.Owner, Entity: "globex"})),
		"another account's token":       w.Token(schema.RoleAdmin, "globex"),
		"another project's admin":       w.TokenOf("acme", admin),
		"another org's admin":           w.Holding(people.OrgAdmin, "sales"),
		"an ordinary member":            w.Holding(people.Ordinary, "search"),
		"a view that may do everything": w.Must("POST", "/v1/accounts/acme/embeds", `{"entity":"search","permissions":`+string(everything)+`}`).JSON["token"].(string),
		"a member without a role":       withoutRole,
		"somebody who makes budgets":    w.TokenOf("acme", admin, "assignment:write", "assignment:read"),
		"an embedded view":              w.Must("POST", "/v1/accounts/acme/embeds", `{"entity":"search","permissions":["ledger:read","assignment:read","entity:read"]}`).JSON["token"].(string),
		"nobody":                        "",
		"a stranger":                    "bt_stranger",
	}
	wellFormed := 0
	for i, op := range operations {
		for j, who := range slices.Sorted(maps.Keys(callers)) {
			if !suite.Full() && (i+j)%3 > 0 && callers[who] != backend { // every route still meets a third of the callers
				continue
			}
			for _, query := range op.Queries {
				before := changes(w)
				r := w.Call(callers[who], op.Method, op.Path+"?"+query, op.Body)
				what := fmt.Sprintf("%s?%s as %s: %d %.300s", op.Name, query, who, r.Status, r.Body)
				if strings.Contains(string(r.Body), "quagga") || r.Status < 300 && strings.Contains(string(r.Body), "zebra") {
					t.Errorf("tells what it must not: %s", what)
				}
				if after := changes(w); !slices.Equal(before, after) {
					t.Errorf("changes something: %s\n%s\n%s", what, op.Body, after[0])
				}
				if r.Status >= 500 && r.Status != http.StatusServiceUnavailable {
					t.Errorf("fails: %s", what)
				}
			}
		}
	}
	for who, token := range callers { // a token that has stopped working is refused everything, which proves nothing
		stranger := who == "nobody" || who == "a stranger"
		if r := w.Call(token, "GET", "/v1/accounts", ""); (r.Status == http.StatusUnauthorized) != stranger {
			t.Errorf("%s gets %d for the list of accounts: %s", who, r.Status, r.Body)
		}
	}
	for _, op := range operations { // the same requests say something to somebody who may make them
		if r := w.Call(w.Root, op.Method, op.Path+"?"+op.Queries[0], op.Body); r.Status != http.StatusBadRequest {
			wellFormed++
		} else {
			t.Logf("not well formed: %s %s: %s", op.Name, op.Body, r.Body)
		}
	}
	if wellFormed*10 < len(operations)*8 {
		t.Errorf("only %d of %d requests are well formed, so the rest proves little", wellFormed, len(operations))
	}
}

// changes returns the latest entry of the audit trail about something that was done, which every change is,
// and what the cluster was asked to do besides.
func changes(w *admintest.Walk) []string {
	w.T.Helper()
	items, _, err := w.Machine.ListAudit(fsm.AuditFilter{Outcome: schema.OutcomeOK}, 0, 1)
	if err != nil || len(items) != 1 {
		w.T.Fatal(err)
	}
	w.Cluster.Mu.Lock()
	defer w.Cluster.Mu.Unlock()
	return []string{fmt.Sprint(items[0].Seq, " ", items[0].Action, " ", items[0].Target), fmt.Sprint(w.Cluster.Removed, w.Cluster.Leader)}
}
