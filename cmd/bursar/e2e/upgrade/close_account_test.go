package upgrade

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/modules"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/verify"
	"github.com/bursar-dev/bursar/internal/test/filesearch"
)

// The recordings have every kind of resource, so they are what purges and exports are tested on.

func TestAPurgeLeavesNoRowOfAnAccountOfAnyRelease(t *testing.T) {
	t.Parallel()
	eachRecording(t, []string{stopped}, func(t *testing.T, recorded string) {
		dir := t.TempDir()
		unpack(t, filepath.Join(recorded, "nodes.tar.gz"), dir)
		state := filepath.Join(dir, "node-3", node.StateDir)
		m := openState(t, filepath.Dir(state))
		var now int64
		m.View(func(v *fsm.View) { now = v.Now() })
		apply := func(body fsm.Body) {
			t.Helper()
			now += fsm.MinPurgeAfter.Milliseconds()
			index, term := m.Applied()
			data, err := fsm.Encode(&fsm.Command{At: now, Leader: 1, Body: body})
			if err != nil {
				t.Fatal(err)
			}
			if out, err := m.Apply([]fsm.Entry{{Index: index + 1, Term: term, Data: data}}); err != nil || out[0].Err != nil {
				t.Fatalf("%+v: %+v, error %v", body, out, err)
			}
		}
		apply(fsm.Upgrade{To: schema.LatestVersion})
		accounts := []string{"north", spareAccount}
		if _, hasVendor := readRecording(t, recorded).Responses[vendorPath+"entities"]; hasVendor {
			accounts = append(accounts, vendorAccount)
		}
		for _, account := range accounts {
			apply(fsm.FreezeAccount{ID: account, Frozen: true})
			apply(fsm.DeleteAccount{ID: account, PurgeAfterMS: fsm.MinPurgeAfter.Milliseconds()})
			for stage := schema.DeletionScheduled; stage != schema.DeletionPurged; {
				apply(fsm.PurgeAccount{ID: account})
				m.View(func(v *fsm.View) { stage = v.Deletion(account).Stage })
			}
		}
		if _, brokenAt, err := m.VerifyAudit(); brokenAt != 0 || err != nil {
			t.Errorf("the audit trail breaks at %d: %v", brokenAt, err)
		}
		if v, err := m.VerifyLedger(t.Context(), "south", verify.Options{}); err != nil || !v.Sound() {
			t.Errorf("the other account's ledger has %+v, error %v", v, err)
		}
		if err := m.Close(); err != nil {
			t.Fatal(err)
		}
		m, err := fsm.Open(state, fsm.Options{Logger: slog.New(slog.DiscardHandler), Modules: modules.All()})
		if err != nil || m.Close() != nil {
			t.Fatalf("the purged state does not open: %v", err)
		}
		eachRow(t, state, func(key, value []byte) {
			auditOrTombstone := bytes.ContainsAny(key[:1], "uUT") || bytes.HasPrefix(key, []byte("Ht")) || bytes.HasPrefix(key, []byte("HfU"))
			prices := bytes.ContainsAny(key[:1], "%#") // regions have such names
			for _, account := range accounts {
				if !auditOrTombstone && !prices && bytes.Contains(append(key, value...), []byte(account)) {
					t.Errorf("row %q still mentions %s: %.200q", key, account, value)
				}
			}
		})
	})
}

// quietStore drops Pebble's routine messages.
type quietStore struct{ pebble.Logger }

func (quietStore) Infof(string, ...any) {}

// eachRow shows f copies of the rows of a state that is closed.
func eachRow(t *testing.T, state string, f func(key, value []byte)) {
	t.Helper()
	stores, _ := filepath.Glob(filepath.Join(state, "store-*"))
	db, err := pebble.Open(stores[0], &pebble.Options{ReadOnly: true, Logger: quietStore{pebble.DefaultLogger}})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	rows, err := db.NewIter(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	for rows.First(); rows.Valid(); rows.Next() {
		f(bytes.Clone(rows.Key()), bytes.Clone(rows.Value()))
	}
}

func TestAnExportLoadsIntoAnEmptyClusterAndHasNoSecrets(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	recorded := filepath.Join(releasedDir, lastRelease, stopped)
	old, fresh := releasedCluster(t), releasedCluster(t)
	old.Nodes = old.Nodes[:1]
	old.Must("restore", "--node-id", old.Nodes[0].Name, "--data-dir", old.Nodes[0].Dir, "--in-doubt", "free", filepath.Join(recorded, "backup.bursar"))
	old.Start(0)
	fresh = e2e.StartCluster(t, 1, func(n *e2e.Node) { n.ExtraArgs = fresh.Nodes[0].ExtraArgs })
	old.WaitReady(0)

	first, second := filepath.Join(t.TempDir(), "first"), filepath.Join(t.TempDir(), "second")
	var manifest struct {
		LedgerLines int `json:"ledger_lines"`
		Statements  int
		NotApplied  []string `json:"not_applied"`
	}
	if err := json.Unmarshal([]byte(old.MustBursar(0, "account", "export", "north", first, "-o", "json")), &manifest); err != nil {
		t.Fatal(err)
	}
	if manifest.LedgerLines < recordedEvents || manifest.Statements == 0 || !strings.Contains(strings.Join(manifest.NotApplied, "\n"), "members") {
		t.Errorf("the export has %+v", manifest)
	}
	old.Must("ledger", "verify", "--export", filepath.Join(first, "ledger.ndjson"))
	old.Must("audit", "verify", "--checkpoint", filepath.Join(recorded, "checkpoint"), "--key", filepath.Join(recorded, "checkpoint.key"), "--trail", filepath.Join(first, "audit.ndjson"))
	secrets := readRecording(t, recorded)
	if found, err := filesearch.Find(vfs.Default, first, secrets.Key, secrets.Service, old.Token, "invented", "argon2"); len(found) > 0 || err != nil {
		t.Errorf("the export has secrets: %q, error %v", found, err)
	}

	// The recording's identity provider is gone, and only one that responds can be saved.
	exported := string(readFile(t, filepath.Join(first, "services.yaml")))
	writeFile(t, filepath.Join(first, "services.yaml"), regexp.MustCompile(`issuer: .*`).ReplaceAllString(exported, "issuer: "+e2e.Issuer(t)))
	// All of the recording's services are at one server.
	origin := regexp.MustCompile(`url: (.*)/…`).FindStringSubmatch(string(readFile(t, filepath.Join(first, "account.yaml"))))[1]
	secret := func(name string) string {
		if strings.HasSuffix(name, "_URL") {
			return origin + "/another-secret"
		}
		return "another-secret"
	}
	files := []string{"guardrails.yaml", "account.yaml", "services.yaml"}
	for _, name := range files {
		text := string(readFile(t, filepath.Join(first, name)))
		if name != "account.yaml" {
			text = os.Expand(text, secret)
		}
		fresh.MustBursar(0, "apply", "-f", writeFile(t, filepath.Join(t.TempDir(), name), text))
	}
	fresh.MustBursar(0, "account", "export", "north", second)
	for _, name := range files {
		if diff := cmp.Diff(string(readFile(t, filepath.Join(first, name))), string(readFile(t, filepath.Join(second, name)))); diff != "" {
			t.Errorf("%s differs after the round trip (-first +second):\n%s", name, diff)
		}
	}
}

func TestAnExportKeepsLowBalancesBuyersAndCredits(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	c := e2e.StartCluster(t, 1, func(*e2e.Node) {})
	c.MustBursar(0, "apply", "-f", writeFile(t, filepath.Join(t.TempDir(), "shop.yaml"), `
entity_types: [{id: org}]
accounts:
  - id: shop
    name: Shop
    end_user_header: X-User
    entities: [{id: globex, type: org}, {id: former, type: org}]
    assignments: [{entity: globex, capability: usd, limit: 0, cadence: never, low_balance: 0.25}]
    defaults: [{id: users, subject: end_user, budgets: [usd=0/never], low_balance: 1.5}]
    buyers: {globex: {name: Globex Ltd}, former: {name: Former Ltd}}
`))
	c.MustBursar(0, "statement", "buyer", "shop", "former", "--clear")
	budget := regexp.MustCompile(`asg_\w+`).FindString(c.MustBursar(0, "default", "admit", "shop", "users", "u-17"))
	c.MustBursar(0, "credit", "grant", "shop", budget, "50", "--id", "pay_812")

	dir := filepath.Join(t.TempDir(), "export")
	c.MustBursar(0, "account", "export", "shop", dir)
	for name, wants := range map[string][]string{
		"account.yaml":                 {"end_user_header: X-User", `low_balance: "0.25"`, `low_balance: "1.50"`, "buyers:\n      globex:\n        name: Globex Ltd\n"},
		"records/credit-grants.ndjson": {`"subject":"end_user:u-17"`, `"id":"pay_812"`, `"remaining":50000000000`},
		"manifest.json":                {"credit grants that still have a balance or will renew (1)"},
	} {
		text := string(readFile(t, filepath.Join(dir, name)))
		for _, want := range wants {
			if !strings.Contains(text, want) {
				t.Errorf("%s lacks %q:\n%s", name, want, text)
			}
		}
	}
}
