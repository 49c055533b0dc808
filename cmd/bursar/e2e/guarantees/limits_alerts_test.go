package guarantees

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// deliversAlerts gives a node what it needs to call webhooks on this machine.
func deliversAlerts(t *testing.T) func(*e2e.Node) {
	master := filepath.Join(t.TempDir(), "master-key")
	if err := os.WriteFile(master, bytes.Repeat([]byte("k"), 32), 0o600); err != nil {
		t.Fatal(err)
	}
	return func(n *e2e.Node) {
		n.ExtraArgs = []string{"--master-key-file", master, "--outbound-allow", "127.0.0.0/8"}
	}
}

// Leaders are killed while events pass thousands of thresholds. Each threshold is decided once, and each
// alert arrives, under one id.
func TestKilledLeadersTellEachThresholdOnce(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	teams, events, every, pause := 50, 40, 2*time.Second, 400*time.Millisecond
	if e2e.Long() {
		teams, events, every, pause = 500, 200, 4*time.Second, 100*time.Millisecond
	}
	thresholds := []int{25, 50, 75, 100}
	c := e2e.StartCluster(t, 3, deliversAlerts(t))

	var mu sync.Mutex
	calls := map[string]int{} // by webhook-id
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		mu.Lock()
		defer mu.Unlock()
		calls[r.Header.Get("webhook-id")]++
	}))
	defer receiver.Close()

	c.Put(0, "/v1/entity-types", client.EntityTypes{EntityTypes: []client.EntityType{{ID: "team"}}})
	c.Put(0, "/v1/accounts/"+e2e.Account, client.Account{Name: "Acme"})
	c.Put(0, "/v1/accounts/"+e2e.Account+"/channels/hook", client.Channel{Type: "webhook", URL: receiver.URL, Events: []string{"budget.*"}})
	var entities client.Entities
	var budgets client.Assignments
	limit := int64(events)
	for i := range teams {
		id := fmt.Sprintf("team-%d", i)
		entities.Entities = append(entities.Entities, client.Entity{ID: id, Type: "team"})
		budgets.Assignments = append(budgets.Assignments, client.Assignment{
			Entity: id, Capability: "requests", Limit: &limit, Cadence: client.Cadence{Every: "never"}, AlertThresholds: thresholds,
		})
	}
	c.Put(0, "/v1/accounts/"+e2e.Account+"/entities", entities)
	c.Put(0, "/v1/accounts/"+e2e.Account+"/assignments", budgets)

	done := make(chan struct{})
	go func() {
		defer close(done)
		useUp(c, teams, events, pause)
	}()
	kills := 0
	for running := true; running; {
		select {
		case <-done:
			running = false
		case <-time.After(every):
			victim := c.Leader()
			c.Nodes[victim].Kill()
			kills++
			c.Start(victim)
			c.WaitReady(victim)
		}
	}

	told := map[string]int{}
	var alerts []client.Alert
	e2e.Eventually(t, 60*time.Second, func() error {
		clear(told)
		alerts = listAlerts(c)
		for _, a := range alerts {
			if a.Event == "budget.threshold_reached" {
				for _, percent := range append(*a.Also, a.Threshold) {
					told[fmt.Sprint(a.Entity, " ", percent)]++
				}
			} else {
				told[a.Entity+" "+a.Event]++
			}
		}
		if want := teams * (len(thresholds) + 1); len(told) < want {
			return fmt.Errorf("%d of %d thresholds and limits were told", len(told), want)
		}
		return nil
	})
	for what, n := range told {
		if n != 1 {
			t.Errorf("%s was told %d times", what, n)
		}
	}

	delivered := map[string]uint64{} // alerts by delivery
	e2e.Eventually(t, 60*time.Second, func() error {
		clear(delivered)
		pending := 0
		for _, d := range listAll[client.Delivery](c, "/v1/accounts/"+e2e.Account+"/channels/hook/deliveries") {
			delivered[d.ID] = d.Alert
			if d.State != "delivered" {
				pending++
			}
		}
		if pending > 0 || len(delivered) != len(alerts) {
			return fmt.Errorf("%d deliveries, %d of them pending; there are %d alerts", len(delivered), pending, len(alerts))
		}
		return nil
	})
	mu.Lock()
	defer mu.Unlock()
	again := 0
	for id, n := range calls {
		if _, known := delivered[id]; !known {
			t.Errorf("a call came under the id %q, which no delivery has", id)
		}
		again += n - 1
	}
	if len(calls) != len(delivered) {
		t.Errorf("%d of %d deliveries arrived", len(calls), len(delivered))
	}
	t.Logf("%d events, %d leaders killed: %d alerts, %d deliveries of which %d came again", teams*events, kills, len(alerts), len(delivered), again)
}

// useUp records events until every team has used its budget, a hundred after each pause. It sends them to
// any node, and again if there is no answer.
func useUp(c *e2e.Cluster, teams, events int, pause time.Duration) {
	const batch = 100
	order := rand.Perm(teams * events)
	var sending sync.WaitGroup
	batches := make(chan []int)
	for range 8 {
		sending.Go(func() {
			for numbers := range batches {
				var body struct {
					Events []client.Event `json:"events"`
				}
				for _, n := range numbers {
					body.Events = append(body.Events, client.Event{
						ID: fmt.Sprint("evt-", n), Account: e2e.Account, Entities: []string{fmt.Sprintf("team-%d", n%teams)}, Usage: client.Usage{"requests": 1},
					})
				}
				for {
					var answer client.IngestResponse
					url := "http://" + c.Nodes[rand.IntN(len(c.Nodes))].HTTP + "/v1/ingest"
					if c.Call(http.MethodPost, url, body, &answer) == nil {
						break
					}
					time.Sleep(50 * time.Millisecond)
				}
			}
		})
	}
	for len(order) > 0 {
		n := min(batch, len(order))
		batches <- order[:n]
		order = order[n:]
		time.Sleep(pause)
	}
	close(batches)
	sending.Wait()
}

func listAlerts(c *e2e.Cluster) []client.Alert {
	return listAll[client.Alert](c, "/v1/accounts/"+e2e.Account+"/alerts")
}

// listAll reads every page of a list.
func listAll[T any](c *e2e.Cluster, path string) (all []T) {
	c.T.Helper()
	for after := ""; ; {
		var page client.List[T]
		e2e.Eventually(c.T, 20*time.Second, func() error { return c.Get(rand.IntN(len(c.Nodes)), path+"?limit=1000"+after, &page) })
		all = append(all, page.Items...)
		if page.Next == nil {
			return all
		}
		after = "&after=" + *page.Next
	}
}

// The receiver of docs/alerts.md is run as it stands there.
func TestTheDocumentedReceiverVerifiesSignatures(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	python, err := exec.LookPath("python3")
	if err != nil {
		t.Skip("no python3 here")
	}
	doc, err := os.ReadFile("../../../../docs/alerts.md")
	if err != nil {
		t.Fatal(err)
	}
	code := regexp.MustCompile("(?s)```python\n(.*?)```").FindSubmatch(doc)
	if code == nil {
		t.Fatal("docs/alerts.md has no receiver")
	}
	port := e2e.FreePorts(t, 1)
	program := strings.Replace(string(code[1]), "8099", fmt.Sprint(port), 1)

	c := e2e.StartCluster(t, 1, deliversAlerts(t))
	c.Put(0, "/v1/accounts/"+e2e.Account, client.Account{Name: "Acme"})
	path := "http://" + c.Nodes[0].Admin + "/v1/accounts/" + e2e.Account + "/channels/hook"
	var channel client.Channel
	if err := c.Insist(http.MethodPut, path, client.Channel{Type: "webhook", URL: "http://" + e2e.Loopback(port)}, &channel); err != nil {
		t.Fatal(err)
	}
	out := &e2e.LockedBuffer{}
	receiver := exec.Command(python, "-c", program)
	receiver.Env, receiver.Stdout, receiver.Stderr, receiver.SysProcAttr = append(os.Environ(), "SECRET="+channel.Secret), out, out, e2e.DieWithParent()
	if err := receiver.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { receiver.Process.Kill(); receiver.Wait() }()
	e2e.Eventually(t, 20*time.Second, func() error {
		resp, err := http.Get("http://" + e2e.Loopback(port))
		if err == nil {
			resp.Body.Close()
		}
		return err
	})
	test := func() (d client.Delivery) {
		t.Helper()
		if err := c.Insist(http.MethodPost, path+"/test", nil, &d); err != nil {
			t.Fatal(err)
		}
		return d
	}
	first := test()
	e2e.Eventually(t, e2e.CallTimeout, func() error { // what it prints comes through a pipe
		if first.State != "delivered" || !strings.Contains(out.String(), first.ID+" channel.test acme") {
			return fmt.Errorf("%+v\n%s", first, out)
		}
		return nil
	})
	if err := c.Insist(http.MethodPost, path+"/rotate", client.Rotation{}, &channel); err != nil {
		t.Fatal(err)
	}
	if d := test(); d.State != "pending" || len(d.Attempts) != 1 || d.Attempts[0].Status != http.StatusUnauthorized {
		t.Errorf("signed with another secret: %+v\n%s", d, out)
	}
}
