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
)

func TestAHoldGrowsAsFarAsThereIsRoom(t *testing.T) {
	n := newSoloNode(t)
	id := n.post("/v1/check", `{"account":"acme","entities":["alice"],"usage":{"requests":1,"tokens":600},"reserve_ttl_ms":60000}`).json["reservation"].(string)
	grow := func(body string) response { return n.post("/v1/reservations/"+id+"/extend", body) }
	refusal := `{"allowed":false,"code":"budget_exhausted","retry_after_ms":N,"denied_by":{"entity":"team","type":"team","capability":"tokens","scope":[],` +
		`"cadence":{"every":"month","timezone":"UTC"},"limit":1000,"used":0,"reserved":900,"requested":%d,"resets_at":"T"},"index":I}`
	for _, tc := range []struct{ name, body, want string }{
		{"there is room", `{"ttl_ms":60000,"add":{"tokens":300}}`, `{"allowed":true,"expires_at":"T"}`},
		{"there is none", `{"ttl_ms":60000,"add":{"tokens":101}}`, fmt.Sprintf(refusal, 101)},
		{"all or none", `{"ttl_ms":60000,"add":{"requests":1,"tokens":101}}`, fmt.Sprintf(refusal, 101)},
		{"tokens are derived as in a check", `{"ttl_ms":60000,"add":{"input_tokens":60,"output_tokens":60}}`, fmt.Sprintf(refusal, 120)},
		{"numbered", `{"ttl_ms":60000,"add":{"tokens":60},"step":1}`, `{"allowed":true,"expires_at":"T"}`},
		{"numbered, once more", `{"ttl_ms":60000,"add":{"tokens":60},"step":1}`, `{"allowed":true,"expires_at":"T"}`},
		{"the next", `{"ttl_ms":60000,"add":{"tokens":40},"step":2}`, `{"allowed":true,"expires_at":"T"}`},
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
	if a := n.post("/v1/reservations/"+live+"/extend", `{"ttl_ms":60000,"add":{"tokens":1}}`); mask(a.text) != `{"allowed":false,"code":"account_frozen","index":I}` {
		t.Errorf("the call of a frozen account goes on: %s", a.text)
	}
}

func TestAHoldGrowsInMsgpack(t *testing.T) {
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
	req := &ExtendRequest{TTLMS: 60_000, Add: []fsm.Quantity{{Capability: fsm.CapRequests, Amount: add}}, Step: step}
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

// What a hold has grown by on another node is still set aside there after that node has restarted, and after its origin has.
func TestAHoldThatGrewElsewhereOutlivesBothProcesses(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 7)
		defer s.close()
		num, id := drawn(t, s) // 6 of 10
		s.node(3).mustGrow(id, 1, 3)
		s.node(3).mustGrow(id, 1, 3) // the same
		for _, n := range []fsm.NodeNum{1, 2} {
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

// A hold that began on its node's own lease and grew on another's is charged where it is held.
func TestAHoldOnTwoNodesIsChargedOnBoth(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 8)
		defer s.close()
		num := s.assign("team", 100, fsm.EveryNever)
		id, _ := hold.ParseID([]byte(s.node(2).mustReserve(5)))
		s.consolidate(num, 90) // on node 1
		s.node(2).mustGrow(id, 1, 60)
		var holds []hold.Placed
		s.node(2).e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) { holds = append(holds, r.holds...) })
		if len(holds) != 2 {
			t.Fatalf("held is %+v, want some on each of two nodes\n%s", holds, s.state(num))
		}
		if err := s.node(2).ingest("e", 63, id.String()); err != nil {
			t.Fatal(err)
		}
		s.settle()
		time.Sleep(time.Second)
		b := s.budget(num)
		if b.Used != 63 || b.Free() < 0 {
			t.Errorf("used %d, want 63\n%s", b.Used, s.state(num))
		}
		for _, nd := range s.nodes {
			if r := nd.e.Reserved(b.Key); r != 0 {
				t.Errorf("node %d still has %d set aside\n%s", nd.num, r, s.state(num))
			}
		}
	})
}

// A request to raise a draw that comes after it was taken back, or after a later one, does nothing.
func TestALateRequestToGrowDoesNothing(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 9)
		defer s.close()
		num, id := drawn(t, s)
		holder := s.node(1).e
		held := func() (sum int64) {
			r, _ := holder.draws.record(id)
			for _, h := range r.Holds {
				sum += h.Amount
			}
			return sum
		}
		key := s.budget(num).Key
		raise := func(order uint64, to int64) DrawStatus {
			return holder.handleDraw(t.Context(), &DrawRequest{Reservation: id.String(), Origin: 2, Boot: s.node(2).e.boot.Load(), Order: order, Holds: []hold.Hold{{Budget: key, Amount: to}}, TTLMS: 60_000, WaitMS: 1_000}).Status
		}
		lower := func(order uint64, to int64) {
			mustDo(t, holder.handleLower(id, &LowerRequest{Order: order, Holds: []hold.Hold{{Budget: key, Amount: to}}}))
		}
		boot := s.node(2).e.boot.Load() << 32
		for i, step := range []struct {
			do   func()
			want int64
		}{
			{func() { raise(boot+1, 8) }, 8},
			{func() { raise(boot+1, 8) }, 8},
			{func() { lower(boot+1, 6) }, 6},
			{func() { raise(boot+1, 8) }, 6}, // late
			{func() { lower(boot+2, 6) }, 6}, // of a request that has not come
			{func() { raise(boot+2, 8) }, 6},
			{func() { raise(boot+3, 9) }, 9},
			{func() { lower(boot+2, 6) }, 9}, // late
			{func() { lower(lastOrder, 1) }, 1},
			{func() { raise(boot+4, 9) }, 1},
		} {
			if step.do(); held() != step.want {
				t.Fatalf("step %d: %d are held, want %d\n%s", i, held(), step.want, s.state(num))
			}
		}
	})
}

func TestWhatAHoldHasGrownByOutlivesTheProcess(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 10)
		defer s.close()
		num := s.assign("team", 10, fsm.EveryNever)
		id, _ := hold.ParseID([]byte(s.node(2).mustReserve(1)))
		s.node(2).mustGrow(id, 1, 8)
		s.node(2).kill()
		s.node(2).start()
		s.node(2).awaitReady()
		for _, want := range []bool{true, false} {
			d, err := s.node(3).check(1, 60_000)
			for try := 0; err != nil && try < 50; try++ {
				time.Sleep(20 * time.Millisecond)
				d, err = s.node(3).check(1, 60_000)
			}
			if err != nil || d.Allowed != want {
				t.Fatalf("9 of 10 are held: %+v, %v, want allowed %v\n%s", d, err, want, s.state(num))
			}
		}
	})
}
