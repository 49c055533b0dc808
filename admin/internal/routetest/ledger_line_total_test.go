package routetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
)

// planeWithCallsOutOfOrder has calls that were made 3, 5, 1, 4 and 2 hours ago, and that cost as many nano-dollars. The
// call of 4 hours ago was adjusted to 10, and the call of 5 hours ago was voided.
func planeWithCallsOutOfOrder(t *testing.T) *admintest.Plane {
	p := admintest.NewPlane(t)
	p.Company()
	for _, hours := range []int64{3, 5, 1, 4, 2} {
		at := time.Now().UTC().Add(-time.Duration(hours) * time.Hour).Format(time.RFC3339)
		p.Used(fmt.Sprint("h", hours), at, fmt.Sprint("model-", hours%2), hours)
	}
	p.Must("POST", "/v1/accounts/acme/adjustments", `{"event_id":"h4","kind":"adjust","usage":{"usd":10}}`)
	p.Must("POST", "/v1/accounts/acme/adjustments", `{"event_id":"h5","kind":"void"}`)
	return p
}

func TestTheLedgerSortsByTimeAcrossPages(t *testing.T) {
	t.Parallel()
	p := planeWithCallsOutOfOrder(t)
	const path = "/v1/accounts/acme/ledger?sort=time"
	for query, want := range map[string]string{
		"":               "h1 h2 h3 h4 h4 h5 h5",
		"&order=asc":     "h5 h5 h4 h4 h3 h2 h1",
		"&model=model-0": "h2 h4 h4",
		"&event_id=h4":   "h4 h4",
	} {
		var got []string
		for after, more := "", true; more; {
			page := p.Must("GET", path+query+"&limit=2&after="+after, "")
			got = append(got, page.Items("event_id")...)
			after, more = page.JSON["next"].(string)
		}
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%q: got %v, want %s", query, got, want)
		}
	}
	admintest.WantStatus(t, "a cursor of the other order", p.Call(p.Root, "GET", path+"&after=3", ""), 400)
	admintest.WantStatus(t, "an export", p.CallWith(p.Root, "GET", path, "", map[string]string{"Accept": api.TypeCSV}), 400)
}

func TestTheLedgersTotalCoversTheFilterWithCorrections(t *testing.T) {
	t.Parallel()
	p := planeWithCallsOutOfOrder(t)
	since := time.Now().UTC().Add(-150 * time.Minute).Format(time.RFC3339)
	for query, want := range map[string]struct{ events, usd int64 }{
		"":               {4, 16},
		"?entity=team-a": {4, 16},
		"?entity=bob":    {0, 0},
		"?model=model-0": {2, 12},
		"?event_id=h4":   {1, 10},
		"?event_id=h5":   {0, 0},
		"?from=" + since: {2, 3},
	} {
		got := admintest.Decoded[client.LedgerTotal](t, p.Must("GET", "/v1/accounts/acme/ledger/total"+query, "").Body)
		if got.Events != want.events || got.Usage["usd"] != want.usd {
			t.Errorf("%q: got %+v, want %+v", query, got, want)
		}
	}

	const embed = `{"entity":"team-a","permissions":["entity:read","ledger:read"],"capabilities":["requests"]}`
	view := p.Must("POST", "/v1/accounts/acme/embeds", embed).JSON["token"].(string)
	r := p.Call(view, "GET", "/v1/accounts/acme/ledger/total?entity=team-a", "")
	admintest.WantStatus(t, "an embedded view", r, 200)
	if got := admintest.Decoded[client.LedgerTotal](t, r.Body); len(got.Usage) != 1 || got.Usage["requests"] != 4 {
		t.Errorf("an embedded view gets %s, want only 4 requests", r.Body)
	}
}
