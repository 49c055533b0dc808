package enforcer

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAHoldGrowsAsFarAsThereIsRoom(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	id := n.post("/v1/check", `{"account":"acme","entities":["alice"],"usage":{"requests":1,"tokens":600},"reserve_ttl_ms":60000}`).json["reservation"].(string)
	grow := func(body string) response { return n.post("/v1/reservations/"+id+"/extend", body) }
	refusal := `{"allowed":false,"code":"budget_exhausted","retry_after_ms":N,` +
		`"message":"Monthly budget exceeded for team team: 900 tokens of 1,000 tokens used. It resets on D at 00:00 UTC. This request needs %d tokens.",` +
		`"denied_by":{"entity":"team","type":"team","capability":"tokens","scope":[],` +
		`"cadence":{"every":"month","timezone":"UTC"},"limit":1000,"used":0,"reserved":900,"requested":%[1]d,"resets_at":"T","own":900},"index":I}`
	for _, tc := range []struct{ name, body, want string }{
		{"there is room", `{"ttl_ms":60000,"add":{"tokens":300}}`, `{"allowed":true,"remaining":{"tokens":100},"expires_at":"T"}`},
		{"there is none", `{"ttl_ms":60000,"add":{"tokens":101}}`, fmt.Sprintf(refusal, 101)},
		{"all or none", `{"ttl_ms":60000,"add":{"requests":1,"tokens":101}}`, fmt.Sprintf(refusal, 101)},
		{"tokens are derived as in a check", `{"ttl_ms":60000,"add":{"input_tokens":60,"output_tokens":60}}`, fmt.Sprintf(refusal, 120)},
		{"numbered", `{"ttl_ms":60000,"add":{"tokens":60},"step":1}`, `{"allowed":true,"remaining":{"tokens":40},"expires_at":"T"}`},
		{"numbered, once more", `{"ttl_ms":60000,"add":{"tokens":60},"step":1}`, `{"allowed":true,"expires_at":"T"}`},
		{"the next", `{"ttl_ms":60000,"add":{"tokens":40},"step":2}`, `{"allowed":true,"remaining":{"tokens":0},"expires_at":"T"}`},
		{"of nothing that anybody limits", `{"ttl_ms":60000,"add":{"usd":1}}`, `{"allowed":true,"expires_at":"T"}`},
		{"extend alone", `{"ttl_ms":60000}`, `{"expires_at":"T"}`},
	} {
		if a := grow(tc.body); a.status != 200 || mask(a.text) != tc.want {
			t.Errorf("%s: %d\n%s", tc.name, a.status, cmp.Diff(tc.want, mask(a.text)))
		}
	}
	if a := n.post("/v1/reservations/"+id+"/release", ""); a.text != `{"released":{"requests":1,"tokens":1000}}` {
		t.Errorf("released %s, want all that was added", a.text)
	}
	if a := grow(`{"ttl_ms":60000,"add":{"tokens":1}}`); a.status != 410 {
		t.Errorf("a reservation that is over grows: %d %s", a.status, a.text)
	}
	for field, body := range map[string]string{
		"ttl_ms": `{"add":{"tokens":1}}`, "add": `{"ttl_ms":60000,"add":{}}`, "add.tokens": `{"ttl_ms":60000,"add":{"tokens":-1}}`,
		"step": `{"ttl_ms":60000,"step":1}`, "grow": `{"ttl_ms":60000,"grow":1}`,
	} {
		if a := grow(body); a.status != 400 || !strings.Contains(a.text, `"field":"`+field+`"`) {
			t.Errorf("%s: %d %s, want a 400 that names %s", body, a.status, a.text, field)
		}
	}
	live := n.post("/v1/check", `{"account":"acme","entities":["alice"],"reserve_ttl_ms":60000}`).json["reservation"].(string)
	if a := n.post("/v1/reservations/"+live+"/extend", `{"ttl_ms":60000,"add":{"nonsense":1}}`); a.status != 400 || !strings.Contains(a.text, `"field":"add.nonsense"`) {
		t.Errorf("what no capability is called: %d %s", a.status, a.text)
	}
	n.commit(fsm.FreezeAccount{ID: "acme", Frozen: true})
	if a := n.post("/v1/reservations/"+live+"/extend", `{"ttl_ms":60000,"add":{"tokens":1}}`); mask(a.text) != `{"allowed":false,"code":"account_frozen","message":"The account is frozen.","index":I}` {
		t.Errorf("the call of a frozen account goes on: %s", a.text)
	}
}

func TestAHoldGrowsInMsgpack(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	id := n.post("/v1/check", `{"account":"acme","entities":["alice"],"usage":{"tokens":600},"reserve_ttl_ms":60000}`).json["reservation"].(string)
	for add, allowed := range map[int64]bool{100: true, 900: false} {
		body, err := msgpack.Marshal(map[string]any{"ttl_ms": 60_000, "add": map[string]int64{"tokens": add}})
		mustDo(t, err)
		a := n.do("POST", "/v1/reservations/"+id+"/extend", tokenAll, string(body), "Content-Type", typeMsgpack)
		var said map[string]any
		if err := msgpack.Unmarshal([]byte(a.text), &said); err != nil || said["allowed"] != allowed || !allowed && said["denied_by"] == nil {
			t.Errorf("add %d: %v, %v", add, said, err)
		}
	}
}

// mustGrow has a node add to a reservation.
func (nd *simNode) mustGrow(id hold.ID, step uint32, add int64) {
	nd.s.t.Helper()
	if reply := nd.grow(id, step, add); reply.ExpiresAt == 0 {
		nd.s.t.Fatalf("grow by %d: %+v %+v", add, reply, reply.Refusal)
	}
}

func (nd *simNode) grow(id hold.ID, step uint32, add int64) ExtendReply {
	nd.s.t.Helper()
	req := &ExtendRequest{TTLMS: 60_000, Add: []schema.Quantity{{Capability: schema.CapRequests, Amount: add}}, Step: step}
	for try := 0; ; try++ {
		reply, err := nd.e.Extend(nd.s.t.Context(), id, req)
		if err == nil {
			return reply
		}
		if try == 50 {
			nd.s.t.Fatal(err)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func TestWhatARowHasGrownByOutlivesAllProcesses(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 7)
		defer s.close()
		num := s.assign("team", 10, schema.EveryNever)
		id, _ := s.node(2).reserveFor(6, long)
		s.node(3).mustGrow(id, 1, 3)
		s.node(3).mustGrow(id, 1, 3) // the same
		for _, n := range []lease.NodeNum{1, 2} {
			s.node(n).kill()
			s.node(n).start()
			s.node(n).awaitReady()
			s.settle()
		}
		s.node(2).mustGrow(id, 1, 3) // still the same
		if reply := s.node(2).grow(id, 2, 2); reply.Refusal == nil {
			t.Errorf("11 of 10 are held\n%s", s.state(num))
		}
		if err := s.node(3).ingest("e", 9, id.String()); err != nil {
			t.Fatal(err)
		}
		s.settle()
		time.Sleep(time.Second)
		if d, err := s.node(1).check(1, 60_000); err != nil || !d.Allowed {
			t.Errorf("1 is free: %+v, %v\n%s", d, err, s.state(num))
		}
		if d, err := s.node(3).check(1, 60_000); err != nil || d.Allowed {
			t.Errorf("nothing is free: %+v, %v\n%s", d, err, s.state(num))
		}
	})
}

func TestAHoldThatOutgrowsItsLeaseBecomesOneRow(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		id, _ := nd.reserveFor(5, time.Minute)
		nd.mustGrow(id, 1, 60)
		if key := s.budget(num).Key; s.row(id).Of(key) != 65 || nd.e.Reserved(key) != 0 {
			t.Fatalf("want a row of 65, and nothing on the lease\n%s", s.state(num))
		}
		mustDo(t, nd.ingest("e", 63, id.String()))
		s.wantRoom(num, 37)
	})
}

func TestWhatAHoldHasGrownByOutlivesTheProcess(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 10)
		defer s.close()
		num := s.assign("team", 100, schema.EveryNever)
		id, _ := hold.ParseID([]byte(s.node(2).mustReserve(1)))
		s.node(2).mustGrow(id, 1, 8)
		s.node(2).kill()
		s.node(2).start()
		s.node(2).awaitReady()
		s.wantRoom(num, 91)
	})
}
