package costreport

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// ID is the module's number in the log and in the store.
const ID = 13

// Limits.
const (
	MaxReports = 10 // of one account, or of the cluster
	MaxRuns    = 30 // kept of one report
	Days       = 7  // compared by a run, so that late charges are seen
	MaxModels  = 10 // listed for one day
)

// The schedule.
const (
	dailyAt     = 6 * time.Hour // after midnight UTC, when most of the day before is billed
	retryAfter  = time.Hour
	requestGap  = 10 * time.Second // between runs that are asked for: each reads a week of the ledger
	alertAtFail = 3                // failures in a row
)

// The outcomes of a run, and of one of its days.
const (
	Matches  = "matches"
	Differs  = "differs"
	Settling = "settling" // a day: the ledger has more, and the provider may still bill it
	Failed   = "failed"   // a run
)

// Settings say where a cost report is, and which part of the ledger it bills.
type Settings struct {
	Account   string   `msgpack:"a"` // empty: of the whole cluster
	ID        string   `msgpack:"i"`
	Kind      string   `msgpack:"k"`
	BaseURL   string   `msgpack:"u"`
	Sealed    []byte   `msgpack:"c"` // the admin key; see KeyField
	Providers []string `msgpack:"p"`
	Models    []string `msgpack:"m"` // patterns, for events that name no provider
	Tolerance string   `msgpack:"t"` // USD a day
}

// Report is a cost report and how its runs have gone. It is never changed in place.
type Report struct {
	Settings  Settings `msgpack:"s"`
	Revision  uint64   `msgpack:"v"` // log index of the last put or result
	Requested bool     `msgpack:"q"` // a run is wanted ahead of the schedule
	Runs      uint64   `msgpack:"n"` // ever
	RanAt     int64    `msgpack:"r"` // Unix milliseconds; 0: never
	Outcome   string   `msgpack:"o"` // of the last run
	Failures  int      `msgpack:"f"` // in a row
	Alerted   []string `msgpack:"d"` // the days of the last comparison that have raised an alert
}

// Run is the result of one comparison.
type Run struct {
	Number uint64 `msgpack:"n"`
	At     int64  `msgpack:"t"`
	Error  string `msgpack:"e"` // why nothing was compared
	Days   []Day  `msgpack:"d"`
}

// Day compares one UTC day.
type Day struct {
	Date    string  `msgpack:"d"`
	Outcome string  `msgpack:"o"`
	Cost    Cost    `msgpack:"c"`
	Models  []Model `msgpack:"m"` // those that differ most
}

// Model compares one model on a day.
type Model struct {
	Name string `msgpack:"n"`
	Cost Cost   `msgpack:"c"`
}

// Cost has exact decimal amounts of USD. Difference is Ours − Theirs.
type Cost struct {
	Ours       string `msgpack:"o"`
	Theirs     string `msgpack:"t"`
	Difference string `msgpack:"d"`
}

// Outcome sums up a run.
func (r *Run) Outcome() string {
	switch {
	case r.Error != "":
		return Failed
	case slices.ContainsFunc(r.Days, func(d Day) bool { return d.Outcome == Differs }):
		return Differs
	}
	return Matches
}

// Due reports whether a run should begin.
func (r *Report) Due(now time.Time) bool {
	ran := time.UnixMilli(r.RanAt)
	switch since := now.Sub(ran); {
	case since < -retryAfter: // the cluster's clock was set back
		return true
	case r.Requested:
		return since >= requestGap
	case r.Failures > 0:
		return since >= retryAfter
	}
	return ran.Before(now.Add(-dailyAt).Truncate(24 * time.Hour).Add(dailyAt))
}

// KeyField is the place that a report's admin key is sealed for.
func KeyField(id string) string { return "cost-report/" + id }

// Name names a report.
type Name struct {
	Account string `msgpack:"a"`
	ID      string `msgpack:"i"`
}

// Name returns the report's name.
func (r *Report) Name() Name { return Name{r.Settings.Account, r.Settings.ID} }

// The module's rows. Runs and entries are in the store only.
const (
	rowReport = "c" // account NUL id: Report
	rowRun    = "r" // account NUL id NUL number: Run
	rowBill   = "b" // account NUL id: Bill
	rowLogin  = "l" // account NUL login: login
	rowEntry  = "e" // account NUL number: the id of an Entry
)

func (n Name) key(row string) string    { return row + n.Account + "\x00" + n.ID }
func (n Name) row() string              { return n.key(rowReport) }
func (n Name) runs() string             { return n.key(rowRun) + "\x00" }
func (n Name) run(number uint64) string { return fmt.Sprintf("%s%020d", n.runs(), number) }

// State is the module's state.
type State struct {
	reports map[Name]*Report
	bills   map[Name]*Bill
	logins  map[string]map[string]string // members' ids by account and login
}

// New returns the module before its first command.
func New() *State {
	return &State{reports: map[Name]*Report{}, bills: map[Name]*Bill{}, logins: map[string]map[string]string{}}
}

// Of returns the module as of a view.
func Of(v fsm.ModuleView) *State {
	if s, ok := v.Module(ID).(*State); ok {
		return s
	}
	return New()
}

// Load implements fsm.Module.
func (*State) Load(r fsm.ModuleReader) (fsm.Module, error) {
	s := New()
	return s, errors.Join(
		fsm.EachRow(r, rowReport, func(_ string, x *Report) { s.reports[x.Name()] = x }),
		fsm.EachRow(r, rowBill, func(_ string, x *Bill) { s.bills[x.Name] = x }),
		fsm.EachRow(r, rowLogin, func(_ string, x *login) { s.addLogin(x) }),
	)
}

// Report returns a report, or nil.
func (s *State) Report(n Name) *Report { return s.reports[n] }

// Reports returns an account's reports by id; account "": those of the cluster.
func (s *State) Reports(account string) (all []*Report) {
	for n, r := range s.reports {
		if n.Account == account {
			all = append(all, r)
		}
	}
	sorting.By(all, func(a, b *Report) int { return cmp.Compare(a.Settings.ID, b.Settings.ID) })
	return all
}

// Due returns the reports whose run should begin, of all accounts.
func (s *State) Due(now time.Time) (due []*Report) {
	for _, r := range s.reports {
		if r.Due(now) {
			due = append(due, r)
		}
	}
	return due
}

// Runs returns the runs that are kept of a report, newest first.
func Runs(m *fsm.Machine, n Name) ([]Run, error) {
	runs, _, err := fsm.ListModule[Run](m, ID, n.runs(), "", MaxRuns, nil)
	slices.Reverse(runs)
	return runs, err
}

// Secrets implements fsm.SecretHolder.
func (s *State) Secrets(visit func(fsm.StoredSecret)) {
	for n, r := range s.reports {
		name := fsm.SecretName{Account: n.Account, Kind: "cost report", ID: n.ID, Part: "admin key"}
		visit(fsm.StoredSecret{SecretName: name, Sealed: &r.Settings.Sealed, Key: n.row(), Row: r})
	}
}
