package ledger

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/filesearch"
	"github.com/bursar-dev/bursar/internal/vault"
)

const markedEmail = "marked.person@example.com"

// useMarkedEmail puts the address in every place of the account that takes one, and records 100 lines of it.
func useMarkedEmail(c *e2e.Cluster) {
	account := "/v1/accounts/" + e2e.Account
	marked := func(body string) json.RawMessage {
		return json.RawMessage(strings.ReplaceAll(body, "EMAIL", markedEmail))
	}
	post := func(path, body string, answer any) error {
		return c.Insist(http.MethodPost, "http://"+c.Nodes[0].Admin+path, marked(body), answer)
	}
	must := func(err error) {
		if c.T.Helper(); err != nil {
			c.T.Fatal(err)
		}
	}
	var invited client.Member
	must(post(account+"/members", `{"email":"EMAIL","name":"Marguerite Marked","roles":[{"role":"auditor","entity":"acme"}]}`, &invited))
	link := invited.Invitation.Link
	must(post("/v1/invitations/accept", `{"token":"`+link[strings.LastIndexByte(link, '/')+1:]+`","name":"Marguerite Marked","password":"correct horse battery staple"}`, nil))
	if post(account+"/members", `{"email":"EMAIL"}`, nil) == nil { // its refusal names her
		c.T.Fatal("she is invited twice")
	}
	must(post(account+"/keys", `{"name":"for EMAIL","entity":"team"}`, nil))
	must(post("/v1/tokens", `{"name":"of EMAIL","role":"auditor","account":"acme"}`, nil))
	c.Put(1, account+"/entities", marked(`{"entities":[{"id":"desk","type":"user","parent":"team","name":"EMAIL","metadata":{"contact":"EMAIL"}}]}`))
	c.Put(2, account+"/policies/known", marked(`{"members":{"allow":["EMAIL"]}}`))
	c.Put(0, account+"/defaults/users", marked(`{"subject":"end_user","budgets":[{"capability":"requests","limit":99,"cadence":"never","alert_thresholds":[50]}]}`))
	c.Put(1, account+"/assignments", marked(`{"assignments":[{"entity":"team","subject":"member:EMAIL","capability":"requests","limit":500,"cadence":"never","alert_thresholds":[10]}]}`))
	const caller = `"account":"acme","entities":["desk"],"member":"EMAIL","subjects":{"end_user":"EMAIL"},"usage":{"requests":1}`
	for i := range c.Nodes { // so that each node's journal and outbox have it
		var check client.CheckResponse
		c.Decided(i, "/v1/check", marked(`{`+caller+`,"reserve_ttl_ms":60000}`), &check)
		c.Decided(i, "/v1/ingest", marked(fmt.Sprintf(`{"events":[{"id":"reserved-%d","reservation":%q,%s}]}`, i, check.Reservation, caller)), nil)
	}
	events := make([]string, 100-len(c.Nodes))
	for i := range events {
		events[i] = fmt.Sprintf(`{"id":"e-%d",%s}`, i, caller)
	}
	c.Decided(0, "/v1/ingest", marked(`{"events":[`+strings.Join(events, ",")+`]}`), nil)
	c.Settles("team", 100, time.Minute)
	var refused client.CheckResponse
	if c.Decided(0, "/v1/check", marked(`{`+caller+`}`), &refused); refused.Allowed {
		c.T.Fatal("the end user's budget of 99 has admitted call 101")
	}
}

// booksOf returns what must not change in an account: the hashes of its lines, and its statement's totals and hash.
func booksOf(c *e2e.Cluster, account string) (books []string) {
	var lines client.List[client.LedgerLine]
	var statement client.Statement
	for path, into := range map[string]any{"/ledger?limit=1000": &lines, "/statements/preview": &statement} {
		if err := c.Get(0, "/v1/accounts/"+account+path, into); err != nil {
			c.T.Fatal(err)
		}
	}
	for _, l := range lines.Items {
		books = append(books, *l.Hash)
	}
	return append(books, statement.Lines.Hash, fmt.Sprint(statement.Totals))
}

func TestAnErasedNameLeavesEveryFileAlsoOfANodeThatWasDown(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	archive, masterKey := t.TempDir(), filepath.Join(t.TempDir(), "master-key")
	if err := os.WriteFile(masterKey, vault.NewMasterKey(), 0o600); err != nil {
		t.Fatal(err)
	}
	c := e2e.StartCluster(t, 3, func(n *e2e.Node) {
		n.ExtraArgs = []string{"--seal-after", "2s", "--archive", "file://" + archive, "--master-key-file", masterKey}
	})
	c.MakeTeam("team", 1000)
	c.MakeTeamIn("other", "team", 1000)
	c.MustBursar(0, "account", "set", e2e.Account, "--pseudonymize", "member,end_user")
	c.Decided(1, "/v1/ingest", json.RawMessage(`{"events":[{"id":"e","account":"other","entities":["team"],"member":"bystander@example.com","usage":{"requests":1}}]}`), nil)
	useMarkedEmail(c)
	awaitArchived(c, 64)
	if sums := c.MustBursar(1, "usage", e2e.Account, "--group-by", "member"); !strings.Contains(sums, markedEmail) {
		t.Errorf("the report does not show the name:\n%s", sums)
	}
	before := slices.Concat(booksOf(c, e2e.Account), booksOf(c, "other"))
	checkpoint := filepath.Join(t.TempDir(), "checkpoint")
	if err := os.WriteFile(checkpoint, []byte(c.MustBursar(0, "audit", "checkpoint", e2e.Account)), 0o600); err != nil {
		t.Fatal(err)
	}

	down := c.Nodes[2]
	down.Stop(os.Interrupt, e2e.StopWithin)
	c.WaitReady(0)
	c.MustBursar(0, "member", "remove", e2e.Account, markedEmail, "--yes")
	e2e.Eventually(t, time.Minute, func() error {
		if said := c.MustBursar(0, "erase", e2e.Account, "member:"+markedEmail, "--dry-run"); !strings.Contains(said, "before it went down") {
			return fmt.Errorf("the report does not warn of the node's outbox:\n%s", said)
		}
		return nil
	})
	for _, subject := range []string{"member:", "end_user:"} {
		t.Log(c.MustBursar(0, "erase", e2e.Account, subject+markedEmail, "--dry-run"), c.MustBursar(0, "erase", e2e.Account, subject+markedEmail, "--yes"))
	}
	if found, err := filesearch.Find(vfs.Default, down.Dir, markedEmail); len(found) == 0 {
		t.Fatalf("the search finds nothing on the node that is down, so it shows nothing: %v", err)
	}
	c.Start(2)
	c.WaitReady(2)
	e2e.Eventually(t, 2*time.Minute, func() error {
		for _, dir := range []string{c.Dir, archive} { // the first has the nodes' directories and their logs
			if found, err := filesearch.Find(vfs.Default, dir, markedEmail, "Marguerite"); err != nil || len(found) > 0 {
				return fmt.Errorf("found %q: %v", found, err)
			}
		}
		return nil
	})

	if diff := cmp.Diff(before, slices.Concat(booksOf(c, e2e.Account), booksOf(c, "other"))); diff != "" {
		t.Errorf("the books (-before +after):\n%s", diff)
	}
	c.MustBursar(2, "ledger", "verify", e2e.Account)
	c.MustBursar(2, "audit", "verify", "--account", e2e.Account, "--checkpoint", checkpoint)
	if lines := c.MustBursar(2, "ledger", "list", "other", "-o", "json"); !strings.Contains(lines, "bystander@example.com") {
		t.Errorf("the other account has lost a name:\n%s", lines)
	}
}
