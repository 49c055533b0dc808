package ledger

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/costreport"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/pause"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// costReportsPoll is how often the leader looks for a run that is due.
const costReportsPoll = time.Second

// CostReports compares providers' cost reports with the ledger. It runs one report at a time, and keeps
// no state: the replicated state says what is due, so the next leader goes on where this one stopped.
type CostReports struct {
	Machine *fsm.Machine
	Vault   *api.Vault
	Outside api.Outside
	Log     *slog.Logger
}

// Run implements cluster.Config.Duties.
func (c CostReports) Run(ctx context.Context, propose func(context.Context, fsm.Body) error) {
	for pause.ForTick(ctx, costReportsPoll) {
		if err := c.RunDue(ctx, time.Now(), propose); err != nil && ctx.Err() == nil {
			c.Log.Warn("a reconciliation was not recorded", "error", err)
			pause.For(ctx, 10*costReportsPoll) // each try calls the provider again
		}
	}
}

// RunDue runs each report that is due, and returns the last error of recording a result.
func (c CostReports) RunDue(ctx context.Context, now time.Time, propose func(context.Context, fsm.Body) error) (last error) {
	var due []*costreport.Report
	c.Machine.View(func(v *fsm.View) { due = costreport.Of(v).Due(now) })
	for _, r := range due {
		result := &costreport.Result{Name: r.Name(), Revision: r.Revision, Run: costreport.Run{At: now.UnixMilli()}}
		var err error
		if result.Run.Days, err = c.compare(ctx, &r.Settings, now); ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			c.Log.Warn("a reconciliation failed", "account", r.Settings.Account, "cost_report", r.Settings.ID, "error", err)
			result.Run.Error = err.Error()
		}
		if err := propose(ctx, costreport.Command{Record: result}.Body()); err != nil {
			last = fmt.Errorf("cost report %s: %w", r.Settings.ID, err)
		}
	}
	return last
}

// compare compares the last whole UTC days before now.
func (c CostReports) compare(ctx context.Context, s *costreport.Settings, now time.Time) ([]costreport.Day, error) {
	tolerance, err := bill.ParseAmount(s.Tolerance, 0)
	if err != nil {
		return nil, err
	}
	today := now.UTC().Truncate(24 * time.Hour)
	sheet := &bill.Sheet{
		Days: bill.Calendar{Zone: time.UTC, Day: period.Zone{}.Day},
		From: today.AddDate(0, 0, -costreport.Days).UnixMilli(), To: today.UnixMilli(),
		Names:    bill.Names{Undated: true},
		Coverage: bill.Coverage{Providers: s.Providers, Scoped: true, OfAccount: s.Account != "", Models: s.Models},
	}
	sheet.CompareCost()
	if err := c.addReport(ctx, s, sheet); err != nil {
		return nil, err
	}
	if err := c.addLedgers(ctx, s, sheet); err != nil {
		return nil, message.New("The ledger cannot be read: %w", err)
	}
	cent := bill.Tolerance{}
	cent.Cost.AddUnits(1, 2)
	lines, _ := sheet.Lines(&cent)
	days := make([]costreport.Day, costreport.Days)
	for i := range days {
		back := costreport.Days - i
		days[i] = compareDay(today.AddDate(0, 0, -back), lines, &tolerance, back == 1)
	}
	return days, nil
}

// compareDay judges a day by its total, because providers list tools apart from the model that the ledger
// charges them to. Providers bill late, so while a day is settling only a higher bill is a difference.
func compareDay(start time.Time, lines []bill.Line, tolerance *bill.Amount, settling bool) costreport.Day {
	cost := func(l *bill.Line) costreport.Cost {
		return costreport.Cost{Ours: l.Ours.Text(2), Theirs: l.Theirs.Text(2), Difference: l.Difference.Text(2)}
	}
	var total bill.Line
	var differing []*bill.Line
	for i := range lines {
		if l := &lines[i]; l.Day == start.UnixMilli() {
			total.Ours.Add(&l.Ours)
			total.Theirs.Add(&l.Theirs)
			total.Difference.Add(&l.Difference)
			if !l.Within {
				differing = append(differing, l)
			}
		}
	}
	day := costreport.Day{Date: start.Format(time.DateOnly), Outcome: costreport.Differs, Cost: cost(&total)}
	if total.Difference.Within(tolerance) {
		day.Outcome = costreport.Matches
	} else if settling && total.Difference.Sign() > 0 {
		day.Outcome = costreport.Settling
	}
	sorting.StablyBy(differing, func(a, b *bill.Line) int { return b.Difference.CompareSize(&a.Difference) })
	for _, l := range differing[:min(len(differing), costreport.MaxModels)] {
		day.Models = append(day.Models, costreport.Model{Name: l.Model, Cost: cost(l)})
	}
	return day
}

// addLedgers adds our side: the report's account, or every account for a report of the cluster.
func (c CostReports) addLedgers(ctx context.Context, s *costreport.Settings, sheet *bill.Sheet) error {
	if s.Account != "" {
		return c.addLedger(ctx, s.Account, sheet)
	}
	for after := ""; ; {
		accounts, next, err := c.Machine.ListAccounts(after, ledger.MaxPage)
		for i := 0; i < len(accounts) && err == nil; i++ {
			err = c.addLedger(ctx, accounts[i].ID, sheet)
		}
		if after = next; err != nil || next == "" {
			return err
		}
	}
}

func (c CostReports) addLedger(ctx context.Context, account string, sheet *bill.Sheet) error {
	return sheet.AddLedger(ctx, newStoredLedger(c.Machine, nil, account), period.Zone{}) // a scope needs no sums
}
