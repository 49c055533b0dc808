package gateway

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
)

func TestABusyAccountForgetsItsOwnOldestResponses(t *testing.T) {
	r := newRig(t)
	if err := r.apply(fsm.PutAccount{ID: "quiet"}); err != nil {
		t.Fatal(err)
	}
	put := func(account string, ids ...string) {
		for _, id := range ids {
			if err := r.apply(Body(Command{PutResponses: []Response{{Account: account, ID: id}}})); err != nil {
				t.Fatal(err)
			}
		}
	}
	restart := func() {
		if err := r.m.Close(); err != nil {
			t.Fatal(err)
		}
		r.open()
		r.m.View(func(v *fsm.View) { Of(v).responses.most = 4 })
	}
	put("quiet", "q")
	put("acme", "z", "y", "x", "z")
	restart()
	put("acme", "w", "v")
	restart()
	r.m.View(func(v *fsm.View) {
		for at, want := range map[place]bool{
			{"quiet", "q"}: true, {"acme", "q"}: false, {"acme", "z"}: false, {"acme", "y"}: false, {"acme", "x"}: true, {"acme", "v"}: true,
		} {
			if known := Of(v).Response(at.account, at.id) != nil; known != want {
				t.Errorf("%v is known: %t", at, known)
			}
		}
	})
	for _, wrong := range []Response{{Account: "acme"}, {Account: "nobody", ID: "a"}, {Account: "acme", ID: strings.Repeat("a", 257)}} {
		if r.apply(Body(Command{PutResponses: []Response{wrong}})) == nil {
			t.Errorf("%+v is taken", wrong)
		}
	}
}
