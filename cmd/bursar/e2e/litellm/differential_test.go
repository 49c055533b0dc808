package litellm

import (
	"bytes"
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	importer "github.com/bursar-dev/bursar/cmd/bursar/litellm"
	"github.com/bursar-dev/bursar/internal/vault"
)

// To compare more configurations than CI does:
//
//	python3 -m venv venv && venv/bin/pip install -r cmd/bursar/e2e/litellm/testdata/requirements.txt
//	BURSAR_LITELLM_PYTHON=$PWD/venv/bin/python go test -v -timeout 40m ./cmd/bursar/e2e/litellm -run Decides -configurations 500
var (
	configurations = flag.Uint64("configurations", 12, "how many generated configurations are compared with LiteLLM")
	firstSeed      = flag.Uint64("first-seed", 1, "of those configurations")
)

// Shares are measured by drawing. A call that seems to differ in a few draws is judged again with many, where
// the tolerance is six standard deviations.
var samples = []struct {
	draws     int
	tolerance float64
}{{16, 0.4}, {120, 0.2}, {1500, 0.11}}

// serveDestination is every provider. Its response has the request's server, credential and model, and says if the API is not Chat
// Completions. It is also the MCP servers, and a guardrail whose reason for a block has its parameters.
func serveDestination(w http.ResponseWriter, r *http.Request) {
	var in struct {
		Model  string
		Texts  []string
		Params object `json:"additional_provider_specific_params"`
	}
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	server, path, _ := strings.Cut(r.URL.Path[1:], "/")
	if deployment, ok := strings.CutPrefix(path, "openai/deployments/"); ok {
		in.Model = strings.TrimSuffix(deployment, "/chat/completions")
	}
	credential := cmp.Or(r.Header.Get("Api-Key"), r.Header.Get("X-Api-Key"), strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
	to := "to " + server + " " + credential + " " + in.Model
	w.Header().Set("Content-Type", "application/json")
	const usage = `"usage":{"input_tokens":1,"output_tokens":1,"total_tokens":2}`
	switch filepath.Base(path) {
	case "litellm_basic_guardrail_api":
		verdict := object{"action": "NONE"}
		if params, _ := json.Marshal(in.Params); slices.Contains(in.Texts, forbiddenText) {
			verdict = object{"action": "BLOCKED", "blocked_reason": "scanned with " + strings.ReplaceAll(strings.Replace(string(params), "null", "{}", 1), `"`, "^") + "."}
		}
		_ = json.NewEncoder(w).Encode(verdict) // the caller notices a failure
	case "mcp":
		fmt.Fprintf(w, `{"jsonrpc":"2.0","id":1,"result":{"content":[{"type":"text","text":"to %s"}]}}`, server)
	case "messages":
		fmt.Fprintf(w, `{"id":"m","type":"message","role":"assistant","model":%q,"content":[{"type":"text","text":%q}],"stop_reason":"end_turn",%s}`, in.Model, to+viaAnthropic, usage)
	case "responses":
		fmt.Fprintf(w, `{"id":"r","object":"response","created_at":1,"status":"completed","model":%q,"output":[{"type":"message","id":"m","role":"assistant",`+
			`"status":"completed","content":[{"type":"output_text","text":%q,"annotations":[]}]}],%s}`, in.Model, to+viaResponses, usage)
	default:
		fmt.Fprintf(w, `{"id":"c","object":"chat.completion","created":1,"model":%q,"choices":[{"index":0,"finish_reason":"stop",`+
			`"message":{"role":"assistant","content":%q}}],"usage":{"prompt_tokens":1,"completion_tokens":1,"total_tokens":2}}`, in.Model, to)
	}
}

const viaAnthropic, viaResponses = " (Anthropic's API)", " (Responses)"

var (
	destinationText = regexp.MustCompile(`"(to [^"]*)"`)
	blockedText     = regexp.MustCompile(`scanned with \S*}\.`)
)

// outcome is what becomes of a call.
type outcome struct {
	Shares   map[string]float64 // by destination; empty: it is refused
	Refusal  string
	Customer string
	code     client.Code
}

// verdicts are LiteLLM's for one configuration.
type verdicts struct {
	Error     string
	MaxBudget float64 `json:"max_budget"`
	Calls     []outcome
}

// comparison is one LiteLLM process and one Bursar, for all configurations.
type comparison struct {
	*e2e.Cluster
	admin         *client.Admin
	gateway, mock string
	questions     *json.Encoder
	answers       *json.Decoder
	log           string         // LiteLLM's
	counts        map[string]int // of calls, by how they compare
}

func newComparison(t *testing.T) *comparison {
	e2e.NotShort(t)
	python := os.Getenv("BURSAR_LITELLM_PYTHON")
	if python == "" {
		e2e.NotInstalled(t, "set BURSAR_LITELLM_PYTHON to a Python with testdata/requirements.txt")
	}
	mock, dir := httptest.NewServer(http.HandlerFunc(serveDestination)), t.TempDir()
	t.Cleanup(mock.Close)
	c := &comparison{gateway: e2e.Loopback(e2e.FreePorts(t, 1)), mock: mock.URL, log: filepath.Join(dir, "litellm.log"), counts: map[string]int{}}
	oracle := exec.CommandContext(t.Context(), python, "testdata/oracle.py")
	oracle.Env = append([]string{"HOME=" + dir, "HTTPS_PROXY=" + mock.URL}, offline...) // the mock is no proxy, so nothing gets out
	oracle.SysProcAttr = e2e.DieWithParent()
	in, inErr := oracle.StdinPipe()
	out, outErr := oracle.StdoutPipe()
	log, logErr := os.Create(c.log)
	oracle.Stderr = log
	masterKey := filepath.Join(dir, "master")
	if err := cmp.Or(inErr, outErr, logErr, os.WriteFile(masterKey, vault.NewMasterKey(), e2e.ModePrivate), oracle.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = oracle.Wait(); log.Close() }) // the test's end kills it
	c.questions, c.answers = json.NewEncoder(in), json.NewDecoder(out)
	c.Cluster = e2e.StartCluster(t, 1, func(n *e2e.Node) {
		n.NeedsPrices = true
		n.ExtraArgs = append(n.ExtraArgs, "--gateway-addr", c.gateway, "--master-key-file", masterKey, "--outbound-allow", "127.0.0.0/8")
	})
	c.admin = adminOf(t, c.Cluster)
	return c
}

func (c *comparison) askLiteLLM(t *testing.T, dir string, x *installation, calls []call, draws int) (v verdicts) {
	t.Helper()
	err := c.questions.Encode(object{"config": filepath.Join(dir, "config.yaml"), "env": x.env, "calls": calls, "draws": draws})
	if err = cmp.Or(err, c.answers.Decode(&v)); err != nil || v.Error != "" {
		logged, _ := os.ReadFile(c.log)
		t.Fatalf("LiteLLM: %v %s\n%s", err, v.Error, logged[max(0, len(logged)-2000):])
	}
	return v
}

// importFiles writes an installation to dir, imports it, and returns the report's notes.
func (c *comparison) importFiles(t *testing.T, account, dir string, x *installation) []importer.Remark {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), e2e.Program(t), "import", "litellm", account, "-o", "json")
	cmd.Dir, cmd.Env = dir, []string{"HOME=" + c.Dir, "BURSAR_ADMIN=http://" + c.Nodes[0].Admin, "BURSAR_TOKEN=" + c.Token}
	for name, value := range x.env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	entries := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(x.files)) {
		marshal := yaml.Marshal
		if strings.HasSuffix(name, ".json") {
			marshal = json.Marshal
		}
		text, err := marshal(x.files[name])
		if err = cmp.Or(err, os.WriteFile(filepath.Join(dir, name), text, e2e.ModePrivate)); err != nil {
			t.Fatal(err)
		}
		if x.inConfigMap && strings.HasSuffix(name, ".yaml") {
			entries[name] = string(text)
		} else {
			cmd.Args = append(cmd.Args, name)
		}
	}
	if x.inConfigMap {
		manifest, _ := yaml.Marshal(object{"apiVersion": "v1", "kind": "ConfigMap", "data": entries}) // it has only strings
		cmd.Args, cmd.Stdin = append(cmd.Args, "-"), bytes.NewReader(manifest)
	}
	var report struct{ Notes []importer.Remark }
	if out, err := cmd.CombinedOutput(); err != nil || json.Unmarshal(out, &report) != nil {
		t.Fatalf("import: %v\n%s", err, out)
	}
	return report.Notes
}

func (c *comparison) askBursar(t *testing.T, x call, draws int) outcome {
	t.Helper()
	prompt := "hi"
	if x.Forbidden {
		prompt = forbiddenText
	}
	path, request := "/v1/chat/completions", object{"model": x.Model, "max_tokens": 50, "messages": []any{object{"role": "user", "content": prompt}}}
	if x.Responses {
		path, request = "/v1/responses", object{"model": x.Model, "max_output_tokens": 50, "input": prompt}
	} else if x.Tool != "" {
		path, request = "/mcp/"+x.Model, object{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": object{"name": x.Tool}}
	}
	maps.Copy(request, x.Body)
	body, _ := json.Marshal(request) // it has only strings and integers
	headers := []string{"Authorization", "Bearer " + secretOf(x.Key.Name)}
	for name, value := range x.Headers {
		headers = append(headers, name, value)
	}
	got := outcome{Shares: map[string]float64{}}
	for range draws {
		var status int
		var text []byte
		e2e.Eventually(t, e2e.ReadyWithin, func() error { // a busy machine may not decide in time
			response, err := post(t, "http://"+c.gateway+path, string(body), headers...)
			if err != nil {
				return err
			}
			defer response.Body.Close()
			status, got.code = response.StatusCode, client.Code(response.Header.Get("Bursar-Code"))
			if text, err = io.ReadAll(response.Body); status == http.StatusServiceUnavailable {
				return fmt.Errorf("%s", text)
			}
			return err
		})
		to := destinationText.FindSubmatch(text)
		if status != http.StatusOK || to == nil {
			got.Refusal = fmt.Sprint(status, " ", string(text))
			break
		}
		got.Shares[string(to[1])] += 1 / float64(draws)
	}
	return got
}

// judge makes a call of Bursar, and says how it compares with LiteLLM's outcome. A difference counts as reported only if a
// note is about that very difference, and only if Bursar is the stricter one.
func (c *comparison) judge(t *testing.T, x *installation, notes []importer.Remark, k call, want outcome, draws int, tolerance float64) (how string, got outcome, ok bool) {
	t.Helper()
	noted := func(where, what string) bool {
		return slices.ContainsFunc(notes, func(n importer.Remark) bool {
			return strings.Contains(n.Where, where) && regexp.MustCompile(what).MatchString(n.What)
		})
	}
	if want.Customer == blockedCustomer {
		want.Shares = nil
	}
	how, served := "the same", 0.0
	shares := maps.Clone(want.Shares)
	for to, share := range want.Shares {
		if strings.HasPrefix(to, "to "+leftOutServer+" ") && noted("model_list", "is left out. Bursar has no counterpart for the provider") {
			delete(shares, to)
			how = "reported: a deployment is left out"
			continue
		}
		if inChat, ok := strings.CutSuffix(to, viaResponses); ok && noted(k.Model, "^Bursar translates Responses API calls") {
			delete(shares, to)
			shares[inChat], how = share, "reported: it is translated"
		}
		served += share
	}
	got = c.askBursar(t, k, min(draws, max(len(shares)-1, 0)*draws+3))
	switch blockedBy := blockedText.FindString(want.Refusal); {
	case got.code == client.CodeGuardrailBlocked && blockedBy != blockedText.FindString(got.Refusal):
		return "the guardrail blocks another call, or gets other parameters", got, false
	case got.code == client.CodeGuardrailBlocked:
		return "blocked by both", got, true
	case len(shares) == 0 && len(got.Shares) == 0:
		return "refused by both; " + how, got, true
	case got.Refusal == "":
		for to := range got.Shares {
			if shares[to] == 0 {
				return "a call goes where LiteLLM sends none", got, false
			}
		}
		for to, share := range shares {
			if math.Abs(share/served-got.Shares[to]) > tolerance {
				return "the shares differ", got, false
			}
		}
		return "served by both; " + how, got, true
	case len(got.Shares) > 0:
	case got.code == client.CodeModelBlocked && noted(k.Key.Name, `^Calls to "(`+regexp.QuoteMeta(k.Model)+`|[^"]*\*)"`):
		return "reported: a key may not use the name", got, true
	case strings.HasPrefix(got.Refusal, "404") && slices.Contains(x.written, k.Model) && noted("config.yaml", "name a model by its litellm_params.model.*will be refused"):
		return "reported: a deployment's own model", got, true
	}
	if got.code == client.CodeModelUnpriced && noted("model_list", "built-in price.*hard budget") {
		return "reported: no price", got, true
	}
	return "LiteLLM serves a call that is refused here", got, false
}

func (c *comparison) compare(t *testing.T, seed uint64) {
	x, dir, account := generate(seed, c.mock), t.TempDir(), fmt.Sprint("account-", seed)
	notes := c.importFiles(t, account, dir, &x)
	t.Cleanup(func() {
		if t.Failed() {
			files, _ := json.Marshal(x.files) // it has been marshaled before
			t.Logf("files: %s\nenvironment: %v\nnotes: %v", files, x.env, notes)
		}
	})
	for _, setting := range x.unknown {
		if !strings.Contains(fmt.Sprint(notes), setting) {
			t.Errorf("%s is dropped without a note", setting)
		}
	}
	calls := x.calls
	for i, sample := range samples {
		v := c.askLiteLLM(t, dir, &x, calls, sample.draws)
		if i == 0 {
			c.compareBudget(t, account, v.MaxBudget)
		}
		var again []call
		for n, k := range calls {
			switch how, got, ok := c.judge(t, &x, notes, k, v.Calls[n], sample.draws, sample.tolerance); {
			case ok:
				c.counts[how]++
			case i < len(samples)-1:
				again = append(again, k)
			default:
				t.Errorf("%s: %+v\nLiteLLM: %+v\nBursar:  %+v", how, k, v.Calls[n], got)
			}
		}
		if calls = again; len(calls) == 0 {
			return
		}
	}
}

func (c *comparison) compareBudget(t *testing.T, account string, want float64) {
	t.Helper()
	balances, err := client.Collect(c.admin.Balances(t.Context(), account, client.AssignmentFilter{Entity: account}))
	got := 0.0
	for _, b := range balances {
		if b.Subject == "" {
			got += float64(*b.Limit) / dollar
		}
	}
	if err != nil || got != want {
		t.Errorf("the account's budget is %v (%v), and LiteLLM's max_budget %v", got, err, want)
	}
}

func TestImportDecidesAsLiteLLMDoes(t *testing.T) {
	t.Parallel()
	c := newComparison(t)
	for seed := *firstSeed; seed < *firstSeed+*configurations; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { c.compare(t, seed) })
	}
	for _, how := range slices.Sorted(maps.Keys(c.counts)) {
		t.Logf("%6d calls %s", c.counts[how], how)
	}
}
