package routetest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAMembersSpendIsSummedOverThePlacesThatTheReaderMayRead(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	w.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"chat","type":"project","parent":"eng"}]}`)
	at := time.Now().UnixMilli()
	for project, usd := range map[string]int64{"search": 1_100_000, "chat": 22_000, "zebra": 7_000_000} {
		w.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{{
			Account: "acme", ID: project, Hash: api.TokenDigest(project), Entities: []string{project}, Chain: []string{project, "eng", "acme"},
			Member: "cfo@acme.test", Model: "of-" + project, Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: usd}}, At: at,
			ReceivedAt: at, Node: 1,
		}}}}})
	}
	id := w.Must("POST", "/v1/accounts/acme/members", `{"email":"cfo@acme.test","roles":[{"role":"member","entity":"search"}]}`).JSON["id"].(string)
	admin := func(project string) people.Grant { return people.Grant{Role: people.ProjectAdmin, Entity: project} }
	for want, reader := range map[int64]string{
		1_100_000: w.Holding(people.ProjectAdmin, "search"),
		1_122_000: w.TokenOf("acme", w.NewMember("acme", admin("search"), admin("chat"))),
		8_122_000: w.TokenOf("acme", w.NewMember("acme", admin("search"), people.Grant{Role: people.OrgAdmin, Entity: "eng"})),
	} {
		for _, path := range []string{"/member-spend", "/members/" + id + "/activity"} {
			body := string(w.Call(reader, "GET", "/v1/accounts/acme"+path, "").Body)
			showsZebra := strings.Contains(body, "8122000") || strings.Contains(body, "of-zebra")
			if !strings.Contains(body, fmt.Sprint(":", want)) || showsZebra != (want == 8_122_000) {
				t.Errorf("%s, want %d: %s", path, want, body)
			}
		}
	}
}
