package export

import (
	"bufio"
	"encoding/json"
	"net"
	"os"
	"os/exec"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
)

// collectedSpan is a line of testdata/collector.
type collectedSpan struct {
	Trace, Parent, Kind, Status string
	Attributes                  map[string]any
}

// startCollector starts testdata/collector. It returns the URL for traces, and a function that stops the collector and
// returns its spans.
func startCollector(t *testing.T) (url string, stop func() []collectedSpan) {
	program := os.Getenv("BURSAR_COLLECTOR")
	if program == "" && os.Getenv("BURSAR_REQUIRE_TOOLS") == "" {
		t.Skip("set BURSAR_COLLECTOR to a build of testdata/collector")
	}
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := free.Addr().String()
	free.Close()
	cmd := exec.CommandContext(t.Context(), program, address)
	cmd.Env = []string{}
	cmd.Stderr = os.Stderr
	input, _ := cmd.StdinPipe() // Start reports what is wrong
	output, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatalf("BURSAR_COLLECTOR: %v", err)
	}
	lines := bufio.NewScanner(output)
	if !lines.Scan() {
		t.Fatalf("the collector has ended: %v", cmd.Wait())
	}
	return "http://" + address + "/v1/traces", func() (spans []collectedSpan) {
		input.Close()
		for lines.Scan() {
			var span collectedSpan
			if err := json.Unmarshal(lines.Bytes(), &span); err != nil {
				t.Error(err)
			}
			spans = append(spans, span)
		}
		if err := cmd.Wait(); err != nil {
			t.Error(err)
		}
		return spans
	}
}

func TestTheCollectorReadsBothEncodings(t *testing.T) {
	for _, encoding := range []string{EncodingProtobuf, EncodingJSON} {
		t.Run(encoding, func(t *testing.T) {
			url, stop := startCollector(t)
			x := newExporter()
			x.Delivered = func(d Delivery) {
				if d.Err != nil || d.Dropped != 0 {
					t.Errorf("%d records are dropped: %v", d.Dropped, d.Err)
				}
			}
			sinks := []Sink{{ID: "traces", Type: SinkOTLP, Encoding: encoding, URL: url, Content: true}}
			begin := func(e client.Event) *Call {
				call := x.Begin(sinks, e, nil, "/v1/chat/completions", false, func() []byte { return []byte("caf\xc3") })
				call.ContinueTrace(someParent, "")
				return call
			}
			served := client.Event{ID: "served", Account: "acme", Model: "m", Usage: client.Usage{"input_tokens": 7}}
			begin(served).End(&attempt.Outcome{Provider: "openai", Status: 200})
			x.Settled(served)
			begin(client.Event{ID: "failed", Account: "acme", Model: "m"}).End(&attempt.Outcome{Provider: "openai", Status: 500, Failure: "500"})
			x.Close(t.Context())

			spans := stop()
			byEvent := map[any]collectedSpan{}
			for _, span := range spans {
				byEvent[span.Attributes["bursar.event_id"]] = span
				if span.Trace != someTrace || span.Parent != someSpan || span.Kind != "Client" || span.Attributes["bursar.prompt"] != "caf\uFFFD" {
					t.Errorf("the collector has read %+v", span)
				}
			}
			if len(spans) != 2 || byEvent["served"].Attributes["gen_ai.usage.input_tokens"] != 7.0 || byEvent["failed"].Status != "Error" {
				t.Errorf("want a span with 7 input tokens and one with an error, got %+v", spans)
			}
		})
	}
}
