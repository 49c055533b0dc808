package producttest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

var trioIDs = []string{"first", "second", "third"}

// sealedByFirst is encrypted content that only the first provider can read.
const sealedByFirst = "gAAAA-first"

// trio is three providers of one model, in the order of trioIDs, each with its own bill.
type trio struct {
	*burstRun
	mu     sync.Mutex
	served map[string][]string // prompts, by provider
	fails  func(id string) bool
}

func newTrio(a *tenant, b burst) *trio { return newTrioOf(a, b, gateway.KindOpenAI, "/v1") }

func newTrioOf(a *tenant, b burst, kind, path string) *trio {
	r := &trio{burstRun: &burstRun{tenant: a, burst: b}, served: map[string][]string{}, fails: func(string) bool { return false }}
	server := &http.Server{Handler: r}
	go server.Serve(must(a.network.Host("trio").Listen("trio:80")))
	a.closers = append(a.closers, func() { server.Close() })
	for i, id := range trioIDs {
		a.otherProviders = append(a.otherProviders, gateway.Provider{
			ID: id, Kind: kind, BaseURL: "http://trio/" + id + path, Credential: providerKey, Priority: i,
		})
	}
	for _, name := range gatewayNames {
		a.crash(newStep("crash", name))
	}
	r.prepare()
	return r
}

func (r *trio) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	id, path, _ := strings.Cut(request.URL.Path[1:], "/")
	request.URL.Path = "/" + path
	if path == "v1/files" {
		fmt.Fprintf(w, `{"id":"file-%s-%d"}`, id, time.Now().UnixNano())
		return
	}
	body, _ := io.ReadAll(request.Body)
	request.Body = io.NopCloser(bytes.NewReader(body))
	if id != trioIDs[0] && bytes.Contains(body, []byte(sealedByFirst)) {
		http.Error(w, `{"error":{"message":"It could not be verified.","code":"invalid_encrypted_content"}}`, http.StatusBadRequest)
		return
	}
	if path != "v1/chat/completions" {
		r.provider.ServeHTTP(w, request)
		return
	}
	var q providerRequest
	if json.Unmarshal(body, &q) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	r.mu.Lock()
	fails := r.fails(id)
	if !fails {
		r.served[id] = append(r.served[id], q.Messages[0].Content)
	}
	r.mu.Unlock()
	if fails {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	r.provider.ServeHTTP(w, request)
}

// limit gives the providers their budgets, in order.
func (r *trio) limit(usd ...int64) {
	for i, limit := range usd {
		budget := object{
			"entity": r.name, "subject": "bursar_provider:" + trioIDs[i], "capability": "usd", "limit": limit, "cadence": object{"every": "never"},
		}
		r.insist(http.MethodPut, r.path("/assignments"), object{"assignments": []object{budget}}, nil)
	}
	time.Sleep(time.Second)
}

func (r *trio) billAt(id string) (usd int64, calls int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.billOf(&burstCall{prompts: r.served[id]}), len(r.served[id])
}

// ledgerAt sums the lines that have a provider's tag.
func (r *trio) ledgerAt(id string) (usd int64, calls int) {
	for _, line := range list[ledgerLine](r.tenant, "/ledger") {
		if line.Subjects[client.SubjectProvider] == id && line.Usage["usd"] > 0 {
			usd += line.Usage["usd"]
			calls++
		}
	}
	return usd, calls
}

// once makes one call of 600 tokens without a retry, in which the caller names the last provider.
func (r *trio) once(takes time.Duration) *httptest.ResponseRecorder {
	return r.onceFor(plainModel, takes)
}

func (r *trio) onceFor(model string, takes time.Duration) *httptest.ResponseRecorder {
	prompt := r.provider.expect(&order{takes: takes, pace: 600, length: 600})
	body := object{"model": model, "messages": messages(prompt), "max_tokens": 600}
	request := newRequest(http.MethodPost, "/v1/chat/completions", r.keys["k1"].Secret, body)
	request.Header.Set("Bursar-Subjects", "bursar_provider=third")
	w := httptest.NewRecorder()
	r.running[0].Load().ServeHTTP(w, request)
	return w
}

func (r *trio) wantCalls(t *testing.T, want ...int) {
	t.Helper()
	time.Sleep(3 * time.Second)
	for i, id := range trioIDs {
		bill, served := r.billAt(id)
		if ledger, _ := r.ledgerAt(id); served != want[i] || ledger != bill {
			t.Errorf("%s has served %d calls, want %d; its bill is %d, and the ledger has %d", id, served, want[i], bill, ledger)
		}
	}
}

func TestBurstsStayWithinEachProvidersBudget(t *testing.T) {
	t.Parallel()
	for seed := *firstSeed; seed < *firstSeed+uint64(cmp.Or(*seeds, suite.Size(4, 40))); seed++ {
		random := rand.New(rand.NewPCG(seed, 2))
		b := burst{
			calls: oneOf(random, 20, 40), stream: random.IntN(2) == 0, longest: oneOf[int64](random, 300, 600), pace: 300, gateways: 2,
			first: oneOf[time.Duration](random, 100, 4000, 12_000) * time.Millisecond,
		}
		b.shortest = b.longest / oneOf[int64](random, 1, 4)
		b.limit = b.longest
		if seed%4 == 3 {
			b.crash = b.first + 300*time.Millisecond
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			within(t, "key k1 kim", func(a *tenant) { burstAtTrio(t, newTrio(a, b), random) })
		})
	}
}

func burstAtTrio(t *testing.T, r *trio, random *rand.Rand) {
	most := mostCostOf(r.burst.limit)
	var budgets []int64
	for range trioIDs {
		budgets = append(budgets, most+random.Int64N(most*int64(r.burst.calls)/2))
	}
	r.limit(budgets...)
	failing, failures := oneOf(random, "first", "second"), rand.New(rand.NewPCG(random.Uint64(), 0))
	r.fails = func(id string) bool { return id == failing && failures.IntN(3) == 0 }
	calls := r.play(random)
	if r.burst.crash > 0 {
		time.Sleep(90 * time.Second) // until the reservations of the gateway that has crashed are charged
	}
	var lost, refused int
	for _, c := range calls {
		if c.response.Code == http.StatusTooManyRequests {
			refused++
		} else if c.response.Code == http.StatusOK && !c.isAnswered() {
			lost++
		}
	}
	for i, id := range trioIDs {
		bill, served := r.billAt(id)
		ledger, lines := r.ledgerAt(id)
		t.Logf("%s: budget %d, bill %d for %d calls, ledger %d in %d lines; %d refused, %d cut", id, budgets[i], bill, served, ledger, lines, refused, lost)
		if lines != served {
			t.Errorf("%s has served %d calls, and has %d lines", id, served, lines)
		}
		if refused > 0 && budgets[i]-ledger >= most {
			t.Errorf("%d calls are refused, while %s has %d left", refused, id, budgets[i]-ledger)
		}
		// Only a call that takes the last of a budget is cut, and charged by an estimate. So is one whose gateway crashes.
		if slack := int64(lost) * costOf(100); r.burst.crash == 0 && bill > budgets[i]+slack {
			t.Errorf("%s bills %d, and its budget is %d", id, bill, budgets[i])
		}
		isExact := r.burst.crash == 0 && lost+refused == 0
		off := max(ledger-bill, bill-ledger)
		isTooFar := r.burst.crash == 0 && off > most
		isInexact := isExact && off > 0
		if isTooFar || isInexact {
			t.Errorf("%s bills %d, and the ledger has %d", id, bill, ledger)
		}
	}
}

func TestACallDoesNotWaitForAProviderWhileAnotherHasRoom(t *testing.T) {
	within(t, "key k1 kim", func(a *tenant) {
		r := newTrio(a, burst{})
		r.limit(mostCostOf(600), mostCostOf(600))
		began := time.Now()
		for range 4 {
			a.calls.Go(func() { r.once(8 * time.Second) })
		}
		a.calls.Wait()
		if took := time.Since(began); took > 10*time.Second {
			t.Errorf("calls of 9 s have taken %v", took)
		}
		r.wantCalls(t, 1, 1, 2)
	})
}

func TestACallWaitsForWhicheverProviderHasRoomFirst(t *testing.T) {
	within(t, "key k1 kim", func(a *tenant) {
		r := newTrio(a, burst{})
		r.limit(mostCostOf(900), mostCostOf(900), 0)
		a.calls.Go(func() { r.call("k1", 0, order{takes: time.Minute, pace: 600, length: 50}, object{"max_tokens": 600}) })
		time.Sleep(time.Second)
		a.calls.Go(func() {
			r.call("k1", 0, order{takes: 15 * time.Second, pace: 600, length: 50}, object{"max_tokens": 600})
		})
		time.Sleep(time.Second)
		began := time.Now()
		if w := r.once(0); w.Code != http.StatusOK || time.Since(began) > 20*time.Second {
			t.Errorf("after %v: %d %s", time.Since(began), w.Code, w.Body)
		}
		a.calls.Wait()
		r.wantCalls(t, 1, 2, 0)
	})
}

func TestARateLimitCountsACallOnceAtAllProviders(t *testing.T) {
	within(t, "key k1 kim", func(a *tenant) {
		r := newTrio(a, burst{})
		limits := []object{{"capability": "requests", "limit": 2, "every": "day"}}
		a.insist(http.MethodPut, a.path("/policies/slow"), object{"default": true, "rate_limits": limits}, nil)
		r.limit(0)
		r.fails = func(id string) bool { return id == "second" }
		for i, want := range []int{http.StatusOK, http.StatusOK, http.StatusTooManyRequests} {
			if w := r.once(0); w.Code != want {
				t.Errorf("call %d: %d %s", i, w.Code, w.Body)
			}
		}
		r.wantCalls(t, 0, 0, 2)
	})
}

func TestARefusalNamesTheCallersBudgetOrElseAllProviders(t *testing.T) {
	within(t, "key k1 kim", func(a *tenant) {
		r := newTrio(a, burst{})
		r.limit(0, 0, 0)
		if w := r.once(0); !strings.Contains(w.Body.String(), "No other provider") || w.Code != http.StatusTooManyRequests {
			t.Errorf("all providers are full: %d %s", w.Code, w.Body)
		}
		r.limit(0, 1e12)
		a.play("budget kim usd 0")
		time.Sleep(time.Second)
		if w := r.once(0); strings.Contains(w.Body.String(), "provider") || w.Code != http.StatusTooManyRequests {
			t.Errorf("the caller's budget is used up: %d %s", w.Code, w.Body)
		}
		r.wantCalls(t, 0, 0, 0)
		if listed := list[object](a, "/refusals"); len(listed) != 2 {
			t.Errorf("two calls are refused, and the list has %v", listed)
		}
	})
}

func TestAModelWithoutAPriceGoesToAProviderWithoutABudget(t *testing.T) {
	within(t, "key k1 kim", func(a *tenant) {
		r := newTrio(a, burst{})
		limits := []object{{"capability": "requests", "limit": 2, "every": "day"}}
		a.insist(http.MethodPut, a.path("/policies/slow"), object{"default": true, "rate_limits": limits}, nil)
		r.limit(1e12, 1e12)
		if w := r.onceFor(unpricedModel, 0); w.Code != http.StatusOK || len(r.served["third"]) != 1 {
			t.Errorf("the third provider has no budget: %d %s, and the calls went to %v", w.Code, w.Body, r.served)
		}
		r.limit(1e12, 1e12, 1e12)
		if w := r.onceFor(unpricedModel, 0); w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), "has no price") {
			t.Errorf("all providers have budgets: %d %s", w.Code, w.Body)
		}
		time.Sleep(3 * time.Second)
		if listed := list[object](a, "/refusals"); len(listed) != 1 {
			t.Errorf("one call is refused, and the list has %v", listed)
		}
	})
}

func TestABatchGoesToAProviderWithRoom(t *testing.T) {
	within(t, "key k1 kim", func(a *tenant) {
		r := newTrioOf(a, burst{}, gateway.KindAnthropic, "")
		r.limit(1, 1e12)
		b := &batch{t: a, step: newStep("batch"), prompt: a.provider.expect(&order{})}
		params := object{"model": "large", "max_tokens": answerTokens, "messages": messages(b.prompt)}
		submit := func() *httptest.ResponseRecorder {
			body := object{"requests": []object{{"custom_id": "one", "params": params}}}
			request := newRequest(http.MethodPost, "/v1/messages/batches", a.keys["k1"].Secret, body)
			request.Header.Set("Anthropic-Version", "2023-06-01")
			request.Header.Set("Bursar-Subjects", "bursar_provider=third")
			w := httptest.NewRecorder()
			r.running[0].Load().ServeHTTP(w, request)
			return w
		}
		if w := submit(); w.Code != http.StatusOK {
			t.Errorf("%d %s", w.Code, w.Body)
		}
		a.provider.books(b.prompt, func(o *order) { o.ended = true })
		time.Sleep(3 * time.Minute)
		lines := list[ledgerLine](a, "/ledger")
		if _, charged := r.ledgerAt("second"); charged != 1 || lines[0].Metadata["provider"] != "second" {
			t.Errorf("the ledger has %+v", lines)
		}
		r.limit(1, 1, 1)
		if w := submit(); !strings.Contains(w.Body.String(), "No other provider") {
			t.Errorf("all providers are full: %d %s", w.Code, w.Body)
		}
	})
}

func TestABatchsFileGoesToAProviderWithRoomForAllOfIt(t *testing.T) {
	within(t, "key k1 kim", func(a *tenant) {
		r := newTrio(a, burst{})
		upload := func(file, want string) {
			t.Helper()
			var body bytes.Buffer
			form := multipart.NewWriter(&body)
			_ = form.WriteField("purpose", "batch")
			_, _ = io.WriteString(must(form.CreateFormFile("file", "requests.jsonl")), file)
			_ = form.Close()
			request := httptest.NewRequest(http.MethodPost, "/v1/files", &body)
			request.Header.Set("Authorization", "Bearer "+a.keys["k1"].Secret)
			request.Header.Set("Content-Type", form.FormDataContentType())
			w := httptest.NewRecorder()
			r.running[0].Load().ServeHTTP(w, request)
			if !strings.Contains(w.Body.String(), want) {
				t.Errorf("a file of %d bytes gets %d %s, want it at %s", len(file), w.Code, w.Body, want)
			}
			time.Sleep(time.Second)
		}
		batchOf := func(requests int) (file string) {
			for i := range requests {
				call := object{"model": "large", "max_tokens": 600, "messages": messages("Hello")}
				line := object{"custom_id": fmt.Sprint(i), "method": "POST", "url": "/v1/chat/completions", "body": call}
				file += string(must(json.Marshal(line))) + "\n"
			}
			return file
		}
		call := 600 * oracle.Prices["large"].Output // a request of a batch costs about half of it
		r.limit(2*call, 20*call, 200*call)
		upload(batchOf(1), "first")
		upload(batchOf(10), "second")
		upload(batchOf(100), "third")
		upload(batchOf(1000), "first") // none has room, which the batch's submission says
		upload(`{"custom_id":"x","url":"/v1/unknown"}`, "first")
		upload("no batch", "first")
	})
}

// passesOverAFullProvider puts a provider without room before the cell's, and has the caller name that one.
func (c *cell) passesOverAFullProvider() {
	usual := c.providers.Providers(c.name)[0]
	full := usual
	full.ID = "full"
	c.providers.Store(c.name, []gateway.Provider{full, usual})
	limit := func(id string, usd int64) {
		budget := object{"entity": c.name, "subject": "bursar_provider:" + id, "capability": "usd", "limit": usd, "cadence": "never"}
		c.insist(http.MethodPut, c.path("/assignments"), object{"assignments": []object{budget}}, nil)
		time.Sleep(time.Second)
	}
	limit("full", 0)
	c.passes(naming("Bursar-Subjects", "bursar_provider=full"))
	for _, line := range list[ledgerLine](c.tenant, "/ledger") {
		c.expect(line.Subjects[client.SubjectProvider] == usual.ID, "a line has the subjects %v", line.Subjects)
	}
	if c.by.name == throughEnvoy {
		c.envoysProvider = ""
		c.refuses(modelCall{}, client.CodeProviderBlocked)
		c.envoysProvider = usual.ID
	}
	limit(usual.ID, 0)
	c.refuses(modelCall{}, client.CodeExceedsLimit)
}

func TestACompactedConversationLearnsThatItsProvidersBudgetIsSpent(t *testing.T) {
	within(t, "key k1 kim", func(a *tenant) {
		r := newTrio(a, burst{})
		r.limit(0)
		body := object{"model": plainModel, "input": []object{{"type": "compaction", "encrypted_content": sealedByFirst}}}
		w := httptest.NewRecorder()
		r.running[0].Load().ServeHTTP(w, newRequest(http.MethodPost, "/v1/responses", r.keys["k1"].Secret, body))
		namesCause := strings.Contains(w.Body.String(), "Budget exceeded for provider first") && strings.Contains(w.Body.String(), "encrypted content")
		if w.Code != http.StatusTooManyRequests || !namesCause {
			t.Errorf("%d %s", w.Code, w.Body)
		}
		r.wantCalls(t, 0, 0, 0)
	})
}
