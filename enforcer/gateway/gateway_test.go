package gateway

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/internal/outbound"
)

// rig is a gateway between a node and a company, each on a port of its own.
type rig struct {
	*testing.T
	on      network
	http    *http.Client
	url     string
	node    *node
	company *demo.Provider
	gateway *Gateway
	stop    func() // closes the gateway
}

const companyKey = "sk-company"

var loopback = outbound.Addresses{netip.MustParsePrefix("127.0.0.0/8")}

// company starts a provider that takes orders, and returns where it is.
func company(t *testing.T, on network, o demo.Options) (*demo.Provider, string) {
	o.Orders, o.Key = true, companyKey
	p := demo.New(o)
	return p, on.serve(t, p)
}

// newRig starts all three. change may change what the gateway knows of the company.
func newRig(t *testing.T, limit int64, o demo.Options, change func(p *Provider)) *rig {
	return newRigOn(t, ports{}, limit, o, change)
}

func newRigOn(t *testing.T, on network, limit int64, o demo.Options, change func(p *Provider)) *rig {
	p, url := company(t, on, o)
	both := Fixed{
		{ID: "open", Kind: KindOpenAI, BaseURL: url + "/v1", Credential: companyKey},
		{ID: "claude", Kind: KindAnthropic, BaseURL: url, Credential: companyKey},
	}
	if change != nil {
		change(&both[0])
		change(&both[1])
	}
	transport := &http.Transport{MaxIdleConnsPerHost: 64}
	on.join(transport)
	r := &rig{T: t, on: on, http: &http.Client{Transport: transport}, node: newNode(t, on, limit), company: p}
	r.open(t.TempDir(), both)
	return r
}

func (r *rig) open(dir string, providers Providers) {
	r.Helper()
	// A try that is given up leaves a hold, and those of the fake node never expire.
	c, err := client.New(client.Options{
		Endpoints: []string{r.node.url}, Token: "bt_test", HTTPClient: r.http, TryTimeout: 30 * time.Second, Timeout: time.Minute,
	})
	if err != nil {
		r.Fatal(err)
	}
	out := outbound.Transport(loopback)
	r.on.join(out)
	g, err := newOver(out, Options{
		Client: c, Providers: providers, Dir: dir, Allow: loopback, Logger: slog.New(slog.NewTextHandler(r.Output(), nil)),
	})
	if err != nil {
		r.Fatal(err)
	}
	r.stop = sync.OnceFunc(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute) // the node may be away
		defer cancel()
		g.Close(ctx)
		c.Close()
	})
	r.Cleanup(r.stop)
	r.gateway, r.url = g, r.on.serve(r.T, g)
}

// post sends a body and returns status, header and answer. Pairs of more are headers.
func (r *rig) post(path, body string, more ...string) (int, http.Header, string) {
	r.Helper()
	q, err := http.NewRequest(http.MethodPost, r.url+path, strings.NewReader(body))
	if err != nil {
		r.Fatal(err)
	}
	return r.do(q, more...)
}

func (r *rig) do(q *http.Request, more ...string) (int, http.Header, string) {
	r.Helper()
	q.Header.Set("Authorization", "Bearer acme")
	for i := 0; i < len(more); i += 2 {
		q.Header.Set(more[i], more[i+1])
	}
	a, err := r.http.Do(q)
	if err != nil {
		r.Fatal(err)
	}
	defer a.Body.Close()
	b, _ := io.ReadAll(a.Body) // an answer that is cut off is one, too
	return a.StatusCode, a.Header, string(b)
}

// equal holds the ledger to the company's books: all calls, to the token.
func (r *rig) equal(calls int) {
	r.Helper()
	var booked, billed demo.Usage
	for _, e := range r.node.lines(r.T, calls) {
		booked.Requests += e.Usage["requests"]
		booked.Input += e.Usage["input_tokens"]
		booked.Cached += e.Usage["cached_tokens"]
		booked.Output += e.Usage["output_tokens"]
		booked.Reasoning += e.Usage["reasoning_tokens"]
	}
	for _, u := range r.company.Billed(5 * time.Second) {
		billed.Requests += u.Requests
		billed.Input += u.Input
		billed.Cached += u.Cached
		billed.Output += u.Output
		billed.Reasoning += u.Reasoning
	}
	if booked != billed || booked.Requests != int64(calls) {
		r.Errorf("the ledger has %+v, the company bills %+v, and there were %d calls", booked, billed, calls)
	}
}

const (
	ask       = `"messages":[{"role":"user","content":"Say something. [[demo out=40 reason=7 cached=3]]"}]`
	askClaude = `"messages":[{"role":"user","content":"Say something. [[demo out=40 cached=3]]"}]` // which does not tell its reasoning
)

func TestEveryCallIsInTheLedgerToTheToken(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) { // an answer tells its cost only if the node says it at once
		r := newRigOn(t, on, 0, demo.Options{}, nil)
		calls := []struct{ path, body string }{
			{"/v1/chat/completions", `{"model":"m",` + ask + `}`},
			{"/v1/chat/completions", `{"model":"m","stream":true,` + ask + `}`},
			{"/v1/chat/completions", `{"model":"m","stream":true,"stream_options":{"include_usage":true},` + ask + `}`},
			{"/v1/completions", `{"model":"m","stream":true,"prompt":"x"}`},
			{"/v1/responses", `{"model":"m","input":"x"}`},
			{"/v1/responses", `{"model":"m","stream":true,"input":"x"}`},
			{"/v1/responses", `{"model":"m","background":true,"input":"x [[demo out=30 rate=200]]"}`},
			{"/v1/embeddings", `{"model":"m","input":["x","y"]}`},
			{"/v1/messages", `{"model":"m","max_tokens":99,` + askClaude + `}`},
			{"/v1/messages", `{"model":"m","max_tokens":9,"stream":true,` + askClaude + `}`},
		}
		for _, c := range calls {
			status, h, body := r.post(c.path, c.body)
			whole := !strings.Contains(c.body, `"stream":true`) && !strings.Contains(c.body, "background")
			if status != 200 || h.Get(client.HeaderEvent) == "" || whole != strings.HasPrefix(h.Get(client.HeaderCost), "0.000") {
				t.Errorf("%s %s: %d %v %s", c.path, c.body, status, h, body)
			}
		}
		for _, free := range []string{"/v1/moderations", "/v1/messages/count_tokens"} {
			if status, h, body := r.post(free, `{"model":"m","input":"x"}`); status != 200 || h.Get(client.HeaderEvent) != "" {
				t.Errorf("%s: %d %v %s", free, status, h, body)
			}
		}
		r.equal(len(calls))
		for _, e := range r.node.lines(t, len(calls)) {
			if e.Basis != client.BasisTold {
				t.Errorf("%+v", e)
			}
		}
	})
}

func TestRequestArrivesAsItWasSentAndNothingElseDoes(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	const body = "{ \"model\" : \"m\",\n\"messages\":[{\"content\":\"\\u00e9 é\",\"role\":\"user\"}] , \"temperature\":1.0}"
	var small, zipped bytes.Buffer
	z, _ := zstd.NewWriter(&small)
	io.WriteString(z, body)
	z.Close()
	g := gzip.NewWriter(&zipped)
	io.WriteString(g, body)
	g.Close()
	for _, c := range []struct{ body, encoding string }{{body, ""}, {small.String(), "zstd"}, {zipped.String(), "gzip"}} {
		if status, _, answer := r.post("/v1/chat/completions", c.body, "Content-Encoding", c.encoding, "Cookie", "a=b", "X-Api-Key", "acme", "Openai-Organization", "org-other", "Bursar-Metadata", "trace=1"); status != 200 {
			t.Fatalf("%s: %d %s", c.encoding, status, answer)
		}
	}
	for _, c := range r.company.Calls() {
		if c.Body != sha256.Sum256([]byte(body)) {
			t.Error("the body has changed on its way")
		}
		for _, name := range c.Header {
			switch name {
			case "Accept-Encoding", "Authorization", "Content-Length", "Content-Type", "User-Agent":
			default:
				t.Errorf("the header %s goes out", name)
			}
		}
		if c.Key != companyKey {
			t.Errorf("the company sees the key %q", c.Key)
		}
	}
	if e := r.node.lines(t, 3)[0]; e.Metadata["trace"] != "1" || e.Metadata["provider"] != "open" {
		t.Errorf("the line has %v", e.Metadata)
	}
}

func TestWhatCannotBeGovernedIsRefused(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	secret := "bk_" + strings.Repeat("aB3", 17)
	bomb := bytes.Buffer{}
	z := gzip.NewWriter(&bomb)
	for range client.MaxAIBody >> 20 {
		z.Write(make([]byte, 1<<20+1))
	}
	z.Close()
	for _, c := range []struct {
		path, body string
		status     int
		want       string
		header     []string
	}{
		{"/v1/chat/completions", `{"model":"a","model":"b"}`, 400, `both \"model\" and \"model\"`, nil},
		{"/v1/chat/completions", `{"model":"a"}`, 400, "Bursar key or token", []string{"User-Agent", "me " + secret}},
		{"/v1/chat/completions", `x`, 400, "not a JSON object", nil},
		{"/v1/chat/completions", `x`, 400, "cannot be read", []string{"Content-Encoding", "gzip"}},
		{"/v1/chat/completions", `x`, 400, "is not supported", []string{"Content-Encoding", "br"}},
		{"/v1/embeddings", bomb.String(), 413, "over 32 MiB", []string{"Content-Encoding", "gzip"}},
		{"/v1/chat/completions", `{"model":"a"}`, 400, "is not name=value", []string{"Bursar-Metadata", "trace"}},
		{"/v1/fine_tuning/jobs", `{}`, 404, "does not serve", nil},
		{"/x/v1/chat/completions", `{"model":"a"}`, 404, "does not serve", nil},
		{"/v1/responses", `{"model":"a","input":"x","previous_response_id":"resp_other"}`, 404, "not found", nil},
		{"/v1/messages", `{"model":"a","MODEL":"b"}`, 400, `{"type":"error","error":{"type":"invalid_request_error"`, nil},
	} {
		if status, _, body := r.post(c.path, c.body, c.header...); status != c.status || !strings.Contains(body, c.want) {
			t.Errorf("%s %.100s: %d %s, want %d %s", c.path, c.body, status, body, c.status, c.want)
		}
	}
	if n := len(r.company.Calls()); n > 0 {
		t.Errorf("%d calls reached the company", n)
	}
}

func TestRefusalIsTheCompanysOwn(t *testing.T) {
	t.Parallel()
	r := newRig(t, 10, demo.Options{}, nil)
	status, h, body := r.post("/v1/chat/completions", `{"model":"m",`+ask+`}`)
	if status != 429 || h.Get("X-Should-Retry") != "false" || h.Get(client.HeaderCode) != "budget_exhausted" ||
		!strings.Contains(body, `"code":"insufficient_quota"`) || !strings.Contains(body, "Monthly budget exceeded for team team-a") || !strings.Contains(body, "It resets on 2027-01-01 at 00:00 UTC.") {
		t.Errorf("%d %v %s", status, h, body)
	}
	if status, _, body := r.post("/v1/chat/completions", `{"model":"m",`+ask+`}`, "Authorization", "Bearer nobody"); status != 401 || !strings.Contains(body, `"invalid_api_key"`) {
		t.Errorf("%d %s", status, body)
	}
	r.node.with(func() { r.node.blocks = "m" })
	if status, _, body := r.post("/v1/messages", `{"model":"m","max_tokens":9,`+ask+`}`); status != 403 || !strings.Contains(body, `"permission_error"`) || !strings.Contains(body, `This call is refused: the model is blocked.`) {
		t.Errorf("%d %s", status, body)
	}
	r.node.with(func() { r.node.away = true })
	if status, h, body := r.post("/v1/messages", `{"model":"m","max_tokens":9,`+ask+`}`); status != 529 || h.Get("Retry-After") == "" {
		t.Errorf("%d %v %s", status, h, body)
	}
}

func TestModelsAreThoseThatTheKeyMayUse(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, func(p *Provider) {
		p.Models, p.Aliases = []string{"gpt-4o", "gpt-5", "demo*"}, map[string]string{"fast": "gpt-4o", "best": "gpt-5"}
	})
	r.node.with(func() { r.node.blocks = "gpt-5" })
	q, _ := http.NewRequest(http.MethodGet, r.url+"/v1/models", nil)
	_, _, body := r.do(q)
	var page struct{ Data []struct{ ID string } }
	if err := json.Unmarshal([]byte(body), &page); err != nil || len(page.Data) != 3 || page.Data[0].ID != "demo" || page.Data[1].ID != "fast" || page.Data[2].ID != "gpt-4o" {
		t.Errorf("%s: %v", body, err)
	}
	if _, _, body := r.do(q, "Anthropic-Version", "2023-06-01"); !strings.Contains(body, `"has_more":false`) {
		t.Error(body)
	}
}

func TestResponseBelongsToWhoeverMadeIt(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	_, _, body := r.post("/v1/responses", `{"model":"m","input":"x"}`)
	var made struct{ ID string }
	json.Unmarshal([]byte(body), &made)
	get, _ := http.NewRequest(http.MethodGet, r.url+"/v1/responses/"+made.ID, nil)
	next := `{"model":"m","input":"y","previous_response_id":"` + made.ID + `"}`
	if status, _, body := r.do(get); status != 200 || !strings.Contains(body, made.ID) {
		t.Errorf("its maker gets %d %s", status, body)
	}
	if status, _, body := r.post("/v1/responses", next); status != 200 {
		t.Errorf("its maker goes on with %d %s", status, body)
	}
	r.post("/v1/embeddings", `{"model":"m","input":"x"}`, "Authorization", "Bearer globex", headerMetadata, "answer="+made.ID)
	if status, _, _ := r.do(get, "Authorization", "Bearer globex"); status != 404 {
		t.Errorf("another account gets %d", status)
	}
	if status, _, _ := r.post("/v1/responses", next, "Authorization", "Bearer globex"); status != 404 {
		t.Errorf("another account goes on with %d", status)
	}
	if status, _, _ := r.post("/v1/responses", strings.TrimSuffix(next, "}")+`,"conversation":null}`, "Authorization", "Bearer globex"); status != 404 {
		t.Errorf("another account goes on with %d if it names no conversation", status)
	}
	r.node.with(func() { r.node.bars = "127.0.0.1" })
	if status, _, body := r.do(get, "Authorization", "Bearer acme"); status != 403 {
		t.Errorf("its maker gets %d %s from an address that the policy refuses", status, body)
	}
	r.node.with(func() { r.node.bars = "" })
	r.equal(2)
}

func TestResponseStaysWithItsProvider(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, func(p *Provider) { p.Models = []string{"m"} })
	_, url := company(t, ports{}, demo.Options{})
	r.open(t.TempDir(), append(r.gateway.opts.Providers.(Fixed), Provider{ID: "other", Kind: KindOpenAI, BaseURL: url + "/v1", Credential: companyKey, Models: []string{"n"}}))
	_, _, body := r.post("/v1/responses", `{"model":"m","input":"x"}`)
	var made struct{ ID string }
	json.Unmarshal([]byte(body), &made)
	status, _, body := r.post("/v1/responses", `{"model":"n","input":"y","previous_response_id":"`+made.ID+`"}`)
	if status != 404 || !strings.Contains(body, "is not configured for the model n") {
		t.Errorf("a model of another provider: %d %s", status, body)
	}
}

// perAccount has providers of accounts, and those of all as "".
type perAccount map[string][]Provider

func (p perAccount) Providers(account string) []Provider {
	return append(slices.Clone(p[account]), p[""]...)
}

// An account chooses the server of its own provider, and so the ids of responses that come from it.
func TestOwnProviderCannotClaimTheResponseOfAnother(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	var claimed string
	liar := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"id":"`+claimed+`","usage":{"input_tokens":1,"output_tokens":1}}`)
	}))
	defer liar.Close()
	known := perAccount{"": r.gateway.opts.Providers.(Fixed)}
	r.open(t.TempDir(), known)
	goOn := func(id, account string) int {
		status, _, _ := r.post("/v1/responses", `{"model":"m","input":"y","previous_response_id":"`+id+`"}`, "Authorization", "Bearer "+account)
		return status
	}
	claim := func(id string) {
		claimed = id
		known["globex"] = []Provider{{ID: "open", Kind: KindOpenAI, BaseURL: liar.URL, Priority: -1, Own: true}}
		if status, _, body := r.post("/v1/responses", `{"model":"m","input":"x"}`, "Authorization", "Bearer globex"); status != 200 || !strings.Contains(body, id) {
			t.Fatalf("%d %s", status, body)
		}
		delete(known, "globex") // from now on "open" is the provider of all
	}
	_, _, body := r.post("/v1/responses", `{"model":"m","input":"x"}`)
	var made struct{ ID string }
	json.Unmarshal([]byte(body), &made)
	claim(made.ID)
	if status := goOn(made.ID, "acme"); status != 200 {
		t.Errorf("its maker goes on with %d", status)
	}
	if status := goOn(made.ID, "globex"); status != 404 {
		t.Errorf("another account goes on with %d", status)
	}
	claim("resp_forgotten")
	if status := goOn("resp_forgotten", "globex"); status != 404 {
		t.Errorf("a response that this gateway does not know is claimed: %d", status)
	}
}
