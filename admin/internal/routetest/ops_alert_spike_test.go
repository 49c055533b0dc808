package routetest

import (
	"context"
	"fmt"
	"log/slog"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/ops"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

func TestASmallSpikeHidesNeitherANewSpenderNorTheAccount(t *testing.T) {
	t.Parallel()
	const dollar = 1_000_000_000
	w := admintest.NewWalk(t)
	bob, _ := w.Colleague("bob", "search")
	w.Colleague("steady", "search")
	newcomer, _ := w.Colleague("new", "search")
	w.Colleague("newer", "search")
	for day := 1; day <= 4; day++ {
		w.Spent("bob@acme.test", "small", 5*dollar, 2*day)
		w.Spent("steady@acme.test", "small", 40*dollar, day)
	}
	w.Spent("bob@acme.test", "small", 4*dollar, 0)
	w.Spent("bob@acme.test", "large", 26*dollar, 0)
	w.Spent("steady@acme.test", "large", 100*dollar, 0)
	w.Spent("new@acme.test", "large", 500*dollar, 0)
	w.Spent("newer@acme.test", "large", 90*dollar, 0) // only the highest of the new is checked
	proposed := 0
	for range 2 {
		err := ops.Spikes{Machine: w.Machine, Log: slog.New(slog.DiscardHandler)}.CheckAccounts(t.Context(), api.Now(), func(_ context.Context, b fsm.Body) error {
			proposed++
			w.Apply(b)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	alerts := admintest.Decoded[client.List[client.Alert]](t, w.Must("GET", "/v1/accounts/acme/alerts?event=spend.spike", "").Body).Items
	if len(alerts) != 3 || proposed != 3 || alerts[0].Target != "acme" || alerts[1].Target != newcomer || alerts[2].Target != bob {
		t.Fatalf("%d proposed: %+v", proposed, alerts)
	}
	average := int64(5+40) * dollar / 2
	if got, want := admintest.Decoded[client.Spike](t, alerts[1].Details), (client.Spike{Who: "new", Model: "large", Spent: 500 * dollar, Usual: average, New: true}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	if got, want := admintest.Decoded[client.Spike](t, alerts[2].Details), (client.Spike{Who: "bob", Model: "large", Spent: 30 * dollar, Usual: 5 * dollar}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}

func TestANewKeyHasASpikeAlthoughTheAccountHasNone(t *testing.T) {
	t.Parallel()
	const dollar = 1_000_000_000
	w := admintest.NewWalk(t)
	for day := range 5 {
		for person := range 10 {
			w.Spent(fmt.Sprint(person, "@acme.test"), "small", 100*dollar, day)
		}
	}
	key := w.Must("POST", "/v1/accounts/acme/keys", `{"name":"crawler","entity":"search"}`).JSON["id"].(string)
	w.Apply(fsm.Reconcile{Parts: []fsm.Part{{Node: 1, Boot: 1, Events: []fsm.Event{{
		Account: "acme", ID: "crawl", Hash: api.TokenDigest("crawl"), Key: key, Chain: []string{key, "search", "eng", "acme"},
		Usage: []fsm.Quantity{{Capability: "usd", Amount: 900 * dollar}}, At: api.Now(), ReceivedAt: api.Now(), Node: 1,
	}}}}})
	err := ops.Spikes{Machine: w.Machine}.CheckAccounts(t.Context(), api.Now(), func(_ context.Context, b fsm.Body) error {
		w.Apply(b)
		return nil
	})
	if got := w.Must("GET", "/v1/accounts/acme/alerts?event=spend.spike", "").Items("target"); err != nil || len(got) != 1 || got[0] != key {
		t.Errorf("the alerts are of %q, want %s; %v", got, key, err)
	}
}
