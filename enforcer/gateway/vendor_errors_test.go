package gateway

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/coder/websocket"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/routing"
	"github.com/bursar-dev/bursar/internal/modelcall/vendorerror"
)

const (
	googlesBadKey  = `{"error":{"code":400,"message":"API key expired.","status":"INVALID_ARGUMENT"}}`
	googlesTimeout = `{"error":{"code":504,"message":"Deadline expired.","status":"DEADLINE_EXCEEDED"}}`
	xAIsBadKey     = `{"code":"Client specified an invalid argument","error":"Incorrect API key provided: a***b."}`
)

func respondsWith(status int, body string) script {
	return func(w http.ResponseWriter, _ *http.Request, _ string) {
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

// servingAs makes a provider one of a kind, which translates what it does not serve natively.
func servingAs(kind, onHangup string) func(*Provider) {
	return func(p *Provider) {
		p.Kind, p.OnHangup, p.Credential, p.Translate = kind, onHangup, "invented-key", true
		switch kind {
		case KindVertex:
			p.Project = "payer"
		case KindBedrock:
			p.Region = "us-east-1"
		}
	}
}

// withLastResort is withSpare with a spare that comes second even if the first provider has to translate.
func withLastResort(t *testing.T, on network, s script, change func(*Provider)) (*scripted, *atomic.Int64) {
	r, asked := withSpare(t, on, s, change)
	both := slices.Clone(r.gateway.opts.Providers.(Fixed))
	both[1].Priority = lastResort
	r.open(t.TempDir(), both)
	return r, asked
}

func TestARejectedKeyFailsOverAndPausesItsProvider(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		kind, call string
		first      script
	}{
		"Google":          {KindGemini, messageCall, respondsWith(400, googlesBadKey)},
		"Google's stream": {KindGemini, messageStream, respondsWith(400, "["+googlesBadKey+"]")},
		"within a stream": {KindGemini, messageStream, streams(googlesBadKey)},
		"xAI":             {KindOpenAI, messageCall, respondsWith(400, xAIsBadKey)},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			const calls = 5
			r, asked := withLastResort(t, on, c.first, servingAs(c.kind, ""))
			for range calls {
				if status, _, body := r.post(messagesPath, c.call); !strings.Contains(body, "Done.") {
					t.Fatalf("%s: %d %s", name, status, body)
				}
			}
			if lines := r.node.lines(t, calls); asked.Load() != routing.PauseAfter || len(lines) != calls {
				t.Errorf("%s: the first provider got %d calls, and %d are charged", name, asked.Load(), len(lines))
			}
		})
	}
}

func TestA400ForAKeyIsNamedAsARejectedKey(t *testing.T) {
	t.Parallel()
	a := providerAttempt{reading: &vendorerror.Reading{Cause: vendorerror.KeyRejected}}
	a.classifyResponse(&http.Response{StatusCode: 400}, nil)
	if a.Cause != "HTTP 400: the credential was rejected" {
		t.Errorf("the provider's health says %q", a.Cause)
	}
	cause, message := causeOfResponse(&Provider{Credential: "wrong"}, 400, []byte(xAIsBadKey))
	if cause != client.CauseUnauthorized {
		t.Errorf("the provider's test says %s: %s", cause, message)
	}
}

func TestASessionsRejectedKeyFailsOverAndPausesItsProvider(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		var asked atomic.Int64
		url := on.serve(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			asked.Add(1)
			respondsWith(400, xAIsBadKey)(w, q, "")
		}))
		first := Provider{ID: "a", Kind: KindOpenAI, BaseURL: url + "/v1", Models: []string{"voice"}}
		first.WebSockets = []string{APIRealtime}
		r := newSocketRig(t, on, 100_000, first)
		for range routing.PauseAfter + 2 {
			p := r.dial(voicePath)
			p.expect("session.created")
			p.conn.Close(websocket.StatusNormalClosure, "")
		}
		if asked.Load() != routing.PauseAfter {
			t.Errorf("the first provider got %d handshakes, want %d", asked.Load(), routing.PauseAfter)
		}
	})
}

func TestATimeoutFailsOverOnlyWhereItsVendorBillsNothing(t *testing.T) {
	t.Parallel()
	bySpare := []int64{20}
	for _, c := range []struct {
		kind, onHangup, body string
		status               int
		charged              []int64 // the output tokens of each line
	}{
		{KindGemini, OnHangupDrain, googlesTimeout, 200, bySpare},
		{KindGemini, OnHangupFinish, googlesTimeout, 200, bySpare},
		{KindVertex, OnHangupFinish, googlesTimeout, 200, bySpare},
		{KindVertex, OnHangupDrain, "upstream request timeout", 504, nil},
		{KindVertex, OnHangupFinish, "<html>", 504, []int64{usualAtFirst}},
		{KindOpenAI, OnHangupDrain, googlesTimeout, 504, nil},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r, asked := withLastResort(t, on, respondsWith(504, c.body), servingAs(c.kind, c.onHangup))
			status, _, body := r.post(messagesPath, messageCall)
			var charged []int64
			for _, e := range r.node.lines(t, len(c.charged)) {
				charged = append(charged, e.Usage["output_tokens"])
			}
			if asked.Load() != 1 || status != c.status || !slices.Equal(charged, c.charged) {
				t.Errorf("%+v: %d %s after %d requests, charged %v", c, status, body, asked.Load(), charged)
			}
		})
	}
}

var sentLimit = regexp.MustCompile(`"(?:max_tokens|max_completion_tokens|maxTokens)":(\d+)`)

func TestAStrictCallIsShortenedOnlyIfItCanNeverFit(t *testing.T) {
	t.Parallel()
	const (
		cerebras = "Tokens per minute limit exceeded - too many tokens processed."
		bedrock  = "The maximum tokens you requested exceeds the model limit of 4096."
	)
	for _, c := range []struct {
		kind      string
		takes     int // the highest limit that passes now
		refusal   int
		words     string
		allowance string // in Cerebras's header
		status    int
		sent      string // a pattern of the limits that the provider gets
	}{
		{KindOpenAI, 1000, 429, "Request too large (OTPM): Limit 1000, Requested 1557", "", 200, `64000 1000`},
		{KindOpenAI, 30, 429, "(OTPM): Limit 70000, Used 69970, Requested 64000", "", 429, `64000`},
		{KindOpenAI, 30, 429, "(TPM): Limit 70000, Used 69960, Requested 64010", "", 429, `64000`},
		{KindOpenAI, 29_990, 429, cerebras, "30000", 200, `64000 269\d\d`},
		{KindOpenAI, 30, 429, cerebras, "30000", 429, `64000 269\d\d`},
		{KindOpenAI, 30_000, 429, cerebras, "1000000", 429, `64000`},
		{KindOpenAI, 29_990, 429, cerebras, "", 200, `64000 16384`},
		{KindOpenAI, 30, 429, cerebras, "", 429, `64000 16384`},
		{KindBedrock, 4096, 400, bedrock, "", 200, `\d+ 4096`},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newLimited(t, on, 1_000_000, 0, 0)
			only := r.gateway.opts.Providers.(Fixed)[0]
			servingAs(c.kind, "")(&only)
			r.open(t.TempDir(), Fixed{only})
			var sent []string
			r.follow(func(w http.ResponseWriter, q *http.Request, body string) {
				digits := sentLimit.FindStringSubmatch(body)[1]
				sent = append(sent, digits)
				switch limit, _ := strconv.Atoi(digits); {
				case limit > c.takes:
					w.Header().Set("X-Ratelimit-Limit-Tokens-Minute", c.allowance)
					respondsWith(c.refusal, fmt.Sprintf(`{"message":%q}`, c.words))(w, q, body)
				case c.kind == KindBedrock:
					io.WriteString(w, `{"output":{"message":{"role":"assistant","content":[{"text":"Hi"}]}},`+
						`"stopReason":"end_turn","usage":{"inputTokens":1,"outputTokens":1}}`)
				default:
					fmt.Fprintf(w, chatReply, "m", "")
				}
			})
			status, _, body := r.post(chatPath, `{"model":"m",`+hello+`}`)
			if status != c.status || !regexp.MustCompile("^"+c.sent+"$").MatchString(strings.Join(sent, " ")) {
				t.Errorf("%+v: %d %s; the provider got %v", c, status, body, sent)
			}
		})
	}
}

func TestASpareGetsTheWholeLimitAfterASpentMinute(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newLimited(t, on, 1_000_000, 0, 0)
		first := r.gateway.opts.Providers.(Fixed)[0]
		r.open(t.TempDir(), Fixed{first, {ID: "spare", Kind: KindOpenAI, BaseURL: first.BaseURL, Priority: 1}})
		got := r.picky(func(_ string, limit, _ int64) (int, string) {
			if r.posts.Load() > 2 {
				return 0, ""
			}
			return 429, fmt.Sprintf("(OTPM): Limit 1000, Used 990, Requested %d", limit)
		})
		status, _, _ := r.post(chatPath, `{"model":"m",`+hello+`}`)
		if status != 200 || fmt.Sprint(*got) != "[max_tokens=64000 max_tokens=1000 max_tokens=64000]" {
			t.Errorf("%d; the providers got %v", status, *got)
		}
	})
}

func TestARequestWhoseModelHasRunIsNotSentAgain(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newLimited(t, on, 1_000_000, 0, 0)
		r.follow(respondsWith(400, `{"error":{"failed_generation":"Set stream_options and max_tokens."}}`))
		if r.post(chatPath, `{"model":"m","stream":true,`+hello+`}`); r.posts.Load() != 1 {
			t.Errorf("the provider got %d requests", r.posts.Load())
		}
	})
}
