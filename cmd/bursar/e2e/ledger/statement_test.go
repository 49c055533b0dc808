package ledger

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/testclock"
)

// A month is used, previewed, finalized and corrected on three real nodes; every node writes the same bytes in
// every format, and two that finalize at once make one statement.
func TestStatementsOfACluster(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	testclock.SameDay(time.Minute)
	c := e2e.StartCluster(t, 3, nil)
	c.MakeTeam("team-a", 1_000_000)
	today := time.Now().UTC()
	day := func(months, day int) time.Time { // of the month before last, and those after it
		return time.Date(today.Year(), today.Month()-2+time.Month(months), day, 12, 0, 0, 0, time.UTC)
	}
	id := func(months int) string { return day(months, 1).Format("2006-01") }
	use := func(name string, at time.Time, usd int64) {
		t.Helper()
		var answer client.IngestResponse
		event := client.Event{ID: name, Account: e2e.Account, Entities: []string{"team-a-user"}, Model: "=<b>modèle 東京</b>", At: at,
			Usage: map[string]int64{"requests": 1, "input_tokens": 1_234_567, "usd": usd}}
		if err := c.Insist(http.MethodPost, "http://"+c.Nodes[0].HTTP+"/v1/ingest", client.IngestRequest{Events: []client.Event{event}}, &answer); err != nil || answer.Accepted+answer.Duplicates != 1 {
			t.Fatalf("%s: %+v, %v", name, answer, err)
		}
	}
	settled := func(want int64) { // that many nano-dollars in all
		t.Helper()
		e2e.Eventually(t, 20*time.Second, func() error {
			var sums client.List[client.UsageSum]
			err := c.Get(1, "/v1/accounts/"+e2e.Account+"/usage?bucket=month", &sums)
			got := int64(0)
			for _, s := range sums.Items {
				got += s.Usage["usd"]
			}
			if err == nil && got != want {
				err = fmt.Errorf("the ledger has %d nano-dollars, want %d", got, want)
			}
			return err
		})
	}
	settings := filepath.Join(t.TempDir(), "invoice.yaml")
	if err := os.WriteFile(settings, []byte("seller: {name: Bursar GmbH, address: [Straße 1]}\nbuyer: {name: \"<script>Acme\"}\nnumbers: {prefix: INV-, digits: 5}\ndue_days: 14\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c.MustBursar(0, "statement", "settings", e2e.Account, settings)
	use("evt-1", day(0, 3), 1_500_000_001)
	use("evt-2", day(1, 3), 2_000_000_000)
	settled(3_500_000_001)

	preview := c.MustBursar(1, "statement", "preview", e2e.Account)
	if !strings.Contains(preview, "Preview of acme") || !strings.Contains(preview, ": 1.50 USD") || !strings.Contains(preview, " 1.500000001 ") {
		t.Errorf("preview:\n%s", preview)
	}
	type result struct {
		out  string
		code int
	}
	both := make(chan result, 2)
	for i := range 2 {
		go func() {
			out, bad, code := c.Bursar(i, "statement", "finalize", e2e.Account, id(0), "--format", "json")
			both <- result{out + bad, code}
		}()
	}
	for range 2 {
		if r := <-both; r.code != e2e.ExitDone || !strings.Contains(r.out, `"number":"INV-00001"`) {
			t.Errorf("finalized at once: %d %s", r.code, r.out)
		}
	}
	use("evt-3", day(0, 4), 11)
	settled(3_500_000_012)
	c.MustBursar(0, "ledger", "void", e2e.Account, "evt-1", "--reason", "billed twice")

	begins := map[string]string{"json": `{"id":"` + id(0) + `"`, "csv": "account,statement,", "html": "<!DOCTYPE html>", "pdf": "%PDF-"}
	for format, begin := range begins {
		var first []byte
		for i := range c.Nodes {
			file := filepath.Join(c.Dir, fmt.Sprint(i, ".", format))
			c.MustBursar(i, "statement", "show", e2e.Account, id(0), "--format", format, "-o", file)
			data, err := os.ReadFile(file)
			if err != nil || !bytes.HasPrefix(data, []byte(begin)) || bytes.Contains(data, []byte("<script>Acme")) && format == "html" {
				t.Fatalf("%s of node %d: %v\n%.500s", format, i, err, data)
			}
			if i == 0 {
				first = data
			} else if !bytes.Equal(first, data) {
				t.Errorf("%s of node %d has other bytes than that of node 0", format, i)
			}
		}
		if format == "csv" {
			if records, err := csv.NewReader(bytes.NewReader(first)).ReadAll(); err != nil || len(records) < 10 {
				t.Errorf("csv: %v %q", err, records)
			}
		}
	}

	// The month after may not be over for a day yet, on the first of a month: its preview says the same.
	var next client.Statement
	if err := json.Unmarshal([]byte(c.MustBursar(2, "statement", "preview", e2e.Account, id(1), "--format", "json", "--depth", "2")), &next); err != nil {
		t.Fatal(err)
	}
	got := map[string]int64{}
	for _, a := range next.Adjustments {
		got[a.Kind+" "+a.Period.Format("2006-01")+" "+a.Reason] += a.Usage["usd"]
	}
	if diff := cmp.Diff(map[string]int64{"late " + id(0) + " ": 11, "void " + id(0) + " billed twice": -1_500_000_001}, got); diff != "" {
		t.Errorf("adjustments (-want +got)\n%s", diff)
	}
	if len(next.Usage) != 1 || *next.Usage[0].Entity != "team-a-user" || next.Invoice.Total != 2_000_000_000+11-1_500_000_001 {
		t.Errorf("next: %+v, total %d", next.Usage, next.Invoice.Total)
	}
	if list := c.MustBursar(2, "statement", "list", e2e.Account); !strings.Contains(list, "INV-00001") || strings.Count(list, "\n") != 2 {
		t.Errorf("list:\n%s", list)
	}
	if _, bad, code := c.Bursar(0, "statement", "show", e2e.Account, "1999-01"); code != e2e.ExitFailed || !strings.Contains(bad, "no finalized statement for January 1999") {
		t.Errorf("show of what is not there: %d %s", code, bad)
	}
	if _, bad, code := c.Bursar(0, "statement", "finalize", e2e.Account, time.Now().UTC().Format("2006-01")); code != e2e.ExitFailed || !strings.Contains(bad, "first") {
		t.Errorf("finalizing this month: %d %s", code, bad)
	}
	c.StopAll()
}
