package bench

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

func TestChecksWithoutACostDoNotPassOnBudgetsOfMoney(t *testing.T) {
	const (
		dollars = `{"capability":"usd"}`
		credits = `{"capability":"credits"}`
		tokens  = `{"capability":"tokens"}`
	)
	for name, c := range map[string]struct {
		line, fields, chain string // without a line, the run has --entity
		ungoverned          int64
	}{
		"credits":                 {"", `"derived":{"credits":2},"remaining":{}`, credits, 10},
		"dollars":                 {"", `"remaining":{}`, dollars, 10},
		"a line without a model":  {`{"entities":["kim"],"usage":{"tokens":5},"reserve_ttl_ms":5000}`, `"remaining":{}`, dollars, 10},
		"dollars and tokens":      {"", `"remaining":{"tokens":7}`, dollars + "," + tokens, 0},
		"unlimited tokens":        {"", `"remaining":{}`, dollars + "," + tokens, 0},
		"unlimited dollars":       {`{"entities":["kim"],"usage":{"usd":5}}`, `"remaining":{}`, dollars, 0},
		"unlimited, with a price": {ownCheck, `"priced":true,"remaining":{}`, dollars, 0},
	} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var check client.CheckRequest
			err := json.NewDecoder(r.Body).Decode(&check)
			if err != nil || !check.Quiet || !check.Repeated || check.ReserveTTLMS != 0 {
				t.Errorf("%s: a run without --spend sends %+v: %v", name, check, err)
			}
			chain := ""
			if check.Explain {
				chain = c.chain
			}
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"allowed":true,"code":"ok",%s,"chain":[%s]}`, c.fields, chain)
		}))
		defer node.Close()
		l := &Load{Account: "acme", Skew: SkewUniform, HotEvery: time.Second, Rate: 1000, Duration: 10 * time.Millisecond, InFlight: 2, Endpoints: []string{node.URL}}
		if c.line == "" {
			l.Callers = []string{"kim", "lee"}
		} else {
			l.Checks, _ = ReadChecks(strings.NewReader(c.line), "acme")
		}
		l.Data, _ = client.New(client.Options{Endpoints: l.Endpoints, Token: "bt_node"})
		defer l.Data.Close()
		_ = l.Workload.UnmarshalText([]byte("check"))
		rep, err := l.Run(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		met := rep.Judge(objective(t, "p99=1h"))
		warns := strings.Contains(fmt.Sprint(rep.Warnings), "give a model")
		if isGoverned := c.ungoverned == 0; rep.Ungoverned != c.ungoverned || met != isGoverned || warns == isGoverned {
			t.Errorf("%s: %d ungoverned, want %d; met %t; warnings %q", name, rep.Ungoverned, c.ungoverned, met, rep.Warnings)
		}
	}
}
