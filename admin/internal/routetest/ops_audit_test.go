package routetest

import (
	"bytes"
	"encoding/json"
	"errors"
	"iter"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	sealed "github.com/bursar-dev/bursar/fsm/vault"
	"github.com/bursar-dev/bursar/internal/vault"
)

// masterKey makes a master key.
func masterKey(t testing.TB) *vault.MasterKey {
	t.Helper()
	path := filepath.Join(t.TempDir(), "master")
	if err := os.WriteFile(path, vault.NewMasterKey(), 0o600); err != nil {
		t.Fatal(err)
	}
	master, err := vault.ReadMasterKey(path)
	if err != nil {
		t.Fatal(err)
	}
	return master
}

// sealingNode is another node of p's cluster, with a master key, unless that is nil.
func sealingNode(p *admintest.Plane, name string, master *vault.MasterKey) *client.Admin {
	p.T.Helper()
	s := httptest.NewServer(admintest.NewHandler(api.Config{Cluster: p.Cluster, Machine: p.Machine, NodeName: name, Vault: api.NewVault(p.Machine, master)}))
	p.T.Cleanup(s.Close)
	a, err := client.NewAdmin([]string{s.URL}, p.Root)
	if err != nil {
		p.T.Fatal(err)
	}
	p.T.Cleanup(a.Close)
	return a
}

// entriesOf reads a trail that was exported.
func entriesOf(t testing.TB, ndjson []byte) (all []client.AuditEntry) {
	t.Helper()
	for dec := json.NewDecoder(bytes.NewReader(ndjson)); dec.More(); {
		var e client.AuditEntry
		if err := dec.Decode(&e); err != nil {
			t.Fatal(err)
		}
		all = append(all, e)
	}
	return all
}

func inOrder(all []client.AuditEntry) iter.Seq2[client.AuditEntry, error] {
	return func(yield func(client.AuditEntry, error) bool) {
		for _, e := range all {
			if !yield(e, nil) {
				return
			}
		}
	}
}

func TestATenantVerifiesHisTrailByHimself(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Must("PUT", "/v1/accounts/globex", `{"name":"Globex"}`)
	p.Must("PUT", "/v1/accounts/acme", `{"name":"Acme <ö> \u2028 \\ \"\ud83d\ude00"}`)
	p.Company()
	admin := sealingNode(p, "n1", masterKey(t))
	first, err := admin.AuditCheckpoint(t.Context(), "acme")
	if err != nil {
		t.Fatal(err)
	}
	key, err := admin.AuditKey(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	point, err := client.ReadCheckpoint(first, key)
	if err != nil || point.Account != "acme" || point.Seq == 0 {
		t.Fatalf("%s\n%+v, %v", first, point, err)
	}
	p.Must("POST", "/v1/accounts/acme/freeze", "")

	auditor := p.Token(schema.RoleAuditor, "acme")
	r := p.CallWith(auditor, "GET", "/v1/accounts/acme/audit?order=asc", "", map[string]string{"Accept": "application/x-ndjson"})
	trail := entriesOf(t, r.Body)
	last, err := client.VerifyTrail(inOrder(trail), point)
	if err != nil || last.Action != "audit.export" || last.Actor.Name != "auditor" {
		t.Fatalf("%+v, %v", last, err)
	}
	for _, e := range trail {
		if *e.Account != "acme" {
			t.Errorf("an entry of %s", *e.Account)
		}
	}
	if v := p.Call(auditor, "GET", "/v1/accounts/acme/audit/verify", ""); v.JSON["valid"] != true || v.JSON["entries"] != float64(len(trail)) {
		t.Errorf("the node says %s of %d entries", v.Body, len(trail))
	}
	for _, path := range []string{"", "/verify", "/checkpoint"} {
		if r := p.Call(auditor, "GET", "/v1/accounts/globex/audit"+path, ""); r.Status != http.StatusNotFound {
			t.Errorf("another account's audit%s: %d", path, r.Status)
		}
	}

	// Whoever changes the past is found out, even if the hashes fit again.
	forged := append([]client.AuditEntry{}, trail...)
	forged[1].Target = "nobody"
	if _, err := client.VerifyTrail(inOrder(forged), point); err == nil || !strings.Contains(err.Error(), "entry 2") {
		t.Errorf("a changed entry: %v", err)
	}
	before := *forged[0].AccountHash
	for i := 1; i < len(forged); i++ {
		hash, err := forged[i].AccountChainHash(before)
		if err != nil {
			t.Fatal(err)
		}
		forged[i].AccountHash, before = &hash, hash
	}
	if _, err := client.VerifyTrail(inOrder(forged)); err != nil {
		t.Errorf("the forgery should be consistent: %v", err)
	}
	if _, err := client.VerifyTrail(inOrder(forged), point); err == nil || !strings.Contains(err.Error(), "rewritten") {
		t.Errorf("a trail that was written anew: %v", err)
	}
	if _, err := client.VerifyTrail(inOrder(trail[:point.Seq-1]), point); err == nil || !strings.Contains(err.Error(), "ends with") {
		t.Errorf("a trail that was cut off: %v", err)
	}
	if _, err := client.VerifyTrail(inOrder(trail[1:]), point); err == nil {
		t.Error("a trail without its beginning was accepted")
	}
}

func TestEveryNodeSignsWithTheSameKey(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	master := masterKey(t)
	bare := sealingNode(p, "n3", nil)
	if _, err := bare.AuditKey(t.Context()); err == nil || !strings.Contains(err.Error(), "ask an operator to give it the key (--master-key-file)") {
		t.Errorf("a node without a master key, before there is a signer: %v", err)
	}
	var keys, notes []string
	for _, name := range []string{"n1", "n2"} {
		admin := sealingNode(p, name, master)
		note, err := admin.AuditCheckpoint(t.Context(), "acme")
		key, err2 := admin.AuditKey(t.Context())
		if err := errors.Join(err, err2); err != nil {
			t.Fatal(err)
		}
		keys, notes = append(keys, key), append(notes, string(note))
	}
	if keys[0] != keys[1] || notes[0] != notes[1] {
		t.Errorf("two nodes sign differently:\n%q\n%q", keys, notes)
	}
	if key, err := bare.AuditKey(t.Context()); key != keys[0] || err != nil {
		t.Errorf("a node without a master key: %q, %v", key, err)
	}
	req, _ := http.NewRequest("GET", p.Server.URL+"/v1/audit/key", nil)
	if res, err := admintest.HTTP.Do(req); err != nil || res.StatusCode != http.StatusOK {
		t.Errorf("without a token: %v, %v", res, err)
	}
	p.Machine.View(func(v *fsm.View) {
		if s := sealed.SignerOf(v); bytes.Contains(s.Sealed, []byte("PRIVATE")) {
			t.Error("the private key is in the state as it is")
		}
	})
}

// A restored cluster has another id, and has to read what the old one sealed.
func TestARestoredClusterSignsWithTheSameKey(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	master := masterKey(t)
	before, err := sealingNode(p, "n1", master).AuditKey(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	p.Apply(fsm.Restore{ClusterID: "second", Node: "n9"})
	after := sealingNode(p, "n9", master)
	note, err := after.AuditCheckpoint(t.Context(), "acme")
	if err != nil {
		t.Fatal(err)
	}
	if point, err := client.ReadCheckpoint(note, before); err != nil || point.Account != "acme" {
		t.Errorf("%s\n%+v, %v", note, point, err)
	}
}

func TestTheTrailIsExportedAsOCSF(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	p.Must("POST", "/v1/accounts/acme/freeze", "")
	p.Call(p.Token(schema.RoleAuditor, "acme"), "POST", "/v1/accounts/acme/unfreeze", "")
	r := p.CallWith(p.Root, "GET", "/v1/accounts/acme/audit?order=asc", "", map[string]string{"Accept": "application/x-ndjson; profile=ocsf"})
	if got := r.Header.Get("Content-Type"); got != "application/x-ndjson; profile=ocsf" {
		t.Fatalf("content type %q: %s", got, r.Body)
	}
	classes := map[float64]int{}
	dec := json.NewDecoder(bytes.NewReader(r.Body))
	for dec.More() {
		var e map[string]any
		if err := dec.Decode(&e); err != nil {
			t.Fatal(err)
		}
		class, activity := e["class_uid"].(float64), e["activity_id"].(float64)
		classes[class]++
		if e["type_uid"] != class*100+activity || e["category_uid"] != float64(int(class)/1000) || e["time"] == nil || e["severity_id"] == nil || e["metadata"].(map[string]any)["version"] == nil {
			t.Errorf("%v", e)
		}
		if class == 6003 && (e["actor"] == nil || e["api"] == nil || e["src_endpoint"] == nil) {
			t.Errorf("an API activity lacks what it must have: %v", e)
		}
		if e["status_id"] == 2.0 && e["status_code"] != "forbidden" {
			t.Errorf("refused: %v", e)
		}
	}
	if classes[3004] != 2 || classes[6003] < 10 {
		t.Errorf("classes %v; want a freeze and an unfreeze that was refused among the others", classes)
	}
	if r := p.CallWith(p.Root, "GET", "/v1/audit", "", map[string]string{"Accept": "application/x-ndjson; profile=cef"}); r.Status != http.StatusBadRequest || r.Field() != "Accept" {
		t.Errorf("an unknown profile: %d %s", r.Status, r.Body)
	}
}

func TestAnExportIsOnTheTrailOrDoesNotHappen(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	csv := map[string]string{"Accept": "text/csv"}
	if r := p.CallWith(p.Root, "GET", "/v1/accounts/acme/ledger", "", csv); r.Status != http.StatusOK {
		t.Fatalf("%d %s", r.Status, r.Body)
	}
	r := p.Must("GET", "/v1/accounts/acme/audit?action=ledger.export", "")
	if list := r.JSON["items"].([]any); len(list) != 1 || list[0].(map[string]any)["to"].(map[string]any)["format"] != "text/csv" {
		t.Errorf("%s", r.Body)
	}
	p.Cluster.SetPropose(func() { p.Cluster.SetFail(errors.New("no leader")) })
	defer p.Cluster.SetFail(nil)
	if r := p.CallWith(p.Root, "GET", "/v1/accounts/acme/ledger", "", csv); r.Status == http.StatusOK {
		t.Error("an export that is on no trail was sent")
	}
}

func TestAuditNamesWhoDidWhat(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	p.Must("POST", "/v1/accounts/acme/entities/carol/move", `{"parent":"team-a"}`)
	p.Apply(fsm.PutAccount{ID: "globex"})
	r := p.Must("GET", "/v1/audit?action=entity.move", "")
	list := r.JSON["items"].([]any)
	if len(list) != 1 {
		t.Fatalf("entity.move: %s", r.Body)
	}
	e := list[0].(map[string]any)
	actor := e["actor"].(map[string]any)
	if actor["type"] != "token" || !strings.HasPrefix(actor["id"].(string), "tok_") || e["ip"] != "127.0.0.1" || e["target"] != "carol" || e["account"] != "acme" {
		t.Errorf("entry = %v", e)
	}
	if e["from"].(map[string]any)["parent"] != "team-b" || e["to"].(map[string]any)["parent"] != "team-a" {
		t.Errorf("from %v to %v", e["from"], e["to"])
	}
	if len(e["hash"].(string)) != 64 {
		t.Errorf("hash = %v", e["hash"])
	}
	bound := p.Token(schema.RoleAuditor, "acme")
	for _, x := range p.Call(bound, "GET", "/v1/audit", "").Items("account") {
		if x != "acme" {
			t.Errorf("acme's auditor sees an entry of %s", x)
		}
	}
	if r := p.Call(bound, "GET", "/v1/audit?account=globex", ""); r.Status != 404 {
		t.Errorf("audit of another account: %d, want 404", r.Status)
	}
	v := p.Must("GET", "/v1/audit/verify", "")
	if v.JSON["valid"] != true || v.JSON["entries"].(float64) < 5 || v.JSON["broken_at"] != nil {
		t.Errorf("verify: %s", v.Body)
	}
}
