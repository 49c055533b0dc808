package enforcer

import (
	"fmt"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAnAddressCountsWhateverItsCase(t *testing.T) {
	for _, stored := range []string{"ann@x.test", "Ann@x.test"} { // the latter is from an earlier release
		n := newSoloNode(t)
		a := lifetimeTokens(30)[0]
		a.ID, a.Entity, a.Subject = "asg_ann", "acme", "end_user:"+stored
		n.commit(fsm.PutAssignments{Account: "acme", Items: []fsm.AssignmentPut{{Assignment: a}}})
		n.stop()
		n.start()
		callOf := func(user string) string { return fmt.Sprintf(`"subjects":{"end_user":%q},"usage":{"tokens":10}`, user) }

		call := &Call{Account: []byte("acme"), Entities: [][]byte{[]byte("alice")}, Usage: []Usage{{Capability: []byte(schema.CapTokens), Amount: 1}}}
		d := new(Decision)
		allocs := testing.AllocsPerRun(100, func() {
			call.Subjects = append(call.Subjects[:0], "end_user:ANN@x.test\n"...)
			n.decides(t, call, d)
		})
		if allocs != 0 && !raceEnabled {
			t.Errorf("stored as %s: %v allocations", stored, allocs)
		}

		spellings := []string{"ann@x.test", "Ann@x.test", "ANN@X.TEST"}
		for _, user := range spellings {
			if l := n.record(user[:3], callOf(user)); string(l.Event.Subjects.Get(schema.SubjectEndUser)) != stored {
				t.Errorf("stored as %s: the line of %s has %s", stored, user, l.Event.Subjects)
			}
			if again := n.post("/v1/ingest", events(event(user[:3], ","+callOf(user)))); again.json["duplicates"] != 1.0 {
				t.Errorf("stored as %s: the repeat of %s: %s", stored, user, again.text)
			}
		}
		for _, user := range spellings {
			if a := n.checkOf(callOf(user)); a.code() != "budget_exhausted" {
				t.Errorf("stored as %s: %s: %s", stored, user, a.text)
			}
		}
		if l := n.record("id", callOf("uAb")); string(l.Event.Subjects) != "end_user:uAb\n" {
			t.Errorf("an id that is no address has become %s", l.Event.Subjects)
		}
	}
}
