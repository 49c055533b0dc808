package notice

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Command changes the module. Exactly one of its pointers is set.
type Command struct {
	Put    *Channel  `msgpack:"p,omitempty"`
	Delete *Name     `msgpack:"d,omitempty"`
	Rotate *Rotate   `msgpack:"r,omitempty"`
	Test   *Test     `msgpack:"t,omitempty"`
	Replay *Delivery `msgpack:"y,omitempty"` // as it is in the store, which a plan cannot read
	Record *Record   `msgpack:"o,omitempty"`
	Report *Report   `msgpack:"e,omitempty"`

	// Part goes with Put, if its author manages only the channels at and below this entity.
	Part string `msgpack:"a,omitempty"`
}

// Name names a channel.
type Name struct {
	Account string `msgpack:"a"`
	ID      string `msgpack:"i"`
}

// Rotate gives a webhook another secret. The present ones sign as well until the overlap is over.
type Rotate struct {
	Name      `msgpack:",inline"`
	Sealed    []byte `msgpack:"s"`
	OverlapMS int64  `msgpack:"o,omitempty"`
}

// Test makes a delivery to one channel, to try it.
type Test struct {
	Name     `msgpack:",inline"`
	Delivery ulid.ULID `msgpack:"d"`
}

// ReportEvery is how long the same is not reported again.
const ReportEvery = time.Hour

// summaryQuiet is the same for the summary of a week, which is due for seven days, give or take daylight saving.
const summaryQuiet = 8 * 24 * time.Hour

// retirementQuiet is the same for a model's retirement. It outlasts the days on which that alert is due.
const retirementQuiet = ExpiryNotice + 2*24*time.Hour

// Report adds an alert for something that happened outside of the log, as a provider that fails. It does
// nothing if the same was reported less than ReportEvery ago, perhaps by another node.
type Report struct {
	Alert schema.Alert `msgpack:"a"`
}

// Body returns a command as the log has it.
func Body(c Command) fsm.Body { return fsm.EncodeModule(ID, c) }

// DecodeCommand implements fsm.CommandDecoder.
func (*State) DecodeCommand(data []byte) (any, *schema.Error) { return fsm.DecodeAs[Command](data) }

// Plan implements fsm.Module.
func (s *State) Plan(v fsm.ModuleView, command []byte) (fsm.Plan, *schema.Error) {
	var c Command
	if err := fsm.DecodeModule(command, &c); err != nil {
		return fsm.Plan{}, err
	}
	switch {
	case c.Put != nil:
		return s.put(v, c.Put, c.Part)
	case c.Delete != nil:
		return s.delete(c.Delete)
	case c.Rotate != nil:
		return s.rotate(v, c.Rotate)
	case c.Test != nil:
		return s.test(v, c.Test)
	case c.Replay != nil:
		return s.replay(v, c.Replay)
	case c.Record != nil:
		return s.record(v, c.Record), nil
	case c.Report != nil:
		return s.report(v, c.Report)
	}
	return fsm.Plan{}, &schema.Error{Code: schema.CodeCorrupt, Message: "the command is empty"}
}

// named returns the channel that a command names, or the rejection.
func (s *State) named(n Name) (*line, *schema.Error) {
	if l := s.line(n.Account, n.ID); l != nil {
		return l, nil
	}
	return nil, schema.Refusal(schema.CodeNotFound, "There is no channel %[2]q.", n.Account, n.ID)
}

func conflict(format string, args ...any) *schema.Error {
	return schema.Refusal(schema.CodeConflict, format, args...)
}

func (s *State) report(v fsm.ModuleView, r *Report) (fsm.Plan, *schema.Error) {
	a := &r.Alert
	if v.Account(a.Account) == nil || !fsm.ValidEventPattern(a.Event) || len(a.Details) > 0 && !json.Valid(a.Details) {
		return fsm.Plan{}, &schema.Error{Code: schema.CodeCorrupt, Message: "the alert has no account or no event"}
	}
	var news []schema.Alert
	for _, account := range accountsTold(v, a) {
		told := *a
		told.Account = account
		if !s.WasReported(&told, v.Now()) {
			news = append(news, told)
		}
	}
	if len(news) == 0 {
		return fsm.Plan{}, nil
	}
	at := v.Now()
	switch a.Event { // a time is forgotten ReportEvery after it
	case schema.EventWeeklySummary:
		at += summaryQuiet.Milliseconds()
	case schema.EventCertificateExpiring, schema.EventTokenExpiring, schema.EventCapacityLow, schema.EventCapacityFull, schema.EventNodeLost,
		schema.EventNodeSilent, schema.EventNodeReturned, schema.EventPeriodClosed:
		at += (expiryReminder - ReportEvery).Milliseconds()
	case schema.EventModelRetiring:
		at += retirementQuiet.Milliseconds()
	case schema.EventCacheFailing:
		_, midnight := schema.BucketDay.Period(v.Zone(a.Account), at)
		at = midnight - ReportEvery.Milliseconds()
	}
	return fsm.Plan{Do: func(t *fsm.Txn) {
		for _, a := range news {
			remember(t, s.reported, rowReported, map[string]int64{reportedAs(&a): at}, v.Now()-ReportEvery.Milliseconds())
			if len(a.Details) > 0 {
				t.Alert(a, json.RawMessage(a.Details))
			} else {
				t.Alert(a, nil)
			}
		}
	}}, nil
}

// reportedAs returns what tells a report from others.
func reportedAs(a *schema.Alert) string {
	what := a.Account + "\x00" + a.Event + "\x00" + a.Target
	if strings.HasPrefix(a.Event, "capacity.") { // a limit that was raised is announced anew
		var limit struct{ Max int64 }
		_ = json.Unmarshal(a.Details, &limit) // without details it is 0
		return fmt.Sprint(what, "\x00", limit.Max)
	}
	if a.Event == schema.EventModelRetiring { // a day that has moved is announced anew
		var retirement struct {
			Day string `json:"retires_on"`
		}
		_ = json.Unmarshal(a.Details, &retirement) // without details it is empty
		return what + "\x00" + retirement.Day
	}
	if a.Event == schema.EventWeeklySummary {
		return what + "\x00" + a.Entity
	}
	return what
}

// WasReported reports whether a Report of an alert would do nothing at a time of the log.
func (s *State) WasReported(a *schema.Alert, now int64) bool {
	at, known := s.reported[reportedAs(a)]
	return known && now < at+ReportEvery.Milliseconds()
}

// remember adds times to those that a table has, and deletes those that are as old as old.
func remember(t *fsm.Txn, table map[string]int64, row string, fresh map[string]int64, old int64) {
	for _, key := range sorting.Keys(fresh) {
		table[key] = fresh[key]
		t.Put(row+key, fresh[key])
	}
	for _, key := range sorting.Keys(table) {
		if table[key] <= old {
			delete(table, key)
			t.Delete(row + key)
		}
	}
}
