package upgrade

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/test/testissuer"
)

// Each release records what its own binary writes, in testdata/released:
//
//	go test ./cmd/bursar/e2e/upgrade -run TestRecordRelease -record NAME -program /path/to/bursar
//
// A new kind of resource gets a step in fill. Recordings are never made again.
var (
	recordName    = flag.String("record", "", "record the data of a release under this name")
	recordProgram = flag.String("program", "", "the release's binary; empty: this source")
)

// recorder fills a cluster through the commands of the release that runs it.
type recorder struct {
	*e2e.Cluster
	program string
	via     int // the node that is asked
	out     string
	paths   []string // whose responses are recorded
	got     recording
	helps   map[string]string
}

func TestRecordRelease(t *testing.T) {
	if *recordName == "" {
		t.Skip("only with -record")
	}
	for _, ending := range endings {
		t.Run(ending, func(t *testing.T) {
			r := &recorder{Cluster: releasedCluster(t), program: *recordProgram, via: 2, helps: map[string]string{}, out: filepath.Join(releasedDir, *recordName, ending)}
			if r.program == "" {
				r.program = e2e.Program(t)
			}
			if err := os.MkdirAll(r.out, 0o755); err != nil {
				t.Fatal(err)
			}
			for i, n := range r.Nodes {
				if n.Program = r.program; !strings.Contains(r.help("serve"), "--master-key-file") {
					n.ExtraArgs = []string{"--bootstrap-expect", "3"}
				}
				if r.hasVersion14() { // for fillSilence
					n.ExtraArgs = append(n.ExtraArgs, "--replace-after", "1m")
				}
				r.Start(i)
			}
			for i := range r.Nodes {
				r.WaitReady(i)
			}
			r.fill()
			r.end(ending)
			text, err := json.Marshal(r.got)
			if err != nil {
				t.Fatal(err)
			}
			r.save("recording.json", string(text)+"\n")
			packGolden(t, r.Dir, filepath.Join(r.out, "nodes.tar.gz"))
		})
	}
}

// end leaves the nodes at different indexes, with a live reservation and an event in an outbox.
func (r *recorder) end(ending string) {
	stop := func(i int) {
		if ending == killed {
			r.Nodes[i].Kill()
		} else if code := r.Nodes[i].Stop(syscall.SIGTERM, e2e.StopWithin); code != e2e.ExitDone {
			r.T.Logf("%s stopped with code %d", r.Nodes[i].Name, code) // the last one cannot hand its event over
		}
	}
	r.Decided(2, "/v1/check", client.CheckRequest{Account: spareAccount, Entities: []string{spareAccount}, ReserveTTLMS: 120_000}, nil)
	stop(0)
	r.Leader()
	e2e.Eventually(r.T, e2e.ReadyWithin, func() error { return r.Get(2, "/v1/accounts", nil) })
	r.run("entity", "set", "north", "late", "team", "--name", "<after> & node 1")
	r.run("ingest", "north", "ann", "--id", "late-1", "--usage", "tokens=7")
	if ending == stopped {
		r.export()
	}
	r.got.Responses = map[string]json.RawMessage{}
	for _, path := range r.paths {
		var body json.RawMessage
		if err := r.Get(r.via, path, &body); err != nil {
			r.T.Fatal(err)
		}
		r.got.Responses[path] = body
	}
	stop(1)
	r.Decided(2, "/v1/ingest", client.IngestRequest{Events: []client.Event{outboxEvent}}, nil)
	stop(2)
}

func (r *recorder) export() {
	if r.has("audit", "export") {
		r.save("audit.ndjson", r.run("audit", "export", "--account", "north", "-"))
	}
	r.save("ledger.ndjson", r.run("ledger", "list", "north", "--oldest-first", "-o", "ndjson"))
	r.run("backup", filepath.Join(r.out, "backup.bursar"))
}

func (r *recorder) fill() {
	const north = "/v1/accounts/north/"
	month := time.Now().UTC().AddDate(0, 0, -time.Now().UTC().Day()).Format("2006-01")
	r.run("apply", "-f", r.input("tree.yaml", recordedTree))
	r.run("prices", "import", r.input("1.json", `{"m":{"input_cost_per_token":2e-6,"output_cost_per_token":1e-5}}`), "--effective-at", month+"-01T00:00:00Z")
	var events strings.Builder
	for i := range recordedEvents {
		fmt.Fprintf(&events, `{"id":"e-%d","account":"north","entities":[%q],"model":"m","member":"ann@north.test","at":"%s-%02dT12:00:00Z","usage":{"input_tokens":%d,"output_tokens":9},"metadata":{"run":"é%d"}}`+"\n",
			i, []string{"ann", "bob"}[i%2], month, 2+i%25, 1000+i, i)
	}
	r.save("events.ndjson", events.String())
	r.run("ingest", "-f", filepath.Join(r.out, "events.ndjson"))
	r.run("ingest", "north", "ann", "--id", "full", "--usage", "gpu_time=10.000")
	r.run("ingest", "north", "nobody", "--id", "stray", "--usage", "tokens=5")
	r.run("ingest", "north", "gone", "--id", "soft", "--model", "unpriced", "--usage", "input_tokens=500")
	r.run("ledger", "adjust", "north", "e-1", "--usage", "input_tokens=5", "--reason", "counted twice")
	r.run("ledger", "void", "north", "e-2", "--reason", "a test")
	r.run("prices", "import", r.input("2.json", `{"m":{"input_cost_per_token":3e-6,"output_cost_per_token":1e-5}}`))
	r.run("ledger", "reprice", "north", "--event", "e-3", "--version", "2")
	if r.has("ledger", "write-off") { // from then on, a repricing by model names each line
		r.run("ledger", "reprice", "north", "--model", "m", "--version", "2", "--to", month+"-03T00:00:00Z")
	}
	r.run("entity", "move", "north", "bob", "lab")
	r.run("entity", "archive", "north", "gone")
	r.run("statement", "settings", "north", r.input("invoice.yaml", "{seller: {name: Example Ltd}, numbers: {prefix: N-, digits: 4, next: 7}, close_lag_hours: 0,"+
		" layout: {group_by: 'metadata:cost_center'}, markups: [{percent: 12.5}], tax: {name: VAT, percent: 19}}"))
	if r.has("statement", "buyer") {
		r.run("statement", "buyer", "north", "lab", "--name", "North Labs Ltd")
	}
	r.run("statement", "finalize", "north", month)
	r.run("retention", "set", "north", "--days", "36500", "--require-export")
	r.run("account", "freeze", "south")
	r.got.Service = r.field(r.run("token", "create", "app", "--role", "service", "--account", "north", "-o", "json"), "token")
	r.paths = []string{"/v1/accounts", "/v1/entity-types", "/v1/capabilities", "/v1/tokens", "/v1/prices", "/v1/prices?version=1", "/v1/audit?limit=1000"}
	for _, path := range []string{"entities", "assignments", "balances", "tree", "ledger?limit=1000", "statements", "statements/" + month, "invoice", "unattributed", "retention",
		"usage?bucket=day&group_by=entity,model&from=" + month + "-01T00:00:00Z&to=" + month + "-28T00:00:00Z"} {
		r.paths = append(r.paths, north+path)
	}
	r.refusals(north)
	if r.has("prices", "set") {
		r.fillBilling(north)
	}
	if r.has("default", "set") {
		r.fillDefaults(north)
	}
	if r.has("entity", "policies") {
		r.fillPlans(north)
		r.fillAuthority(north)
	}
	if strings.Contains(r.help("serve"), "--setup-link") {
		r.fillSetup()
	}
	if r.has("key", "move") {
		r.fillLeads()
	}
	if r.has("member", "move") {
		r.fillTeams(north)
		r.fillPriceSettings()
	}
	if r.has("provider", "route") {
		r.fillSellers()
	}
	if strings.Contains(r.help("account", "set"), "help-text") {
		r.run("account", "create", "helped", "Helped")
		r.run("account", "set", "helped", "--help-text", "Ask in #ai-help.", "--help-url", "https://wiki.example/ai")
	}
	if strings.Contains(r.help("account", "set"), "refuse-unknown-entities") {
		r.fillEdits()
		r.fillUnknownEntities()
	}
	if strings.Contains(r.help("default", "set"), "backfill") {
		r.fillPeriods()
	}
	if strings.Contains(r.help("policy", "set"), "no-confine-objects") {
		r.fillOptOuts()
		r.fillObserving()
	}
	if strings.Contains(r.help("salvage"), "--before") {
		r.fillZones()
		r.fillRestart()
	}
	if r.hasVersion14() {
		r.fillVendor()
		r.fillSilence()
	}
	if r.has("account", "set") {
		r.fillSubjects(north)
	}
	if r.has("provider", "health") {
		r.fillObjects()
	}
	if r.has("import", "litellm") {
		r.fillRows()
	}
	if r.has("key", "child") {
		r.fillChildKeys()
	}
	if r.has("cost-report", "set") { // not among the paths: its status changes with each run
		r.run("cost-report", "set", "bill", "--account", "north", "--kind", "openai", "--models", "gpt-*",
			"--base-url", "http://"+r.Nodes[r.via].Admin, "--admin-key-file", r.input("admin-key", "invented"))
	}
	if strings.Contains(r.help("capability", "set"), "--per-usd") {
		r.fillCredits(north)
	}
	if strings.Contains(r.help("policy", "set"), "--refuse-unpriced ") {
		r.run("policy", "set", "north", "priced", "--refuse-unpriced")
	}
	if strings.Contains(r.help("policy", "set"), "--wait-for-approval") {
		r.run("policy", "set", "north", "ask", "--wait-for-approval", "9m")
		r.run("default", "set", "north", "led", "--subject", "member", "--budget", "requests=1000000/week", "--approval-limit", "requests=5")
		r.run("channel", "set", "north", "concerned", "--email-concerned", "--disable")
	}
	if r.has("trust", "set") {
		r.fillTrusts(north)
	}
	if r.has("mcp-server", "set") {
		r.fillServices(north)
	}
	if r.has("erase") {
		r.fillPseudonyms(north)
	}
	if r.has("backups", "run") {
		r.run("token", "create", "nightly", "--role", "backup")
		r.post("http://"+r.Nodes[r.via].Admin+"/v1/cluster/backup/report", client.BackupReport{Location: "s3://backups/one.age", Bytes: 1})
		r.paths = append(r.paths, "/v1/cluster/backup")
	}
	if r.has("policy", "set") {
		r.fillAccess(north)
		return
	}
	r.run("apply", "-f", r.input("keys.yaml", `{entity_types: [{id: key}], accounts: [{id: north, entities: [{id: k1, type: key}, {id: k2, type: key, parent: k1}]}]}`))
	r.run("entity", "move", "north", "k2", "lab")
	r.run("entity", "archive", "north", "k2")
}

// fillPseudonyms adds lines with pseudonyms. It erases none: that would empty the log, which a test replays.
func (r *recorder) fillPseudonyms(north string) {
	r.run("account", "set", "north", "--pseudonymize", "customer")
	for _, customer := range []string{"c-1", "c-2"} {
		r.run("ingest", "north", "ann", "--id", "for-"+customer, "--subject", "customer="+customer)
	}
	r.run("ledger", "adjust", "north", "for-c-2", "--usage", "input_tokens=5", "--reason", "asked by customer:c-2")
	r.paths = append(r.paths, north+"ledger?subject=customer:c-1", north+"usage?bucket=month&group_by=subject:customer")
}

// fillSubjects adds a line with subjects, a fallback and an account's settings for gateways.
func (r *recorder) fillSubjects(north string) {
	r.run("account", "set", "north", "--no-detect-subjects")
	r.run("policy", "set", "north", "cheaper", "--fallback", "large-*=small")
	r.run("ingest", "north", "ann", "--id", "for-a-customer", "--subject", "end_user=u-17", "--subject", "task=42")
	r.paths = append(r.paths, north+"ledger?subject=end_user:u-17", north+"usage?bucket=month&group_by=subject:end_user")
}

// fillCredits adds a derived capability, a line with it, and a view that names it.
func (r *recorder) fillCredits(north string) {
	r.run("capability", "set", "points", "--unit", "point", "--per-usd", "100", "--model-rate", "large-*=150")
	r.run("ingest", "north", "ann", "--id", "in-points", "--usage", "usd=1")
	r.post("http://"+r.Nodes[r.via].Admin+north+"embeds", client.Embed{Entity: "north", Permissions: []string{"assignment:read"}, Capabilities: []string{"points"}})
	r.run("capability", "set", "points", "--unit", "point", "--per-usd", "200")
	if strings.Contains(r.help("capability", "set"), "--feature-rate") {
		r.run("capability", "set", "drawings", "--unit", "drawing")
		r.run("capability", "set", "points", "--feature-rate", "drawings=10", "--keep")
		r.run("ingest", "north", "ann", "--id", "in-drawings", "--usage", "drawings=3")
	}
}

// fillRows adds an imported key, a batch, and a tight budget with a row and with the marker of another.
func (r *recorder) fillRows() {
	r.post("http://"+r.Nodes[r.via].Admin+"/v1/keys/import", client.KeyImport{
		Account: "north", Entity: "ann", Name: "imported", SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte("sk-imported-from-elsewhere"))),
	})
	batch := nodeapi.StoredResponse{ID: "made-batch", Kind: "batch", Account: "north", Provider: "reseller", Scope: "all"}
	r.Decided(r.via, "/v1/gateway/put-responses", client.List[nodeapi.StoredResponse]{Items: []nodeapi.StoredResponse{batch}}, nil)
	r.run("budget", "set", spareAccount, spareAccount, "tokens", "100", "--every", "never")
	check := client.CheckRequest{Account: spareAccount, Entities: []string{spareAccount}, Usage: client.Usage{"tokens": 95}, ReserveTTLMS: 120_000}
	var d client.CheckResponse
	r.Decided(r.via, "/v1/check", check, &d)
	r.Decided(r.via, "/v1/reservations/"+d.Reservation+"/release", struct{}{}, nil)
	if strings.Contains(r.help("credit"), "debit") { // both came with cluster version 7
		check.Standing = "next"
	}
	if r.Decided(r.via, "/v1/check", check, &d); !d.Allowed {
		r.T.Fatalf("the released amount is refused: %+v", d)
	}
}

// fillObjects adds what gateways report: stored objects of each kind, and an exposed key.
func (r *recorder) fillObjects() {
	var objects client.List[nodeapi.StoredResponse]
	for _, kind := range []string{"", "item", "container", "file", "conversation"} {
		objects.Items = append(objects.Items, nodeapi.StoredResponse{ID: "made-" + kind, Kind: kind, Account: "north", Provider: "reseller", Scope: "all", Unsettled: kind == ""})
	}
	if strings.Contains(r.help("policy", "set"), "--strict") {
		r.run("policy", "set", "north", "capped", "--strict")
	}
	if strings.Contains(r.help("policy", "set"), "--confine-objects") {
		r.run("policy", "set", "north", "private", "--confine-objects")
		key := r.field(r.run("key", "create", "north", "ann", "uploads", "-o", "json"), "id")
		objects.Items = append(objects.Items, nodeapi.StoredResponse{ID: "made-private", Kind: "file", Account: "north", Provider: "reseller", Scope: "all", Key: key})
	}
	objects.Items = append(objects.Items, nodeapi.StoredResponse{ID: "made-container", Kind: "container", Account: "north", Deleted: true})
	r.Decided(r.via, "/v1/gateway/put-responses", objects, nil)
	secret := r.field(r.run("key", "create", "north", "ann", "exposed", "-o", "json"), "secret")
	r.Decided(r.via, "/v1/gateway/exposed", nodeapi.ExposedKey{Digest: fmt.Sprintf("%x", sha256.Sum256([]byte(secret)))}, nil)
}

// fillChildKeys adds a child key and a policy against them. The child has no budget and is in no recorded
// list, because it will have expired when the recording is read.
func (r *recorder) fillChildKeys() {
	r.run("policy", "set", "north", "childless", "--forbid-child-keys")
	parent := r.field(r.run("key", "create", spareAccount, spareAccount, "parent", "-o", "json"), "secret")
	var made nodeapi.HolderResponse
	if r.Decided(r.via, "/v1/gateway/holder", nodeapi.HolderRequest{Key: parent, Method: http.MethodPost, Target: client.HolderPrefix + "keys"}, &made); made.Status != http.StatusOK {
		r.T.Fatalf("%d %s", made.Status, made.Body)
	}
}

// fillSetup adds the first owner, in the account of the cluster's operators. No other account may have an owner yet.
func (r *recorder) fillSetup() {
	setup := client.Setup{Account: "operators", AccountName: "Operators", Email: "first@operators.test", Password: "correct horse battery staple"}
	if err := r.Call(http.MethodPost, "http://"+r.Nodes[r.via].Admin+"/v1/setup", setup, nil); err != nil {
		r.T.Fatal(err)
	}
	r.paths = append(r.paths, "/v1/accounts/operators/members")
}

// fillBilling adds what came with cluster version 2.
func (r *recorder) fillBilling(north string) {
	r.run("prices", "set", "own", "--in", "1", "--out", "2", "--price", "provider_specific_entry.fast=2")
	r.run("policy", "set", "north", "lenient", "--allow-unpriced", "--refuse-unpriced-tools")
	r.run("provider", "set", "reseller", "--kind", "openai", "--base-url", "http://"+r.Nodes[r.via].Admin+"/v1",
		"--price-prefix", "azure", "--price-as", "prod=own", "--price-factor", "0.85", "--header", "X-Workspace=invented")
	event := func(id string, usage client.Usage) client.Event {
		return client.Event{ID: id, Account: "north", Entities: []string{"ann"}, Model: "own", Usage: usage}
	}
	parts, stated := event("parts", client.Usage{"input_tokens": 900}), event("stated", client.Usage{"input_tokens": 5, "usd": 7000})
	parts.Conditions = client.Conditions{Speed: "fast", PriceFactor: "0.85"}
	parts.Parts = []client.Part{{Model: "gpt-4o-mini", Usage: client.Usage{"output_tokens": 40}}}
	parts.Uncertain, parts.ProviderUsage = []string{"usage.new_tokens"}, map[string]json.Number{"new_tokens": "3"}
	stated.CostStated = true
	var answer client.IngestResponse
	if r.Decided(r.via, "/v1/ingest", client.IngestRequest{Events: []client.Event{parts, stated}}, &answer); answer.Accepted != 2 {
		r.T.Fatalf("%+v", answer)
	}
	r.paths = append(r.paths, "/v1/prices/models?source=override", north+"ledger?uncertain=true")
}

// refusals puts commands into the log that some release refuses. Replicas store the refusal, in its words.
func (r *recorder) refusals(north string) {
	for _, c := range [][2]string{
		{"/v1/entity-types", `{"entity_types":[{"id":"user","parents":["account"]}]}`},
		{"/v1/entity-types", `{"entity_types":[{"id":"account"}]}`},
		{"/v1/capabilities", `{"capabilities":[{"id":"usd","unit":"euro"}]}`},
		{north + "assignments", `{"assignments":[{"entity":"lab","capability":"output_images","limit":5,"cadence":{"every":"never"}}]}`},
		{north + "assignments", `{"assignments":[{"entity":"lab","capability":"pages","limit":5,"cadence":{"every":"never"}}]}`},
		{north + "assignments", `{"assignments":[{"entity":"ann","capability":"usd","limit":999000000000,"mode":"allocated","cadence":{"every":"never"}}]}`},
		{north + "entities", `{"entities":[{"id":"sales","type":"team","parent":"lab"}]}`},
	} {
		status, _, err := r.Do(r.T.Context(), http.MethodPut, "http://"+r.Nodes[r.via].Admin+c[0], json.RawMessage(c[1]))
		if err != nil || status >= http.StatusInternalServerError {
			r.T.Fatalf("%s: %d, %v", c[0], status, err)
		}
	}
}

// fillAccess adds what came after the first release. Nothing in it makes a node call anybody.
func (r *recorder) fillAccess(north string) {
	admin := "http://" + r.Nodes[r.via].Admin
	var assignments client.List[client.Assignment]
	if err := r.Get(r.via, north+"assignments?entity=sales", &assignments); err != nil {
		r.T.Fatal(err)
	}
	sales, secret := assignments.Items[0].ID, r.input("secret", "invented")
	r.run("policy", "set", "north", "careful", "--block-model", "x*", "--rate", "requests=600/minute", "--budget", "usd=5.00/never")
	r.got.Key = r.field(r.run("key", "create", "north", "bob", "laptop", "--policy", "careful", "-o", "json"), "secret")
	r.run("key", "revoke", "north", r.field(r.run("key", "create", "north", "bob", "lost", "-o", "json"), "id"))
	if r.has("credit", "grant") {
		r.fillCreditGrants(north)
	}
	if strings.Contains(r.help("entity"), "periods") {
		r.fillPlan(north)
	}
	r.run("raise", "create", "north", sales, "20.00", "--until", "2100-01-01T00:00:00Z", "--reason", "launch")
	r.run("request", "withdraw", "north", r.field(r.run("request", "create", "north", sales, "5.00", "--for", "72h", "--reason", "more", "-o", "json"), "id"))
	r.run("role", "set", "north", "reader", "--tier", "account", "--allow", "ledger:read")
	var member client.Member
	if err := json.Unmarshal([]byte(r.run("member", "invite", "north", recordedPerson.Email, "--role", "reader", "-o", "json")), &member); err != nil {
		r.T.Fatal(err)
	}
	invitation := member.Invitation.Link[strings.LastIndex(member.Invitation.Link, "/")+1:]
	r.post(admin+"/v1/invitations/accept", map[string]string{"token": invitation, "name": "Ann", "password": recordedPerson.Password})
	r.run("identity-provider", "set", "north", "sso", "--issuer", e2e.Issuer(r.T), "--client-id", "bursar", "--secret-file", secret, "--domain", "sso.test")
	r.post(admin+north+"embeds", map[string]any{"entity": "sales", "permissions": []string{"ledger:read"}})
	directory := *r.Cluster
	connect := []string{"scim", "connect", "north", "-o", "json"}
	if r.has("member", "move") {
		connect = append(connect, "--group", "Movers=member@after", "--move-keys")
	}
	directory.Token = r.field(r.run(connect...), "token")
	for path, body := range map[string]string{
		"Users":  `{"schemas":["urn:ietf:params:scim:schemas:core:2.0:User"],"userName":"cy@north.test","active":true}`,
		"Groups": `{"schemas":["urn:ietf:params:scim:schemas:core:2.0:Group"],"displayName":"Engineers"}`,
	} {
		if err := directory.Call(http.MethodPost, admin+"/scim/v2/"+path, json.RawMessage(body), nil); err != nil {
			r.T.Fatal(err)
		}
	}
	if r.has("member", "move") { // a mapped group is renamed
		const schemas = `{"schemas":["urn:ietf:params:scim:schemas:core:2.0:Group"],`
		var group struct{ ID string }
		groups := admin + "/scim/v2/Groups"
		err := directory.Call(http.MethodPost, groups, json.RawMessage(schemas+`"displayName":"Movers"}`), &group)
		if err == nil {
			err = directory.Call(http.MethodPut, groups+"/"+group.ID, json.RawMessage(schemas+`"displayName":"Moved"}`), nil)
		}
		if err != nil {
			r.T.Fatal(err)
		}
	}
	r.run("channel", "set", "north", "ops", "--webhook", admin+"/healthz", "--disable")
	r.run("sink", "set", "north", "copies", "--type", "http", "--url", admin+"/healthz", "--header", "X-Key=invented")
	r.run("sink", "set", "north", "spans", "--type", "otlp", "--url", admin+"/healthz")
	r.run("provider", "set", "own", "--kind", "openai", "--base-url", admin+"/v1", "--credential-file", secret)
	r.run("provider", "set", "cloud", "--kind", "vertex", "--base-url", admin, "--region", "us-east5", "--project", "invented", "--weight", "3", "--credential-file", secret)
	r.run("provider", "set", "named", "--kind", "openai", "--base-url", admin+"/v1", "--aliases-only", "--alias", "inhouse/*=*", "--first-byte-timeout-ms", "20000")
	r.run("provider", "set", "open", "--kind", "openai", "--base-url", admin+"/v1", "--models", "open-*", "--translate", "--apis", "chat")
	r.run("prices", "set", "open-1", "--in", "1", "--out", "2", "--fact", "max_output_tokens=8192", "--fact", "supports_reasoning=false")
	r.run("provider", "set", "odd", "--kind", "openai", "--base-url", admin+"/v1", "--models", "odd-*", "--translate", "--quirk", "family=kimi-k2", "--quirk", "max_stop_sequences=0")
	r.run("provider", "set", "voice", "--kind", "openai", "--base-url", admin+"/v1", "--models", "voice-*", "--websockets", "responses,realtime")
	r.run("prices", "set", "odd-1", "--in", "1", "--out", "2", "--fact", "supports_native_structured_output=false")
	r.save("checkpoint", r.run("audit", "checkpoint", "north"))
	r.save("checkpoint.key", r.run("audit", "key"))
	r.paths = append(r.paths, "/v1/providers")
	for _, path := range []string{"policies", "policies/careful/bindings", "keys", "assignments/" + sales + "/raises", "requests", "roles", "members",
		"identity-providers", "scim", "channels", "alerts", "sinks", "audit?limit=1000"} {
		r.paths = append(r.paths, north+path)
	}
}

// fillCreditGrants records grants whose figures do not change with time, and an allowance that goes on renewing.
func (r *recorder) fillCreditGrants(north string) {
	r.run("default", "set", "north", "prepaid", "--subject", "buyer", "--budget", "requests=0/never", "--low-balance", "5")
	var balances client.List[client.Balance]
	if err := json.Unmarshal([]byte(r.run("default", "admit", "north", "prepaid", "b-1", "-o", "json")), &balances); err != nil {
		r.T.Fatal(err)
	}
	budget := balances.Items[0].Assignment
	r.run("credit", "grant", "north", budget, "100", "--id", "pack", "--until", "2100-01-01T00:00:00Z", "--reason", "order 812")
	r.run("credit", "grant", "north", budget, "50", "--id", "refunded")
	r.run("credit", "void", "north", budget, "refunded", "--yes")
	r.run("credit", "grant", "north", budget, "10", "--id", "plan", "--renews", "year")
	if r.has("credit", "debit") {
		r.run("credit", "debit", "north", budget, "5", "--id", "dispute", "--grant", "pack", "--reason", "chargeback 812")
		r.run("credit", "grant", "north", budget, "10", "--id", "cancelled", "--renews", "year")
		r.run("credit", "end", "north", budget, "cancelled", "--yes")
		r.paths = append(r.paths, north+"assignments/"+budget+"/credit-debits")
	}
	for _, grant := range []string{"pack", "refunded"} {
		r.paths = append(r.paths, north+"assignments/"+budget+"/credit-grants/"+grant)
	}
}

// fillPlan records a period that has closed with overage, and a plan that starts in 2100, so that time changes neither.
func (r *recorder) fillPlan(north string) {
	r.run("entity", "set", "north", "subscriber", "team")
	r.run("policy", "set", "north", "paid", "--allowance", "requests=100/month", "--roll-over", "40", "--price", "24.99")
	r.run("entity", "plan", "north", "subscriber", "paid", "--quantity", "2", "--used", "230", "--overage-limit", "50", "--as-of", "2026-01-01")
	inPeriod := time.Now()
	r.run("entity", "plan", "north", "subscriber", "--cancel", "--anchor", "2100-01-01", "--then", "paid", "--at", "2100-01-01")
	r.run("credit", "grant", "north", "subscriber", "10", "--id", "pack", "--price", "4.5")
	r.paths = append(r.paths, north+"entities/subscriber/plan", north+"entities/subscriber/plan/periods")
	if strings.Contains(r.help("cluster"), "resume-periods") {
		r.fillPayments(north, inPeriod)
	}
}

const recordedTree = `
entity_types: [{id: team, parents: [account]}, {id: user, parents: [team]}]
capabilities: [{id: gpu_time, unit: second, decimals: 3}, {id: reasoning_tokens, unit: token}]
accounts:
  - id: north
    name: Nørd & Söhne <東京>
    timezone: Europe/Berlin
    entities:
      - {id: sales, type: team, name: Sales, metadata: {cost_center: "0042"}}
      - {id: lab, type: team}
      - {id: ann, type: user, parent: sales}
      - {id: bob, type: user, parent: sales}
      - {id: gone, type: user, parent: lab}
    assignments:
      - {entity: sales, capability: usd, limit: 250.00, cadence: never}
      - {entity: ann, capability: gpu_time, limit: 10.000, cadence: never, alert_thresholds: [50, 80]}
      - {entity: lab, capability: tokens, limit: 100, cadence: never, enforcement: soft}
  - {id: south, name: South}
  - id: spare
    name: Spare
    assignments:
      - {entity: spare, capability: requests, limit: 100, cadence: month}
`

func (r *recorder) help(command ...string) string {
	key := strings.Join(command, " ")
	if _, known := r.helps[key]; !known {
		out, _ := exec.Command(r.program, append(command, "--help")...).Output()
		r.helps[key] = string(out)
	}
	return r.helps[key]
}

// has reports whether the release has a command.
func (r *recorder) has(command ...string) bool {
	return strings.HasPrefix(r.help(command...), "Usage: bursar "+strings.Join(command, " "))
}

// hasVersion14 reports whether the release has cluster version 14, with which tokens could first be narrowed.
func (r *recorder) hasVersion14() bool {
	return strings.Contains(r.help("token", "create"), "--may")
}

// run runs a command of the release and returns its output.
func (r *recorder) run(args ...string) string {
	r.T.Helper()
	if strings.Contains(r.help(args[0], args[1]), "--yes") {
		args = append(args, "--yes")
	}
	n := r.Nodes[r.via]
	cmd := exec.Command(r.program, args...)
	cmd.Env = []string{"HOME=" + r.T.TempDir(), "BURSAR_ADMIN=http://" + n.Admin, "BURSAR_ENDPOINT=http://" + n.HTTP, "BURSAR_TOKEN=" + r.Token}
	var bad bytes.Buffer
	cmd.Stderr = &bad
	out, err := cmd.Output()
	if err != nil {
		r.T.Fatalf("bursar %s: %v\n%s", strings.Join(args, " "), err, &bad)
	}
	return string(out)
}

func (r *recorder) post(url string, body any) {
	r.T.Helper()
	if err := r.Call(http.MethodPost, url, body, nil); err != nil {
		r.T.Fatal(err)
	}
}

func (r *recorder) field(object, name string) string {
	r.T.Helper()
	var fields map[string]any
	if err := json.Unmarshal([]byte(object), &fields); err != nil || fields[name] == nil {
		r.T.Fatalf("no %s in %s: %v", name, object, err)
	}
	return fmt.Sprint(fields[name])
}

// input writes a file for a command to read.
func (r *recorder) input(name, text string) string {
	return writeFile(r.T, filepath.Join(r.T.TempDir(), name), text)
}

func (r *recorder) save(name, text string) { writeFile(r.T, filepath.Join(r.out, name), text) }

func writeFile(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// fillDefaults leaves only values that are never forgotten, so that the recording holds on any date.
func (r *recorder) fillDefaults(north string) {
	r.run("default", "set", "north", "users", "--type", "user", "--budget", "requests=1000/never")
	r.run("default", "set", "north", "customers", "--subject", "end_user", "--budget", "requests=100/never", "--budget", "tokens=5000/never@large-*")
	r.run("budget", "set", "north", "north", "requests", "500", "--every", "never", "--subject", "end_user:vip")
	r.run("ingest", "north", "ann", "--id", "a-first-call", "--subject", "end_user=u-17", "--usage", "requests=1")
	r.paths = append(r.paths, north+"defaults", north+"defaults/customers/subjects")
}

// fillTrusts leaves a trust, and a login with its sign-in key and the request of another.
func (r *recorder) fillTrusts(north string) {
	admin := "http://" + r.Nodes[r.via].Admin
	r.run("trust", "set", "north", "chat", "--issuer", "https://sso.test", "--audience", "chat", "--claim", "groups=eng-*", "--member-claim", "email",
		"--subject", "session=sid", "--jwks-file", r.input("jwks", string(testissuer.New(r.T).JWKS())))
	r.paths = append(r.paths, north+"trusts")
	var member client.Member
	if err := json.Unmarshal([]byte(r.run("member", "invite", "north", "lou@north.test", "--role", "owner", "-o", "json")), &member); err != nil {
		r.T.Fatal(err)
	}
	lou, _, err := client.Acceptance{Token: member.Invitation.Link[strings.LastIndex(member.Invitation.Link, "/")+1:], Password: recordedPerson.Password}.Accept(r.T.Context(), []string{admin})
	if err != nil {
		r.T.Fatal(err)
	}
	defer lou.Close()
	var device map[string]any
	r.post(admin+"/v1/oauth/device", map[string]string{"client_id": "waiting"})
	if err = r.Call(http.MethodPost, admin+"/v1/oauth/device", map[string]string{"client_id": "cli", "scope": "control"}, &device); err == nil {
		err = lou.ApproveLogin(r.T.Context(), device["user_code"].(string), client.LoginApproval{})
	}
	if err != nil {
		r.T.Fatal(err)
	}
	r.post(admin+"/v1/oauth/token", map[string]any{"grant_type": "urn:ietf:params:oauth:grant-type:device_code", "device_code": device["device_code"]})
	r.fillKeysOfTokens()
}

// fillKeysOfTokens leaves a sign-in key that a trust has placed, and a child key that a token has made. The child is in
// no recorded list; see fillChildKeys.
func (r *recorder) fillKeysOfTokens() {
	issuer := testissuer.New(r.T)
	keys := r.input("issuer-keys", string(issuer.JWKS()))
	holder := func(claims testissuer.Claims, method, path string) {
		var out nodeapi.HolderResponse
		if r.Decided(r.via, "/v1/gateway/holder", nodeapi.HolderRequest{Key: issuer.Token(claims), Method: method, Target: client.HolderPrefix + path}, &out); out.Status != http.StatusOK {
			r.T.Fatalf("%d %s", out.Status, out.Body)
		}
	}
	r.run("trust", "set", "north", "placing", "--issuer", issuer.URL, "--audience", "members", "--member-claim", "email", "--entity", "ann", "--jwks-file", keys)
	holder(testissuer.Claims{"aud": "members", "email": "lou@north.test"}, http.MethodGet, "balance")
	key := r.field(r.run("key", "create", spareAccount, spareAccount, "jobs", "-o", "json"), "id")
	r.run("trust", "set", spareAccount, "jobs", "--issuer", issuer.URL, "--audience", "jobs", "--claim", "sub=*", "--key", key, "--jwks-file", keys)
	holder(testissuer.Claims{"aud": "jobs"}, http.MethodPost, "keys")
}

// fillServices leaves MCP servers, a guardrail, and a policy that names both.
func (r *recorder) fillServices(north string) {
	url, secret := "http://"+r.Nodes[r.via].Admin+"/healthz", r.input("service-secret", "invented")
	r.run("mcp-server", "set", "search", "--url", url, "--credential-file", secret, "--price", "find=0.005", "--price", "*=0")
	r.run("mcp-server", "set", "wiki", "--account", "north", "--url", url, "--header", "X-Key=invented", "--free-errors", "--timeout-ms", "30000")
	r.run("guardrail", "set", "north", "pii", "--url", url, "--credential-file", secret, "--scan", "both", "--mode", "redact", "--params", `{"language":"en"}`)
	r.run("guardrail", "set", "north", "aws", "--type", "bedrock", "--region", "us-east-1", "--guardrail-id", "abc123", "--guardrail-version", "1",
		"--credential-file", secret, "--fail-open")
	if strings.Contains(r.help("guardrail", "set"), "--provider") {
		r.run("guardrail", "set", "north", "vendor", "--url", url, "--provider", "reseller")
	}
	r.run("policy", "set", "north", "agents", "--allow-tool", "search/*", "--block-tool", "*/delete_*", "--guardrail", "pii")
	r.paths = append(r.paths, "/v1/mcp-servers", north+"mcp-servers", north+"guardrails")
}
