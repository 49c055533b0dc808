package enforcer

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func refuseUnknown(on bool) fsm.Body {
	return fsm.PutAccount{ID: simAccount, RefuseUnknownEntities: &on}
}

func TestACheckThatNamesNoEntityIsWarnedOfOrRefused(t *testing.T) {
	onSim(t, 1000, func(t *testing.T, s *sim, _ uint64) {
		all := []string{"nobody", "alice", "label", "team", simAccount}
		for _, refuses := range []bool{false, true, false} {
			s.commit(refuseUnknown(refuses))
			s.settle()
			for subset := 1; subset < 1<<len(all); subset++ {
				var names []string
				for i, name := range all {
					if subset&(1<<i) != 0 {
						names = append(names, name)
					}
				}
				isUnknown := !slices.ContainsFunc(names, func(id string) bool { return id != "nobody" && id != "label" })
				var d Decision
				if err := s.node(2).e.Check(t.Context(), callFor(names, 0, reqs(1)), &d); err != nil {
					t.Fatal(err)
				}
				var want []string
				for _, name := range names {
					if (name == "nobody" || name == "label") && !(isUnknown && refuses) {
						want = append(want, name)
					}
				}
				isRefused := d.Code == CodeEntityUnknown
				if isRefused != (isUnknown && refuses) || d.Allowed == isRefused || !slices.Equal(d.UnknownEntities, want) {
					t.Errorf("%v, refusing: %v: code %s, allowed: %v, warned of %q", names, refuses, d.Code, d.Allowed, d.UnknownEntities)
				}
			}
		}
	})
}

func TestANodeThatIsBehindRefusesNoNewEntity(t *testing.T) {
	onSim(t, 1000, func(t *testing.T, s *sim, _ uint64) {
		s.commit(refuseUnknown(true))
		s.settle()
		nd := s.node(2)
		for i, fault := range []*bool{&nd.late, &nd.slow} {
			id := fmt.Sprint("new", i)
			var d Decision
			if err := nd.e.Check(t.Context(), callFor([]string{id}, 0, reqs(1)), &d); err != nil || d.Code != CodeEntityUnknown {
				t.Fatalf("before %s exists: %s, %v", id, d.Code, err)
			}
			nd.set(fault, true)
			s.commit(fsm.PutEntities{Account: simAccount, Items: []schema.Entity{{ID: id, Type: "user", Parent: "team"}}})
			time.AfterFunc(100*time.Millisecond, func() { nd.set(fault, false) })
			time.Sleep(20 * time.Millisecond) // longer than replication takes, so that a slow node has the entry
			d.Reset()
			if err := nd.e.Check(t.Context(), callFor([]string{id}, 0, reqs(1)), &d); err != nil || !d.Allowed || len(d.UnknownEntities) > 0 {
				t.Errorf("once %s exists: %s, %v", id, d.Code, err)
			}
			time.Sleep(2 * time.Second)
		}
		nd.set(&nd.cut, true)
		var d Decision
		if err := nd.e.Check(t.Context(), callFor([]string{"nobody"}, 0, reqs(1)), &d); !errors.Is(err, ErrUnavailable) {
			t.Errorf("a node that cannot ask the leader: %s, %v", d.Code, err)
		}
	})
}

func TestAnUnknownEntityIsInTheResponseAndItsEventIsRecorded(t *testing.T) {
	n := newSoloNode(t)
	const check = `{"account":"acme","entities":["nobody"],"usage":{"requests":1}}`
	a := n.post("/v1/check", check)
	if got := fmt.Sprint(a.json["warnings"]); a.json["allowed"] != true || got != "[map[capability: code:entity_unknown entity:nobody limit:0 used:0]]" {
		t.Errorf("by default: %s", a.text)
	}
	n.commit(refuseUnknown(true))
	if a := n.post("/v1/check", check); a.json["allowed"] != false || a.json["code"] != "entity_unknown" {
		t.Errorf("in an account that refuses: %s", a.text)
	}
	if a := n.post("/v1/ingest", `{"events":[{"id":"e","account":"acme","entities":["nobody"],"usage":{"requests":1}}]}`); fmt.Sprint(a.json["accepted"]) != "1" {
		t.Errorf("its event: %s", a.text)
	}
	c, d := callFor([]string{"nobody", "alice"}, 0, reqs(1)), new(Decision)
	if allocs := testing.AllocsPerRun(1_000, func() { n.decides(t, c, d) }); allocs != 0 && !raceEnabled {
		t.Errorf("a check with a known entity allocates %v times", allocs)
	}
}
