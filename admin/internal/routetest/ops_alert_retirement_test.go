package routetest

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/ops"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestARetirementIsAnnouncedOnceWithTheReadersKeys(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	day := func(days int) string { return time.Now().UTC().AddDate(0, 0, days).Format(time.DateOnly) }
	const entry = `{"input_cost_per_token":1e-6,"deprecation_date":%q}`
	w.Must("PUT", "/v1/prices", fmt.Sprintf(`{"soon":`+entry+`,"later":`+entry+`,"gone":`+entry+`,"unused":`+entry+`}`, day(29), day(32), day(-2), day(5)))
	call := func(project, model string) (key string) {
		id := project + "-" + model
		key = w.Must("POST", "/v1/accounts/acme/keys", fmt.Sprintf(`{"name":%q,"entity":%q}`, id, project)).JSON["id"].(string)
		w.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{{
			Account: "acme", ID: id, Hash: api.TokenDigest(id), Key: key, Model: model, Chain: []string{key, project, "eng", "acme"},
			Usage: []schema.Quantity{{Capability: "usd", Amount: 1}}, At: api.Now(), ReceivedAt: api.Now(), Node: 1,
		}}}}})
		return key
	}
	call("search", "soon")
	call("zebra", "soon")
	call("search", "later")
	call("search", "gone")
	proposed := 0
	for range 2 {
		err := ops.Retirements{Machine: w.Machine}.CheckAccounts(t.Context(), api.Now(), func(_ context.Context, b fsm.Body) error {
			proposed++
			w.Apply(b)
			return nil
		})
		if err != nil || proposed != 1 {
			t.Fatalf("%d alerts are proposed, want 1: %v", proposed, err)
		}
	}
	w.Must("PUT", "/v1/accounts/acme/roles/watcher", `{"tier":"project","permissions":["alert:read"]}`)
	for token, want := range map[string][]string{
		w.Root:                         {"search-soon", "zebra-soon"},
		w.Holding("watcher", "search"): {"search-soon"},
	} {
		body := w.Call(token, "GET", "/v1/accounts/acme/alerts?event=model.retiring", "").Body
		alerts := admintest.Decoded[client.List[client.Alert]](t, body).Items
		if len(alerts) != 1 || alerts[0].Target != "soon" {
			t.Fatalf("the reader of %v gets %s", want, body)
		}
		var names []string
		for _, key := range admintest.Decoded[client.Retirement](t, alerts[0].Details).Keys {
			names = append(names, key.Name)
		}
		if slices.Sort(names); !slices.Equal(names, want) {
			t.Errorf("the keys are %v, want %v", names, want)
		}
	}
}

func TestARetirementIsFoundAtAProviderThatIsRarelyUsed(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	day := time.Now().UTC().AddDate(0, 0, 10).Format(time.DateOnly)
	const prices = `{"usual/m":{"input_cost_per_token":1e-6},"spare/m":{"input_cost_per_token":1e-6,"deprecation_date":%q}}`
	w.Must("PUT", "/v1/prices", fmt.Sprintf(prices, day))
	var events []schema.Event
	calls := func(key, provider string, count int) {
		names := []string{provider + "/m"}
		for range count {
			id := fmt.Sprint("call-", len(events))
			events = append(events, schema.Event{
				Account: "acme", ID: id, Hash: api.TokenDigest(id), Key: key, Model: "m", Chain: []string{key, "search", "eng", "acme"},
				Usage: []schema.Quantity{{Capability: "usd", Amount: 1}}, At: api.Now(), ReceivedAt: api.Now(), Node: 1,
				Metadata: map[string]string{schema.MetadataProvider: provider},
				Billing:  &schema.Billing{Conditions: schema.Conditions{PriceAs: names}},
				Pricing:  &schema.Pricing{Model: names[0], Names: names, Revision: 1, Layer: price.Imported},
			})
		}
	}
	newKey := func(name string) string {
		return w.Must("POST", "/v1/accounts/acme/keys", fmt.Sprintf(`{"name":%q,"entity":"search"}`, name)).JSON["id"].(string)
	}
	failedOver := newKey("failed-over")
	calls(failedOver, "spare", 1)
	calls(failedOver, "usual", 60)
	calls(newKey("other"), "usual", 60)
	w.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: events}}})

	err := ops.Retirements{Machine: w.Machine}.CheckAccounts(t.Context(), api.Now(), func(_ context.Context, b fsm.Body) error {
		w.Apply(b)
		return nil
	})
	body := w.Call(w.Root, "GET", "/v1/accounts/acme/alerts?event=model.retiring", "").Body
	alerts := admintest.Decoded[client.List[client.Alert]](t, body).Items
	if err != nil || len(alerts) != 1 || alerts[0].Target != "spare/m" {
		t.Fatalf("the alerts are %s: %v", body, err)
	}
	if keys := admintest.Decoded[client.Retirement](t, alerts[0].Details).Keys; len(keys) != 1 || keys[0].ID != failedOver {
		t.Errorf("the keys are %v, want %s", keys, failedOver)
	}
}
