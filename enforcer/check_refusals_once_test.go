package enforcer

import (
	"strconv"
	"testing"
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
