package lifecycle

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/test/testclock"
)

// demoBudgets is how many budgets the demo account has: 13 of its own, and by default one for each of
// three agents, for the member who has spent and for an unknown name, and three of the tour's keys.
const demoBudgets = 21

func TestDevPrintsCallsThatWorkWhenPasted(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("no curl here")
	}
	testclock.SameDay(time.Minute)
	dir, port := e2e.DataDir(t), e2e.FreeDevPorts(t)
	began := time.Now()
	dev := e2e.StartDev(t, dir, port, 3)
	t.Logf("up in %v", time.Since(began).Round(time.Millisecond))
	curls, token := e2e.PastedLines(dev.Stdout.String())
	if len(curls) != 1 || token == "" {
		t.Fatalf("%d calls and the token %q in\n%s", len(curls), token, dev.Stdout)
	}
	if rows := screenRows(strings.ReplaceAll(dev.Stdout.String(), dir, "/home/somebody/.cache/bursar/dev")); rows > 23 {
		t.Errorf("the welcome takes %d rows of 80 columns, and the cursor one more:\n%s", rows, dev.Stdout)
	}
	operator := regexp.MustCompile(`export BURSAR_TOKEN_FILE=.*`).FindString(dev.Stdout.String())
	if address := "BURSAR_ADMIN=http://" + e2e.Loopback(port+e2e.DevAdminOffset); !strings.HasSuffix(operator, address) {
		t.Errorf("the operator's line is %q, and lacks %s", operator, address)
	}
	exports := regexp.MustCompile(`export OPENAI_BASE_URL=.*`).FindString(dev.Stdout.String())
	paste := func(line string, answer any) {
		t.Helper()
		out, err := exec.Command("sh", "-c", exports+"\n"+line).CombinedOutput()
		if err == nil {
			err = json.Unmarshal(out, answer)
		}
		if err != nil {
			t.Fatalf("%s\n%s: %v", line, out, err)
		}
	}
	read := func(path string) string {
		return fmt.Sprintf("curl -s 'http://%s/v1/accounts/acme/%s' -H 'Authorization: Bearer %s'", e2e.Loopback(port+e2e.DevAdminOffset), path, token)
	}
	var said struct {
		Choices []struct{ Message struct{ Content string } }
		Usage   struct {
			Prompt int64 `json:"prompt_tokens"`
			Output int64 `json:"completion_tokens"`
		}
	}
	if paste(curls[0], &said); len(said.Choices) != 1 || said.Choices[0].Message.Content == "" {
		t.Errorf("the gateway: %+v", said)
	}
	chat := said.Usage.Prompt + said.Usage.Output
	e2e.Eventually(t, e2e.CallTimeout, func() error {
		var ledger client.List[client.LedgerLine]
		if paste(read("ledger?model=demo"), &ledger); len(ledger.Items) != 1 {
			return fmt.Errorf("%d lines", len(ledger.Items))
		}
		if u := ledger.Items[0].Usage; u["tokens"] != chat || u["usd"] != 1000*said.Usage.Prompt+4000*said.Usage.Output {
			t.Errorf("the provider tells %+v, the ledger %v", said.Usage, u)
		}
		return nil
	})
	takeTheTour(t, dir, port, token)

	var balances client.List[client.Balance]
	used := func() (tokens int64) {
		paste(read("balances"), &balances)
		for _, b := range balances.Items {
			if b.Entity == "alice" && b.Capability == "tokens" {
				tokens = b.Used
			}
		}
		return tokens
	}
	if got := used(); got != 1200+chat {
		t.Errorf("alice has used %d tokens, want %d: %+v", got, 1200+chat, balances.Items)
	}
	if len(balances.Items) != demoBudgets {
		t.Errorf("%d balances, want %d", len(balances.Items), demoBudgets)
	}

	if code := dev.Stop(syscall.SIGINT, e2e.DevStopTimeout+5*time.Second); code != e2e.ExitDone {
		t.Fatalf("Ctrl-C ended it with code %d\n%s", code, dev.Tail())
	}
	again := e2e.StartDev(t, dir, port, 3)
	page := regexp.MustCompile(`http://\S+/customer`).FindString(dev.Stdout.String())
	var plan client.EntityPlan
	const readPlan = `curl -sf %s >/dev/null && curl -s http://%s/v1/accounts/quill/entities/globex/plan ` +
		`-H "Authorization: Bearer $(curl -s -X POST %[1]s)"`
	paste(fmt.Sprintf(readPlan, page, e2e.Loopback(port+e2e.DevAdminOffset)), &plan)
	if plan.Period == nil || plan.Balance <= 0 {
		t.Errorf("after a restart, the customer's page reads %+v", plan)
	}
	tourStep(t, dir, "mask", "Refund [CARD]")
	_, second := e2e.PastedLines(again.Stdout.String())
	if before, after := e2e.OwnCodeVariables(dev.Stdout.String()), e2e.OwnCodeVariables(again.Stdout.String()); len(before) != 3 || !slices.Equal(before, after) {
		t.Errorf("the variables for one's own code were %q, and are %q after a restart", before, after)
	}
	if second != token {
		t.Errorf("after a restart the token is another one")
	}
	if got := used(); got != 1200+chat {
		t.Errorf("after a restart alice has used %d tokens, want %d", got, 1200+chat)
	}
	if code := again.Stop(syscall.SIGINT, e2e.DevStopTimeout+5*time.Second); code != e2e.ExitDone {
		t.Errorf("Ctrl-C ended it with code %d\n%s", code, again.Tail())
	}

	fewer := e2e.Launch(t, filepath.Join(t.TempDir(), "log"), nil, "dev", "--data-dir", dir, "--base-port", strconv.Itoa(port), "--nodes", "1")
	if code := fewer.Wait(20 * time.Second); code != e2e.ExitUsage || !strings.Contains(fewer.Logged(), "--nodes 3") {
		t.Errorf("fewer nodes: code %d\n%s", code, fewer.Tail())
	}
}

// screenRows returns how many rows a text takes in a terminal of 80 columns.
func screenRows(text string) (rows int) {
	for line := range strings.Lines(text) {
		rows += 1 + max(0, len(line)-2)/80
	}
	return rows
}

// tourStep runs a step of dev's script, whose responses must have some texts.
func tourStep(t *testing.T, dir, step string, wants ...string) {
	ctx, cancel := e2e.Within(t, e2e.ReadyWithin)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", filepath.Join(dir, "tour.sh"), step)
	cmd.WaitDelay = time.Second // curl outlives its shell
	out, err := cmd.Output()
	for _, want := range append(wants, "200 OK") {
		if err != nil || !strings.Contains(string(out), want) {
			t.Errorf("the step %s lacks %q: %v\n%s", step, want, err, out)
		}
	}
}

// takeTheTour runs every step, approves the call that waits, and looks at the health of the services.
func takeTheTour(t *testing.T, dir string, port int, token string) {
	tourStep(t, dir, "translate", `"type":"message"`, "You wrote: Hello")
	tourStep(t, dir, "tool", "Bursar-Cost-Usd: 0.005", "web_search for: budgets")
	tourStep(t, dir, "mask", "Bursar-Guardrails: cards:masked", "You wrote: Refund [CARD]")
	tourStep(t, dir, "strict", "Bursar-Output-Limit: 2")
	tourStep(t, dir, "token", "chat.completion")
	tourStep(t, dir, "credits", "chat.completion", `"capability":"credits"`)
	tourStep(t, dir, "check", `"allowed":true`, `"reservation"`)
	tourStep(t, dir, "ingest", `"accepted":1`, `"durability":"quorum"`)

	root, err := client.NewAdmin([]string{"http://" + e2e.Loopback(port+e2e.DevAdminOffset)}, token)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	var waiting sync.WaitGroup
	waiting.Go(func() { tourStep(t, dir, "approval", "chat.completion") })
	c := &e2e.Cluster{T: t, Token: token, HTTP: &http.Client{Timeout: e2e.CallTimeout}}
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		pending, err := client.Collect(root.Requests(t.Context(), "acme", "pending"))
		i := slices.IndexFunc(pending, func(r client.Request) bool { return r.ByCall })
		if i < 0 {
			return errors.Join(errors.New("no call waits"), err)
		}
		return c.Call(http.MethodPost, "http://"+e2e.Loopback(port+e2e.DevAdminOffset)+"/v1/accounts/acme/requests/"+pending[i].ID+"/approve", struct{}{}, nil)
	})
	waiting.Wait()
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		servers, err1 := client.Collect(root.MCPServerHealth(t.Context(), "acme"))
		guardrails, err2 := client.Collect(root.GuardrailHealth(t.Context(), "acme"))
		providers, err3 := client.Collect(root.ProviderHealth(t.Context(), "acme"))
		if len(servers) != 1 || len(guardrails) != 1 || len(providers) != 2 || servers[0].Status != "ok" || guardrails[0].Status != "ok" {
			return errors.Join(fmt.Errorf("servers %+v, guardrails %+v, providers %+v", servers, guardrails, providers), err1, err2, err3)
		}
		return nil
	})
}

func TestDevRunsAloneAndNamesThePortInUse(t *testing.T) {
	t.Parallel()
	testclock.SameDay(time.Minute)
	dir, port := e2e.DataDir(t), e2e.FreeDevPorts(t)
	dev := e2e.StartDev(t, dir, port, 1)
	_, token := e2e.PastedLines(dev.Stdout.String())
	c := &e2e.Cluster{T: t, Token: token, HTTP: &http.Client{Timeout: e2e.CallTimeout}}
	status, body, err := c.Ask(http.MethodGet, "http://"+e2e.Loopback(port)+"/readyz", nil)
	if err != nil || status != http.StatusOK {
		t.Errorf("/readyz: %d %s %v", status, body, errors.Join(err))
	}
	signInAsEveryRole(t, dev.Stdout.String(), port)
	callProviderOnThisMachine(c, port, dir)
	other := e2e.Launch(t, filepath.Join(t.TempDir(), "log"), nil, "dev", "--data-dir", t.TempDir(), "--base-port", strconv.Itoa(port), "--nodes", "1")
	if code := other.Wait(20 * time.Second); code != e2e.ExitFailed || !strings.Contains(other.Logged(), e2e.Loopback(port)) || !strings.Contains(other.Logged(), "--base-port") {
		t.Errorf("a second one on the same ports: code %d\n%s", code, other.Tail())
	}
	if code := dev.Stop(syscall.SIGINT, e2e.DevStopTimeout+5*time.Second); code != e2e.ExitDone {
		t.Errorf("Ctrl-C ended it with code %d\n%s", code, dev.Tail())
	}
}

// signInAsEveryRole follows the welcome, and looks at what the demo company has.
func signInAsEveryRole(t *testing.T, welcome string, port int) {
	t.Helper()
	password, ctx := regexp.MustCompile(`password (\S+)\n`).FindStringSubmatch(welcome)[1], t.Context()
	as := map[string]*client.Admin{}
	for _, name := range regexp.MustCompile(`[a-z-]+@`).FindAllString(welcome, -1) {
		email := name + "acme.test"
		a, _, err := client.SignIn{Email: email, Password: password}.SignIn(ctx, []string{"http://" + e2e.Loopback(port+e2e.DevAdminOffset)})
		if err != nil {
			t.Fatalf("%s: %v", email, err)
		}
		defer a.Close()
		me, err := a.Me(ctx)
		if err != nil {
			t.Fatal(err)
		}
		as[me.Accounts[0].Roles[0].Role] = a
	}
	for _, role := range people.Builtin {
		if as[role.ID] == nil {
			t.Fatalf("nobody in the welcome is %s", role.ID)
		}
	}
	if home, err := as["member"].Home(ctx, "acme"); err != nil || home.Spend.Today["usd"] < 15e9 || home.Spend.Today["usd"] > 20e9 {
		t.Errorf("the member is not close to $20: %+v, %v", home.Spend, err)
	}
	defaults, err1 := client.Collect(as["auditor"].Defaults(ctx, "acme"))
	policies, err2 := client.Collect(as["auditor"].Policies(ctx, "acme"))
	pending, err3 := client.Collect(as["member"].Requests(ctx, "acme", "pending"))
	closed, err4 := client.Collect(as["auditor"].Statements(ctx, "acme"))
	if err := errors.Join(err1, err2, err3, err4); err != nil || len(defaults) != 3 || len(policies) != 4 || len(pending) != 1 || len(closed) != 1 {
		t.Errorf("%d defaults, %d policies, %d pending requests, %d statements: %v", len(defaults), len(policies), len(pending), len(closed), err)
	}
	if theirs, err := client.Collect(as["team_lead"].Requests(ctx, "acme", "pending")); err != nil || len(theirs) != 1 {
		t.Errorf("the lead has %d requests to decide, want the member's: %v", len(theirs), err)
	}
}

// callProviderOnThisMachine gives dev's gateway a provider on loopback, as people do who try theirs out.
func callProviderOnThisMachine(c *e2e.Cluster, port int, dir string) {
	c.T.Helper()
	company := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"id":"c-1","model":"gpt-4o-mini","choices":[{"message":{"role":"assistant","content":"from next door"}}],"usage":{"prompt_tokens":3,"completion_tokens":2}}`)
	}))
	defer company.Close()
	if err := c.Insist(http.MethodPut, "http://"+e2e.Loopback(port+e2e.DevAdminOffset)+"/v1/providers/next-door", client.Provider{Kind: "openai", BaseURL: company.URL + "/v1"}, nil); err != nil {
		c.T.Fatal(err)
	}
	key, err := os.ReadFile(filepath.Join(dir, "key"))
	if err != nil {
		c.T.Fatal(err)
	}
	_, secret, _ := strings.Cut(strings.TrimSpace(string(key)), " ")
	c.Token = secret
	status, body, err := c.Ask(http.MethodPost, "http://"+e2e.Loopback(port+e2e.DevGatewayOffset)+"/v1/chat/completions", map[string]any{"model": "gpt-4o-mini", "messages": []any{}})
	if err != nil || status != http.StatusOK || !strings.Contains(string(body), "from next door") {
		c.T.Errorf("a provider on loopback: %d %s %v", status, body, err)
	}
}
