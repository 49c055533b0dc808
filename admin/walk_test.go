package admin

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
)

// Every operation of the OpenAPI document is called for what belongs to a project, by those who have nothing
// to do with it. Nothing of it is told, and nothing changes. A new operation is covered as it is.
func TestNobodyReachesWhatIsNotHis(t *testing.T) {
	if testing.Short() {
		t.Skip("takes half a minute with the race detector")
	}
	w := newWalk(t)
	operations := w.operations(t)
	w.must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"sales","type":"org"}]}`)
	admin := w.newMember("acme", people.Grant{Role: people.ProjectAdmin, Entity: "search"})
	former := w.newMember("acme", people.Grant{Role: people.Owner, Entity: "acme"})
	withoutRole := w.tokenOf("acme", former)
	w.newMember("acme", people.Grant{Role: people.Owner, Entity: "acme"}) // because the last owner keeps that role
	w.must("PUT", "/v1/accounts/acme/members/"+former+"/roles", `{"roles":[]}`)
	everything, _ := json.Marshal(people.Permissions)
	callers := map[string]string{
		"another account's owner":       w.tokenOf("globex", w.newMember("globex", people.Grant{Role: people.Owner, Entity: "globex"})),
		"another account's token":       w.token(fsm.RoleAdmin, "globex"),
		"another project's admin":       w.tokenOf("acme", admin),
		"another org's admin":           w.holding(people.OrgAdmin, "sales"),
		"an ordinary member":            w.holding(people.Ordinary, "search"),
		"a view that may do everything": w.must("POST", "/v1/accounts/acme/embeds", `{"entity":"search","permissions":`+string(everything)+`}`).json["token"].(string),
		"a member without a role":       withoutRole,
		"somebody who makes budgets":    w.tokenOf("acme", admin, "assignment:write", "assignment:read"),
		"an embedded view":              w.must("POST", "/v1/accounts/acme/embeds", `{"entity":"search","permissions":["ledger:read","assignment:read","entity:read"]}`).json["token"].(string),
		"nobody":                        "",
		"a stranger":                    "bt_stranger",
	}
	wellFormed := 0
	for _, op := range operations {
		for _, who := range slices.Sorted(maps.Keys(callers)) {
			for _, query := range op.queries {
				before := w.changes()
				r := w.call(callers[who], op.method, op.path+"?"+query, op.body)
				what := fmt.Sprintf("%s?%s as %s: %d %.300s", op.name, query, who, r.status, r.body)
				if strings.Contains(string(r.body), "quagga") || r.status < 300 && strings.Contains(string(r.body), "zebra") {
					t.Errorf("tells what it must not: %s", what)
				}
				if after := w.changes(); !slices.Equal(before, after) {
					t.Errorf("changes something: %s\n%s\n%s", what, op.body, after[0])
				}
				if r.status >= 500 && r.status != http.StatusServiceUnavailable {
					t.Errorf("fails: %s", what)
				}
			}
		}
	}
	for _, op := range operations { // the same requests say something to somebody who may make them
		if r := w.call(w.root, op.method, op.path+"?"+op.queries[0], op.body); r.status != http.StatusBadRequest {
			wellFormed++
		} else {
			t.Logf("not well formed: %s %s: %s", op.name, op.body, r.body)
		}
	}
	if wellFormed*10 < len(operations)*8 {
		t.Errorf("only %d of %d requests are well formed, so the rest proves little", wellFormed, len(operations))
	}
}

// changes returns the latest entry of the audit trail about something that was done, which every change is,
// and what the cluster was asked to do besides.
func (w *walk) changes() []string {
	w.t.Helper()
	items, _, err := w.machine.ListAudit(fsm.AuditFilter{Outcome: fsm.OutcomeOK}, 0, 1)
	if err != nil || len(items) != 1 {
		w.t.Fatal(err)
	}
	w.cluster.mu.Lock()
	defer w.cluster.mu.Unlock()
	return []string{fmt.Sprint(items[0].Seq, " ", items[0].Action, " ", items[0].Target), fmt.Sprint(w.cluster.removed, w.cluster.leader)}
}
