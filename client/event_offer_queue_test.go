package client

import "testing"

func TestRejectedEventsAreNotQueuedAsOffers(t *testing.T) {
	records := []record{{bytes: []byte("a")}, {bytes: []byte("b")}, {bytes: []byte("c")}}
	q := &offerQueue{ctx: t.Context(), through: new(Client)}
	q.add(nil, records, []Rejection{{Index: 2}, {Index: 0}, {Index: 1}})
	if q.sending != nil {
		t.Fatal("sending has begun, although every event was rejected")
	}

	q.sending = make(chan struct{}) // as if a request were under way, so that the offers wait
	q.add(nil, records, []Rejection{{Index: 2}, {Index: 0}})
	if len(q.waiting) != 1 || string(q.waiting[0].event) != "b" {
		t.Errorf("%v wait, want only the event b", q.waiting)
	}
}
