package manual

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// The prices of gpt-4o in this test, and the budget of each example, in nano-dollars.
const (
	inputPrice  = 2_500
	outputPrice = 10_000
	dollarLimit = 15_000_000
)

// What the program around an example prints.
const (
	modelCalled = "the model is called"
	refused     = "budget_exhausted"
)

// An example is code that checks or reserves, as its page shows it.
type example struct{ page, code string }

var checksOrReserves = regexp.MustCompile(`(?i)\.(check|reserve|withReservation)\(`)

// examplesIn returns a language's examples in the manual and the READMEs.
func examplesIn(t *testing.T, language string) (all []example) {
	pages := []string{"../README.md", "../client/python/README.md", "../client/typescript/README.md"}
	err := fs.WalkDir(os.DirFS(docs), ".", func(name string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(name, ".md") {
			pages = append(pages, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range pages {
		for _, b := range block.FindAllStringSubmatch(read(t, page), -1) {
			isRunByItsGuide := b[2] != "" // it has a title
			if b[1] == language && !isRunByItsGuide && checksOrReserves.MatchString(b[3]) {
				all = append(all, example{strings.TrimPrefix(page, "../"), b[3]})
			}
		}
	}
	if len(all) == 0 {
		t.Fatalf("found no example in %s", language)
	}
	return all
}

func TestEveryExampleStopsAtADollarBudgetAndRecordsWhatItUsed(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	cluster := e2e.StartCluster(t, 1, e2e.WithPrices)
	cluster.MustBursar(0, "prices", "set", "gpt-4o", "--in", "2.5", "--out", "10")
	setup := client.Setup{Account: "acme", AccountName: "Acme", Email: "olga@acme.test", Password: "correct horse battery staple"}
	if err := cluster.Insist(http.MethodPost, "http://"+cluster.Nodes[0].Admin+"/v1/setup", setup, nil); err != nil {
		t.Fatal(err)
	}
	languages := map[string]func(*testing.T, string) []program{"go": goPrograms, "python": pythonPrograms, "ts": typeScriptPrograms}
	for language, programs := range languages {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			for i, p := range programs(t, "http://"+cluster.Nodes[0].HTTP) {
				t.Run(p.page, func(t *testing.T) { runUntilRefused(cluster.In(t), fmt.Sprint(language, "-", i), p) })
			}
		})
	}
	t.Run("http", func(t *testing.T) { postUntilRefused(cluster.In(t)) })
}

// giveBudget creates an account in which each user of the examples has a hard dollar budget, and no other.
func giveBudget(c *e2e.Cluster, account string) {
	path := "/v1/accounts/" + account
	c.Put(0, path, client.Account{Name: account})
	for _, user := range []string{"alice", "bob"} {
		c.Put(0, path+"/entities", client.Entities{Entities: []client.Entity{{ID: user, Type: "user"}}})
		c.Put(0, path+"/assignments", client.Assignments{Assignments: []client.Assignment{{
			Entity: user, Capability: "usd", Limit: new(int64(dollarLimit)), Cadence: client.Cadence{Every: "never"},
			Scope: []string{}, AlertThresholds: []int{},
		}}})
	}
}

func runUntilRefused(c *e2e.Cluster, account string, p program) {
	const input, output = 800, 400
	const callsThatFit = dollarLimit / (input*inputPrice + output*outputPrice)
	t := c.T
	giveBudget(c, account)
	env := append([]string{"ACCOUNT=" + account, "APP_TOKEN=" + c.Token, "BURSAR_TOKEN=" + c.Token}, p.env...)
	for calls := int64(0); calls <= callsThatFit; calls++ {
		var printed string
		e2e.Eventually(t, e2e.CommandWithin, func() error { // a busy node may not decide in time
			process := e2e.LaunchProgram(t, p.command[0], filepath.Join(t.TempDir(), "log"), env, p.command[1:]...)
			code := process.Wait(e2e.CommandWithin)
			printed = process.Stdout.String()
			if code != e2e.ExitDone && strings.Contains(printed, modelCalled) {
				t.Fatalf("failed after its call:\n%s%s", printed, process.Logged())
			}
			if !strings.Contains(printed, modelCalled) && !strings.Contains(printed, refused) {
				return fmt.Errorf("neither a call nor a refusal:\n%s%s", printed, process.Logged())
			}
			return nil
		})
		if !strings.Contains(printed, modelCalled) {
			if calls == 0 {
				t.Fatalf("the first call was refused: %s", printed)
			}
			ledgerHas(c, account, calls, input, output)
			return
		}
		ledgerHas(c, account, calls+1, input, output) // so that a check without a reservation sees the call
	}
	t.Errorf("made more than the %d calls that fit the budget", callsThatFit)
}

// ledgerHas waits until an account's ledger has exactly so many calls, each with these tokens and their cost.
func ledgerHas(c *e2e.Cluster, account string, calls, input, output int64) {
	want := client.Usage{"input_tokens": calls * input, "output_tokens": calls * output, "usd": calls * (input*inputPrice + output*outputPrice)}
	e2e.Eventually(c.T, e2e.ReadyWithin, func() error {
		var ledger client.List[client.LedgerLine]
		if err := c.Get(0, "/v1/accounts/"+account+"/ledger", &ledger); err != nil {
			return err
		}
		got := client.Usage{}
		for _, line := range ledger.Items {
			for capability := range want {
				got[capability] += line.Usage[capability]
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			return fmt.Errorf("the ledger after %d calls (-want +got):\n%s", calls, diff)
		}
		return nil
	})
}

// postUntilRefused reserves and settles with the guide's bodies. That call leaves too little for any check of the guide.
func postUntilRefused(c *e2e.Cluster) {
	t := c.T
	giveBudget(c, "acme")
	bodies := map[string][]string{}
	for _, m := range regexp.MustCompile(`\$DATA/v1/(check|ingest) .* -d '([^']*)'`).FindAllStringSubmatch(read(t, "your-code.md"), -1) {
		bodies[m[1]] = append(bodies[m[1]], m[2])
	}
	if len(bodies["check"]) == 0 || len(bodies["ingest"]) != 1 {
		t.Fatalf("want checks and one ingest, found %v", bodies)
	}
	var first client.CheckResponse
	c.Decided(0, "/v1/check", json.RawMessage(bodies["check"][0]), &first)
	if first.Reservation == "" {
		t.Fatalf("nothing was reserved: %+v", first)
	}
	c.Decided(0, "/v1/ingest", json.RawMessage(strings.ReplaceAll(bodies["ingest"][0], "rsv_…", first.Reservation)), nil)
	ledgerHas(c, "acme", 1, 800, 1200)
	for _, body := range bodies["check"] {
		var decision client.CheckResponse
		c.Decided(0, "/v1/check", json.RawMessage(body), &decision)
		if decision.Code != refused {
			t.Errorf("%s: %s, want %s", body, decision.Code, refused)
		}
	}
}

// applicationSource returns the text of client/example. Reading it also keeps `go test` from using a stale result.
func applicationSource(t *testing.T) (source string) {
	files, err := os.ReadDir(docs + "../client/example")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if !file.IsDir() {
			source += read(t, "../client/example/"+file.Name())
		}
	}
	return source
}

func TestTheManualsGoIsTheApplications(t *testing.T) {
	source, shown := applicationSource(t), examplesIn(t, "go")
	for _, page := range []string{"your-code.md", "clients.md"} {
		for _, b := range block.FindAllStringSubmatch(read(t, page), -1) {
			if b[1] == "go" {
				shown = append(shown, example{page, b[3]})
			}
		}
	}
	for _, e := range shown {
		if !strings.Contains(source, e.code) {
			t.Errorf("%s shows code that is not in client/example:\n%s", e.page, e.code)
		}
	}
}

func TestTheApplicationsOwnTestPasses(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	applicationSource(t)
	if output := runGo(t, "test", "-vet=off", "-count=1", "-v", "./client/example"); !strings.Contains(output, "--- PASS") {
		t.Errorf("no test has run:\n%s", output)
	}
}

func TestTheApplicationStopsAUserAtTheirBudget(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	applicationSource(t)
	dir := t.TempDir()
	node := newApplicationNode(t)
	runGo(t, "build", "-o", dir, "./client/example")
	env := []string{"BURSAR_PROGRAM=" + node.program(), "TMPDIR=" + node.data}
	p := e2e.LaunchProgram(t, filepath.Join(dir, "example"), filepath.Join(dir, "log"), env, "-listen", "127.0.0.1:0")
	defer func() {
		if code := p.Stop(os.Interrupt, e2e.StopWithin); code != e2e.ExitDone {
			t.Errorf("exited with %d\n%s", code, p.Tail())
		}
	}()
	var urls []string // to ask, and to see the tree
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		if urls = regexp.MustCompile(`http://[^']+`).FindAllString(p.Stdout.String(), -1); len(urls) != 2 {
			return fmt.Errorf("no commands yet\n%s", p.Tail())
		}
		return nil
	})
	browser := &e2e.Cluster{T: t, HTTP: &http.Client{Timeout: e2e.CommandWithin}}
	var calls int64
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		status, body, err := browser.Do(t.Context(), http.MethodPost, urls[0]+"&prompt=Hello", nil)
		if status == http.StatusOK {
			calls++
		}
		if status != http.StatusTooManyRequests {
			return fmt.Errorf("no refusal after %d calls: %d %s, %v", calls, status, body, err)
		}
		return nil
	})
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		const creditsOfACall = 41 // in hundredths, rounded up: 2 input and 400 output tokens of gpt-4o
		var rows []client.EntityRow
		err := browser.Call(http.MethodGet, urls[1], nil, &rows)
		used := map[string]int64{}
		for _, r := range rows {
			used[r.ID] = r.Used
		}
		charged := creditsOfACall * calls
		want := map[string]int64{"globex": charged, "globex-sales": charged, "globex-ada": charged, "globex-research": 0, "globex-ben": 0}
		if err != nil || calls == 0 || !maps.Equal(used, want) {
			return fmt.Errorf("after %d calls the tree has %v, %v", calls, used, err)
		}
		return nil
	})
	spent := node.spent(t, "globex-ada")
	if spent["usd"] == 0 || spent["input_tokens"] != 2*calls || spent["output_tokens"] != 400*calls {
		t.Errorf("after %d calls the ledger has %v", calls, spent)
	}
}

// applicationNode is the node that the application starts. The application shows only credits, so the test gives it a
// program that notes the node's token, and reads the ledger with that.
type applicationNode struct{ scripts, data string }

func newApplicationNode(t *testing.T) applicationNode {
	t.Helper()
	n := applicationNode{scripts: t.TempDir(), data: e2e.DataDir(t)}
	script := fmt.Sprintf("#!/bin/sh\nprintf %%s \"$BURSAR_ROOT_TOKEN\" > '%s'\nexec '%s' \"$@\"\n", n.tokenFile(), e2e.Program(t))
	if err := os.WriteFile(n.program(), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	return n
}

func (n applicationNode) program() string   { return filepath.Join(n.scripts, "bursar") }
func (n applicationNode) tokenFile() string { return filepath.Join(n.scripts, "token") }

// spent returns the sum of an entity's ledger lines.
func (n applicationNode) spent(t *testing.T, entity string) client.Usage {
	t.Helper()
	logs, _ := filepath.Glob(filepath.Join(n.data, "bursartest-*", "log"))
	if len(logs) != 1 {
		t.Fatalf("the application's nodes have the logs %q, want one", logs)
	}
	readFile := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	var up struct{ Msg, Admin string }
	for line := range strings.Lines(readFile(logs[0])) {
		if json.Unmarshal([]byte(line), &up) == nil && up.Msg == "bursar is up" {
			break
		}
	}
	admin, err := client.NewAdmin([]string{"http://" + up.Admin}, readFile(n.tokenFile()))
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	total := client.Usage{}
	for line, err := range admin.Ledger(t.Context(), "acme", client.LedgerFilter{Entity: entity}) {
		if err != nil {
			t.Fatal(err)
		}
		for capability, amount := range line.Usage {
			total[capability] += amount
		}
	}
	return total
}

// A budget for requests refuses only a call that names them.
func TestEveryExampleCountsItsRequest(t *testing.T) {
	usage := regexp.MustCompile(`\{[^{}]*input_tokens[^{}]*\}`)
	for _, language := range []string{"go", "python", "ts"} {
		for _, e := range examplesIn(t, language) {
			for _, amounts := range usage.FindAllString(e.code, -1) {
				if !strings.Contains(amounts, "requests") {
					t.Errorf("%s: %s", e.page, amounts)
				}
			}
		}
	}
}
