package costreport

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// maxPatternBytes bounds a pattern of models.
const maxPatternBytes = 200

// Command has exactly one field set.
type Command struct {
	Put     *Settings `msgpack:"p,omitempty"` // without Sealed it keeps the key, if kind and URL stay
	Delete  *Name     `msgpack:"d,omitempty"`
	Request *Name     `msgpack:"q,omitempty"` // asks for a run
	Record  *Result   `msgpack:"r,omitempty"`

	Import *ImportStep `msgpack:"i,omitempty"`
	Entry  *Entry      `msgpack:"e,omitempty"`
}

// Result is a run that was made from one revision of a report. The module sets its number.
type Result struct {
	Name     Name   `msgpack:"n"`
	Revision uint64 `msgpack:"v"`
	Run      Run    `msgpack:"r"`
}

// Body returns the command as the log has it.
func (c Command) Body() fsm.Body { return fsm.EncodeModule(ID, c) }

// DecodeCommand implements fsm.CommandDecoder.
func (*State) DecodeCommand(data []byte) (any, *schema.Error) { return fsm.DecodeAs[Command](data) }

// Plan implements fsm.Module.
func (s *State) Plan(v fsm.ModuleView, command []byte) (fsm.Plan, *schema.Error) {
	var c Command
	if err := fsm.DecodeModule(command, &c); err != nil {
		return fsm.Plan{}, err
	}
	name := cmp.Or(c.Delete, c.Request)
	switch {
	case c.Import != nil:
		return s.importStep(v, c.Import)
	case c.Entry != nil:
		return c.Entry.plan(v), nil
	case c.Put != nil:
		return s.put(v, *c.Put)
	case c.Record != nil:
		name = &c.Record.Name
	case name == nil:
		return fsm.Plan{}, &schema.Error{Code: schema.CodeCorrupt, Message: "the command is empty"}
	}
	old := s.reports[*name]
	switch {
	case old == nil:
		return fsm.Plan{}, schema.Refusal(schema.CodeNotFound, "There is no cost report %q.", name.ID)
	case c.Record != nil:
		return s.record(v, *old, c.Record)
	case c.Request != nil:
		next := *old
		next.Requested = true
		return fsm.Plan{Do: func(t *fsm.Txn) { s.store(t, &next) }}, nil
	}
	return fsm.Plan{Do: func(t *fsm.Txn) {
		delete(s.reports, *name)
		t.Delete(name.row())
		for back := range min(old.Runs, MaxRuns) {
			t.Delete(name.run(old.Runs - back))
		}
		t.Audit("cost_report.delete", name.Account, name.ID, old.document(), nil)
	}}, nil
}

func (s *State) store(t *fsm.Txn, r *Report) {
	s.reports[r.Name()] = r
	t.Put(r.Name().row(), r)
}

func (s *State) put(v fsm.ModuleView, x Settings) (fsm.Plan, *schema.Error) {
	if x.Account != "" && v.Account(x.Account) == nil {
		return fsm.Plan{}, schema.Refusal(schema.CodeNotFound, "There is no account %q to add the cost report to.",
			x.Account)
	}
	var f schema.Faults
	f.ID("id", "cost report's ID", x.ID)
	if s.bills[Name{x.Account, x.ID}] != nil {
		f.Add("id", "A report of imported bills already has this ID. Choose another ID.")
	}
	for _, id := range x.Providers {
		f.ID("providers", "provider's ID", id)
	}
	for _, pattern := range x.Models {
		f.Text("models", "model pattern", pattern, maxPatternBytes)
	}
	var next Report
	old := s.reports[Name{x.Account, x.ID}]
	if old != nil {
		next = *old
	} else if len(s.Reports(x.Account)) >= MaxReports {
		refusal := conflict("There are %d cost reports, which is the limit. Delete one first.", MaxReports)
		return fsm.Plan{}, refusal.WithNumbers(map[string]int64{"limit": MaxReports})
	}
	switch {
	case len(x.Sealed) > 0:
	case old == nil:
		f.Add("admin_key", "The admin key is missing. Enter the provider's admin key.")
	case x.Kind != old.Settings.Kind || x.BaseURL != old.Settings.BaseURL:
		f.Add("admin_key", "You changed the URL or the provider, so the saved admin key cannot be reused. Enter the admin key again.")
	default:
		x.Sealed = old.Settings.Sealed
	}
	if err := f.Err(); err != nil {
		return fsm.Plan{}, err
	}
	return fsm.Plan{Do: func(t *fsm.Txn) {
		next.Settings, next.Revision, next.Requested = x, v.Index(), true
		s.store(t, &next)
		t.Audit("cost_report.put", x.Account, x.ID, old.document(), next.document())
	}}, nil
}

// document is what the audit trail keeps of a report.
func (r *Report) document() any {
	if r == nil {
		return nil
	}
	x := &r.Settings
	return map[string]any{"id": x.ID, "kind": x.Kind, "base_url": x.BaseURL, "providers": x.Providers, "models": x.Models, "tolerance": x.Tolerance}
}

func (s *State) record(v fsm.ModuleView, r Report, result *Result) (fsm.Plan, *schema.Error) {
	if result.Revision != r.Revision {
		return fsm.Plan{}, conflict("The cost report's settings changed during this run, so the result was not saved. Run the report again.")
	}
	return fsm.Plan{Do: func(t *fsm.Txn) {
		run := &result.Run
		// The schedule goes by the leader's clock. By a log time that lies ahead, every run would be due again at once.
		run.Number, run.At = r.Runs+1, min(cmp.Or(run.At, v.Now()), v.Now())
		r.Runs, r.RanAt, r.Outcome, r.Revision, r.Requested = run.Number, run.At, run.Outcome(), v.Index(), false
		if r.Outcome == Failed {
			if r.Failures++; r.Failures == alertAtFail {
				r.alert(t, v, schema.EventReconciliationFailed, nil)
			}
		} else {
			r.Failures = 0
			if days := r.markAlerted(run.Days); len(days) > 0 {
				r.alert(t, v, schema.EventReconciliationDiffers, days)
			}
		}
		s.store(t, &r)
		t.Put(r.Name().run(run.Number), run)
		if run.Number > MaxRuns {
			t.Delete(r.Name().run(run.Number - MaxRuns))
		}
	}}, nil
}

// markAlerted returns the days that differ for the first time, and forgets those that are no longer compared.
func (r *Report) markAlerted(days []Day) (first []string) {
	var alerted []string
	for _, d := range days {
		if slices.Contains(r.Alerted, d.Date) {
			alerted = append(alerted, d.Date)
		} else if d.Outcome == Differs {
			alerted, first = append(alerted, d.Date), append(first, d.Date)
		}
	}
	r.Alerted = alerted
	return first
}

// alert leaves out amounts and errors, because more people read alerts than ledgers.
func (r *Report) alert(t *fsm.Txn, v fsm.ModuleView, event string, days []string) {
	if account := cmp.Or(r.Settings.Account, people.Of(v).Operators()); account != "" {
		t.Alert(schema.Alert{Event: event, Account: account, Target: r.Settings.ID}, struct {
			Cluster bool     `json:"cluster"`
			Days    []string `json:"days,omitempty"`
		}{r.Settings.Account == "", days})
	}
}
