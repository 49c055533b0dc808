package producttest

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A micro-dollar is one credit here, so nothing is rounded.
func TestCreditsFollowTheEstimateThroughCorrections(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const account = "/v1/accounts/acme"
		in := newInstall(t, time.Now(), schema.LatestVersion)
		in.do("PUT "+account, object{"name": "Acme"})
		in.do("PUT /v1/capabilities", object{"capabilities": []object{{"id": "credits", "unit": "credit", "from_cost": object{"rate": "1000000"}}}})
		in.do("PUT "+account+"/assignments", object{"assignments": []object{{"entity": "acme", "capability": "credits", "limit": int64(1e12), "cadence": "never"}}})
		random := rand.New(rand.NewPCG(*firstSeed, 0))
		for n := range 12 {
			id, runs := fmt.Sprint("m", n), int64(1+n%2)
			input, limit, seen := 1+random.Int64N(900), 1000+random.Int64N(9000), random.Int64N(2000)
			setPrices := func() (credits int64) {
				perInput, perOutput := 1+random.Int64N(9), 1+random.Int64N(9)
				prices := object{"input_cost_per_token": float64(perInput) / 1e6, "output_cost_per_token": float64(perOutput) / 1e6}
				in.do("PUT /v1/prices/overrides/"+id+"?effective_at=1999-12-31T00:00:00Z", prices)
				return runs * (input*perInput + min(seen, limit)*perOutput)
			}
			expect := func(after string, want int64) {
				var got int64
				for _, line := range decoded[client.List[client.LedgerLine]](in.do("GET "+account+"/ledger?model="+id, nil)).Items {
					got += line.Usage["credits"]
				}
				if got != want {
					t.Errorf("%d runs of %d + %d tokens with the limit %d, after %s: %d credits, want %d", runs, input, seen, limit, after, got, want)
				}
			}
			reprice := func() int64 {
				defer in.do("POST "+account+"/adjustments/reprice", object{"model": id})
				return setPrices()
			}
			usage, estimate := object{"input_tokens": input, "output_tokens": limit}, fmt.Sprintf("input_tokens=%d,output_tokens=%d", input, seen)
			event := object{"id": id, "account": "acme", "entities": []string{"acme"}, "model": id, "basis": "held", "usage": usage}
			event["metadata"] = object{"bursar.estimate": estimate + ";" + estimate}
			if runs > 1 {
				event["parts"] = []object{{"model": id, "usage": usage}}
			}
			want := setPrices()
			in.ingest(event)
			expect("the call", want)
			expect("a repricing", reprice())
			want = reprice()
			expect("a second repricing", want)
			if runs == 1 {
				for _, cost := range []int64{want + 1, want - 1, want + 2, 1} {
					in.do("POST "+account+"/adjustments", object{"id": fmt.Sprint(id, cost), "event_id": id, "kind": "adjust", "usage": object{"usd": 1000 * cost}})
					expect("an adjustment", min(want, cost))
				}
				want = reprice()
				expect("an adjustment and a repricing of its model", 1)
				in.do("POST "+account+"/adjustments", object{"id": id + "-again", "event_id": id, "kind": "reprice"})
				expect("an adjustment and a repricing of the call", want)
			}
			in.do("POST "+account+"/refunds", object{"event_id": id})
			reprice()
			expect("a refund and a repricing", 0)
		}
		in.verify("acme")
	})
}

// Gateways up to 0.8.0 send no estimate, so their held line may be a worst case.
func TestNoRepricingRaisesTheCreditsOfAnOlderHeldLine(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const account = "/v1/accounts/acme"
		in := newInstall(t, time.Now(), schema.Version9)
		in.do("PUT "+account, object{"name": "Acme"})
		in.do("PUT /v1/capabilities", object{"capabilities": []object{{"id": "credits", "unit": "credit", "from_cost": object{"rate": "1000000"}}}})
		in.do("PUT "+account+"/assignments", object{"assignments": []object{{"entity": "acme", "capability": "credits", "limit": int64(1e12), "cadence": "never"}}})
		setPrice := func(price int64) {
			prices := object{"input_cost_per_token": 0, "output_cost_per_token": float64(price) / 1e6}
			in.do("PUT /v1/prices/overrides/m?effective_at=1999-12-31T00:00:00Z", prices)
		}
		charge := func(id string) {
			in.ingest(object{"id": id, "account": "acme", "entities": []string{"acme"}, "model": "m", "basis": "held", "usage": object{"output_tokens": 100}})
		}
		setPrice(4)
		charge("older")
		in.version = schema.LatestVersion
		in.restartAt(time.Now().Add(time.Minute), true)
		time.Sleep(time.Second)
		charge("newer")
		for _, price := range []int64{8, 2, 3, 9} {
			setPrice(price)
			in.do("POST "+account+"/adjustments/reprice", object{"model": "m"})
			got := map[string]int64{}
			for _, line := range decoded[client.List[client.LedgerLine]](in.do("GET "+account+"/ledger", nil)).Items {
				got[line.EventID] += line.Usage["credits"]
			}
			if got["older"] != 100*min(4, price) || got["newer"] != 100*price {
				t.Errorf("at a price of %d, the credits are %v", price, got)
			}
		}
		in.verify("acme")
	})
}
