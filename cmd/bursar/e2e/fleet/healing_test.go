package fleet

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

func onlyInFull(t *testing.T) {
	e2e.NotShort(t)
	if !suite.Full() {
		t.Skip("it waits for half a minute: set BURSAR_FULL=1")
	}
	t.Parallel()
}

func (f *fleet) awaitExactLedger() {
	f.T.Helper()
	e2e.Eventually(f.T, e2e.ReadyWithin, func() error {
		if ledger, billed := f.ledgerUSD(), f.billed.Load(); ledger != billed || billed == 0 {
			return fmt.Errorf("the ledger has %d, and the provider has billed %d", ledger, billed)
		}
		return nil
	})
}

func TestARunningNodeThatIsRemovedCostsNoCall(t *testing.T) {
	onlyInFull(t)
	f := newFleet(t, 3, nil)
	leader := f.Leader()
	seen := f.during(f.startBalancer(false), 10*time.Second, func() {
		time.Sleep(3 * time.Second)
		f.bursar("cluster", "remove", f.Nodes[leader].Name, "--yes")
	})
	if code := f.Nodes[leader].Wait(e2e.StopWithin); code != e2e.ExitRemoved || seen.lost+seen.cut > 0 {
		t.Errorf("exit code %d; %d calls lost and %d cut: %v", code, seen.lost, seen.cut, seen.reasons)
	}
	f.awaitExactLedger()
	if m := f.status().Members[2]; m.Status != "removed" || len(m.InDoubt) > 0 {
		t.Errorf("%+v", m)
	}
	if lost := f.status().Lost; len(lost) > 0 {
		t.Errorf("it counts as lost: %+v", lost)
	}
	f.start(leader) // as a supervisor does
	if code := f.Nodes[leader].Wait(e2e.StopWithin); code != e2e.ExitRemoved || !strings.Contains(f.Nodes[leader].Tail(), "empty --data-dir") {
		t.Errorf("started again, exit code %d: %s", code, f.Nodes[leader].Tail())
	}
}

func TestAReplacedNodeThatComesBackHandsItsEventsOver(t *testing.T) {
	onlyInFull(t)
	f := newFleet(t, 3, func(f *fleet) { f.flags = []string{"--replace-after=15s"} })
	owner := map[string]string{"account": "ops", "account_name": "Ops", "email": "owner@example.test", "password": "seven quiet herons wade"}
	f.api(http.MethodPost, "/v1/setup", owner, nil)
	go f.call("http://"+f.addr(gatewayPort, 2), f.keys[0], "", time.Minute, &tally{reasons: map[string]int{}})
	time.Sleep(time.Second)
	f.freeze(0, true)
	f.freeze(1, true)
	event := object{"events": []object{{"account": "acme", "id": "kept", "entities": []string{"customer"}, "usage": object{"usd": 7}}}}
	time.Sleep(2 * time.Second) // so that it finds no leader
	if status, body, err := f.Do(t.Context(), http.MethodPost, "http://"+f.Nodes[2].HTTP+"/v1/ingest", event); status != http.StatusAccepted {
		t.Fatalf("%d %s %v", status, body, err)
	}
	f.Nodes[2].Kill()
	f.freeze(0, false)
	f.freeze(1, false)
	f.add()
	time.Sleep(15 * time.Second)
	f.awaitVoters(3)
	const gap = "the ledger may lack the calls that it served in the "
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		if alerts := f.bursar("alert", "list", "ops"); strings.Count(alerts, "node-3: "+gap) != 1 {
			return fmt.Errorf("the alerts are\n%s", alerts)
		}
		return nil
	})
	if report, _ := f.try(e2e.Program(t), "doctor"); !strings.Contains(report, "node-3: The node was lost, and "+gap) {
		t.Error(report)
	}

	f.start(2)
	if code := f.Nodes[2].Wait(e2e.StopWithin); code != e2e.ExitRemoved || !strings.Contains(f.Nodes[2].Logged(), "removed from the cluster") {
		t.Errorf("exit code %d: %s", code, f.Nodes[2].Tail())
	}
	if lines := f.bursar("ledger", "list", "acme", "-o", "ndjson"); strings.Count(lines, "\n") != 2 || !strings.Contains(lines, `"kept"`) {
		t.Errorf("want the event and the stream that was cut: %s", lines)
	}
	if report, _ := f.try(e2e.Program(t), "doctor"); strings.Contains(report, "forfeit") || strings.Contains(report, "FAIL  nodes") {
		t.Error(report)
	}
}

func TestTheOnlyNodeServesUntilItsEarlierStreamsHaveEnded(t *testing.T) {
	onlyInFull(t)
	f := newFleet(t, 1, nil)
	gateway := "http://" + f.addr(gatewayPort, 0)
	stream := func() io.ReadCloser {
		const body = `{"model":"mid","stream":true,"messages":[{"role":"user","content":"1000 chunks"}]}`
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, gateway+"/v1/chat/completions", strings.NewReader(body))
		request.Header = http.Header{"Authorization": {"Bearer " + f.keys[0]}, "Content-Type": {"application/json"}}
		response, err := e2e.Send(f.HTTP, request)
		if err != nil || response.StatusCode != http.StatusOK {
			t.Fatalf("%+v, %v", response, err)
		}
		return response.Body
	}
	early := stream()
	f.Nodes[0].Cmd.Process.Signal(syscall.SIGTERM)
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		if !strings.Contains(f.Nodes[0].Logged(), "the only node") {
			return errors.New("it has not begun to stop")
		}
		return nil
	})
	time.Sleep(time.Second) // a node that does not wait has closed its port by now
	late := stream()
	if status, _, err := f.Do(t.Context(), http.MethodGet, gateway+"/readyz", nil); status != http.StatusOK {
		t.Errorf("/readyz: %d, %v", status, err)
	}
	early.Close()
	if text, err := io.ReadAll(late); err != nil || !strings.Contains(string(text), `"server_error"`) {
		t.Errorf("the later stream ends with %s, %v", text[max(0, len(text)-300):], err)
	}
	if code := f.Nodes[0].Wait(e2e.StopWithin); code != e2e.ExitDone {
		t.Errorf("exit code %d", code)
	}
	f.start(0)
	f.WaitReady(0)
	if lines := f.bursar("ledger", "list", "acme", "-o", "ndjson"); strings.Count(lines, "\n") != 2 || f.ledgerUSD() == 0 {
		t.Errorf("want both streams charged: %s", lines)
	}
}

func TestASingleNodeFoundsOneClusterOnly(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	f := newFleet(t, 1, nil)
	permission := filepath.Join(f.Nodes[0].Dir, "bootstrap")
	if _, err := os.Stat(permission); err == nil {
		t.Error("the permission to found is still there")
	}
	f.lose(0)
	f.start(0)
	time.Sleep(2 * time.Second)
	if f.Ready(0) == nil || !strings.Contains(f.Nodes[0].Logged(), "waits for its cluster") {
		t.Fatalf("with an empty disk: %s", f.Nodes[0].Tail())
	}
	f.Nodes[0].Stop(syscall.SIGTERM, e2e.StopWithin)
	if err := os.WriteFile(permission, nil, e2e.ModePrivate); err != nil { // as the log says
		t.Fatal(err)
	}
	f.start(0)
	f.WaitReady(0)
}
