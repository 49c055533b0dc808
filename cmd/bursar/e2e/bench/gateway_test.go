package bench

import (
	"encoding/json"
	"runtime"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/bench"
	"github.com/bursar-dev/bursar/bench/sandbox"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// The mock provider itself stands in for another gateway.
func TestGatewayShapesEndInTheLedger(t *testing.T) {
	t.Parallel()
	mock, err := sandbox.FreeAddr()
	if err != nil {
		t.Fatal(err)
	}
	runBench(t, nil, e2e.ExitUsage, "gateway", "--other", "http://"+mock)
	args := []string{"gateway", "--streams=", "--idle", "3", "--idle-prompt", "5000", "--each", "1ms", "--rounds", "1", "--callers", "1",
		"--mock-addr", mock, "--other", "http://" + mock + "/v1", "-o", "json"}
	shapes := 3
	if !suite.Full() {
		shapes = 1
		args = append(args, "--shapes", "stream")
	}
	out := runBench(t, nil, e2e.ExitDone, args...)
	var r bench.GatewayReport
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&r); err != nil || r.CPU == nil {
		t.Fatalf("%v in %s", err, out)
	}
	const targets, ours, turns = 4, 2, 2
	rows := shapes * targets
	if runtime.GOOS == "linux" && suite.Full() {
		rows += 1 + ours // paced
	}
	if len(r.CPU.Rows) != rows || r.CPU.Ledger.Requests < int64(shapes*ours*turns) || r.CPU.Ledger != r.CPU.Sent {
		t.Errorf("the report: %s", out)
	}
	if runtime.GOOS == "linux" && (r.Idle == nil || r.IdleHTTPS == nil || r.Idle.After == 0 || r.IdleHTTPS.Streams != 3) {
		t.Errorf("idle streams: %s", out)
	}
}

func TestTheMixIsMeasuredBesideASecondProgram(t *testing.T) {
	t.Parallel()
	for _, wrong := range []string{"--mix-rate=0", "--mix-tokens=5", "--mix-tokens=9,5", "--mix-tokens=0,5", "--baseline=no-such-file"} {
		runBench(t, nil, e2e.ExitUsage, "gateway", wrong)
	}
	if !suite.Full() { // two nodes and two gateways take seconds to start
		return
	}
	out := runBench(t, nil, e2e.ExitDone, "gateway", "--streams=", "--idle", "0", "--shapes", "mix", "--each", "1ms", "--rounds", "1",
		"--translate", "--baseline", e2e.Program(t), "-o", "json")
	var r bench.GatewayReport
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&r); err != nil || r.CPU == nil {
		t.Fatalf("%v in %s", err, out)
	}
	const directAndProxy, ofAProgram, callsEach = 2, 3, 4
	if len(r.CPU.Waits) != directAndProxy+2*ofAProgram || r.CPU.Ledger.Requests != ofAProgram*callsEach || !r.CPU.Holds() {
		t.Errorf("the report: %s", out)
	}
}

func TestACompanysAgentsEndInTheLedger(t *testing.T) {
	t.Parallel()
	runBench(t, nil, e2e.ExitUsage, "gateway", "--rate", "0")
	if !suite.Full() { // three nodes take seconds to start
		return
	}
	out := runBench(t, nil, e2e.ExitDone, "gateway", "--people", "12", "--rate", "20", "--duration", "300ms", "-o", "json",
		"--streams=", "--shapes", "none", "--idle", "1")
	var r struct {
		bench.AgentsReport
		bench.GatewayReport
	}
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&r); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	if !r.Books.Holds() || r.Books.LedgerUSD == 0 || r.Refused != 0 {
		t.Errorf("the ledger: %s", out)
	}
	if r.Through.Count == 0 || r.Direct.Count == 0 || r.Check.Count == 0 {
		t.Errorf("the timed calls: %s", out)
	}
	if runtime.GOOS == "linux" && r.Idle == nil {
		t.Errorf("the flags of one node added nothing: %s", out)
	}
}

func TestADollarBuysWhatItPaysFor(t *testing.T) {
	t.Parallel()
	mock, err := sandbox.FreeAddr()
	if err != nil {
		t.Fatal(err)
	}
	other := []string{"gateway", "--mock-addr", mock, "--other", "http://" + mock + "/v1"}
	runBench(t, nil, e2e.ExitUsage, append(other, "--budget", "kill")...)
	runBench(t, nil, e2e.ExitUsage, append(other, "--budget", "all", "--other-key", "one")...)
	runBench(t, nil, e2e.ExitUsage, append(other, "--budget", "burst")...)
	if !suite.Full() { // a response takes seconds
		return
	}
	run := func(args ...string) bench.BudgetRow {
		var r bench.BudgetReport
		out := runBench(t, nil, e2e.ExitDone, append(args, "-o", "json")...)
		if err := json.NewDecoder(strings.NewReader(out)).Decode(&r); err != nil || len(r.Budget) != 1 {
			t.Fatalf("%v in %s", err, out)
		}
		return r.Budget[0]
	}
	// The mock itself is a gateway without a budget: 20 short calls, and 200 of 420 and 200 tokens.
	const bill = 20*(20*2_500+100*10_000) + 200*(420*2_500+200*10_000)
	if r := run(append(other, "--budget", "generous", "--other-key", "any")...); r.Answered != 200 || r.BilledUSD != bill || r.LedgerUSD != nil {
		t.Errorf("without a budget: %+v, want 200 answers for %d", r, bill)
	}
	r := run("gateway", "--budget", "burst")
	if r.Answered < r.PaidFor*85/100 || r.BilledUSD > bench.CaseBudget || *r.LedgerUSD != r.BilledUSD {
		t.Errorf("a burst: %+v, with a ledger of %d", r, *r.LedgerUSD)
	}
}
