package bench

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestAMixHasPromptsOfItsSizesAndStreamsHalf(t *testing.T) {
	m := Mix{Rate: 50, LeastTokens: 10_000, MostTokens: 50_000}
	calls, streams := m.shapes(1, time.Second), 0
	for i, s := range calls {
		body := s.appendMixBody(nil, ShapeModel, int64(i))
		var request struct{ Stream bool }
		if err := json.Unmarshal(body, &request); err != nil {
			t.Fatal(err)
		}
		if request.Stream {
			streams++
		}
		if ordered, _ := orderedShape(body); ordered != s || s.input < 10_000 || s.input > 50_000 {
			t.Errorf("the call %+v orders %+v", s, ordered)
		}
		if excess := len(body) - int(s.input)*mixBytesAToken; max(excess, -excess) > 2*mixMessageBytes {
			t.Errorf("%d tokens have %d bytes", s.input, len(body))
		}
	}
	if len(calls) != 50 || streams != 25 {
		t.Errorf("%d calls with %d streams, want 50 with 25", len(calls), streams)
	}
}

func TestEachTargetOfAMixGetsTheSameCalls(t *testing.T) {
	mock := httptest.NewServer(ShapeProvider(http.NotFoundHandler()))
	defer mock.Close()
	g := &GatewayCPU{
		Targets: []GatewayTarget{{Name: "floor", URL: mock.URL}, {Name: "left out", Shapes: []string{"small"}}, {Name: "ours", URL: mock.URL, Ledger: true}},
		Mix:     Mix{Direct: GatewayTarget{Name: "direct", URL: mock.URL}, Rate: 4000, LeastTokens: 3000, MostTokens: 3000},
		Each:    time.Millisecond, Rounds: 2, Say: t.Logf,
	}
	var report GatewayCPUReport
	if err := g.measureMix(t.Context(), mock.Client(), &report); err != nil {
		t.Fatal(err)
	}
	const measured, withWarmUp = 8, 12
	if len(report.Waits) != 3 || report.Sent.Requests != withWarmUp || report.Sent.Input != withWarmUp*3000 {
		t.Fatalf("the report: %+v", report)
	}
	for _, row := range report.Waits {
		if row.Wait.Count != measured || row.AddedP50 != row.Wait.P50-report.Waits[0].Wait.P50 {
			t.Errorf("%+v, want %d calls that are compared with %+v", row, measured, report.Waits[0])
		}
	}
}
