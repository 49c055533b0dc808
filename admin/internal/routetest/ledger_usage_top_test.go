package routetest

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestARankingOfToolsLeavesModelsOut(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	for model, amount := range map[string]int64{"gpt-4o": 900, "mcp/exa/search": 50, "mcp/exa/fetch": 7} {
		at, id := time.Now().UnixMilli(), model[len(model)-3:]
		p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{{
			Account: "acme", ID: id, Hash: api.TokenDigest(id), Entities: []string{"team-a"}, Chain: []string{"team-a", "acme"}, Model: model,
			Usage: []schema.Quantity{{Capability: "usd", Amount: amount}}, At: at, ReceivedAt: at, Node: 1,
		}}}}})
	}
	for _, filter := range []string{"", "&entity=team-a"} {
		var top client.Top
		admintest.Decode(t, p.Must("GET", "/v1/accounts/acme/usage/top?group_by=tool&limit=1&bucket=month"+filter, ""), &top)
		if top.Groups != 2 || *top.Items[0].ID != "mcp/exa/search" || top.Total.Usage["usd"] != 57 || top.Total.Events != 2 ||
			len(top.Series) != 1 || top.Series[0].Amounts[0] != 50 || top.Series[0].Rest != 7 {
			t.Errorf("%q: %+v", filter, top)
		}
	}
}

func TestTopAndRestAddUpToTheTotal(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	for i, amount := range []int64{500, 300, 200, 70} {
		at := time.Now().UnixMilli()
		id := string(rune('a' + i))
		p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{{
			Account: "acme", ID: id, Hash: api.TokenDigest(id), Entities: []string{"team-a"}, Chain: []string{"team-a", "acme"}, Model: "model-" + id,
			Usage: []schema.Quantity{{Capability: "tokens", Amount: amount}}, At: at, ReceivedAt: at, Node: 1,
		}}}}})
	}
	var top client.Top
	admintest.Decode(t, p.Must("GET", "/v1/accounts/acme/usage/top?group_by=model&capability=tokens&limit=2&bucket=month", ""), &top)
	if top.Groups != 4 || len(top.Items) != 2 || *top.Items[0].ID != "model-a" || top.Items[1].Usage["tokens"] != 300 {
		t.Fatalf("%+v", top)
	}
	if top.Total.Usage["tokens"] != 1070 || top.Rest.Usage["tokens"] != 270 || top.Rest.Events != 2 {
		t.Errorf("total %v, rest %v", top.Total, top.Rest)
	}
	if len(top.Series) != 1 || top.Series[0].Total != 1070 || top.Series[0].Rest != 270 || !cmp.Equal(top.Series[0].Amounts, []int64{500, 300}) {
		t.Errorf("series %+v", top.Series)
	}
	admintest.Decode(t, p.Must("GET", "/v1/accounts/acme/usage/top?group_by=entity&entity_type=team&entity=acme&capability=tokens", ""), &top)
	if len(top.Items) != 1 || *top.Items[0].ID != "team-a" || top.Items[0].Name != "Ärzte" || top.Items[0].Usage["tokens"] != 1070 {
		t.Errorf("teams: %+v", top)
	}
}
