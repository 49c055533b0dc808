package enforcer

import (
	"context"
	"testing"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// FuzzPeerRequest hands a node whatever a peer may send. Peers are authenticated,
// so this is about a peer of another release, or one that is broken: it may be
// refused, and must neither end the process nor upset the books.
func FuzzPeerRequest(f *testing.F) {
	key := lease.BudgetKey{Assignment: 1}
	id := hold.ID{Node: 2, Boot: 1, Seq: 7}.String()
	for method, req := range map[Method]any{
		MethodExtend:  &ExtendRequest{Reservation: id, TTLMS: 5_000},
		MethodRelease: &ReleaseRequest{Reservation: id},
		MethodIngest: &IngestRequest{Events: []schema.Event{{
			Account: "acme", ID: "e", Entities: []string{"alice"}, Usage: []schema.Quantity{{Capability: schema.CapTokens, Amount: 5}},
		}}},
		MethodHolds:     &HoldsRequest{Budgets: []lease.BudgetKey{key}},
		1:               &ReleaseRequest{Reservation: id}, // a method of older programs
		MethodRejected:  &RejectedRequest{Account: "acme"},
		MethodKeepRates: &KeepRatesRequest{Copies: []rate.Copy{{Limit: rate.Limit{Amount: 1, Every: 1, Burst: 1}}}},
		MethodRefusals:  &RefusalsRequest{Account: "acme", Limit: 10},
	} {
		body, err := msgpack.Marshal(req)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(uint16(2), uint8(method), body)
	}
	f.Add(uint16(2), uint8(MethodKeepRates), []byte("\x91\xdd\xff\xff\xff\xff")) // four billion copies, it says
	n := newSoloNode(f)
	n.commit(fsm.AdmitNode{Name: "n2", Addr: "y"})
	n.commit(fsm.BootNode{Node: 2, Boot: 1})
	f.Fuzz(func(t *testing.T, from uint16, method uint8, body []byte) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Millisecond)
		defer cancel()
		_, _ = n.e.Handle(ctx, lease.NodeNum(from), Method(method), body)
		if n.e.broken.Load() {
			t.Fatal("the node's books do not add up any more")
		}
	})
}
