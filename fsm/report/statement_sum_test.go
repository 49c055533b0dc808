package report

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestRowsAreBounded(t *testing.T) {
	if testing.Short() {
		t.Skip("adds up many rows")
	}
	line := func(seq uint64, kind, model, reason string) *schema.Line {
		return &schema.Line{
			Seq: seq, Kind: kind, Reason: reason, Event: schema.Event{
				Account: "acme", Chain: []string{"acme"}, Model: model, At: 5, Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 1}},
			},
		}
	}
	fill := func(y schema.StatementLayout, n int, kind string, unique func(i int) (model, reason string)) (*schema.Statement, error) {
		s := newStatementSum(schema.StatementHead{
			Account: "acme", From: 1, To: 10, Through: 1 << 40, Timezone: "UTC", Layout: y,
		}, byDepth(y), frozenCenters(nil))
		for i := range n {
			model, reason := unique(i)
			if err := s.Add(line(uint64(i+1), kind, model, reason)); err != nil {
				t.Fatal(err)
			}
		}
		return s.finish(nil)
	}
	models := func(i int) (string, string) { return fmt.Sprint("m", i), "" }
	if s, err := fill(schema.StatementLayout{}, schema.MaxStatementRows, schema.KindUsage, models); err != nil || len(s.Usage) != schema.MaxStatementRows {
		t.Errorf("at the limit: %v", err)
	}
	_, err := fill(schema.StatementLayout{}, schema.MaxStatementRows+1, schema.KindUsage, models)
	if !errors.Is(err, schema.ErrTooLarge) || !strings.Contains(err.Error(), "10000 rows. Choose a layout with fewer rows") {
		t.Errorf("one more: %v", err)
	}
	if s, err := fill(schema.StatementLayout{MergeModels: true}, schema.MaxStatementRows+1, schema.KindUsage, models); err != nil || len(s.Usage) != 1 ||
		closing(t, s) != schema.MaxStatementRows+1 {
		t.Errorf("merged: %v", err)
	}
	reasons := func(i int) (string, string) { return fmt.Sprint("m", i%2), fmt.Sprint("r", i) }
	if s, err := fill(schema.StatementLayout{}, schema.MaxReasonRows, schema.KindAdjust, reasons); err != nil || len(s.Adjustments) != schema.MaxReasonRows {
		t.Errorf("reasons at the limit: %v", err)
	}
	if s, err := fill(schema.StatementLayout{}, schema.MaxReasonRows+1, schema.KindAdjust, reasons); err != nil || len(s.Adjustments) != 2 ||
		closing(t, s) != schema.MaxReasonRows+1 || s.Adjustments[0].Reason != "" {
		t.Errorf("more reasons: %v", err)
	}
	wide := make([]schema.Quantity, schema.MaxCapabilities)
	for i := range wide {
		wide[i] = schema.Quantity{Capability: fmt.Sprintf("c%03d", i), Amount: 1}
	}
	widen := func(kind string, rows int) (*StatementSum, error) {
		s := newStatementSum(schema.StatementHead{
			Account: "acme", From: 1, To: 10, Through: 1 << 40, Timezone: "UTC",
		}, byDepth(schema.StatementLayout{}), frozenCenters(nil))
		for i := range rows {
			l := line(uint64(i+1), kind, fmt.Sprint("m", i), fmt.Sprint("r", i))
			l.Event.Usage = wide
			if err := s.Add(l); err != nil {
				t.Fatal(err)
			}
		}
		_, err := s.finish(nil)
		return s, err
	}
	fit := maxStatementAmounts / schema.MaxCapabilities
	if _, err := widen(schema.KindUsage, fit); err != nil {
		t.Errorf("as many amounts as may be: %v", err)
	}
	if _, err := widen(schema.KindAdjust, fit+2); err != nil {
		t.Errorf("reasons that may yet be forgotten: %v", err)
	}
	for kind, rows := range map[string]int{schema.KindUsage: fit + 2, schema.KindAdjust: schema.MaxReasonRows + 2} {
		s, err := widen(kind, rows)
		if !errors.Is(err, schema.ErrTooLarge) || !strings.Contains(err.Error(), "amounts in its rows. Choose a layout with fewer rows") {
			t.Errorf("%s with more amounts: %v", kind, err)
		}
		if len(s.rows) > schema.MaxReasonRows+1 {
			t.Errorf("%s: %d rows are kept of a statement that is too large", kind, len(s.rows))
		}
	}
	s := newStatementSum(schema.StatementHead{Account: "acme", From: 1, To: 10, Through: 99}, byDepth(schema.StatementLayout{}), frozenCenters(nil))
	for i := range 10 {
		l := line(uint64(i+1), schema.KindUsage, "", "")
		l.Event.Usage = []schema.Quantity{{Capability: schema.CapUSD, Amount: schema.MaxAmount}}
		if err := s.Add(l); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.finish(nil); !errors.Is(err, schema.ErrConflict) {
		t.Errorf("10 × 10^18: %v", err)
	}
}

func closing(t *testing.T, s *schema.Statement) int64 {
	t.Helper()
	if len(s.Totals) != 1 {
		t.Fatalf("%d totals", len(s.Totals))
	}
	return s.Totals[0].Closing
}
