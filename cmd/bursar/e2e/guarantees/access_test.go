package guarantees

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// A revocation, a change of a policy and a freeze are asked for on one node and looked for on the others the moment the call
// returns, again and again, while callers keep every node busy. None may be missed once. BURSAR_LONG=1: a thousand times.
func TestWhatIsTakenAwayIsGoneEverywhereWhenTheCallReturns(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	const callers = 12
	times := suite.Size(30, 150)
	if e2e.Long() {
		times = 1000 // two minutes
	}
	c := e2e.StartCluster(t, 3, nil)
	c.MakeTeam("team", 1<<40)
	admins := make([]*client.Admin, len(c.Nodes))
	for i, node := range c.Nodes {
		a, err := client.NewAdmin([]string{"http://" + node.Admin}, c.Token)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Close()
		admins[i] = a
	}
	// code is what a node answers a check.
	code := func(i int, body client.CheckRequest) string {
		var d client.CheckResponse
		c.Decided(i, "/v1/check", body, &d)
		return string(d.Code)
	}
	ctx, stop := context.WithCancel(t.Context())
	var busy sync.WaitGroup
	var load atomic.Int64
	for i := range callers {
		busy.Go(func() {
			for ctx.Err() == nil {
				if _, _, err := c.Do(ctx, http.MethodPost, "http://"+c.Nodes[i%3].HTTP+"/v1/check", client.CheckRequest{Account: e2e.Account, Entities: []string{"team-user"}, ReserveTTLMS: 1000}); err == nil {
					load.Add(1)
				}
				pauseBetweenChecks()
			}
		})
	}
	defer busy.Wait()
	defer stop()

	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	standing, err := admins[0].CreateKey(t.Context(), e2e.Account, client.Key{Name: "standing", Entity: "team"})
	must(err)
	stale := 0
	expect := func(n int, what string, by int, body client.CheckRequest, want string) {
		for i := range c.Nodes {
			if got := code((by+i)%3, body); got != want {
				stale++
				t.Errorf("%d: after %s on node %d, node %d says %s, want %s", n, what, by+1, (by+i)%3+1, got, want)
			}
		}
	}
	for n := range times {
		a, by := admins[n%3], n%3
		switch n / 3 % 3 {
		case 0:
			k, err := a.CreateKey(t.Context(), e2e.Account, client.Key{Name: fmt.Sprint(n), Entity: "team"})
			must(err)
			expect(n, "making a key", by, client.CheckRequest{Key: k.Secret}, "ok")
			must(a.RevokeKey(t.Context(), e2e.Account, k.ID))
			expect(n, "revoking it", by, client.CheckRequest{Key: k.Secret}, "key_revoked")
		case 1:
			model := fmt.Sprintf("m%d", n)
			expect(n, "nothing", by, client.CheckRequest{Key: standing.Secret, Model: model}, "ok")
			_, err := a.PutPolicy(t.Context(), e2e.Account, client.Policy{ID: "floor", Default: true, Models: client.ModelLists{Block: []string{model}}})
			must(err)
			expect(n, "blocking a model", by, client.CheckRequest{Key: standing.Secret, Model: model}, "model_blocked")
		case 2:
			_, err := a.FreezeAccount(t.Context(), e2e.Account)
			must(err)
			expect(n, "freezing", by, client.CheckRequest{Key: standing.Secret}, "account_frozen")
			_, err = a.UnfreezeAccount(t.Context(), e2e.Account)
			must(err)
			expect(n, "unfreezing", by, client.CheckRequest{Key: standing.Secret}, "ok")
		}
	}
	t.Logf("%d changes, %d stale answers, %d other checks meanwhile", times, stale, load.Load())
}

// No secret that was ever issued may be found in a file of a node, in its log, in its metrics or in what it answers later.
func TestNoSecretIsFoundAnywhere(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	c := e2e.StartCluster(t, 3, forPeople(t))
	c.MakeTeam("team", 1000)
	a, err := client.NewAdmin([]string{"http://" + c.Nodes[0].Admin, "http://" + c.Nodes[1].Admin}, c.Token)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	secrets := append(secretsOfPeople(c), c.Token)
	hint, hints := "", 0 // what is kept of a secret: it has to be found, or this test would find nothing
	for n := range 5 {
		k, err := a.CreateKey(t.Context(), e2e.Account, client.Key{Name: fmt.Sprint("key ", n), Entity: "team"})
		if err != nil {
			t.Fatal(err)
		}
		turned, err := a.RotateKey(t.Context(), e2e.Account, k.ID, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		token, err := a.CreateToken(t.Context(), client.Token{Name: fmt.Sprint("token ", n), Role: "service"})
		if err != nil {
			t.Fatal(err)
		}
		hint = turned.Hint
		secrets = append(secrets, k.Secret, turned.Secret, token.Token)
		for i, node := range c.Nodes {
			// Used in every way, right and wrong.
			for _, body := range []any{
				map[string]any{"key": k.Secret}, map[string]any{"key": k.Secret, "usage": map[string]int{"smiles": 1}}, map[string]any{"key": turned.Secret, "reserve_ttl_ms": 60000},
				map[string]any{"account": k.Secret, "entities": []string{turned.Secret}}, k.Secret,
			} {
				c.Do(t.Context(), http.MethodPost, "http://"+node.HTTP+"/v1/check", body)
			}
			c.Do(t.Context(), http.MethodPost, "http://"+node.HTTP+"/v1/ingest", map[string]any{"events": []any{map[string]any{"id": fmt.Sprint(n, i), "key": k.Secret}, map[string]any{"id": fmt.Sprint(n, i, "x"), "key": k.Secret + "x"}}})
			c.Do(t.Context(), http.MethodGet, "http://"+node.Admin+"/v1/accounts/"+e2e.Account+"/keys/"+k.Secret, nil)
		}
	}
	look := func(where string, text []byte) {
		hints += strings.Count(string(text), hint)
		for i, s := range secrets {
			if strings.Contains(string(text), s) {
				t.Errorf("secret %d is in %s", i, where)
			}
		}
	}
	for i, node := range c.Nodes {
		for _, path := range []string{"/metrics", "/v1/audit", "/v1/tokens", "/v1/accounts/" + e2e.Account + "/keys", "/v1/accounts/" + e2e.Account + "/refusals", "/v1/accounts/" + e2e.Account + "/rejected", "/v1/accounts/" + e2e.Account + "/ledger"} {
			status, answer, err := c.Ask(http.MethodGet, "http://"+node.Admin+path, nil)
			if err != nil || status != http.StatusOK {
				t.Fatalf("%s: %d, %v", path, status, err)
			}
			look(fmt.Sprintf("node %d's %s", i+1, path), answer)
		}
	}
	status, backup, err := c.Ask(http.MethodPost, adminURLs(c)[0]+"/v1/cluster/backup", nil)
	if err == nil && status == http.StatusOK {
		backup, err = zstd.DecodeTo(nil, backup) // compression would hide a secret from this search
	}
	if err != nil || status != http.StatusOK || !strings.Contains(string(backup), hint) {
		t.Fatalf("a backup of %d bytes, which must have a key's hint: %d, %v", len(backup), status, err)
	}
	look("a backup", backup)
	c.StopAll()
	files := 0
	err = filepath.WalkDir(c.Dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		text, err := io.ReadAll(f)
		if files++; filepath.Base(path) != "root-token" { // which is there to be read
			look(path, text)
		}
		return err
	})
	if err != nil || files < 10 || hints < 6 {
		t.Fatalf("%d files, in which a key's hint is found %d times, %v", files, hints, err)
	}
}

// pauseBetweenChecks paces the callers that keep the nodes busy. At full length they call as fast as they can.
func pauseBetweenChecks() { time.Sleep(suite.Size(20*time.Millisecond, 0)) }
