package routetest

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/ops"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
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
	w.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{{
		Account: "acme", ID: "crawl", Hash: api.TokenDigest("crawl"), Key: key, Chain: []string{key, "search", "eng", "acme"},
		Usage: []schema.Quantity{{Capability: "usd", Amount: 900 * dollar}}, At: api.Now(), ReceivedAt: api.Now(), Node: 1,
	}}}}})
	err := ops.Spikes{Machine: w.Machine}.CheckAccounts(t.Context(), api.Now(), func(_ context.Context, b fsm.Body) error {
		w.Apply(b)
		return nil
	})
	if got := w.Must("GET", "/v1/accounts/acme/alerts?event=spend.spike", "").Items("target"); err != nil || len(got) != 1 || got[0] != key {
		t.Errorf("the alerts are of %q, want %s; %v", got, key, err)
	}
}

func TestEveryCustomersSpikeIsToldOnceAndOnlyToTheVendor(t *testing.T) {
	t.Parallel()
	const dollar = 1_000_000_000
	w := admintest.NewWalk(t)
	w.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"customer"}]}`)
	customer := func(id string, days int, usual, today int64) {
		w.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"`+id+`","type":"customer"}]}`)
		for day := range days + 1 {
			usd, at, event := usual, api.Now()-int64(day)*api.DayMS, fmt.Sprint(id, "-", day)
			if day == 0 {
				usd = today
			}
			w.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{{
				Account: "acme", ID: event, Hash: api.TokenDigest(event), Entities: []string{id}, Chain: []string{id, "acme"},
				Usage: []schema.Quantity{{Capability: "usd", Amount: usd * dollar}}, At: at, ReceivedAt: at, Node: 1,
			}}}}})
		}
	}
	for i := range 21 { // each spends more than the small one's spike
		customer(fmt.Sprint("large", i), 4, 2000, 2100)
	}
	customer("small", 4, 20, 1500)
	customer("new", 0, 0, 9000)
	customer("modest", 0, 0, 500)
	for channel, entity := range map[string]string{"theirs": "small", "ours": "acme"} {
		w.Must("PUT", "/v1/accounts/acme/channels/"+channel, `{"type":"email","to":["a@example.test"],"events":["spend.spike"],"entity":"`+entity+`"}`)
	}
	for range 2 {
		err := ops.Spikes{Machine: w.Machine}.CheckAccounts(t.Context(), api.Now(), func(_ context.Context, b fsm.Body) error {
			w.Apply(b)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if got := w.Must("GET", "/v1/accounts/acme/alerts?event=spend.spike", "").Items("entity"); fmt.Sprint(got) != "[new small]" {
		t.Errorf("the alerts are of %q", got)
	}
	for channel, want := range map[string]int{"theirs": 0, "ours": 2} {
		if got := w.Must("GET", "/v1/accounts/acme/channels/"+channel+"/deliveries", "").Items("id"); len(got) != want {
			t.Errorf("the channel %s has %d deliveries, want %d", channel, len(got), want)
		}
	}
}

func TestACustomersSpikeIsFoundInCreditsToo(t *testing.T) {
	t.Parallel()
	const dollar = 1_000_000_000
	w := admintest.NewWalk(t)
	w.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"customer"}]}`)
	w.Must("PUT", "/v1/accounts/acme/policies/pro", `{"allowance":{"capability":"requests","amount":100000,"cadence":"month"}}`)
	for id, days := range map[string]struct{ usual, today, usd int64 }{
		"credits": {1500, 90_000, 0}, "both": {1500, 90_000, dollar / 100}, "steady": {15_000, 20_000, 0}, "small": {10, 9000, 0},
	} {
		w.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"`+id+`","type":"customer"}]}`)
		w.Must("PUT", "/v1/accounts/acme/entities/"+id+"/plan", `{"plan":"pro"}`)
		for day, amount := range []int64{days.today, days.usual, days.usual, days.usual} {
			at, event := api.Now()-int64(day)*api.DayMS, fmt.Sprint(id, "-", day)
			w.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{{
				Account: "acme", ID: event, Hash: api.TokenDigest(event), Entities: []string{id}, Chain: []string{id, "acme"},
				Usage: []schema.Quantity{{Capability: "requests", Amount: amount}, {Capability: "usd", Amount: amount * days.usd}}, At: at, ReceivedAt: at, Node: 1,
			}}}}})
		}
	}
	for range 2 {
		err := ops.Spikes{Machine: w.Machine}.CheckAccounts(t.Context(), api.Now(), func(_ context.Context, b fsm.Body) error {
			w.Apply(b)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	for id, want := range map[string][]client.Spike{
		"credits": {{Who: "credits", Spent: 90_000, Usual: 1500, Capability: "requests"}},
		"both":    {{Who: "both", Spent: 900 * dollar, Usual: 15 * dollar}},
		"steady":  nil,
		"small":   nil,
	} {
		var got []client.Spike
		for _, a := range admintest.Decoded[client.List[client.Alert]](t, w.Must("GET", "/v1/accounts/acme/alerts?event=spend.spike&entity="+id, "").Body).Items {
			x := admintest.Decoded[client.Spike](t, a.Details)
			x.Driver = ""
			got = append(got, x)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s has the spikes %+v, want %+v", id, got, want)
		}
	}
}
