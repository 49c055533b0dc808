// Package reference holds the data plane's OpenAPI document and the list of metrics to a running node.
package reference

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }

type object = map[string]any

func mustDo(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestANodeIsAsTheReferenceSays(t *testing.T) {
	c := e2e.StartCluster(t, 1, func(n *e2e.Node) {
		n.NeedsPrices = true
		n.ExtraArgs = []string{"--gateway-addr", e2e.Loopback(e2e.FreePorts(t, 1))}
	})
	c.MakeTeam("team", 100)
	t.Run("responses", func(t *testing.T) { responses(t, c.In(t)) })
	t.Run("metrics", func(t *testing.T) { metrics(t, c.In(t)) })
}

// plane sends requests and validates the responses.
type plane struct {
	*e2e.Cluster
	document *openapi3.T
	asked    map[string]bool // by path in the document
	id       string          // for {id}
}

// newPlane reads the document that the program prints. A field that it does not list counts as an error.
func newPlane(t *testing.T, c *e2e.Cluster) (_ *plane, printed object) {
	cmd := exec.CommandContext(t.Context(), e2e.Program(t), "openapi", "--plane", "data")
	cmd.Env = []string{}
	text, err := cmd.Output()
	var strict object
	mustDo(t, err, json.Unmarshal(text, &printed), json.Unmarshal(text, &strict))
	for _, s := range strict["components"].(object)["schemas"].(object) {
		if s := s.(object); s["properties"] != nil {
			s["additionalProperties"] = false
		}
	}
	text, err = json.Marshal(strict)
	mustDo(t, err)
	d, err := openapi3.NewLoader().LoadFromData(text)
	mustDo(t, err)
	return &plane{Cluster: c, document: d, asked: map[string]bool{}}, printed
}

// ask sends a request to a route of the document, again while the node answers 429 or 503. It validates
// each response, and returns the last. headers are names and values.
func (p *plane) ask(route, body string, status int, headers ...string) (answer object) {
	t := p.T
	t.Helper()
	method, target, _ := strings.Cut(route, " ")
	path, _, _ := strings.Cut(target, "?")
	p.asked[path] = true
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		req, err := http.NewRequestWithContext(t.Context(), method, "http://"+p.Nodes[0].HTTP+strings.Replace(target, "{id}", p.id, 1), strings.NewReader(body))
		mustDo(t, err)
		req.Header.Set("Authorization", "Bearer "+p.Token)
		for pair := range slices.Chunk(headers, 2) {
			req.Header.Set(pair[0], pair[1])
		}
		res, err := p.HTTP.Do(req)
		mustDo(t, err)
		defer res.Body.Close()
		text, err := io.ReadAll(res.Body)
		answer = nil
		mustDo(t, err, json.Unmarshal(text, &answer))
		described, media := p.document.Paths.Value(path).GetOperation(method).Responses.Status(res.StatusCode), res.Header.Get("Content-Type")
		if described == nil || described.Value.Content[media] == nil {
			t.Fatalf("%s: the document has no %d of type %s", route, res.StatusCode, media)
		}
		mustDo(t, described.Value.Content[media].Schema.Value.VisitJSON(answer))
		if res.StatusCode == http.StatusServiceUnavailable || res.StatusCode == http.StatusTooManyRequests {
			return fmt.Errorf("%s: %s", route, text)
		}
		want := status
		if path == "/v1/ingest" && status < http.StatusMultipleChoices { // whatever it waited for, it says how far the log has come
			want = map[any]int{"quorum": http.StatusOK, "node": http.StatusAccepted}[answer["durability"]]
		}
		if res.StatusCode != want {
			t.Fatalf("%s: %d %s, want %d", route, res.StatusCode, text, want)
		}
		for name := range described.Value.Headers {
			if res.StatusCode == http.StatusOK && res.Header.Values(name) == nil {
				t.Errorf("%s: no header %s", route, name)
			}
		}
		return nil
	})
	return answer
}

func (p *plane) has(answer object, fields ...string) {
	p.T.Helper()
	for _, name := range fields {
		if value := fmt.Sprint(answer[name]); value == "<nil>" || value == "[]" {
			p.T.Fatalf("no %s in %v", name, answer)
		}
	}
}

func responses(t *testing.T, c *e2e.Cluster) {
	p, printed := newPlane(t, c)
	c.Put(0, "/v1/accounts/acme/assignments", json.RawMessage(`{"assignments":[
		{"entity":"team","capability":"tokens","limit":1,"cadence":"year","enforcement":"soft"},
		{"entity":"acme","capability":"tokens","limit":null,"cadence":"month"}]}`))
	c.Put(0, "/v1/prices", json.RawMessage(`{"own":{"input_cost_per_token":1e-6,"output_cost_per_token":1e-6}}`))
	var key struct{ Secret string }
	mustDo(t, c.Insist(http.MethodPost, "http://"+c.Nodes[0].Admin+"/v1/accounts/acme/keys", object{"name": "k", "entity": "team"}, &key))
	const (
		check, ingest   = "POST /v1/check", "POST /v1/ingest"
		extend, release = "POST /v1/reservations/{id}/extend", "POST /v1/reservations/{id}/release"
		who             = `"account":"acme","entities":["team-user"]`
	)

	if served := p.ask("GET /openapi.json", "", 200, "Authorization", ""); fmt.Sprint(served) != fmt.Sprint(printed) {
		t.Error("the node serves another document than the program prints")
	}
	p.ask("GET /healthz", "", 200, "Authorization", "")
	p.ask("GET /readyz", "", 200, "Authorization", "")
	for path, item := range p.document.Paths.Map() {
		if o := item.Post; o != nil && !strings.Contains(path, "{id}") {
			example, err := json.Marshal(o.RequestBody.Value.Content["application/json"].Example)
			mustDo(t, err)
			p.ask("POST "+path, string(example), 200)
		}
	}

	reserved := p.ask(check, `{"key":"`+key.Secret+`","usage":{"requests":1,"tokens":5},"reserve_ttl_ms":600000,"explain":true}`, 200)
	p.has(reserved, "reservation", "warnings", "chain", "key")
	p.id = reserved["reservation"].(string)
	p.has(p.ask(check, `{`+who+`,"usage":{"requests":101}}`, 200), "denied_by")
	p.has(p.ask(check, `{`+who+`,"colour":1}`, 400), "errors")
	p.ask(check, `{`+who+`}`, 401, "Authorization", "")
	p.ask(check, `{"account":"none","entities":["x"]}`, 404)
	p.has(p.ask("POST /v1/quote", `{"model":"own","service_tier":"odd","usage":{"input_tokens":1}}`, 200), "price_model", "unpriced", "unpriced_model", "unpriced_name")

	p.ask(extend, `{"ttl_ms":600000}`, 200)
	p.has(p.ask(extend, `{"ttl_ms":600000,"add":{"requests":1},"step":1}`, 200), "allowed")
	p.has(p.ask(extend, `{"ttl_ms":600000,"add":{"requests":99},"step":2}`, 200), "denied_by")
	p.ask(release, "", 200)
	p.ask(extend, `{"ttl_ms":600000}`, 410)
	p.id = "none"
	p.ask(release, "", 404)

	p.has(p.ask(ingest, `{"events":[{"id":"a",`+who+`},{"id":"b",`+who+`,"usage":{"tokens":-1}}]}`, 200), "rejected")
	p.ask(ingest+"?ack=node", `{"events":[{"id":"c",`+who+`}]}`, 202)

	proxy := []string{"X-Bursar-Token", c.Token, "Authorization", "Bearer " + key.Secret}
	p.ask("GET /v1/authorize", "", 200, proxy...)
	p.ask("GET /v1/authorize", "", 401, proxy[:2]...)
	p.ask("GET /v1/authorize", "", 401, proxy[2:]...)
	p.ask("GET /v1/authorize", "", 402, append(proxy, "X-Bursar-Usage", "requests=101")...)
	p.ask("GET /v1/authorize?deny=403", "", 403, append(proxy, "X-Bursar-Usage", "requests=101")...)

	for path := range p.document.Paths.Map() {
		if !p.asked[path] {
			t.Errorf("%s was not tried", path)
		}
	}
}

// metrics checks what the generator has read from the source against a scrape.
func metrics(t *testing.T, c *e2e.Cluster) {
	page, err := os.ReadFile("../../../../docs/reference/metrics.md")
	mustDo(t, err)
	_, text, err := c.Do(t.Context(), http.MethodGet, "http://"+c.Nodes[0].Admin+"/metrics", nil)
	mustDo(t, err)
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(text))
	mustDo(t, err)
	for _, name := range []string{"bursar_raft_commitTime", "bursar_raft_boltdb_storeLogs", "bursar_memberlist_gossip"} {
		if families[name] == nil {
			t.Errorf("the scrape lacks %s, which a library reports", name)
		}
	}
	ours := 0
	for name, f := range families {
		if !strings.HasPrefix(name, "bursar_") || f.GetHelp() == name { // as the libraries' metrics have it
			continue
		}
		ours++
		row := regexp.MustCompile("(?m)^\\| `" + name + "` \\| (\\w+) \\| ([^|]*)\\|").FindStringSubmatch(string(page))
		var labels []string
		for _, l := range f.Metric[0].Label {
			labels = append(labels, l.GetName())
		}
		if row == nil || !strings.EqualFold(row[1], f.GetType().String()) ||
			!slices.Equal(slices.Sorted(slices.Values(labels)), slices.Sorted(slices.Values(regexp.MustCompile(`\w+`).FindAllString(row[2], -1)))) {
			t.Errorf("%s is a %v with labels %v; metrics.md has %q", name, f.GetType(), labels, row)
		}
	}
	if ours < 30 {
		t.Errorf("only %d metrics were compared", ours)
	}
}
