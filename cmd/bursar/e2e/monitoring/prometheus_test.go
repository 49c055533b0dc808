package monitoring

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

const (
	shipped = "../../../../deploy/monitoring"
	runbook = "../../../../docs/runbook.md"
)

func tool(t *testing.T, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		e2e.NotInstalled(t, name+" is not installed")
	}
	return path
}

func read(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

type rule struct {
	Alert, Expr string
	Annotations map[string]string
}

func rules(t *testing.T) (all []rule) {
	t.Helper()
	var file struct{ Groups []struct{ Rules []rule } }
	if err := yaml.Unmarshal([]byte(read(t, shipped, "alerts.yaml")), &file); err != nil || len(file.Groups) == 0 {
		t.Fatalf("no rules: %v", err)
	}
	for _, g := range file.Groups {
		all = append(all, g.Rules...)
	}
	return all
}

func TestEveryAlertHasARunbookSectionAndATest(t *testing.T) {
	sections, tests := read(t, runbook), read(t, shipped, "alerts_test.yaml")+read(t, shipped, "alerts_day_test.yaml")
	for _, r := range rules(t) {
		if r.Alert == "" {
			continue
		}
		if link := r.Annotations["runbook_url"]; !strings.Contains(sections, "\n## "+r.Alert+"\n") || !strings.HasSuffix(link, "runbook.md#"+strings.ToLower(r.Alert)) {
			t.Errorf("%s has no section in the runbook, or links to another: %s", r.Alert, link)
		}
		if !strings.Contains(tests, `{alertname="`+r.Alert+`"}`) {
			t.Errorf("no test makes %s fire", r.Alert)
		}
	}
}

func TestAlertRulesPassTheirTests(t *testing.T) {
	t.Parallel()
	cmd := exec.Command(tool(t, "promtool"), "test", "rules", "alerts_test.yaml", "alerts_day_test.yaml")
	cmd.Dir, cmd.Env = shipped, []string{"TMPDIR=" + t.TempDir()}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// dashboardQueries returns the queries with Grafana's variables filled in.
func dashboardQueries(t *testing.T) (all []string) {
	t.Helper()
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	if err := json.Unmarshal([]byte(read(t, shipped, "dashboard.json")), &dashboard); err != nil {
		t.Fatal(err)
	}
	variables := strings.NewReplacer("$namespace", ".*", "$job", ".*", "$__rate_interval", "1m", "$__range", "5m")
	for _, p := range dashboard.Panels {
		for _, target := range p.Targets {
			all = append(all, variables.Replace(target.Expr))
		}
	}
	if len(all) == 0 {
		t.Fatal("the dashboard has no query")
	}
	return all
}

// body makes a request that has to get a 200.
func body(method, address, key, content string) (string, error) {
	req, err := http.NewRequest(method, address, strings.NewReader(content))
	if err != nil {
		return "", err
	}
	req.Header.Set("Authorization", "Bearer "+key)
	resp, err := (&http.Client{Timeout: e2e.CallTimeout}).Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", resp.Status, text)
	}
	return string(text), err
}

// query returns the first value of an instant query, or an error if there is no number.
func query(prometheus, expr string) (float64, error) {
	text, err := body("GET", "http://"+prometheus+"/api/v1/query?query="+url.QueryEscape(expr), "", "")
	var answer struct {
		Data struct{ Result []struct{ Value [2]any } }
	}
	if err == nil {
		err = json.Unmarshal([]byte(text), &answer)
	}
	for _, series := range answer.Data.Result {
		if value := fmt.Sprint(series.Value[1]); value != "NaN" {
			return strconv.ParseFloat(value, 64)
		}
	}
	return 0, errors.Join(fmt.Errorf("no data for %s", expr), err)
}

// startPrometheus scrapes dev's three nodes as one job, and another node as a second.
func startPrometheus(t *testing.T, program string, dev install, other string) (address string) {
	t.Helper()
	dir, address := t.TempDir(), e2e.Loopback(e2e.FreePorts(t, 1))
	config := fmt.Sprintf(`
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [alerts.yaml]
scrape_configs:
  - {job_name: bursar, static_configs: [{targets: [%q, %q, %q]}]}
  - {job_name: bursar-other, static_configs: [{targets: [%q]}]}
`, dev.admin(0), dev.admin(1), dev.admin(2), other)
	for name, text := range map[string]string{"prometheus.yaml": config, "alerts.yaml": read(t, shipped, "alerts.yaml")} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	e2e.LaunchProgram(t, program, filepath.Join(dir, "log"), nil, "--config.file", filepath.Join(dir, "prometheus.yaml"),
		"--storage.tsdb.path", filepath.Join(dir, "data"), "--web.listen-address", address)
	return address
}

// `bursar dev` has no certificates and does not fail open, so a node from `bursar init` supplies those two metrics.
func TestDashboardAndRulesGetDataFromPrometheus(t *testing.T) {
	e2e.NotShort(t)
	program, promtool := tool(t, "prometheus"), tool(t, "promtool")
	t.Parallel()
	other, dev := newInstall(t, 1), install{e2e.DataDir(t), e2e.FreeDevPorts(t)}
	prometheus := startPrometheus(t, program, dev, other.admin(0))
	other.start(t, 0, "--fail-open-for", "1m", "--fail-open-usd", "1", "--spend-metrics", "off")
	e2e.Eventually(t, e2e.ReadyWithin, func() error { // now, because the library drops a metric a minute after its last sample
		text, err := body("GET", "http://"+other.admin(0)+"/metrics", "", "")
		if !strings.Contains(text, "bursar_raft_commitTime") {
			return errors.Join(errors.New("the metrics of Raft itself are missing"), err)
		}
		return nil
	})
	welcome := e2e.StartDev(t, dev.dir, dev.port, 3).Stdout.String()
	_, token := e2e.PastedLines(welcome)
	key := regexp.MustCompile(`OPENAI_API_KEY=(\S+)`).FindStringSubmatch(welcome)[1]
	must(t, []string{"BURSAR_TOKEN=" + token}, "backups", "run", "--admin", dev.admin(0), "--to", t.TempDir(), "--encrypt-to", backupKey(t))

	missing := dashboardQueries(t)
	for _, r := range rules(t) {
		for _, name := range regexp.MustCompile(`bursar_[a-z_]+`).FindAllString(r.Expr, -1) {
			if !strings.Contains(name, "certificate") && !strings.Contains(name, "fail_open") {
				name += `{job="bursar"}`
			}
			missing = append(missing, name)
		}
	}
	missing = append(missing, `count(up == 1) == 4`)
	e2e.Eventually(t, e2e.ReadyWithin, func() (failed error) {
		_, failed = body("POST", "http://"+e2e.Loopback(dev.port+e2e.DevGatewayOffset)+"/v1/chat/completions", key, `{"model":"demo","messages":[{"role":"user","content":"Hello"}]}`)
		missing = slices.DeleteFunc(missing, func(expr string) bool {
			_, err := query(prometheus, expr)
			failed = errors.Join(failed, err)
			return err == nil
		})
		return failed
	})

	t.Run("every node's spend equals the ledger", func(t *testing.T) {
		e2e.Eventually(t, e2e.ReadyWithin, func() error { return spendEqualsLedger(prometheus, dev.admin(0), token) })
		if _, err := query(prometheus, `bursar_spend_usd{job="bursar-other"}`); err == nil {
			t.Error("a node shows spend with --spend-metrics off")
		}
	})
	t.Run("promtool accepts our own names", func(t *testing.T) {
		library := regexp.MustCompile(`(?m)^(# \w+ )?bursar_(raft|memberlist)_.*\n`) // released as the libraries name them
		for _, node := range []string{dev.admin(0), dev.admin(1), dev.admin(2), other.admin(0)} {
			text, err := body("GET", "http://"+node+"/metrics", "", "")
			cmd := exec.Command(promtool, "check", "metrics")
			cmd.Stdin, cmd.Env = strings.NewReader(library.ReplaceAllString(text, "")), []string{}
			if out, complaints := cmd.CombinedOutput(); err != nil || complaints != nil {
				t.Errorf("%v, %v\n%s", err, complaints, out)
			}
		}
	})
}

func spendEqualsLedger(prometheus, admin, token string) error {
	var nano int64
	for _, account := range []string{"acme", "quill"} {
		text, err := body("GET", "http://"+admin+"/v1/accounts/"+account+"/usage?bucket=month&from=2020-01-01T00:00:00Z", token, "")
		var sums struct {
			Items []struct{ Usage client.Usage }
		}
		if err == nil {
			err = json.Unmarshal([]byte(text), &sums)
		}
		if err != nil {
			return err
		}
		for _, month := range sums.Items {
			nano += month.Usage["usd"]
		}
	}
	if nano == 0 {
		return errors.New("no spend in the ledger")
	}
	for _, expr := range []string{"min(bursar_spend_usd)", "max(bursar_spend_usd)", "sum(max by (model) (bursar_model_spend_usd))", "sum(max by (account) (bursar_account_spend_usd))"} {
		if usd, err := query(prometheus, expr); err != nil || int64(usd*1e9+0.5) != nano {
			return fmt.Errorf("%s is %v, and the ledger has %d nano-dollars: %v", expr, usd, nano, err)
		}
	}
	return nil
}
