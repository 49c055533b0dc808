package gateway

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/socketmock"
)

// testdata/matrix/run installs the clients, and runs this test without a network.
func TestVoiceMatrix(t *testing.T) {
	t.Parallel()
	tools := os.Getenv("BURSAR_MATRIX_DIR")
	if tools == "" {
		t.Skip("run testdata/matrix/run")
	}
	const sessions = 20
	for title, name := range map[string]string{"OpenAI Agents SDK": "agents-sdk", "LiveKit Agents": "livekit"} {
		t.Run(title, func(t *testing.T) {
			rigs, args := map[string]*socketRig{}, []string{filepath.Join("testdata", "matrix", "voice.py"), name}
			for i := range int64(sessions) {
				mock := &socketmock.Provider{Key: companyKey, Pause: 10 * time.Millisecond}
				r := newSocketRig(t, ports{}, 0, Provider{
					ID: "voices", Kind: KindOpenAI, BaseURL: ports{}.serve(t, mock) + "/v1", Credential: companyKey, WebSockets: []string{APIRealtime}, Models: []string{"gpt-*"},
				})
				r.node.with(func() { r.node.inDollars(4*cent + i*cent*37/100) })
				r.mock, rigs[r.url+"/v1"], args = mock, r, append(args, r.url+"/v1")
			}
			var log bytes.Buffer
			command := exec.CommandContext(t.Context(), filepath.Join(tools, "py", "bin", "python"), args...)
			command.Stderr, command.Env = &log, []string{"HOME=" + t.TempDir(), "OPENAI_AGENTS_DISABLE_TRACING=1", "OTEL_SDK_DISABLED=true", "HF_HUB_OFFLINE=1", "DO_NOT_TRACK=1"}
			out, err := command.Output()
			if lines := bytes.Count(out, []byte("\n")); err != nil || lines != sessions {
				t.Fatalf("%v, after %d sessions\n%s", err, lines, log.Bytes())
			}
			for line := range bytes.Lines(out) {
				var seen voiceOutcome
				if err := json.Unmarshal(line, &seen); err != nil {
					t.Fatal(err)
				}
				rigs[seen.URL].judgeVoice(seen)
			}
			if t.Failed() {
				t.Logf("%.6000s", log.Bytes())
			} else {
				fmt.Printf("%s: each of %d sessions has ended with the budget's error.\n", title, sessions)
			}
		})
	}
}

// voiceOutcome is what a client has seen of a session.
type voiceOutcome struct {
	URL       string
	Responses int
	Errors    []string
}

// judgeVoice wants a session ended by its budget alone, with less left than one of its responses has cost.
func (r *socketRig) judgeVoice(seen voiceOutcome) {
	r.node.lines(r.T, len(r.mock.Bills()))
	var billed, response int64
	for _, b := range r.mock.Bills() {
		cost := r.node.cost(client.Part{Model: b.Model, Usage: b.Usage})
		billed, response = billed+cost, max(response, cost)
	}
	left := r.node.limit - billed
	r.Logf("%d responses of up to $%s; $%s of $%s are left", seen.Responses, client.Dollars(response), client.Dollars(left), client.Dollars(r.node.limit))
	if left < 0 || left > response || r.node.spent() != billed {
		r.Errorf("the provider bills %d of %d, and the ledger has %d", billed, r.node.limit, r.node.spent())
	}
	isOther := func(e string) bool { return !strings.Contains(e, "insufficient_quota") && !strings.Contains(e, "1008") }
	if seen.Responses == 0 || len(seen.Errors) == 0 || !strings.Contains(seen.Errors[0], "insufficient_quota") || slices.ContainsFunc(seen.Errors, isOther) {
		r.Errorf("the client has seen %+v", seen)
	}
	if got := strings.Join(r.mock.Received(), "\n"); !strings.Contains(got, "Only talk about our shop.") || !strings.Contains(got, `"stock"`) {
		r.Errorf("the provider lacks the instructions or the tool: %s", got)
	}
}
