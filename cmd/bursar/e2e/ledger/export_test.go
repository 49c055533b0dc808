package ledger

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/google/go-cmp/cmp"
	"github.com/parquet-go/parquet-go"

	"github.com/bursar-dev/bursar/client"
	ledger "github.com/bursar-dev/bursar/client/parquet"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/ctl"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// checkExports checks that files of the account's ledger have all of its lines, and add up to what the cluster says they do.
func checkExports(c *e2e.Cluster, admin string, want int64) {
	c.T.Helper()
	dir := c.T.TempDir()
	file := filepath.Join(dir, "ledger.parquet")
	for _, name := range []string{file, filepath.Join(dir, "ledger.csv"), filepath.Join(dir, "ledger.ndjson")} {
		var r ctl.ExportReport
		if err := json.Unmarshal([]byte(c.Must("ledger", "export", e2e.Account, name, "--admin", admin, "-o", "json")), &r); err != nil {
			c.T.Fatal(err)
		}
		if info, err := os.Stat(name); err != nil || r.Lines != want || r.Bytes != info.Size() || r.File != name {
			c.T.Errorf("%+v, %v; want %d lines", r, err, want)
		}
		for _, after := range []int64{0, want / 2, want} {
			later := filepath.Join(dir, "later-"+filepath.Base(name))
			out := c.Must("ledger", "export", e2e.Account, later, "--after", strconv.FormatInt(after, 10), "--force", "--admin", admin, "-o", "json")
			if err := json.Unmarshal([]byte(out), &r); err != nil || r.Lines != want-after || r.LastSeq != uint64(want) {
				c.T.Errorf("after line %d of %d: %+v, %v", after, want, r, err)
			}
		}
	}
	rows, err := parquet.ReadFile[ledger.Row](file)
	if err != nil {
		c.T.Fatal(err)
	}
	got := map[string]map[string]int64{} // by model, then capability
	for i, r := range rows {
		if r.Seq != int64(i+1) {
			c.T.Fatalf("row %d has seq %d", i, r.Seq)
		}
		if *r.USD != r.Usage["usd"] || *r.InputTokens != r.Usage["input_tokens"] {
			c.T.Errorf("row %d: columns and map differ: %+v", i, r)
		}
		if got[*r.Model] == nil {
			got[*r.Model] = map[string]int64{}
		}
		for capability, n := range r.Usage {
			got[*r.Model][capability] += n
		}
	}
	var sums client.List[client.UsageSum]
	if err := c.Get(0, "/v1/accounts/"+e2e.Account+"/usage?bucket=month&group_by=model&limit=1000", &sums); err != nil {
		c.T.Fatal(err)
	}
	said := map[string]map[string]int64{}
	for _, s := range sums.Items {
		model := *s.Group["model"]
		if said[model] == nil {
			said[model] = map[string]int64{}
		}
		for capability, n := range s.Usage {
			said[model][capability] += n
		}
	}
	if d := cmp.Diff(said, got); d != "" {
		c.T.Errorf("(-usage +file)\n%s", d)
	}
	// A file is whole or not there, and none is written over unasked.
	if code, out := c.Command("ledger", "export", e2e.Account, file, "--admin", admin); code != cli.ExitUsage ||
		!strings.Contains(out, "To replace it, add --force.") {
		c.T.Errorf("exit code %d: %s", code, out)
	}
	if code, out := c.Command("ledger", "export", "nobody", filepath.Join(dir, "no.parquet"), "--admin", admin); code != e2e.ExitFailed {
		c.T.Errorf("exit code %d: %s", code, out)
	}
	if left, _ := filepath.Glob(filepath.Join(dir, ".*")); len(left) > 0 {
		c.T.Errorf("files are left behind: %v", left)
	}
	if _, err := os.Stat(filepath.Join(dir, "no.parquet")); err == nil {
		c.T.Error("an export that failed has left a file")
	}
}
