package gateway

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

const (
	inBackground  = `{"model":"pro","background":true,"max_output_tokens":60000,"input":"x"}`
	queued        = `{"id":"resp_1","status":"queued","usage":null}`
	completed     = `{"id":"resp_1","status":"completed","usage":{"input_tokens":10,"output_tokens":60000}}`
	backgroundUSD = 10*30_000 + 60_000*180_000
)

// fails answers the call with a queued response, and every question for it with a status.
func fails(status int) script {
	return func(w http.ResponseWriter, q *http.Request, _ string) {
		if q.Method == http.MethodGet {
			w.WriteHeader(status)
		}
		io.WriteString(w, queued)
	}
}

func TestBackgroundResponseIsAskedForUntilItEnds(t *testing.T) {
	t.Parallel()
	for status, restart := range map[int]bool{429: false, 500: true} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, 20*dollar, fails(status))
			r.post("/v1/responses", inBackground)
			if second, _, _ := r.post("/v1/responses", inBackground); second != 429 {
				t.Errorf("a second one of up to $10.80 gets %d on a budget of $20", second)
			}
			if restart {
				r.restart()
			}
			time.Sleep(10 * time.Minute)
			r.follow(says(completed))
			time.Sleep(time.Minute)
			if lines := r.node.lines(t, 1); len(lines) != 1 || lines[0].Basis != client.BasisTold || r.node.spent() != backgroundUSD {
				t.Errorf("after ten minutes of %d: %+v", status, lines)
			}
		})
	}
}

func TestReadingAResponseSettlesOrCorrectsItsCall(t *testing.T) {
	t.Parallel()
	for status, lines := range map[int]int{429: 1, 404: 2} { // after a 404 it is given up
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, 20*dollar, fails(status))
			r.post("/v1/responses", inBackground)
			time.Sleep(time.Minute)
			r.follow(func(w http.ResponseWriter, q *http.Request, body string) {
				if q.URL.RawQuery == "" { // the gateway's own question
					fails(status)(w, q, body)
					return
				}
				io.WriteString(w, completed)
			})
			r.get("/v1/responses/resp_1?include[]=x")
			r.get("/v1/responses/resp_1?include[]=x")
			time.Sleep(time.Second)
			var output int64
			all := r.node.lines(t, lines)
			for _, e := range all {
				output += e.Usage["output_tokens"]
			}
			if len(all) != lines || output != 60_000 || r.node.spent() != backgroundUSD {
				t.Errorf("after %d: $%s in %+v", status, client.Dollars(r.node.spent()), all)
			}
		})
	}
}

func TestBackgroundResponseIsChargedByItsEnd(t *testing.T) {
	t.Parallel()
	const failed = `{"id":"resp_1","status":"failed","error":{"code":"server_error"},"output":[],"usage":null}`
	for end, want := range map[string]int64{completed: backgroundUSD, failed: 0} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, 20*dollar, says(queued))
			r.post("/v1/responses", strings.Replace(inBackground, "{", `{"store":false,`, 1))
			time.Sleep(time.Minute)
			r.follow(says("%s", end))
			time.Sleep(time.Minute)
			if r.node.lines(t, 0); r.node.spent() != want {
				t.Errorf("%s costs %d, want %d", end, r.node.spent(), want)
			}
		})
	}
}

func TestTimeInAProvidersQueueCostsNothing(t *testing.T) {
	t.Parallel()
	const (
		running   = `{"id":"resp_1","status":"in_progress","usage":null}`
		cancelled = `{"id":"resp_1","status":"cancelled","output":[],"usage":null}`
	)
	for name, c := range map[string]struct {
		stream, restart, strict bool
		runs                    time.Duration // after five minutes in the queue
		least, most             int64         // output tokens, at 100 a second
	}{
		"cancelled there":   {},
		"as a stream":       {stream: true},
		"after a crash":     {restart: true},
		"under strict":      {strict: true},
		"cancelled later":   {runs: time.Minute, least: 6000, most: 10_000},
		"a stream that ran": {stream: true, runs: time.Minute, least: 6000, most: 8000},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			began := time.Now()
			r := newScripted(t, on, 20*dollar, func(w http.ResponseWriter, q *http.Request, _ string) {
				switch age := time.Since(began); {
				case q.Method == http.MethodPost && c.stream:
					send(w, `{"type":"response.created","response":`+queued+`}`)
					if lasts(q, 5*time.Minute); c.runs > 0 {
						send(w, `{"type":"response.in_progress","response":`+running+`}`)
					}
				case age < 5*time.Minute:
					io.WriteString(w, queued)
				case age < 5*time.Minute+c.runs:
					io.WriteString(w, running)
				default:
					io.WriteString(w, cancelled)
				}
			})
			r.node.with(func() { r.node.strict = c.strict })
			r.giveUp("/v1/responses", strings.Replace(inBackground, "{", fmt.Sprintf(`{"stream":%t,`, c.stream), 1), time.Hour)
			if c.restart {
				r.restart()
			}
			time.Sleep(10 * time.Minute)
			if output := r.node.lines(t, 1)[0].Usage["output_tokens"]; output < c.least || output > c.most {
				t.Errorf("%s: %d output tokens are charged, want %d to %d", name, output, c.least, c.most)
			}
		})
	}
}

func TestAQueuedStreamCanBeReadAndResumedAtOnce(t *testing.T) {
	t.Parallel()
	for _, id := range []string{"resp_1", "7f3a"} {
		inVirtualTime(t, func(t *testing.T, on network) {
			named := strings.NewReplacer("resp_1", id).Replace
			r := newScripted(t, on, 20*dollar, func(w http.ResponseWriter, q *http.Request, _ string) {
				if q.Method == http.MethodGet {
					io.WriteString(w, named(queued))
					return
				}
				send(w, named(`{"type":"response.created","response":`+queued+`}`))
				lasts(q, time.Hour)
			})
			go r.giveUp("/v1/responses", strings.Replace(inBackground, "{", `{"stream":true,`, 1), time.Minute)
			time.Sleep(5 * time.Second)
			if status, _, body := r.get("/v1/responses/" + id); status != http.StatusOK {
				t.Errorf("%s is read with %d: %s", id, status, body)
			}
			r.restart()
			r.follow(says("%s", named(completed)))
			time.Sleep(2 * time.Minute)
			if r.node.spent() != backgroundUSD {
				t.Errorf("%s is charged %d", id, r.node.spent())
			}
		})
	}
}

func TestAResponseIsResumedWhateverItsIDIs(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 20*dollar, says("%s", strings.Replace(queued, "resp_1", "7f3a", 1)))
		r.post("/v1/responses", inBackground)
		r.restart()
		r.restart() // from the file that the second process has written
		r.follow(says("%s", strings.Replace(completed, "resp_1", "7f3a", 1)))
		time.Sleep(time.Minute)
		line := r.node.lines(t, 1)[0]
		if r.node.spent() != backgroundUSD || strings.Contains(fmt.Sprint(line.Metadata), "bursar.stored") {
			t.Errorf("%d are charged: %+v", r.node.spent(), line)
		}
	})
}

func TestAStoredResponseIsItsAccountsWhateverItsIDIs(t *testing.T) {
	t.Parallel()
	done := strings.Replace(completed, "resp_1", "7f3a", 1)
	for name, c := range map[string]struct {
		request  string
		answers  script
		restarts bool
		status   int
	}{
		"whole":             {`{"model":"m","input":"a"}`, says("%s", done), false, 200},
		"streamed":          {`{"model":"m","input":"a","stream":true}`, streams(`{"type":"response.completed","response":` + done + `}`), false, 200},
		"in the background": {inBackground, says("%s", strings.Replace(queued, "resp_1", "7f3a", 1)), false, 200},
		"after a restart":   {inBackground, says("%s", strings.Replace(queued, "resp_1", "7f3a", 1)), true, 200},
		"not stored":        {`{"model":"m","input":"a","store":false}`, says("%s", done), false, 404},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, 20*dollar, c.answers)
			r.post(responsesPath, c.request)
			if c.restarts {
				r.restart()
			}
			r.follow(says("%s", done))
			if status, _, got := r.get(responsesPath + "/7f3a"); status != c.status {
				t.Errorf("%s: reading it gets %d %s", name, status, got)
			}
			q, _ := http.NewRequest(http.MethodGet, r.url+responsesPath+"/7f3a", nil)
			q.Header.Set("Authorization", "Bearer globex")
			foreign := httptest.NewRecorder()
			if r.gateway.ServeHTTP(foreign, q); foreign.Code != http.StatusNotFound {
				t.Errorf("%s: another account gets %d %s", name, foreign.Code, foreign.Body)
			}
			if status, _, got := r.post(responsesPath, `{"model":"m","input":"b","previous_response_id":"7f3a"}`); (status == 200) != (c.status == 200) {
				t.Errorf("%s: continuing it gets %d %s", name, status, got)
			}
		})
	}
}

// lateProviders is a replica that has no providers until it has caught up.
type lateProviders struct {
	all     Providers
	current time.Time
}

func (p lateProviders) Providers(account string) []Provider {
	if time.Now().Before(p.current) {
		return nil
	}
	return p.all.Providers(account)
}

func TestNoResponseIsGivenUpByAReplicaThatIsBehind(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 20*dollar, says(queued))
		r.post("/v1/responses", inBackground)
		r.node.with(func() { r.node.away = true })
		r.gateway.opts.Providers = lateProviders{r.gateway.opts.Providers, time.Now().Add(5 * time.Second)}
		r.restart()
		r.follow(says(completed))
		time.Sleep(5 * time.Second)
		r.node.with(func() { r.node.away = false })
		time.Sleep(time.Minute)
		if lines := r.node.lines(t, 1); r.node.spent() != backgroundUSD {
			t.Errorf("%d are charged: %+v", r.node.spent(), lines)
		}
	})
}
