package doctor

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// adminWith answers each path with the body that is given for its end, and any other with an empty list.
func adminWith(t *testing.T, bodies map[string]string) *client.Admin {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		for end, body := range bodies {
			if strings.HasSuffix(r.URL.Path, end) {
				fmt.Fprint(w, strings.ReplaceAll(body, "NOW", time.Now().Format(time.RFC3339)))
				return
			}
		}
		fmt.Fprint(w, `{"items":[]}`)
	}))
	t.Cleanup(server.Close)
	admin, err := client.NewAdmin([]string{server.URL}, "bt_test")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { admin.Close() })
	return admin
}

func TestRecentlyLostWebhooksAreReported(t *testing.T) {
	admin, r := adminWith(t, map[string]string{
		"/channels": `{"items":[{"id":"down","type":"webhook","dropped":1000,"dropped_at":"NOW"},
			{"id":"repaired","type":"webhook","dropped":3,"dropped_at":"2020-01-01T00:00:00Z"}]}`,
		"/down/deliveries": `{"items":[{"alert":1,"state":"dead","attempts":[{"at":"NOW"}]},{"alert":2,"state":"delivered","attempts":[{"at":"NOW"}]}]}`,
	}), &Report{}
	checkWebhooks(t.Context(), r, admin, []string{"acme"})
	if got := fmt.Sprint(r.Findings); len(r.Findings) != 2 || !strings.Contains(got, "000 webhooks") || !strings.Contains(got, "1 webhook could not be delivered") {
		t.Error(got)
	}
}

func TestDebtAfterTheLastPeriodIsListed(t *testing.T) {
	admin, r := adminWith(t, map[string]string{
		"/left/plan":    `{"status":"ended"}`,
		"/unpaid/plan":  `{"status":"paused"}`,
		"/capabilities": `{"items":[{"id":"credits","decimals":2}]}`,
	}), &Report{}
	owing := func(id string) *client.Balance {
		return &client.Balance{Entity: id, Capability: "credits", Overdraft: new(int64(30_025))}
	}
	checkFinalDebts(t.Context(), r.Check("credits", "acme"), admin, "acme", []*client.Balance{owing("left"), owing("unpaid")})
	if got := fmt.Sprint(r.Findings); len(r.Findings) != 1 || !strings.Contains(got, "left still owes 300.25 credits") {
		t.Error(got)
	}
}
