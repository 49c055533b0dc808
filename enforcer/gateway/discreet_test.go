package gateway

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/smithy-go/eventstream"
)

func TestAnErrorAfterSuccessLosesTheCredential(t *testing.T) {
	t.Parallel()
	const key = "invented-key"
	failure := `{"error":{"message":"` + strings.Repeat("x", copyBuffer-35) + " " + key + ` is suspended"}}` // the key is in two reads
	var exception bytes.Buffer
	m := eventstream.Message{Payload: []byte(`{"message":"` + key + ` is suspended"}`)}
	m.Headers.Set(":message-type", eventstream.StringValue("exception"))
	m.Headers.Set(":exception-type", eventstream.StringValue("validationException"))
	eventstream.NewEncoder().Encode(&exception, m)
	for _, c := range []struct {
		kind, path, body string
		respond          script
	}{
		{KindOpenAI, "/v1/chat/completions", `{"model":"m",` + hello + `}`, says("%s", failure)},
		{KindOpenAI, "/v1/chat/completions", `{"model":"m","stream":true,` + hello + `}`, func(w http.ResponseWriter, q *http.Request, _ string) {
			send(w, `{"choices":[{"delta":{"content":"Hi"}}]}`)
			lasts(q, time.Second)
			send(w, failure)
		}},
		{KindAnthropic, "/v1/messages", `{"model":"m","stream":true,` + hello + `}`, func(w http.ResponseWriter, _ *http.Request, _ string) {
			send(w, messageText, `{"type":"error",`+failure[1:])
		}},
		{KindAnthropic, "/v1/messages", `{"model":"m","stream":true,` + hello + `}`, func(w http.ResponseWriter, _ *http.Request, _ string) {
			send(w, messageText)
			fmt.Fprintf(w, "event: error\ndata: %s is suspended\n\n", key)
		}},
		{KindGemini, "/v1beta/models/m:streamGenerateContent?alt=sse", sayGemini, func(w http.ResponseWriter, _ *http.Request, _ string) {
			send(w, geminiForm.word[1])
			fmt.Fprintf(w, "{\n  \"error\": {\n    \"message\": \"%s is suspended\"\n  }\n}\n", key)
		}},
		{KindBedrock, "/model/m/converse-stream", `{}`, func(w http.ResponseWriter, q *http.Request, _ string) {
			w.Write(append(framed(q.URL.Path, converseForm.word), exception.Bytes()...))
		}},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, c.respond, func(p *Provider) { p.Kind, p.Credential = c.kind, key })
			r.gateway.opts.Providers = Fixed(r.gateway.opts.Providers.Providers("")[:1])
			if _, _, got := r.post(c.path, c.body); !strings.Contains(unframed(got), strings.Repeat("*", len(key))+" is suspended") {
				t.Errorf("%s: …%q", c.path, got[max(0, len(got)-200):])
			}
		})
	}
}

func TestOutputKeepsAWordThatIsAlsoTheCredential(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, dollar, func(w http.ResponseWriter, _ *http.Request, _ string) {
			send(w, `{"error":null,"choices":[{"delta":{"content":"An \"error\": anything"}}]}`, "[DONE]")
		}, func(p *Provider) { p.Credential = "anything" })
		if _, _, got := r.post("/v1/chat/completions", `{"model":"m","stream":true,`+hello+`}`); !strings.Contains(got, "anything") {
			t.Error(got)
		}
	})
}
