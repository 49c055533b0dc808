package gateway

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/journal"
)

func chat(order string) string {
	return `{"model":"m","stream":true,"messages":[{"role":"user","content":"[[demo ` + order + `]]"}]}`
}

// leave makes a streamed call and hangs up after so many events.
func (r *rig) leave(path, body string, after int) {
	r.Helper()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	q, _ := http.NewRequestWithContext(ctx, http.MethodPost, r.url+path, strings.NewReader(body))
	q.Header.Set("Authorization", "Bearer acme")
	a, err := r.http.Do(q)
	if err != nil {
		r.Fatal(err)
	}
	defer a.Body.Close()
	for lines := bufio.NewScanner(a.Body); after > 0 && lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "data:") {
			after--
		}
	}
}

// A company that goes on is read to its end; one that stops is told to, and what came until then is counted.
func TestClientThatLeavesIsCharged(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		for _, finish := range []bool{true, false} {
			r := newRigOn(t, on, 0, demo.Options{Finish: finish}, func(p *Provider) {
				if finish {
					p.OnHangup = OnHangupFinish
				}
			})
			r.leave("/v1/chat/completions", chat("out=200 rate=500"), 10)
			r.leave("/v1/messages", `{"max_tokens":999,`+chat("out=200 rate=500")[1:], 10)
			r.leave("/v1/responses", `{"model":"m","stream":true,"input":"[[demo out=200 rate=500]]"}`, 10)
			if finish {
				r.equal(3)
				continue
			}
			var booked, billed int64
			for _, e := range r.node.lines(t, 3) {
				booked += e.Usage["output_tokens"]
				if exact := strings.HasPrefix(e.Metadata["answer"], "resp_"); exact != (e.Basis == client.BasisTold) {
					t.Errorf("%+v", e) // a response that is kept can be asked what it has cost
				}
			}
			for _, u := range r.company.Billed(5 * time.Second) {
				billed += u.Output
			}
			if billed < 30 || billed > 300 || booked > billed || booked < billed-3*10 {
				t.Errorf("three calls that were left early: the ledger has %d tokens, the company bills %d", booked, billed)
			}
		}
	})
}

func TestBrokenAnswersAreCounted(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	for _, c := range []struct {
		path, body string
		want       int64
	}{
		{"/v1/chat/completions", chat("out=50 cut=20"), 20},
		{"/v1/chat/completions", chat("out=50 fail=21"), 21},
		{"/v1/chat/completions", chat("out=22 nousage"), 22},
		{"/v1/chat/completions", strings.Replace(chat("out=23 nousage"), "true", "false", 1), 23},
		{"/v1/messages", `{"max_tokens":999,` + chat("out=50 cut=24")[1:], 24},
	} {
		_, h, _ := r.post(c.path, c.body)
		id := h.Get(client.HeaderEvent)
		r.node.lines(t, 1)
		for end := time.Now().Add(5 * time.Second); r.node.line(id).ID == "" && time.Now().Before(end); time.Sleep(time.Millisecond) {
		}
		if e := r.node.line(id); e.Usage["output_tokens"] != c.want || e.Usage["input_tokens"] == 0 || e.Basis != client.BasisCounted {
			t.Errorf("%s %s: %+v, want %d tokens", c.path, c.body, e, c.want)
		}
	}
}

// A stream of pictures tells its usage at its end only.
func TestPicturesWhoseStreamBreaksOffAreCharged(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	event := ""
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		fmt.Fprintf(w, "data: %s\n\n", event)
	}))
	defer server.Close()
	r.open(t.TempDir(), Fixed{{ID: "pictures", Kind: KindOpenAI, BaseURL: server.URL}})
	for i, c := range []struct {
		event string
		want  int64
	}{
		{`{"type":"image_generation.partial_image","b64_json":"AAAA"}`, 2},
		{`{"type":"image_generation.partial_image","b64_json":"AAAA"}` + "\n\ndata: {\"type\":", 2},
	} {
		event = c.event
		_, h, _ := r.post("/v1/images/generations", `{"model":"m","stream":true,"n":2,"prompt":"x"}`)
		r.node.lines(t, i+1)
		if e := r.node.line(h.Get(client.HeaderEvent)); e.Usage["output_images"] != c.want || e.Basis != client.BasisCounted {
			t.Errorf("%s: %+v, want %d pictures", c.event, e, c.want)
		}
	}
}

func TestErrorOfACompanyCostsNothingAndPasses(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1000, demo.Options{}, nil)
	for _, status := range []int{429, 500, 400} {
		got, h, body := r.post("/v1/chat/completions", chat(fmt.Sprintf("status=%d", status)))
		if got != status || !strings.Contains(body, "As ordered") || status == 429 && h.Get("Retry-After-Ms") != "10" || h.Get(client.HeaderEvent) != "" {
			t.Errorf("%d: %d %v %s", status, got, h, body)
		}
	}
	if lines := r.node.lines(t, 0); len(lines) > 0 {
		t.Errorf("%+v", lines)
	}
}

func TestAnotherProviderIsTriedOnlyIfTheFirstDidNothing(t *testing.T) {
	t.Parallel()
	second, url := company(t, ports{}, demo.Options{})
	const gone = "http://127.0.0.1:1" // a port that is given to no other test
	r := newRig(t, 0, demo.Options{}, nil)
	first := r.gateway.opts.Providers.(Fixed)[0]
	first.Aliases = map[string]string{"m": "first-model"}
	spare := Provider{ID: "spare", Kind: KindOpenAI, BaseURL: url + "/v1", Credential: companyKey, Priority: 2, Aliases: map[string]string{"m": "spare-model"}}
	dead := Provider{ID: "dead", Kind: KindOpenAI, BaseURL: gone + "/v1", Priority: -1}
	for i, c := range []struct{ order, want string }{{"out=5", "open"}, {"status=429", "429"}, {"status=503", "503"}, {"status=500", "500"}, {"status=504", "504"}} {
		r.open(t.TempDir(), Fixed{spare, first, dead}) // a new gateway has paused no provider
		status, h, body := r.post("/v1/chat/completions", chat(c.order))
		if i == 0 && (status != 200 || r.node.lines(t, 1)[0].Metadata["provider"] != "open" || r.node.line(h.Get(client.HeaderEvent)).Model != "first-model") {
			t.Errorf("%d %s %+v", status, body, r.node.lines(t, 1))
		}
		// The spare company gets the same orders, so it fails as well; what counts is whether it was asked.
		if asked := len(second.Calls()); asked != min(i, 3) {
			t.Errorf("after %s the spare company has been asked %d times", c.order, asked)
		}
	}
	r.node.with(func() { r.node.blocks = "spare-model" })
	if status, _, body := r.post("/v1/chat/completions", chat("status=429")); len(second.Calls()) != 3 || status != 502 { // the first failure
		t.Errorf("with a spare whose model the policy refuses: %d %s, and %d calls there", status, body, len(second.Calls()))
	}
}

// A stream takes more room as it goes, and ends while what the company still makes is covered.
func TestHardBudgetEndsAStream(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		for _, c := range []struct{ path, body, want string }{
			{"/v1/chat/completions", chat("out=5000 rate=400"), `data: {"error":{"message":"The response ends here. Monthly budget exceeded for team team-a`},
			{"/v1/messages", `{"max_tokens":9999,` + chat("out=5000 rate=400")[1:], "event: error\ndata: {\"type\":\"error\""},
		} {
			r := newRigOn(t, on, 1000, demo.Options{}, nil)
			_, _, body := r.post(c.path, c.body)
			if !strings.Contains(body, c.want) || strings.Contains(body, "[DONE]") {
				t.Errorf("%s ends with …%s", c.path, body[max(0, len(body)-500):])
			}
			made := r.company.Billed(5 * time.Second)["m"]
			if total := made.Input + made.Output; total > 1000 || total < 700 {
				t.Errorf("the company has made %d tokens on a budget of 1000", total)
			}
		}
	})
}

// Some servers tell the usage with each piece of a stream. It still takes more room as it goes.
func TestHardBudgetEndsAStreamThatTellsItsUsageAllTheTime(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newRigOn(t, on, 1000, demo.Options{}, nil)
		var made atomic.Int64
		url := on.serve(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			for q.Context().Err() == nil && made.Load() < 3000 {
				fmt.Fprintf(w, "data: {\"choices\":[{\"delta\":{\"content\":\"%s\"}}],\"usage\":{\"prompt_tokens\":5,\"completion_tokens\":%d}}\n\n", strings.Repeat(" word", 10), made.Add(10))
				http.NewResponseController(w).Flush()
				time.Sleep(10 * time.Millisecond)
			}
		}))
		r.open(t.TempDir(), Fixed{{ID: "often", Kind: KindOpenAI, BaseURL: url}})
		_, _, body := r.post("/v1/chat/completions", chat(""))
		if !strings.Contains(body, "The response ends here. Monthly budget exceeded for team team-a") || made.Load() > 1000 {
			t.Errorf("%d tokens were made on a budget of 1000; the stream ends with …%s", made.Load(), body[max(0, len(body)-300):])
		}
	})
}

// A budget that is smaller than a first hold is not closed to short answers.
func TestSmallBudgetAdmitsShortStreams(t *testing.T) {
	t.Parallel()
	r := newRig(t, 200, demo.Options{}, nil)
	if status, _, body := r.post("/v1/chat/completions", chat("out=20")); status != 200 || !strings.Contains(body, "[DONE]") {
		t.Errorf("%d %s", status, body)
	}
}

func TestManyStreamsShareABudgetForTen(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		const each, streams = 215, 64 // tokens of a call; calls
		r := newRigOn(t, on, 10*each, demo.Options{}, nil)
		var whole, refused, cut atomic.Int64
		var all sync.WaitGroup
		for range streams {
			all.Go(func() {
				switch status, _, body := r.post("/v1/chat/completions", chat("out=200 rate=400")); {
				case strings.Contains(body, "[DONE]"):
					whole.Add(1)
				case status == 200:
					cut.Add(1)
				default:
					refused.Add(1)
				}
			})
		}
		all.Wait()
		var billed int64
		for _, u := range r.company.Billed(5 * time.Second) {
			billed += u.Input + u.Output
		}
		t.Logf("%d whole, %d cut, %d refused; %d tokens made and at most %d held on a budget of %d", whole.Load(), cut.Load(), refused.Load(), billed, r.node.peak(), r.node.limit)
		// The last of the room goes to streams that end at the limit.
		if billed > r.node.limit || r.node.peak() > r.node.limit || whole.Load() < 9 {
			t.Errorf("%d tokens were made on a budget of %d, in %d whole answers", billed, r.node.limit, whole.Load())
		}
	})
}

// A gateway that is killed leaves a journal. The next one finishes what is in it, and what had got through counts once.
func TestNextGatewayFinishesWhatACrashLeft(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newRigOn(t, on, 0, demo.Options{}, nil)
		dir, crashed := r.gateway.opts.Dir, t.TempDir()
		r.post("/v1/chat/completions", chat("out=10"))
		r.node.lines(t, 1)
		ctx, hangUp := context.WithCancel(t.Context())
		defer hangUp()
		q, _ := http.NewRequestWithContext(ctx, http.MethodPost, r.url+"/v1/chat/completions", strings.NewReader(chat("out=400 rate=100")))
		q.Header.Set("Authorization", "Bearer acme")
		a, err := r.http.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		go io.Copy(io.Discard, a.Body)                                 // until hangUp: Close would wait for this reader's lock, which stops virtual time
		time.Sleep(time.Second + journal.FlushEvery/10)                // just after the journal has been written
		left, err := os.ReadFile(filepath.Join(dir, journal.FileName)) // as kill -9 would leave it
		if err != nil {
			t.Fatal(err)
		}
		for _, secret := range []string{"demo out", "Bearer", companyKey} {
			if strings.Contains(string(left), secret) {
				t.Errorf("the journal has %q", secret)
			}
		}
		torn := append(left, `{"begin":{"id":"torn`...)
		if err := os.WriteFile(filepath.Join(crashed, journal.FileName), torn, 0o600); err != nil {
			t.Fatal(err)
		}
		first := r.node
		r.node = newNode(t, on, 0) // the crashed gateway's own end must not be seen
		r.open(crashed, r.gateway.opts.Providers)
		e := r.node.lines(t, 1)
		id := a.Header.Get(client.HeaderEvent)
		if len(e) != 1 || e[0].ID != id || e[0].Basis != client.BasisCounted || e[0].Usage["output_tokens"] < 50 || e[0].Usage["output_tokens"] > 110 {
			t.Errorf("after about a second at 100 tokens each: %+v", e)
		}
		if first.line(id).ID != "" {
			t.Error("the first gateway has recorded a call that still runs")
		}
	})
}

// usualAtFirst is the output that an account's calls are taken to have until one has reported its usage.
const usualAtFirst = 256

func TestAShutdownChargesTheUsualOutputOfAStreamThatItsProviderFinishes(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newRigOn(t, on, dollar, demo.Options{}, func(p *Provider) { p.OnHangup = OnHangupFinish })
		time.AfterFunc(time.Second, r.gateway.transport.Interrupt)
		r.post(chatPath, `{"max_tokens":500,`+chat("out=400 rate=100")[1:])
		if e := r.node.lines(t, 1)[0]; e.Basis != client.BasisCounted || e.Usage["output_tokens"] != usualAtFirst {
			t.Errorf("%+v", e)
		}
	})
}

func TestACrashChargesTheUsualOutputOfAStreamThatItsProviderFinishes(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newRigOn(t, on, dollar, demo.Options{}, func(p *Provider) { p.OnHangup = OnHangupFinish })
		dir, crashed := r.gateway.opts.Dir, t.TempDir()
		time.AfterFunc(time.Second+journal.FlushEvery/10, func() {
			if err := os.CopyFS(crashed, os.DirFS(dir)); err != nil {
				t.Error(err)
			}
		})
		r.post(chatPath, `{"max_tokens":500,`+chat("out=400 rate=100")[1:])
		r.node.lines(t, 1)
		r.node = newNode(t, on, 0)
		r.open(crashed, r.gateway.opts.Providers)
		if e := r.node.lines(t, 1)[0]; e.Basis != client.BasisCounted || e.Usage["output_tokens"] != usualAtFirst {
			t.Errorf("%+v", e)
		}
	})
}
