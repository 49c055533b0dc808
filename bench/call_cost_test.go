package bench

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestCallCostsAreComparedWithinARound(t *testing.T) {
	rates := []float64{10, 30, 20}
	report := &CallReport{Workloads: []*CallCosts{
		{Systems: []SystemCost{
			{Name: "Bursar", PerSecond: rates, BeforeSealing: []float64{90, 180, 60}, ThroughSealing: []float64{100, 300, 90}},
			{Name: "old", PerSecond: rates, BeforeSealing: []float64{180, 180, 240}, ThroughSealing: []float64{200, 600, 180}},
			{Name: "Redis", PerSecond: rates, BeforeSealing: []float64{100, 150, 60}, ThroughSealing: []float64{100, 150, 60}},
		}},
		{Systems: []SystemCost{{Name: "unsealed", PerSecond: rates, BeforeSealing: []float64{1, 2, 3}}}},
	}}
	var text strings.Builder
	if err := report.WriteText(&text); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"Bursar 90.0 (60.0–180.0) 100.0 (90.0–300.0) 20",
		"Bursar ÷ old 0.50 (0.25–1.00) 0.50 (0.50–0.50)",
		"Bursar ÷ Redis 1.00 (0.90–1.20) 1.50 (1.00–2.00)",
		"old ÷ Redis 1.80 (1.20–4.00) 3.00 (2.00–4.00)",
		"unsealed 2.0 (1.0–3.0) - 20",
	} {
		if !strings.Contains(strings.Join(strings.Fields(text.String()), " "), want) {
			t.Errorf("no %q in\n%s", want, &text)
		}
	}
}

// countingServer counts the events that come with their reservation. Its tally is wrong by miscount.
type countingServer struct {
	mu       sync.Mutex
	tally    Tally
	miscount Tally
}

func (s *countingServer) Reserve(_ context.Context, _ int, calls []CostedCall) error {
	for i := range calls {
		calls[i].Reservation = "for " + calls[i].ID
	}
	return nil
}

func (s *countingServer) Settle(_ context.Context, _ int, calls []CostedCall) error {
	time.Sleep(100 * time.Millisecond)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, call := range calls {
		if call.Reservation == "for "+call.ID {
			s.tally.Lines++
			s.tally.Requests++
			s.tally.Amount += call.Used
		}
	}
	return nil
}

func (s *countingServer) Tally(context.Context) (Tally, error) {
	return Tally{s.tally.Lines + s.miscount.Lines, s.tally.Requests + s.miscount.Requests, s.tally.Amount + s.miscount.Amount}, nil
}

func TestACallCostFailsUnlessEveryEventIsCountedOnce(t *testing.T) {
	for _, miscount := range []Tally{{}, {Lines: -1}, {Requests: 1}, {Amount: 1}} {
		synctest.Test(t, func(t *testing.T) {
			cost := &CallCost{Workload: CallWorkload{Batch: 4, Connections: 2, Reserves: true, Ladder: Ladder{Entities: 20, Depth: 3}}}
			system := &CostedSystem{Server: &countingServer{miscount: miscount}}
			if err := cost.warmUp(t.Context(), system); err != nil {
				t.Fatal(err)
			}
			if err := cost.load(t.Context(), system, time.Second, newCallTimings()); err != nil {
				t.Fatal(err)
			}
			const visits, load = 20 * costedNodes, 4 * 2 * 10
			if got := system.events.Load(); got != visits+load {
				t.Errorf("%d events were acknowledged, want %d", got, visits+load)
			}
			if err := system.verify(t.Context()); (err == nil) != (miscount == Tally{}) {
				t.Errorf("with a miscount of %+v: %v", miscount, err)
			}
		})
	}
}
