package fleet

import (
	"fmt"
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
	if code := f.Nodes[leader].Wait(e2e.StopWithin); code != 0 || seen.lost+seen.cut > 0 {
		t.Errorf("exit code %d; %d calls lost and %d cut: %v", code, seen.lost, seen.cut, seen.reasons)
	}
	f.awaitExactLedger()
	if m := f.status().Members[2]; m.Status != "removed" || len(m.InDoubt) > 0 {
		t.Errorf("%+v", m)
	}
}

func TestAReplacedNodeThatComesBackHandsItsEventsOver(t *testing.T) {
	onlyInFull(t)
	f := newFleet(t, 3, func(f *fleet) { f.flags = []string{"--replace-after=15s"} })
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

	f.start(2)
	if code := f.Nodes[2].Wait(e2e.StopWithin); code != 1 || !strings.Contains(f.Nodes[2].Logged(), "removed from the cluster") {
		t.Errorf("exit code %d: %s", code, f.Nodes[2].Tail())
	}
	if lines := f.bursar("ledger", "list", "acme", "-o", "ndjson"); strings.Count(lines, "\n") != 2 || !strings.Contains(lines, `"kept"`) {
		t.Errorf("want the event and the stream that was cut: %s", lines)
	}
	if report, _ := f.try(e2e.Program(t), "doctor"); strings.Contains(report, "forfeit") || strings.Contains(report, "FAIL  nodes") {
		t.Error(report)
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
