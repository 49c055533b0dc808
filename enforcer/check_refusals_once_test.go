package enforcer

import (
	"strconv"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
)

func TestTriesOfOneCallAreListedAsOneRefusalAtMost(t *testing.T) {
	for _, before := range []int{0, 3, maxRefusalsKept, maxRefusalsKept + 7} {
		var r refusals
		for i := range before {
			r.add("acme", Refusal{At: int64(i), Event: strconv.Itoa(i)})
		}
		for _, event := range []string{"refused", "passed", "refused", "passed", "refused"} {
			r.add("acme", Refusal{At: 1000, Event: event})
		}
		r.passed([]byte("acme"), []byte("passed"), 1001)
		got := r.find(&RefusalsRequest{Account: "acme", Limit: 1000}).Refusals
		if want := min(before, maxRefusalsKept-2) + 1; len(got) != want || got[0].Event != "refused" {
			t.Fatalf("after %d others: %d refusals, want %d; the latest is %+v", before, len(got), want, got[0])
		}
		for i, x := range got[1:] {
			if want := strconv.Itoa(before - 1 - i); x.Event != want {
				t.Fatalf("after %d others: refusal %d is of %s, want %s", before, i+1, x.Event, want)
			}
		}
	}
	tries := []NodeRefusal{{1, Refusal{Event: "a"}}, {2, Refusal{Event: "a"}}, {1, Refusal{}}, {2, Refusal{}}}
	if got := oncePerCall(tries); len(got) != 3 {
		t.Errorf("two tries of a call and two other checks are listed as %+v", got)
	}
}

func TestOneKeyDoesNotPushOutTheRefusalsOfOthers(t *testing.T) {
	var r refusals
	r.add("acme", Refusal{Key: "quiet"})
	for i := range 2 * maxRefusalsKept {
		r.add("acme", Refusal{Entities: []string{strconv.Itoa(i)}})
		r.add("acme", Refusal{At: int64(i), Key: "looping"})
	}
	got := r.find(&RefusalsRequest{Account: "acme", Limit: 1000}).Refusals
	if len(got) != maxRefusalsKept || got[0].At != 2*maxRefusalsKept-1 {
		t.Fatalf("%d refusals; the latest is %+v", len(got), got[0])
	}
	if oldest := got[len(got)-1]; oldest.Key != "quiet" {
		t.Errorf("the oldest is %+v", oldest)
	}
}

func TestNoCustomerPushesOutTheRefusalsOfAnother(t *testing.T) {
	var r refusals
	refuse := func(customer, seat string) {
		r.add("acme", Refusal{Entities: []string{seat}, Path: []string{seat, customer, "acme"}, owner: customer, Event: seat})
	}
	listed := func(account, entity string) int {
		return len(r.find(&RefusalsRequest{Account: account, Entity: entity, Limit: 9}).Refusals)
	}
	refuse("quiet", "ada")
	refuse("quiet", "waits")
	for i := range maxDisplaced + maxRefusalsKept {
		refuse("noisy", "seat-"+strconv.Itoa(i))
		if i%10 == 0 {
			refuse(strconv.Itoa(i), "user-"+strconv.Itoa(i))
		}
	}
	r.passed([]byte("acme"), []byte("waits"), 0)
	if got := [3]int{listed("acme", "quiet"), listed("acme", "ada"), listed("other", "quiet")}; got != [3]int{1, 1, 0} {
		t.Errorf("the customer, its seat and another account have %v refusals", got)
	}
	for i := range maxDisplaced {
		refuse(strconv.Itoa(i), strconv.Itoa(i))
	}
	if d := &r.displaced; d.count != maxDisplaced || len(d.tries) != d.count {
		t.Errorf("%d refusals and %d tries are kept", d.count, len(d.tries))
	}
	r.forgetErased(&fsm.Changes{Erased: []string{"acme"}})
	if d := &r.displaced; d.count+len(d.tries)+len(d.owners)+d.order.Len() != 0 {
		t.Errorf("an erasure leaves %d refusals of %d owners", d.count, len(d.owners))
	}
}
