package gateway

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/batchplan"
	"github.com/bursar-dev/bursar/internal/test/batchmock"
)

const (
	batchPrompt = "xylophone-zeppelin"
	batchLimit  = 100 // output tokens of each request
)

// batchRig is a gateway with a provider of batches, in virtual time. Its budget is one of tokens.
type batchRig struct {
	*rig
	script atomic.Pointer[script]
	mock   *batchmock.Provider
	path   string
}

// forBatches runs a test for OpenAI and for Anthropic.
func forBatches(t *testing.T, f func(t *testing.T, r *batchRig)) {
	for name, path := range map[string]string{"openai": openAIBatches, "anthropic": anthropicBatches} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, on network) {
				r := &batchRig{mock: new(batchmock.Provider), path: path}
				r.follow(r.serve)
				url := on.serve(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
					body, _ := io.ReadAll(q.Body)
					(*r.script.Load())(w, q, string(body))
				}))
				r.rig = newRigOn(t, on, 1_000_000, demo.Options{}, func(p *Provider) {
					p.BaseURL = url + map[string]string{KindOpenAI: "/v1"}[p.Kind]
					p.Aliases, p.Models = map[string]string{"fast": "m"}, []string{"m", "opus"}
				})
				f(t, r)
			})
		})
	}
}

func (r *batchRig) follow(s script) { r.script.Store(&s) }

func (r *batchRig) serve(w http.ResponseWriter, q *http.Request, body string) {
	q.Body = io.NopCloser(strings.NewReader(body))
	r.mock.ServeHTTP(w, q)
}

// entry returns one request of a batch.
func (r *batchRig) entry(id, model string) string {
	body := fmt.Sprintf(`{"model":%q,"max_tokens":%d,"messages":[{"role":"user","content":%q}]}`, model, batchLimit, batchPrompt)
	if r.path == anthropicBatches {
		return fmt.Sprintf(`{"custom_id":%q,"params":%s}`, id, body)
	}
	return fmt.Sprintf(`{"custom_id":%q,"method":"POST","url":"/v1/chat/completions","body":%s}`, id, body)
}

func (r *batchRig) send(entries ...string) (int, http.Header, string) {
	if r.path == anthropicBatches {
		return r.post(r.path, `{"requests":[`+strings.Join(entries, ",")+`]}`)
	}
	form := "--B\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f\"\r\n\r\n" + strings.Join(entries, "\n") + "\r\n--B--\r\n"
	_, _, file := r.post("/v1/files", form, "Content-Type", "multipart/form-data; boundary=B")
	return r.post(r.path, `{"input_file_id":"`+field(file, "id")+`","endpoint":"/v1/chat/completions","completion_window":"24h"}`)
}

func (r *batchRig) try(ids ...string) (int, http.Header, string) {
	var entries []string
	for _, id := range ids {
		entries = append(entries, r.entry(id, "m"))
	}
	return r.send(entries...)
}

// submit submits requests with these custom_ids, and returns the batch's path.
func (r *batchRig) submit(ids ...string) string {
	r.Helper()
	status, _, body := r.try(ids...)
	if status != http.StatusOK {
		r.Fatalf("%d %s", status, body)
	}
	return r.path + "/" + field(body, "id")
}

func field(object, name string) string {
	var m map[string]any
	_ = json.Unmarshal([]byte(object), &m)
	s, _ := m[name].(string)
	return s
}

// results returns the path of a batch's results, and the one that deletes them.
func (r *batchRig) results(batch string) (read, remove string) {
	_, _, body := r.get(batch)
	if r.path == anthropicBatches {
		return strings.TrimPrefix(field(body, "results_url"), r.url), batch
	}
	file := "/v1/files/" + field(body, "output_file_id")
	return file + "/content", file
}

func (r *batchRig) as(account, method, path string) (int, string) {
	q, _ := http.NewRequest(method, r.url+path, nil)
	status, _, body := r.do(q, "Authorization", "Bearer "+account)
	return status, body
}

func (r *batchRig) start() { r.open(r.gateway.opts.Dir, r.gateway.opts.Providers) }

// after lets time pass, and then wants so many results charged and at least so many requests held.
func (r *batchRig) after(d time.Duration, charged, held int64) {
	r.Helper()
	time.Sleep(d)
	synctest.Wait()
	r.node.with(func() {
		r.Helper()
		if want := charged * (batchmock.Input + batchmock.Output); r.node.used != want {
			r.Errorf("%d tokens are charged, want %d", r.node.used, want)
		}
		if got := r.node.held(); got < held*batchLimit || got > held*(batchLimit+30) || held == 0 && len(r.node.holds) > 0 {
			r.Errorf("%d tokens are held in %d holds, want those of %d requests", got, len(r.node.holds), held)
		}
	})
}

// files returns what the gateway has stored of batches.
func (r *batchRig) files() (all []byte) {
	_ = filepath.WalkDir(string(r.gateway.batches.dir), func(path string, _ fs.DirEntry, _ error) error {
		text, _ := os.ReadFile(path)
		all = append(all, text...)
		return nil
	})
	return all
}

func TestABatchIsHeldWholeAndChargedByItsResults(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		submitted := time.Now()
		r.submit("a", "fail", "b", "late")
		r.after(5*time.Minute, 0, 4)
		if stored := r.files(); len(stored) == 0 || bytes.Contains(stored, []byte(batchPrompt)) {
			t.Errorf("stored: %s", stored)
		}
		r.mock.End()
		r.after(lastBatchLook, 2, 0)
		var ids []string
		for _, e := range r.node.lines(t, 2) {
			if ids = append(ids, e.Metadata["custom_id"]); e.ServiceTier != "batch" || e.Basis != client.BasisTold || e.Key != "key_acme" || e.At.After(submitted) || len(e.Uncertain) > 0 {
				t.Errorf("submitted at %v: %+v", submitted, e)
			}
		}
		if slices.Sort(ids); !slices.Equal(ids, []string{"a", "b"}) || len(r.files()) > 0 {
			t.Errorf("lines of %q, and left over: %s", ids, r.files())
		}
	})
}

func TestHoldsAreExtendedWhileABatchRuns(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		r.submit("a")
		r.stop()
		time.Sleep(batchplan.TTL - time.Minute)
		var extended atomic.Int64
		plain := r.http.Transport
		r.http = &http.Client{Transport: roundTrip(func(q *http.Request) (*http.Response, error) {
			if strings.HasSuffix(q.URL.Path, "/extend") {
				extended.Add(1)
			}
			return plain.RoundTrip(q)
		})}
		r.start()
		if r.after(lastBatchLook, 0, 1); extended.Load() != 1 {
			t.Errorf("%d extensions, want 1", extended.Load())
		}
	})
}

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(q *http.Request) (*http.Response, error) { return f(q) }

func TestABatchLargerThanOneIngestIsChargedWhole(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		ids := make([]string, chargesAtOnce+2)
		for i := range ids {
			ids[i] = fmt.Sprint(i)
		}
		r.submit(ids...)
		r.mock.End()
		r.after(lastBatchLook, int64(len(ids)), 0)
	})
}

func TestACancelledBatchCostsWhatHasRun(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		if status, _, body := r.post(r.submit("a", "b", "c")+"/cancel", ""); status != http.StatusOK {
			t.Fatalf("%d %s", status, body)
		}
		r.after(lastBatchLook, 1, 0)
	})
}

func TestABatchIsRefusedWithItsLine(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		r.node.with(func() { r.node.blocks = "opus" })
		place, good := map[string]string{openAIBatches: "line 2", anthropicBatches: "requests[1]"}[r.path], r.entry("b", "m")
		for _, c := range []struct {
			second string
			status int
			says   string
		}{
			{r.entry("b", "opus"), 403, "the model is blocked"},
			{r.entry("b", "unheard-of"), 404, "No provider"},
			{r.entry("a", "m"), 400, "is already used in"},
			{`[]`, 400, "not a JSON object"},
			{strings.Replace(good, `"model"`, `"model":"opus","model"`, 1), 400, "which is ambiguous"},
			{strings.Replace(good, `"model"`, `"stream":true,"model"`, 1), 400, "stream"},
			{strings.Replace(good, `"model"`, `"models":["opus"],"model"`, 1), 403, "the model is blocked"},
			{strings.Replace(good, `"role"`, `"file_id":"file-theirs","role"`, 1), 404, "file-theirs"},
			{strings.Replace(good, `:100`, `:9000000000`, 1), 400, "output limit"},
		} {
			if status, _, body := r.send(r.entry("a", "m"), c.second); status != c.status || !strings.Contains(body, c.says) || !strings.Contains(body, place) {
				t.Errorf("%s: %d %s, want %d with %q and %q", c.second, status, body, c.status, c.says, place)
			}
		}
		if r.after(time.Minute, 0, 0); len(r.mock.Models()) > 0 {
			t.Errorf("the provider has got %q", r.mock.Models())
		}
	})
}

func TestABatchThatIsTooLargeIsRefusedWithItsLine(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("reads 256 MiB twice; runs without -short")
	}
	forBatches(t, func(t *testing.T, r *batchRig) {
		before, place, kind := `{"requests":[`+r.entry("a", "m")+`,{"custom_id":"`, "requests[1]", "application/json"
		path := r.path
		if path == openAIBatches {
			path, place, kind = "/v1/files", "line 2", "multipart/form-data; boundary=B"
			before = "--B\r\nContent-Disposition: form-data; name=\"purpose\"\r\n\r\nbatch\r\n" +
				"--B\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f\"\r\n\r\n" + r.entry("a", "m") + "\n" + `{"custom_id":"`
		}
		parts := []io.Reader{strings.NewReader(before)}
		for mebibyte := strings.Repeat("x", 1<<20); len(parts) <= maxUpload>>20; {
			parts = append(parts, strings.NewReader(mebibyte))
		}
		q, w := httptest.NewRequest("POST", path, io.MultiReader(parts...)), httptest.NewRecorder()
		q.ContentLength = int64(len(before) + maxUpload)
		q.Header.Set("Authorization", "Bearer acme")
		q.Header.Set("Content-Type", kind)
		if r.gateway.ServeHTTP(w, q); w.Code != http.StatusRequestEntityTooLarge || !strings.Contains(w.Body.String(), "In "+place+" of the batch: The batch is larger than 256 MiB") {
			t.Errorf("%d %s", w.Code, w.Body)
		}
	})
	if got := lastUploadedLine("multipart/form-data; boundary=B", []byte("--B\r\nContent-Disposition: form-data; name=\"file\"\r\n\r\n%PDF\n")); got != "" {
		t.Errorf("a document is cut off in %s", got)
	}
}

func TestTheRequestsOfABatchTakeRoomInMemory(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		r.gateway.bodies.Bytes = 0 // only what every call gets is left
		var ids []string
		for i := range 70 { // their text has less than that
			ids = append(ids, fmt.Sprint(i))
		}
		if status, header, body := r.try(ids...); header.Get(client.HeaderCode) != string(client.CodeUnavailable) || !strings.Contains(body, "memory") {
			t.Errorf("%d %s", status, body)
		}
		r.gateway.bodies.Bytes = maxBodies
		r.submit(ids...)
		if r.after(0, 0, int64(len(ids))); r.gateway.bodies.Used() != 0 {
			t.Errorf("%d bytes are not given back", r.gateway.bodies.Used())
		}
	})
}

// nodeFails restarts the gateway with a node that answers some requests with a status.
func (r *batchRig) nodeFails(status int, chosen func(path, body string) bool) {
	plain := r.http
	r.stop()
	r.http = &http.Client{Transport: roundTrip(func(q *http.Request) (*http.Response, error) {
		if q.Body == nil {
			return plain.Transport.RoundTrip(q)
		}
		body, _ := io.ReadAll(q.Body)
		if q.Body = io.NopCloser(bytes.NewReader(body)); !chosen(q.URL.Path, string(body)) {
			return plain.Transport.RoundTrip(q)
		}
		w := httptest.NewRecorder()
		w.WriteHeader(status)
		return w.Result(), nil
	})}
	r.start()
	r.http = plain
}

func TestHoldsThatCannotBeReleasedAreEndedByEvents(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		r.nodeFails(http.StatusServiceUnavailable, func(path, _ string) bool { return strings.HasSuffix(path, "/release") })
		r.send(r.entry("a", "m"), r.entry("fail", "opus"))
		r.mock.End()
		r.after(2*lastBatchLook, 1, 0)
		r.failsSubmissions(http.StatusTooManyRequests, false)
		r.try("a")
		r.after(2*lastBatchLook, 1, 0)
		r.node.with(func() {
			for _, c := range r.node.checks {
				if _, taken := r.node.ledger[c.OnExpiry.EventID]; !taken {
					t.Errorf("the expiry of the hold for %s would be charged", c.Model)
				}
			}
		})
		if len(r.files()) > 0 {
			t.Errorf("left over: %s", r.files())
		}
	})
}

func TestAHoldIsExtendedAlthoughAnotherCannotBe(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		r.send(r.entry("a", "m"), r.entry("b", "opus"))
		var tried sync.Map
		r.nodeFails(http.StatusServiceUnavailable, func(path, _ string) bool {
			if !strings.HasSuffix(path, "/extend") {
				return false
			}
			tried.Store(path, true)
			return true
		})
		r.after(lastBatchLook, 0, 2)
		r.node.with(func() {
			for id, c := range r.node.checks {
				if _, ok := tried.Load("/v1/reservations/" + id + "/extend"); !ok {
					t.Errorf("the hold for %s is left to expire", c.Model)
				}
			}
		})
	})
}

func TestABatchThatDoesNotFitHoldsNothing(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		r.node.with(func() { r.node.limit = 3 * batchLimit / 2 })
		if status, header, body := r.send(r.entry("a", "m"), r.entry("b", "opus")); header.Get(client.HeaderCode) != string(client.CodeBudgetExhausted) {
			t.Errorf("%d %s", status, body)
		}
		if r.after(0, 0, 0); len(r.mock.Models())+len(r.files()) > 0 {
			t.Errorf("the provider has got %q; stored: %s", r.mock.Models(), r.files())
		}
	})
}

func TestAnAliasIsReplacedUnlessItIsInAFile(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		status, _, body := r.send(r.entry("a", "fast"), r.entry("b", "opus"), r.entry("c", "fast"))
		if got := r.mock.Models(); r.path == anthropicBatches && !slices.Equal(got, []string{"m", "opus", "m"}) || r.path == openAIBatches && !strings.Contains(body, "Write m instead.") {
			t.Errorf("%d %s; the provider has got %q", status, body, got)
		}
	})
}

func TestABatchBelongsToItsAccount(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		batch := r.submit("a")
		r.mock.End()
		read, remove := r.results(batch)
		for _, q := range [][2]string{{"GET", batch}, {"POST", batch + "/cancel"}, {"GET", read}, {"DELETE", remove}} {
			if status, body := r.as("globex", q[0], q[1]); status != http.StatusNotFound {
				t.Errorf("%s: %d %s", q, status, body)
			}
		}
		id := filepath.Base(batch)
		for account, has := range map[string]bool{"acme": true, "globex": false} {
			if status, body := r.as(account, "GET", r.path); status != http.StatusOK || strings.Contains(body, id) != has || strings.Contains(body, "provider.invalid") {
				t.Errorf("the list of %s: %d %s", account, status, body)
			}
		}
		if status, body := r.as("acme", "GET", "/v1/containers/"+id); status != http.StatusNotFound || !strings.Contains(body, "No container") {
			t.Errorf("as a container: %d %s", status, body)
		}
		if status, body := r.as("acme", "GET", read); status != http.StatusOK || !strings.Contains(body, `"custom_id":"a"`) {
			t.Errorf("%s: %d %s", read, status, body)
		}
	})
}

func TestAnotherGatewayShowsABatchButNeitherChargesNorDeletesIt(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		batch, first := r.submit("a", "b"), r.gateway.opts
		r.stop()
		r.mock.End()
		r.open(t.TempDir(), first.Providers)
		read, remove := r.results(batch)
		if status, body := r.as("acme", "GET", read); status != http.StatusOK {
			t.Errorf("%d %s", status, body)
		}
		if status, body := r.as("acme", "DELETE", remove); status != http.StatusBadRequest {
			t.Errorf("deleted before it is charged: %d %s", status, body)
		}
		r.after(lastBatchLook, 0, 2)
		other := r.url
		r.open(first.Dir, first.Providers)
		r.url = other
		if status, body := r.as("acme", "DELETE", remove); status != http.StatusOK {
			t.Errorf("%d %s", status, body)
		}
		r.after(lastBatchLook, 2, 0)
	})
}

func TestResultsThatAreCutOffAreReadAgain(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		r.submit("a", "b", "c")
		for _, short := range []int{0, 5} { // at the end of a line, and within one
			r.follow(func(w http.ResponseWriter, q *http.Request, body string) {
				whole := httptest.NewRecorder()
				r.serve(whole, q, body)
				if first, _, _ := strings.Cut(whole.Body.String(), "\n"); strings.Contains(first, "custom_id") {
					whole.Body.Truncate(len(first) - short)
				}
				w.Write(whole.Body.Bytes())
			})
			r.mock.End()
			r.after(lastBatchLook, 0, 3)
		}
		r.follow(r.serve)
		r.after(lastBatchLook, 3, 0)
	})
}

// killAt is a transport to the node that fails from its n-th request on. With answered, the node still gets that one.
type killAt struct {
	over     http.RoundTripper
	left     atomic.Int64
	answered bool
}

func (k *killAt) RoundTrip(q *http.Request) (*http.Response, error) {
	left := k.left.Add(-1)
	if left > 0 {
		return k.over.RoundTrip(q)
	}
	if left == 0 && k.answered {
		if resp, err := k.over.RoundTrip(q); err == nil {
			resp.Body.Close()
		}
	}
	return nil, io.ErrUnexpectedEOF
}

func TestAGatewayThatEndsAtAnyStepOfChargingChargesEachResultOnce(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		plain, charged := r.http, int64(0)
		for _, answered := range []bool{false, true} {
			for step, reached := int64(1), true; reached; step++ {
				if status, _, body := r.send(r.entry("a", "m"), r.entry("b", "m"), r.entry("c", "opus")); status != http.StatusOK {
					t.Fatalf("%d %s", status, body)
				}
				r.stop()
				r.mock.End()
				kill := &killAt{over: plain.Transport, answered: answered}
				kill.left.Store(step)
				r.http = &http.Client{Transport: kill}
				r.start()
				time.Sleep(time.Second)
				r.stop()
				r.node.with(func() {
					if len(r.node.holds) < 2 && int64(len(r.node.ledger)) != charged+3 {
						t.Errorf("step %d: a hold is released with %d of 3 results charged", step, int64(len(r.node.ledger))-charged)
					}
				})
				r.http, reached, charged = plain, kill.left.Load() <= 0, charged+3
				r.start()
				r.after(time.Second, charged, 0)
			}
		}
	})
}

func TestResultsAreNotChargedOnTopOfAHoldThatHasExpired(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		r.send(r.entry("a", "m"), r.entry("b", "m"), r.entry("c", "opus"))
		r.stop()
		r.mock.End()
		r.node.with(func() {
			for id, c := range r.node.checks {
				if c.Model == "m" { // as a node does, but without amounts to keep the sums simple
					r.node.ingest([]client.Event{{ID: c.OnExpiry.EventID, Reservation: id, Basis: client.BasisHeld}})
				}
			}
		})
		r.start()
		r.after(lastBatchLook, 1, 0)
	})
}

func TestResultsThatAreGoneLeaveTheHoldsToExpire(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		r.submit("a", "b")
		r.stop()
		time.Sleep(followFor - time.Minute)
		r.follow(func(w http.ResponseWriter, q *http.Request, _ string) { http.NotFound(w, q) })
		r.start()
		if r.after(3*lastBatchLook, 0, 2); len(r.files()) > 0 {
			t.Errorf("left over: %s", r.files())
		}
	})
}

// failsSubmissions has the provider answer submissions with a status, after it has taken them or without.
func (r *batchRig) failsSubmissions(status int, taken bool) {
	r.follow(func(w http.ResponseWriter, q *http.Request, body string) {
		if q.Method != http.MethodPost || q.URL.Path != r.path {
			r.serve(w, q, body)
			return
		}
		if taken {
			r.serve(httptest.NewRecorder(), q, body)
		}
		w.WriteHeader(status)
	})
}

func TestABatchThatLosesItsNodeWhileItIsReservedHoldsAtMostOneRequest(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		plain := r.http
		for step, sent := int64(1), false; !sent; step++ {
			if step > 50 {
				t.Fatal("no batch is ever sent")
			}
			kill := &killAt{over: plain.Transport, answered: true}
			kill.left.Store(1 << 30)
			r.stop()
			r.http = &http.Client{Transport: roundTrip(func(q *http.Request) (*http.Response, error) {
				if q.URL.Path == "/v1/quote" && kill.left.Load() > step {
					kill.left.Store(step)
				}
				return kill.RoundTrip(q)
			})}
			r.start()
			r.http = plain
			status, _, _ := r.send(r.entry("a", "m"), r.entry("b", "opus"))
			r.stop()
			r.start()
			r.mock.End()
			time.Sleep(2 * firstBatchLook)
			r.node.with(func() {
				for id := range r.node.holds {
					if c := r.node.checks[id]; c.ReserveTTLMS <= (2*time.Minute).Milliseconds() && tokens(c.Usage) == 0 {
						delete(r.node.holds, id) // its id was lost, so it expires
					}
				}
			})
			sent = status == http.StatusOK
			r.after(0, int64(r.mock.Billed()), 0)
		}
	})
}

func TestABatchThatTheProviderRefusesIsReleasedAtOnce(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		r.failsSubmissions(http.StatusTooManyRequests, false)
		if status, _, body := r.try("a"); status != http.StatusTooManyRequests {
			t.Errorf("%d %s", status, body)
		}
		r.after(0, 0, 0)
	})
}

func TestABatchThatCannotHaveArrivedIsReleasedAtOnce(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		r.failsSubmissions(http.StatusMovedPermanently, false)
		if status, _, body := r.try("a"); status != http.StatusBadGateway || !strings.Contains(body, "redirect") {
			t.Errorf("%d %s", status, body)
		}
		r.after(0, 0, 0)
	})
}

func TestABatchForAProviderWithoutTLSIsReleasedAtOnce(t *testing.T) {
	t.Parallel()
	on := ports{}
	url := on.serve(t, http.NotFoundHandler())
	r := &batchRig{path: anthropicBatches, rig: newRigOn(t, on, 1_000_000, demo.Options{}, func(p *Provider) {
		p.BaseURL = strings.Replace(url, "http:", "https:", 1)
	})}
	if status, _, body := r.try("a"); status != http.StatusBadGateway || strings.Contains(body, "may have received it") {
		t.Errorf("%d %s", status, body)
	}
	r.node.lines(t, 0)
}

func TestABatchThatIsTakenDespiteA503IsCharged(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		r.failsSubmissions(http.StatusServiceUnavailable, true)
		r.try("a", "b")
		r.after(0, 0, 2)
		r.mock.End()
		r.after(lastBatchLook, 2, 0)
	})
}

func TestAnUnconfirmedBatchIsReleasedOnceItCannotAppear(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		r.submit("a", "b") // it looks the same, and has an owner
		r.failsSubmissions(http.StatusInternalServerError, false)
		if status, header, body := r.try("a", "b"); status != http.StatusBadGateway || header.Get("X-Should-Retry") != "false" {
			t.Errorf("%d %v %s", status, header, body)
		}
		r.mock.End()
		r.stop()
		time.Sleep(findFor - time.Minute)
		r.start()
		r.after(time.Minute-time.Second, 2, 2)
		r.after(2*lastBatchLook, 2, 0)
	})
}

func TestUnconfirmedBatchesAreFoundAndChargedOnce(t *testing.T) {
	t.Parallel()
	forBatches(t, func(t *testing.T, r *batchRig) {
		r.failsSubmissions(http.StatusInternalServerError, true)
		r.try("a", "b")
		r.try("a", "b")
		for range 3 { // made with the provider's credential, without a gateway
			r.serve(httptest.NewRecorder(), httptest.NewRequest("POST", anthropicBatches, nil), `{"requests":[{"custom_id":"a"},{"custom_id":"x"}]}`)
		}
		r.stop()
		time.Sleep(2 * findFor)
		r.start()
		r.after(lastBatchLook, 0, 4)
		r.mock.End()
		r.after(2*lastBatchLook, 4, 0)
		charged := map[string]int64{}
		for _, e := range r.node.lines(t, 4) {
			charged[e.Metadata["batch"]] += e.Usage["requests"]
		}
		_, list := r.as("acme", "GET", r.path)
		if shown := strings.Contains(list, `"id":"batch_`); len(charged) != 2 || shown != (r.path == openAIBatches) {
			t.Errorf("charged %v, listed %s", charged, list)
		}
	})
}

func TestResultsURLNeverGuessesAScheme(t *testing.T) {
	t.Parallel()
	for _, c := range [][3]string{
		{"http://127.0.0.1:7060", "", "http://127.0.0.1:7060"},
		{"https://ai.example.com", "", "https://ai.example.com"},
		{"http://ai.example.com", "https", "https://ai.example.com"},
		{"http://ai.example.com", "", ""},
	} {
		q := httptest.NewRequest("GET", c[0], nil)
		if q.Header.Set("X-Forwarded-Proto", c[1]); originOf("", q) != c[2] {
			t.Errorf("%q: %q", c, originOf("", q))
		}
	}
}

func TestAGatewayDoesNotStartOnBatchesOfANewerVersion(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/newer-batch")); err != nil {
		t.Fatal(err)
	}
	if err := CheckDir(dir); err == nil || !strings.Contains(err.Error(), "has version 999") {
		t.Error(err)
	}
}
