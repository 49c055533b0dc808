package enforcer

import (
	"fmt"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestARestrictedModelFollowsAMembersTeamAndNotTheirRoles(t *testing.T) {
	n := newEvesNode(t)
	n.commit(fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: "ml", Type: "team"}, {ID: "vision", Type: "team", Parent: "ml"}}})
	n.assign("acme", schema.CapRequests, 100, schema.EveryDay, schema.Hard)
	for i, k := range []access.Key{{Entity: "ml", Member: "mem_eve"}, {Entity: "vision"}, {Entity: "team"}} {
		_, digest := testSecret(byte(4 + i))
		k.ID, k.Account, k.Secrets = fmt.Sprint("key_", 4+i), "acme", []access.Secret{{Digest: digest}}
		n.commit(access.Body(access.MakeKey{Key: k}))
	}
	n.policies(map[string][]string{"p": {"acme"}}, access.Policy{ID: "p", Models: access.Lists{Block: []string{"*opus*"}}, ModelsExcept: []string{"ml"}})
	want := func(when, eve string) {
		t.Helper()
		// Keys 1 to 4 are Eve's. 5 is shared in a team of ml. 6 is shared outside, and naming ml or Eve gains it nothing.
		for key, want := range map[byte]string{1: eve, 3: eve, 4: eve, 6: "model_blocked"} {
			a := n.post("/v1/check", fmt.Sprintf(`{"key":%q,"entities":["ml"],"member":"eve@acme.test","model":"claude-opus-5"}`, secretOf(key)))
			if a.code() != want {
				t.Errorf("%s, key_%d: %s, want %s", when, key, a.text, want)
			}
		}
	}
	grants := []people.Grant{{Role: people.Ordinary, Entity: "team"}, {Role: people.Ordinary, Entity: "ml"}}
	n.commit(people.Body(people.SetRoles{By: people.Cluster, Account: "acme", Member: "mem_eve", Grants: grants}))
	want("with a second role in ml", "model_blocked")
	n.commit(people.Body(people.MoveMember{By: people.Cluster, Account: "acme", Member: "mem_eve", From: "team", To: "vision"}))
	want("after her move", "ok")
	for _, key := range []byte{3, 5} {
		call, d := &Call{Key: []byte(secretOf(key)), Model: []byte("claude-opus-5"), Usage: oneRequest}, new(Decision)
		if allocs := testing.AllocsPerRun(1_000, func() { n.decides(t, call, d) }); !d.Allowed || allocs != 0 && !raceEnabled {
			t.Errorf("key_%d: %s with %v allocations", key, d.Code, allocs)
		}
	}
	n.commit(fsm.MoveEntity{Account: "acme", ID: "vision"})
	want("after her team has left ml", "model_blocked")
}

func TestOnlyATeamsRestrictionsFollowAKeyElsewhereAndAllocateNothing(t *testing.T) {
	n := newEvesNode(t)
	n.commit(fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: "hack", Type: "team"}}})
	_, old := testSecret(4)
	_, present := testSecret(5)
	key := access.Key{ID: "key_4", Account: "acme", Entity: "hack", Member: "mem_eve", Secrets: []access.Secret{{Digest: old}}}
	n.commit(access.Body(access.MakeKey{Key: key}))
	n.commit(access.Body(access.RotateKey{Account: "acme", ID: key.ID, Digest: present, OverlapMS: 3_600_000}))
	grants := []people.Grant{{Role: people.Ordinary, Entity: "team"}, {Role: people.Ordinary, Entity: "hack"}}
	n.commit(people.Body(people.SetRoles{By: people.Cluster, Account: "acme", Member: "mem_eve", Grants: grants}))
	office := access.Policy{ID: "p", Models: access.Lists{Block: []string{"*opus*"}}, IPs: access.Lists{Allow: []string{"10.0.0.0/8"}}}
	n.policies(map[string][]string{"p": {"team"}}, office)

	if a := n.post("/v1/check", fmt.Sprintf(`{"key":%q,"model":"claude-opus-5"}`, secretOf(4))); a.code() != "model_blocked" {
		t.Errorf("the model that her team blocks: %s", a.text)
	}
	call, d := &Call{Key: []byte(secretOf(4)), Model: []byte("gpt-4o"), Usage: oneRequest}, new(Decision)
	allocs := testing.AllocsPerRun(10_000, func() { n.decides(t, call, d) })
	if allocates := allocs != 0 && !raceEnabled; allocates || !d.Allowed {
		t.Errorf("another model: %s with %v allocations", d.Code, allocs)
	}
}
