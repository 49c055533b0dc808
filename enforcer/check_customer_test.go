package enforcer

import (
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
)

// withCustomers adds the customers x and y, each with a user, and a default of 50 requests for each user.
func (n *soloNode) withCustomers() *soloNode {
	n.commit(fsm.PutEntityTypes{Items: []fsm.EntityType{{ID: fsm.TypeCustomer}}})
	for _, id := range []string{"x", "y"} {
		n.commit(fsm.PutEntities{Account: "acme", Items: []fsm.Entity{{ID: id, Type: fsm.TypeCustomer}, {ID: id + "-ada", Type: "user", Parent: id}}})
	}
	daily := fsm.Assignment{Capability: fsm.CapRequests, Limit: 50, Cadence: fsm.Cadence{Every: fsm.EveryDay, Timezone: "UTC"}}
	n.commit(fsm.PutDefault{Default: fsm.Default{Account: "acme", ID: "users", Type: "user", Budgets: []fsm.Assignment{daily}}})
	return n
}

func TestCustomersAndUnknownNamesCostACheckNoAllocation(t *testing.T) {
	n := newSoloNode(t).withCustomers()
	for _, names := range [][]string{{"x", "x-ada"}, {"x", "x-ada", "Label"}, {"x", "nobody"}, {"y-ada", "x"}} {
		c, d := callFor(names, 0, reqs(1)), new(Decision)
		n.decides(t, c, d)
		if allocs := testing.AllocsPerRun(200, func() { n.decides(t, c, d) }); allocs != 0 && !raceEnabled {
			t.Errorf("a check of %q allocates %v times", names, allocs)
		}
	}
}

// A node of the last release would give the name no budgets, and its state would differ.
func TestAnUnknownNameGetsItsLimitOnceTheClusterIsUpgraded(t *testing.T) {
	n := newSoloNodeAt(t, fsm.Version13-1).withCustomers()
	const check = `{"account":"acme","entities":["x","nobody"],"usage":{"requests":51}}`
	if a := n.post("/v1/check", check); a.json["code"] != "ungoverned" {
		t.Errorf("before the upgrade: %s", a.text)
	}
	n.commit(fsm.Upgrade{To: fsm.Version13})
	if a := n.post("/v1/check", check); a.json["code"] != "exceeds_limit" {
		t.Errorf("after the upgrade: %s", a.text)
	}
}

func TestAnEventKeepsTheCustomerOfItsExpiredReservation(t *testing.T) {
	for parent, want := range map[string][]string{"y": {"x", "acme"}, "x": {"x", "acme", "x-ada"}} {
		n := newSoloNode(t).withCustomers()
		text := n.post("/v1/check", `{"account":"acme","entities":["x-ada"],"reserve_ttl_ms":1000}`).json["reservation"].(string)
		n.await("the expiry", n.e.table.empty)
		n.commit(fsm.MoveEntity{Account: "acme", ID: "x-ada", Parent: parent})
		n.post("/v1/ingest", `{"events":[{"id":"late","account":"acme","entities":["x-ada"],"usage":{"requests":1},"reservation":"`+text+`"}]}`)
		if got := n.line("late").Event.Chain; !slices.Equal(got, want) {
			t.Errorf("with the user below %s, the event charges %q", parent, got)
		}
	}
}
