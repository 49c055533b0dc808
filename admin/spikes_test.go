package admin

import (
	"context"
	"log/slog"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

func TestASpikeIsRaisedOnceAndNamesWhoAndWhat(t *testing.T) {
	const dollar = 1_000_000_000
	w := newWalk(t)
	bob, _ := w.colleague("bob", "search")
	w.colleague("steady", "search")
	w.colleague("new", "search")
	for day := 1; day <= 4; day++ {
		w.spent("bob@acme.test", "small", 5*dollar, 2*day)
		w.spent("steady@acme.test", "small", 40*dollar, day)
	}
	w.spent("bob@acme.test", "small", 4*dollar, 0)
	w.spent("bob@acme.test", "large", 26*dollar, 0)
	w.spent("steady@acme.test", "large", 100*dollar, 0)
	w.spent("new@acme.test", "large", 500*dollar, 0)
	proposed := 0
	for range 2 {
		err := Spikes{Machine: w.machine, Log: slog.New(slog.DiscardHandler)}.Look(t.Context(), now(), func(_ context.Context, b fsm.Body) error {
			proposed++
			w.apply(b)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	alerts := decoded[client.List[client.Alert]](t, w.must("GET", "/v1/accounts/acme/alerts?event=spend.spike", "").body).Items
	if len(alerts) != 1 || proposed != 1 || alerts[0].Target != bob {
		t.Fatalf("%d proposed: %+v", proposed, alerts)
	}
	if got, want := decoded[client.Spike](t, alerts[0].Details), (client.Spike{Who: "bob", Model: "large", Spent: 30 * dollar, Usual: 5 * dollar}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}
