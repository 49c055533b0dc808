package gateway

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// The clouds' own SDKs call through the gateway, and botocore checks the gateway's signatures. The script
// asserts what each SDK shows its user; this test compares the ledger with the books.
func TestCloudsOwnClients(t *testing.T) {
	t.Parallel()
	python := pythonWith(t, "'boto3', 'anthropic', 'openai', 'google.genai'")
	r := newCloudRig(t, ports{}, 0, cancelling)
	r.cloud.pause = 200 * time.Microsecond
	control := ports{}.serve(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path == "/requests" {
			json.NewEncoder(w).Encode(r.cloud.heard())
			return
		}
		room, _ := strconv.ParseInt(q.URL.Query().Get("tokens"), 10, 64)
		r.settled()
		r.node.with(func() {
			if r.node.limit = 0; room > 0 {
				r.node.limit = r.node.used + room
			}
		})
	}))
	command := exec.Command(python, "-W", "ignore", filepath.Join("testdata", "clients", "clouds.py"), r.url, control, r.cloud.url)
	command.Env = []string{"HOME=" + t.TempDir(), "AWS_EC2_METADATA_DISABLED=true", "NO_GCE_CHECK=true"}
	var failure bytes.Buffer
	command.Stderr = &failure
	out, err := command.Output()
	if t.Logf("%s", out); err != nil {
		t.Fatalf("%v\n%s", err, &failure)
	}

	// A stream that ended early is estimated. Every other call is in the ledger to the token.
	_, calls := r.cloud.billed()
	whole, estimated := 0, 0
	for _, e := range r.node.lines(t, calls) {
		switch got := booked([]client.Event{e}); {
		case e.Basis == client.BasisCounted && got.output > 0:
			estimated++
		case got == cloudBill{cloudInput, cloudCached, cloudWords + e.Usage["reasoning_tokens"]} && e.Basis == client.BasisTold:
			whole++
		default:
			t.Errorf("%+v", e)
		}
	}
	if whole != strings.Count(string(out), ": whole\n") || whole+estimated != calls {
		t.Errorf("the ledger has %d reported and %d estimated lines, and the cloud bills %d calls", whole, estimated, calls)
	}
}

// TestAWSClientsSendWhatTheGatewaySends runs testdata/clients/aws.py, which makes each call twice.
func TestAWSClientsSendWhatTheGatewaySends(t *testing.T) {
	t.Parallel()
	python := pythonWith(t, "'botocore', 'anthropic', 'openai'")
	r := newCloudRig(t, ports{}, 0, func(url string) Fixed {
		runtime := atAWS(Provider{Kind: KindBedrock, Models: []string{"us.*"}})(url)
		mantle := atAWS(Provider{Kind: KindBedrockMantle, Models: []string{"openai.*", "anthropic.*"}})(url)
		mantle[0].ID = "mantle"
		return append(runtime, mantle...)
	})
	requests := ports{}.serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { json.NewEncoder(w).Encode(r.cloud.heard()) }))
	command := exec.Command(python, "-W", "ignore", filepath.Join("testdata", "clients", "aws.py"), r.url, requests, r.cloud.url)
	command.Env = []string{"HOME=" + t.TempDir(), "AWS_EC2_METADATA_DISABLED=true"}
	if out, err := command.CombinedOutput(); err != nil || strings.Count(string(out), "equal:") != 12 {
		t.Fatalf("%v\n%s", err, out)
	}
}

// pythonWith returns the Python that has some modules, which are quoted, or skips the test.
func pythonWith(t *testing.T, modules string) string {
	if testing.Short() {
		t.Skip("runs other programs")
	}
	python := cmp.Or(os.Getenv("BURSAR_PYTHON"), "python3")
	installed := "import importlib.util as u; assert all(map(u.find_spec, [" + modules + "]))"
	if os.Getenv("BURSAR_REQUIRE_TOOLS") == "" && exec.Command(python, "-c", installed).Run() != nil {
		t.Skip("no clients here: testdata/clients/requirements.txt and BURSAR_PYTHON")
	}
	return python
}

// settled waits until every call that the cloud has billed is in the ledger.
func (r *cloudRig) settled() {
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(time.Millisecond) {
		r.cloud.mu.Lock()
		calls := len(r.cloud.requests)
		r.cloud.mu.Unlock()
		done := false
		if r.node.with(func() { done = len(r.node.ledger) >= calls && len(r.node.holds) == 0 }); done {
			return
		}
	}
}
