package enforcer

import (
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// withCustomers adds the customers x and y, each with a user, and a default of 50 requests for each user.
func (n *soloNode) withCustomers() *soloNode {
	n.commit(fsm.PutEntityTypes{Items: []schema.EntityType{{ID: fsm.TypeCustomer}}})
	for _, id := range []string{"x", "y"} {
		n.commit(fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: id, Type: fsm.TypeCustomer}, {ID: id + "-ada", Type: "user", Parent: id}}})
	}
	daily := schema.Assignment{Capability: schema.CapRequests, Limit: 50, Cadence: schema.Cadence{Every: schema.EveryDay, Timezone: "UTC"}}
	n.commit(fsm.PutDefault{Default: schema.Default{Account: "acme", ID: "users", Type: "user", Budgets: []schema.Assignment{daily}}})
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

func TestATagWithinACustomerCostsACheckNoAllocation(t *testing.T) {
	n := newSoloNode(t).withCustomers()
	ample := schema.Assignment{Capability: schema.CapRequests, Limit: 1e9, Cadence: schema.Cadence{Every: schema.EveryDay, Timezone: "UTC"}}
	n.commit(fsm.PutDefault{Default: schema.Default{Account: "acme", ID: "tags", Subject: "job", Budgets: []schema.Assignment{ample}}})
	ample.ID, ample.Entity, ample.Subject = "asg_shared", "acme", "job:shared"
	n.commit(fsm.PutAssignments{Account: "acme", Items: []fsm.AssignmentPut{{Assignment: ample}}})
	for _, subjects := range []string{"job:1\n", "job:shared\n"} {
		c, d := callFor([]string{"x"}, 0, reqs(1)), new(Decision)
		c.Subjects = schema.Subjects(subjects)
		n.decides(t, c, d)
		if allocs := testing.AllocsPerRun(200, func() { n.decides(t, c, d) }); allocs != 0 && !raceEnabled {
			t.Errorf("a check of %q allocates %v times", subjects, allocs)
		}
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
