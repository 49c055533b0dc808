package gateway

import (
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// withReasoning adds a token of reasoning to each usage in a response, in the forms of all APIs.
var withReasoning = strings.NewReplacer(`"usage":{`,
	`"usage":{"completion_tokens_details":{"reasoning_tokens":1},"output_tokens_details":{"reasoning_tokens":1,"thinking_tokens":1},`)

// holdsReasoning reports whether any reservation so far has had reasoning tokens.
func (n *node) holdsReasoning() (held bool) {
	n.with(func() {
		for _, c := range n.checks {
			held = held || slices.ContainsFunc(append(c.Parts, client.Part{Usage: c.Usage}), func(p client.Part) bool { return p.Usage["reasoning_tokens"] > 0 })
		}
	})
	return held
}

func TestAModelThatHasReasonedInTheBackgroundReservesReasoning(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 100*dollar, nil)
		for _, want := range []bool{false, true} {
			r.follow(says(queued))
			r.post("/v1/responses", inBackground)
			r.follow(says("%s", withReasoning.Replace(completed)))
			if time.Sleep(time.Minute); r.node.holdsReasoning() != want {
				t.Errorf("reasoning is reserved: %t", !want)
			}
		}
	})
}

func TestAModelThatHasReasonedInABatchReservesReasoning(t *testing.T) {
	forBatches(t, func(t *testing.T, r *batchRig) {
		r.follow(func(w http.ResponseWriter, q *http.Request, body string) {
			got := httptest.NewRecorder()
			r.serve(got, q, body)
			maps.Copy(w.Header(), got.Header())
			w.Header().Del("Content-Length")
			w.WriteHeader(got.Code)
			io.WriteString(w, withReasoning.Replace(got.Body.String()))
		})
		for _, want := range []bool{false, true} {
			r.submit("a")
			if r.node.holdsReasoning() != want {
				t.Errorf("reasoning is reserved: %t", !want)
			}
			r.mock.End()
			time.Sleep(2 * lastBatchLook)
		}
	})
}

func TestAnAdvisorReservesReasoning(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 100*dollar, says(advisorReply))
		if r.post("/v1/messages", withAdvisor+"}"); !r.node.holdsReasoning() {
			t.Error("it does not")
		}
	})
}
