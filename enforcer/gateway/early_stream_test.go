package gateway

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// longestSilence is what a stream's client is promised.
const longestSilence = 25 * time.Second

// streamedCalls has a request for Claude in each API that takes pings.
var streamedCalls = map[string]string{
	"/v1/messages":         silentMessages,
	"/v1/chat/completions": silentMessages,
	"/v1/responses":        `{"model":"m","stream":true,"max_output_tokens":100,"input":"Hello"}`,
}

// after is a provider that sends nothing for a while, and then follows a script.
func after(d time.Duration, then script) script {
	return func(w http.ResponseWriter, q *http.Request, body string) {
		lasts(q, d)
		then(w, q, body)
	}
}

// headersFirst is a provider that sends the headers of a stream at once.
func headersFirst(then script) script {
	return func(w http.ResponseWriter, q *http.Request, body string) {
		send(w)
		then(w, q, body)
	}
}

// newClaudes has a Claude for each script, in that order. Their ids are a, b and so on.
func newClaudes(t *testing.T, on network, scripts ...script) *scripted {
	r := newScripted(t, on, 1<<40, func(w http.ResponseWriter, q *http.Request, body string) {
		scripts[q.URL.Path[1]-'a'](w, q, body)
	})
	url := r.gateway.opts.Providers.(Fixed)[1].BaseURL
	var all Fixed
	for i := range scripts {
		id := string(rune('a' + i))
		all = append(all, Provider{ID: id, Kind: KindAnthropic, BaseURL: url + "/" + id, Priority: i, Models: []string{"m"}, Translate: true})
	}
	r.open(t.TempDir(), all)
	return r
}

func TestAStreamHasBytesWhileItsProvidersAreSilent(t *testing.T) {
	t.Parallel()
	for path, body := range streamedCalls {
		for _, seconds := range suite.Size([]time.Duration{0, 21, 119}, []time.Duration{0, 9, 14, 21, 23, 70, 119}) {
			wait := seconds * time.Second
			answers := thinksFor(40 * time.Second)
			for name, scripts := range map[string][]script{
				"without headers":   {after(wait, answers)},
				"with headers":      {headersFirst(after(wait, answers))},
				"after a status":    {after(wait, failsWith(503, "Down.")), after(wait, answers)},
				"after an overload": {headersFirst(after(wait, streams(`{"type":"error","error":{"type":"overloaded_error"}}`))), answers},
			} {
				inVirtualTime(t, func(t *testing.T, on network) {
					r := newClaudes(t, on, scripts...)
					if seconds%2 == 1 {
						r.guard(client.Guardrail{Scan: "both"}, new(scanner))
					}
					got, silence, _ := r.listen(path, body, time.Hour)
					isWhole := strings.Count(got, "Done.") >= 2 && !strings.Contains(got, `"error":{`)
					if silence > longestSilence || !isWhole || int(r.posts.Load()) != len(scripts) {
						t.Errorf("%s, %v %s: %d requests, and silent for %v:\n%s", path, wait, name, r.posts.Load(), silence, got)
					}
					if used := r.node.lines(t, 1)[0].Usage; used["output_tokens"] != 20 {
						t.Errorf("%s, %v %s: it is charged %v", path, wait, name, used)
					}
				})
			}
		}
	}
}

func TestALateFailureIsAnErrorEvent(t *testing.T) {
	t.Parallel()
	indented := func(w http.ResponseWriter, _ *http.Request, _ string) {
		w.WriteHeader(http.StatusBadRequest)
		io.WriteString(w, "{\n\n \"type\": \"error\",\r\n \"error\": {\"type\": \"invalid_request_error\", \"message\": \"Wrong.\"}\n}\n")
	}
	page := func(w http.ResponseWriter, _ *http.Request, _ string) {
		http.Error(w, "<html>\n\n", http.StatusBadGateway)
	}
	for path, body := range streamedCalls {
		for want, fails := range map[string]script{
			"Wrong.":                      indented,
			"Slow down.":                  failsWith(429, "Slow down."),
			"status 502":                  page,
			"has rejected the credential": failsWith(401, "invalid x-api-key"),
			"cannot be reached":           func(http.ResponseWriter, *http.Request, string) { panic(http.ErrAbortHandler) },
			"Whole.":                      says(`{"type":"error","error":{"type":"api_error","message":"Whole."}}`),
		} {
			inVirtualTime(t, func(t *testing.T, on network) {
				r := newClaudes(t, on, after(time.Minute, fails))
				status, h, got := r.post(path, body)
				events, isPinged := strings.ReplaceAll(got, commentPing, ""), strings.HasPrefix(got, strings.Repeat(commentPing, 4))
				if status != http.StatusOK || !isPinged || !strings.Contains(events, want) || h.Get(client.HeaderRequestID) == "" {
					t.Errorf("%s, %q: %d %v\n%s", path, want, status, h, got)
				}
				for event := range strings.SplitSeq(strings.TrimSuffix(events, "\n\n"), "\n\n") {
					_, data, _ := strings.Cut(event, "data: ")
					if !json.Valid([]byte(data)) || strings.ContainsAny(data, "\r\n") || !strings.Contains(data, `"error":`) {
						t.Errorf("%s, %q: an event is %q", path, want, event)
					}
				}
			})
		}
	}
}

func TestAnEarlyFailureKeepsItsStatus(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newClaudes(t, on, after(21*time.Second, failsWith(400, "Wrong.")))
		if status, _, got := r.post(messagesPath, silentMessages); status != 400 || !strings.HasPrefix(got, "{") {
			t.Errorf("%d %s", status, got)
		}
	})
}

func TestAnEarlyStreamHasTheGatewaysHeaders(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newClaudes(t, on, after(time.Minute, thinksFor(0)))
		_, h, _ := r.post(chatPath, `{"seed":1,`+silentMessages[1:])
		got := fmt.Sprintln(h.Get(client.HeaderEvent), h.Get(client.HeaderTranslated), h.Get(client.HeaderDropped), h.Get("Content-Type"))
		if want := r.node.lines(t, 1)[0].ID + " messages seed text/event-stream\n"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestAStreamThatBreaksOffEndsInAnErrorEvent(t *testing.T) {
	t.Parallel()
	for path, body := range streamedCalls {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newClaudes(t, on, func(w http.ResponseWriter, q *http.Request, _ string) {
				send(w, fmt.Sprintf(messageFrom, 10, 0, 0), messageText)
				lasts(q, time.Second)
				panic(http.ErrAbortHandler)
			})
			if got, _, _ := r.listen(path, body, time.Hour); !strings.Contains(got, "response broke off") {
				t.Errorf("%s: %s", path, got)
			}
		})
	}
}

func TestPingsHideNoProviderThatHangs(t *testing.T) {
	t.Parallel()
	const slow = 5 * time.Minute
	late, prompt := after(slow, thinksFor(0)), thinksFor(0)
	for name, c := range map[string]struct {
		scripts     []script
		firstByteMS int64
		takes       time.Duration
		isPaused    bool
	}{
		"with a spare":              {[]script{late, prompt}, 0, headersWithin, true},
		"alone":                     {[]script{late}, 0, slow, true},
		"after its headers":         {[]script{headersFirst(late), prompt}, 0, slow, false},
		"with a timeout of its own": {[]script{late, prompt}, 600_000, slow, false},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newClaudes(t, on, c.scripts...)
			first := &r.gateway.opts.Providers.(Fixed)[0]
			first.FirstByteTimeoutMS = c.firstByteMS
			isPaused := make(chan bool, 1)
			time.AfterFunc(headersWithin+time.Second, func() {
				isPaused <- r.gateway.health.Hangs("acme", route{Provider: first, model: "m"}.target())
			})
			got, silence, took := r.listen(messagesPath, silentMessages, time.Hour)
			if !strings.Contains(got, "Done.") || silence > longestSilence || took.Round(time.Second) != c.takes || <-isPaused != c.isPaused {
				t.Errorf("%s: it takes %v, want %v and a pause: %v:\n%s", name, took, c.takes, c.isPaused, got)
			}
		})
	}
}

// inTurn is a provider that follows one script for each request, and the last from then on.
func inTurn(scripts ...script) script {
	var requests atomic.Int64
	return func(w http.ResponseWriter, q *http.Request, body string) {
		scripts[min(int(requests.Add(1)), len(scripts))-1](w, q, body)
	}
}

func withHeader(name, value string, then script) script {
	return func(w http.ResponseWriter, q *http.Request, body string) {
		w.Header().Set(name, value)
		then(w, q, body)
	}
}

func TestTheGatewayMakesTheRetriesOfAPingedClient(t *testing.T) {
	t.Parallel()
	const late = 30 * time.Second
	answers, down, busy := thinksFor(0), failsWith(503, "Down."), failsWith(429, "Slow down.")
	for path, body := range streamedCalls {
		for name, c := range map[string]struct {
			providers []script
			want      string
			posts     int64
			takes     time.Duration
			lines     int
		}{
			"an outage":         {[]script{inTurn(after(late, down), answers)}, "Done.", 2, late + firstRetryDelay, 1},
			"two outages":       {[]script{inTurn(after(late, down), down, answers)}, "Done.", 3, late + 3*firstRetryDelay, 1},
			"a lasting outage":  {[]script{inTurn(after(late, down), down)}, "Down.", 3, late + 3*firstRetryDelay, 0},
			"a named wait":      {[]script{inTurn(after(late, withHeader("Retry-After", "90", busy)), answers)}, "Done.", 2, late + 90*time.Second, 1},
			"a wait of an hour": {[]script{after(late, withHeader("Retry-After", "3600", busy))}, "Slow down.", 1, late, 0},
			"a final error":     {[]script{after(late, withHeader("X-Should-Retry", "false", down))}, "Down.", 1, late, 0},
			"a wrong request":   {[]script{after(late, failsWith(400, "Wrong."))}, "Wrong.", 1, late, 0},
			"an early outage":   {[]script{down}, "Down.", 1, 0, 0},
			"a spare hangs":     {[]script{inTurn(busy, answers), hangs}, "Done.", 3, headersWithin + firstRetryDelay, 2},
			"a spare is slow": {
				[]script{busy, after(3*time.Minute, answers)}, "Done.", 4, headersWithin + firstRetryDelay + 3*time.Minute, 2,
			},
		} {
			inVirtualTime(t, func(t *testing.T, on network) {
				r := newClaudes(t, on, c.providers...)
				got, silence, took := r.listen(path, body, time.Hour)
				isInTime := silence <= longestSilence && (took-c.takes).Abs() < firstRetryDelay/2
				if !strings.Contains(got, c.want) || !isInTime || r.posts.Load() != c.posts {
					t.Errorf("%s, %s: %d requests in %v, and silent for %v:\n%s", path, name, r.posts.Load(), took, silence, got)
				}
				r.node.lines(t, c.lines)
				if used := r.gateway.bodies.Used(); used != 0 {
					t.Errorf("%s, %s: %d bytes are not given back", path, name, used)
				}
			})
		}
	}
}

func TestNoRetryIsMadeForAClientThatHasLeft(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newClaudes(t, on, after(30*time.Second, withHeader("Retry-After", "60", failsWith(429, "Slow down."))))
		r.giveUp(messagesPath, silentMessages, time.Minute)
		time.Sleep(5 * time.Minute)
		if r.posts.Load() != 1 {
			t.Errorf("the provider has got %d requests", r.posts.Load())
		}
	})
}

func TestGooglesClientsGetNoPings(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		const event = `{"candidates":[{"content":{"parts":[{"text":"Done."}]},"finishReason":"STOP"}]}`
		r := newScripted(t, on, 1<<40, after(time.Minute, streams(event)), func(p *Provider) { p.Kind = KindGemini })
		status, _, got := r.post("/v1beta/models/m:streamGenerateContent?alt=sse", `{"contents":[{"parts":[{"text":"Hello"}]}]}`)
		if status != http.StatusOK || !strings.Contains(got, "Done.") || strings.Contains(got, commentPing) {
			t.Errorf("%d %s", status, got)
		}
	})
}

func TestARejectedCredentialIsNotBlamedOnTheCaller(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 1<<40, failsWith(401, "invalid x-api-key"), onlyClaude)
		calls := map[string]string{messagesPath: messageCall, chatPath: silentMessages, "/v1/conversations": `{}`}
		for path, body := range calls {
			status, h, got := r.post(path, body)
			namesCause := strings.Contains(got, "has rejected the credential") && h.Get(client.HeaderCode) == string(client.CodeProviderFailed)
			if status != http.StatusBadGateway || !namesCause || h.Get("X-Should-Retry") != "false" {
				t.Errorf("%s: %d %v %s", path, status, h, got)
			}
		}
		r.node.lines(t, 0)
	})
}
