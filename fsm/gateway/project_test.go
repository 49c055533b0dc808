package gateway

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAPolicyConfinesObjectsToTheirProject(t *testing.T) {
	r := newRig(t)
	must := func(b fsm.Body) {
		t.Helper()
		if err := r.apply(b); err != nil {
			t.Fatal(err)
		}
	}
	must(fsm.PutEntityTypes{Items: []schema.EntityType{{ID: typeProject}, {ID: typeTeam}, {ID: "user"}}})
	must(fsm.PutEntities{Account: "acme", Items: []schema.Entity{ // users stand for keys, which are entities, too
		{ID: "chat", Type: typeProject}, {ID: "search", Type: typeProject}, {ID: "web", Type: typeTeam, Parent: "chat"}, {ID: "ops", Type: typeTeam},
		{ID: "c1", Type: "user", Parent: "chat"}, {ID: "c2", Type: "user", Parent: "web"}, {ID: "s", Type: "user", Parent: "search"},
		{ID: "o", Type: "user", Parent: "ops"}, {ID: "root", Type: "user"},
	}})
	file := func(id, key string) Response { return Response{Account: "acme", ID: id, Kind: "file", Key: key} }
	put := Command{PutResponses: []Response{file("C", "c2"), file("S", "s"), file("O", "o"), file("R", "root"), file("L", ""), file("G", "gone")}}
	must(Body(put))
	must(Body(Command{PutResponses: []Response{file("C", "s"), file("L", "s")}})) // a change takes no object over
	if err := r.m.Close(); err != nil {
		t.Fatal(err)
	}
	r.open()
	const all = "CSORLG"
	private := map[string]string{"c1": "CL", "c2": "CL", "s": "SL", "o": "OL", "root": "RL", "unknown": "L"}
	for _, c := range []struct {
		shared, confined string            // where each policy is bound
		observed         string            // the policy that only observes
		want             map[string]string // by key
	}{
		{want: private},
		{shared: "acme", observed: "share", want: private},
		{shared: "acme", confined: "acme", want: private},
		{shared: "acme", confined: "acme", observed: "confine", want: map[string]string{"c1": all, "s": all, "unknown": "L"}},
		{shared: "search", want: map[string]string{"c1": "CL", "s": all}},
		{shared: "acme", confined: "chat", want: map[string]string{"c1": "CL", "s": "SORLG"}},
		{shared: "acme", confined: "web", want: map[string]string{"c1": all, "c2": "CL", "s": all}},
	} {
		for id, at := range map[string]string{"share": c.shared, "confine": c.confined} {
			p := access.Policy{Account: "acme", ID: id, ShareObjects: id == "share", ConfineObjects: id == "confine", Observe: id == c.observed}
			must(access.Body(access.PutPolicy{Policy: p}))
			must(access.Body(access.BindPolicy{Account: "acme", ID: id, Entities: strings.Fields(at)}))
		}
		r.m.View(func(v *fsm.View) {
			for key, want := range c.want {
				got := ""
				for after, more := "", true; more; after = got[len(got)-1:] {
					var page []*Response
					page, more = Of(v).Page("acme", "file", after, true, 1, VisibleTo(v, "acme", key))
					got += page[0].ID
				}
				if got != want {
					t.Errorf("shared at %q, confined at %q, observing %q: %s lists %s, want %s", c.shared, c.confined, c.observed, key, got, want)
				}
			}
		})
	}
}
