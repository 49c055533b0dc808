package gateway

import (
	"fmt"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestObjectsHaveAnOwnerAnOrderAndABoundOfTheirOwn(t *testing.T) {
	r := newRig(t)
	if err := r.apply(fsm.PutAccount{ID: "globex"}); err != nil {
		t.Fatal(err)
	}
	r.m.View(func(v *fsm.View) { Of(v).responses.most = 1 })
	file := func(id string) Response { return Response{Account: "acme", ID: id, Kind: "file", Scope: "all"} }
	put := Command{PutResponses: []Response{
		file("d"), file("c"), file("b"), file("a"), {Account: "acme", ID: "c", Kind: "file", Deleted: true},
		{Account: "acme", ID: "r1"}, {Account: "acme", ID: "r2"}, {Account: "acme", ID: "r3"},
		{Account: "globex", ID: "own", Kind: "item", Scope: "account"}, {Account: "globex", ID: "claimed", Kind: "item", Scope: "all", ByAccount: true},
		{Account: "globex", ID: "a", Kind: "file", Scope: "account"}, {Account: "globex", ID: "b", Kind: "file", Deleted: true},
	}}
	if err := r.apply(Body(put)); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second time from the store
		r.m.View(func(v *fsm.View) {
			page := func(after string, oldestFirst bool) (ids string) {
				some, more := Of(v).Page("acme", "file", after, oldestFirst, 2, func(*Response) bool { return true })
				for _, x := range some {
					ids += x.ID
				}
				return fmt.Sprint(ids, " ", more)
			}
			if got, want := page("", false)+", "+page("b", false)+", "+page("d", true), "ab true, d false, ba false"; got != want {
				t.Errorf("the pages are %q, want %q", got, want)
			}
			for at, want := range map[place]string{
				{"acme", "a"}: "1 false", {"globex", "b"}: "0 true", {"globex", "a"}: "1 true", {"globex", "c"}: "0 false",
				{"acme", "own"}: "0 false", {"acme", "claimed"}: "0 false", {"acme", "r1"}: "0 false",
			} {
				if own, foreign := Of(v).Objects(at.account, at.id); fmt.Sprint(len(own), foreign) != want {
					t.Errorf("%v: %d own, foreign %t; want %s", at, len(own), foreign, want)
				}
			}
		})
		if err := r.m.Close(); err != nil {
			t.Fatal(err)
		}
		r.open()
	}
	if r.apply(Body(Command{PutResponses: []Response{{Account: "acme", ID: "a", Kind: "assistant"}}})) == nil {
		t.Error("an unknown kind is taken")
	}
}

func TestASecretIsReportedOnceAlsoAfterARestart(t *testing.T) {
	r := newRig(t)
	for i, c := range []struct {
		digest byte
		first  bool
	}{{1, true}, {1, false}, {2, true}, {1, false}} {
		if err := r.apply(Body(Command{Expose: &Exposure{Account: "acme", Key: "acme", Digest: [32]byte{c.digest}}})); (err == nil) != c.first {
			t.Errorf("report %d: %v", i, err)
		}
		if err := r.m.Close(); err != nil {
			t.Fatal(err)
		}
		r.open()
	}
	if alerts, _, err := r.m.ListAlerts("acme", fsm.AlertFilter{Event: schema.EventKeyExposed}, 0, 10); err != nil || len(alerts) != 2 {
		t.Errorf("%d alerts, %v; want one for each secret", len(alerts), err)
	}
}
