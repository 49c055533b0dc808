package backup

import (
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
)

// ID is the module's number in the log and in the store.
const ID = 12

// MaxTextBytes bounds the texts of a Report.
const MaxTextBytes = 2 << 10

// alertEveryMS is how often failures in a row raise an alert.
const alertEveryMS = 6 * 60 * 60 * 1000

const rowStatus = "s"

// Status sums up all reports. Times are Unix milliseconds; 0: never.
type Status struct {
	SucceededAt int64  `msgpack:"s"`
	Location    string `msgpack:"l"` // of the last good backup
	Bytes       int64  `msgpack:"b"`
	FailedAt    int64  `msgpack:"f"`
	Error       string `msgpack:"e"` // of the last report; empty: it was a success
	Failures    int64  `msgpack:"n"` // ever
	AlertedAt   int64  `msgpack:"a"` // since the last success
}

// State is the module's state.
type State struct{ status Status }

// New returns the module before its first command.
func New() *State { return &State{} }

// Of returns the status as of a view.
func Of(v fsm.ModuleView) Status {
	if s, ok := v.Module(ID).(*State); ok {
		return s.status
	}
	return Status{}
}

// Load implements fsm.Module.
func (*State) Load(r fsm.ModuleReader) (fsm.Module, error) {
	s := New()
	return s, fsm.EachRow(r, rowStatus, func(_ string, x *Status) { s.status = *x })
}

// Report says how a backup has gone.
type Report struct {
	Location string `msgpack:"l"`
	Bytes    int64  `msgpack:"b"`
	Error    string `msgpack:"e"` // empty: it is stored whole
}

// Body returns the command as the log has it.
func (r Report) Body() fsm.Body { return fsm.EncodeModule(ID, r) }

type document struct {
	Location string `json:"location"`
	Bytes    int64  `json:"bytes,omitempty"`
	Error    string `json:"error,omitempty"`
}

// DecodeCommand implements fsm.CommandDecoder.
func (*State) DecodeCommand(data []byte) (any, *schema.Error) { return fsm.DecodeAs[Report](data) }

// Plan implements fsm.Module.
func (s *State) Plan(v fsm.ModuleView, command []byte) (fsm.Plan, *schema.Error) {
	var r Report
	if err := fsm.DecodeModule(command, &r); err != nil {
		return fsm.Plan{}, err
	}
	var f schema.Faults
	if len(r.Location) > MaxTextBytes {
		f.Add("location", "The backup's location has %d bytes. Shorten it to at most %d.", len(r.Location), MaxTextBytes)
	}
	if len(r.Error) > MaxTextBytes {
		f.Add("error", "The error message in this backup report is %d bytes long. Shorten it to at most %d bytes.", len(r.Error), MaxTextBytes)
	}
	if err := f.Err(); err != nil {
		return fsm.Plan{}, err
	}
	return fsm.Plan{Do: func(t *fsm.Txn) {
		x := &s.status
		if x.Error = r.Error; r.Error == "" {
			x.SucceededAt, x.Location, x.Bytes, x.AlertedAt = v.Now(), r.Location, r.Bytes, 0
			t.Audit(store.ActionBackupStore, "", "backup", nil, document(r))
		} else {
			x.FailedAt = v.Now()
			x.Failures++
			t.Audit("backup.fail", "", "backup", nil, document(r))
			s.alert(t, v)
		}
		t.Put(rowStatus, x)
	}}, nil
}

// alert tells the account that operates the cluster, and no tenant. The error stays out, because more people
// read alerts than operate.
func (s *State) alert(t *fsm.Txn, v fsm.ModuleView) {
	account := people.Of(v).Operators()
	if account == "" || s.status.AlertedAt != 0 && v.Now() < s.status.AlertedAt+alertEveryMS {
		return
	}
	s.status.AlertedAt = v.Now()
	t.Alert(schema.Alert{Event: schema.EventBackupFailed, Account: account}, nil)
}

// TimeWasReset implements fsm.TimeListener. Times from ahead would hide that backups fail or have stopped.
func (s *State) TimeWasReset(t *fsm.Txn, now int64) {
	if x := &s.status; max(x.SucceededAt, x.FailedAt) > now {
		x.SucceededAt, x.FailedAt, x.AlertedAt = min(x.SucceededAt, now), min(x.FailedAt, now), 0
		t.Put(rowStatus, x)
	}
}

// PurgeRules implements fsm.AccountPurger. The status is the cluster's own.
func (*State) PurgeRules() []fsm.PurgeRule { return []fsm.PurgeRule{fsm.RowsStay(rowStatus)} }
