package enforcer

import (
	"fmt"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestCallsWithoutAnAllocationShareOnlyTheRest(t *testing.T) {
	n := newSoloNode(t)
	put := func(entity string, limit int64, mode schema.Mode) {
		a := lifetimeTokens(limit)[0]
		a.ID, a.Entity, a.Mode, a.Guarantee = "asg_"+entity, entity, mode, entity == "acme"
		n.commit(fsm.PutAssignments{Account: "acme", Items: []fsm.AssignmentPut{{Assignment: a}}})
	}
	check := func(entities string, tokens int, want string) {
		t.Helper()
		a := n.post("/v1/check", fmt.Sprintf(`{"account":"acme","entities":[%s],"usage":{"tokens":%d}}`, entities, tokens))
		by, _ := a.json["denied_by"].(map[string]any)
		if got := fmt.Sprint(a.code(), " ", by["unallocated"] == true); got != want {
			t.Errorf("%d tokens for %s: %s, want %s", tokens, entities, a.text, want)
		}
	}
	put("acme", 100, schema.Cap)
	put("team", 60, schema.Allocated)
	check(`"stranger"`, 41, "exceeds_limit true")
	check(`"stranger","alice"`, 41, "ok false")
	n.post("/v1/ingest", `{"events":[{"id":"e","account":"acme","entities":["stranger"],"usage":{"tokens":40}}]}`)
	n.line("e")
	check(`"stranger"`, 1, "budget_exhausted true")
	check(`"alice"`, 60, "ok false")

	call, d := &Call{
		Account: []byte("acme"), Entities: [][]byte{[]byte("alice")}, Usage: []Usage{{Capability: []byte(schema.CapTokens), Amount: 1}},
	}, new(Decision)
	if allocs := testing.AllocsPerRun(1_000, func() { n.decides(t, call, d) }); allocs != 0 && !raceEnabled {
		t.Errorf("%v allocations", allocs)
	}

	put("team", 60, schema.Cap)
	put("alice", 60, schema.Allocated) // from the team, which has no part of the pool
	check(`"stranger"`, 60, "ok false")
	put("team", 60, schema.Allocated)
	check(`"stranger"`, 1, "budget_exhausted true")
}
