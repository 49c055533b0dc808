package routetest

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/people"
)

func TestEverybodyGetsTheNamesOfTheirPart(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	w.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"eng","type":"org","name":"Engineering"}]}`)
	w.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"eng","capability":"usd","limit":9,"cadence":"day"}]}`)
	w.Must("POST", "/v1/accounts/acme/members", `{"email":"ada@acme.test","name":"Ada","roles":[{"role":"member","entity":"search"}]}`)
	member := w.Holding(people.Ordinary, "search")
	own := w.Call(member, "POST", "/v1/accounts/acme/keys", `{"name":"laptop","entity":"search"}`).JSON["id"].(string)
	budget := w.Assignment("eng", "usd").ID
	body, _ := json.Marshal(client.NamesQuery{IDs: []string{
		"eng", "eng", "alice", "zebra", "nobody", own, budget, "ada@acme.test", "tok_zebra", w.Victims["assignments"], w.Victims["keys"], w.Victims["members"],
	}})
	for who, c := range map[string]struct{ token, want string }{
		"a member":        {member, "budget Engineering, entity Engineering, key laptop"},
		"a project admin": {w.Holding(people.ProjectAdmin, "search"), "member Ada, entity alice, budget Engineering, entity Engineering, key laptop"},
		"the root token":  {w.Root, "member Ada, entity alice, budget quagga, budget Engineering, entity Engineering, key quagga, key laptop, member quagga, token quagga, entity quagga"},
	} {
		var list client.List[client.Name]
		admintest.Decode(t, w.Call(c.token, "POST", "/v1/accounts/acme/names", string(body)), &list)
		got, want := map[string]int{}, map[string]int{}
		for _, n := range list.Items {
			got[n.Kind+" "+n.Name]++
			if n.ID == budget && (n.Entity != "eng" || n.Capability != "usd" || n.Every != "day") {
				t.Errorf("%s: the budget is %+v", who, n)
			}
		}
		for name := range strings.SplitSeq(c.want, ", ") {
			want[name]++
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got)\n%s", who, diff)
		}
	}
}

func TestKeysOfOneNameAreToldApartInNamesRankingsAndTheAuditTrail(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	const base = "/v1/accounts/acme"
	w.Must("PUT", base+"/entities", `{"entities":[{"id":"web","type":"org","name":"Web"},{"id":"app","type":"org","name":"App"}]}`)
	create := func(entity string) client.Key {
		k := admintest.Decoded[client.Key](t, w.Must("POST", base+"/keys", `{"name":"prod","entity":"`+entity+`"}`).Body)
		w.Event("of "+k.ID, "gpt-4o", k.ID, entity, "acme")
		return k
	}
	first := create("web")
	expect := func(when, want string) {
		t.Helper()
		names := admintest.Decoded[client.List[client.Name]](t, w.Must("POST", base+"/names", `{"ids":["`+first.ID+`"]}`).Body)
		if got := names.Items[0].Name; got != want {
			t.Errorf("%s, the key is called %q, want %q", when, got, want)
		}
		for path, text := range map[string]string{
			"/usage/top?capability=tokens&group_by=entity&entity_type=key": `"name":"` + want + `"`,
			"/audit?action=key.create":                                     "created the key " + want + ".",
		} {
			if body := string(w.Must("GET", base+path, "").Body); !strings.Contains(body, text) {
				t.Errorf("%s, %s lacks %s: %s", when, path, text, body)
			}
		}
	}
	expect("alone", "prod")
	second := create("app")
	expect("with a namesake elsewhere", "prod · Web")
	w.Must("POST", base+"/keys/"+second.ID+"/move", `{"entity":"web"}`)
	expect("with a namesake beside it", "prod · Web · "+first.Hint)
	w.Must("PUT", base+"/keys/"+second.ID, `{"name":"staging"}`)
	expect("once that is renamed", "prod")
}
