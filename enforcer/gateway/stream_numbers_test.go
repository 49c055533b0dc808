package gateway

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

func TestTheEventThatEndsAResponsesStreamHasTheNextNumber(t *testing.T) {
	t.Parallel()
	cut := newRig(t, 400, demo.Options{}, nil)
	blocked := newRig(t, 0, demo.Options{}, nil)
	blocked.guard(client.Guardrail{Scan: "responses"}, &scanner{blocks: "answer"})
	for prompt, r := range map[string]*rig{"[[demo out=5000 rate=400]]": cut, "Hello": blocked} {
		_, _, body := r.post("/v1/responses", `{"model":"m","stream":true,"input":"`+prompt+`"}`)
		count, last := 0, ""
		for line := range strings.Lines(body) {
			data, isData := strings.CutPrefix(line, "data: ")
			if !isData {
				continue
			}
			var event struct {
				Type   string
				Number int `json:"sequence_number"`
			}
			if err := json.Unmarshal([]byte(data), &event); err != nil || event.Number != count {
				t.Fatalf("%s: event %d is %s (%v)", prompt, count, data, err)
			}
			count, last = count+1, event.Type
		}
		if count < 2 || last != "error" {
			t.Errorf("%s: %d events, of which the last is %q", prompt, count, last)
		}
	}
}
