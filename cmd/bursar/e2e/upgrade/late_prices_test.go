package upgrade

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestDoctorsCommandRepricesTheCallsBeforeALateAnnouncement(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	c := releasedCluster(t)
	c.Nodes = c.Nodes[:1]
	c.Must("restore", "--node-id", c.Nodes[0].Name, "--data-dir", c.Nodes[0].Dir, "--in-doubt", "free", filepath.Join(releasedDir, "053da88a", stopped, "backup.bursar"))
	c.Start(0)
	awaitVersion(c, 0, schema.LatestVersion)
	importPrices := func(schedule string) {
		prices := `{"promoted":{"input_cost_per_token":1e-6,"scheduled_pricing":[` + schedule + `]}}`
		c.MustBursar(0, "prices", "import", writeFile(t, filepath.Join(t.TempDir(), "prices.json"), prices))
	}
	advice := func() string {
		out, _, _ := c.Bursar(0, "doctor")
		return regexp.MustCompile("ledger reprice north --model promoted[^`]*").FindString(out)
	}
	cost := func() (usd int64) {
		var lines client.List[client.LedgerLine]
		if err := c.Get(0, "/v1/accounts/north/ledger?model=promoted", &lines); err != nil {
			t.Fatal(err)
		}
		for _, line := range lines.Items {
			usd += line.Usage["usd"]
		}
		return usd
	}
	importPrices("")
	c.MustBursar(0, "ingest", "north", "ann", "--model", "promoted", "--usage", "input_tokens=1000", "--endpoint", "http://"+c.Nodes[0].HTTP)
	importPrices(fmt.Sprintf(`{"effective_at":%q,"input_cost_per_token":2e-6}`, time.Now().Add(-time.Hour).Format(time.RFC3339)))
	command := advice()
	if command == "" || cost() != 1e6 {
		t.Fatalf("doctor advises %q, and the call costs %d, want 1000000 until it is repriced", command, cost())
	}
	c.MustBursar(0, strings.Fields(command)...)
	if again := advice(); again != "" || cost() != 2e6 {
		t.Errorf("after %s, doctor advises %q, and the call costs %d, want 2000000", command, again, cost())
	}
	c.MustBursar(0, "prices", "import", writeFile(t, filepath.Join(t.TempDir(), "undated.json"), `{"promoted":{"input_cost_per_token":9e-6}}`))
	if again := advice(); again != "" {
		t.Errorf("after a later price, doctor advises %q for a call that is right", again)
	}
	c.MustBursar(0, "ledger", "verify", "north")
}

func TestDoctorsCommandRepricesTheSearchesThatLackedAFee(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	c := releasedCluster(t)
	c.Nodes = c.Nodes[:1]
	c.Must("restore", "--node-id", c.Nodes[0].Name, "--data-dir", c.Nodes[0].Dir, "--in-doubt", "free", filepath.Join(releasedDir, "053da88a", stopped, "backup.bursar"))
	c.Start(0)
	awaitVersion(c, 0, schema.LatestVersion)
	advice := func() string {
		out, _, _ := c.Bursar(0, "doctor")
		return regexp.MustCompile("ledger reprice north --model finder[^`]*").FindString(out)
	}
	prices := `{"finder":{"litellm_provider":"acme","input_cost_per_token":1e-6,"web_fetch_cost_per_call":0}}`
	c.MustBursar(0, "prices", "import", writeFile(t, filepath.Join(t.TempDir(), "prices.json"), prices))
	c.MustBursar(0, "ingest", "north", "ann", "--model", "finder", "--usage", "input_tokens=1000", "--usage", "search_queries=2", "--usage", "web_fetches=1",
		"--endpoint", "http://"+c.Nodes[0].HTTP)
	if command := advice(); command != "" {
		t.Fatalf("doctor advises %q, which would change nothing", command)
	}
	c.MustBursar(0, "prices", "set", "acme/web_search", "--price", "search_context_cost_per_query.search_context_size_medium=0.01")
	command := advice()
	if command == "" {
		t.Fatal("doctor gives no command")
	}
	c.MustBursar(0, strings.Fields(command)...)
	if again := advice(); again != "" {
		t.Errorf("after %s, doctor advises %q", command, again)
	}
	c.MustBursar(0, "ledger", "verify", "north")
}
