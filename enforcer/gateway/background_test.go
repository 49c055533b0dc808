package gateway

import (
	"io"
	"net/http"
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
