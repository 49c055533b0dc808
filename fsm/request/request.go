package request

import (
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// IDPrefix begins the id of every request.
const IDPrefix = "req_"

// Status is where a request stands.
type Status string

// The statuses of a request. Only a pending one can change.
const (
	Pending   Status = "pending"
	Approved  Status = "approved"
	Denied    Status = "denied"
	Withdrawn Status = "withdrawn"
	Expired   Status = "expired"
)

// Request asks for more of one budget. Times are Unix milliseconds.
type Request struct {
	ID         string `msgpack:"i"` // IDPrefix and a ULID
	Account    string `msgpack:"a"`
	Entity     string `msgpack:"e"` // that has the budget
	Assignment string `msgpack:"s"`
	Number     uint64 `msgpack:"n"` // of the assignment
	Capability string `msgpack:"c"`
	Amount     int64  `msgpack:"m"`
	Until      int64  `msgpack:"u"`
	Reason     string `msgpack:"r"`
	Limit      int64  `msgpack:"l"` // of the budget when the request was made, with its raises

	By       string `msgpack:"b"`           // the member, access token or API key that asks
	ByType   string `msgpack:"t"`           // as in schema.Actor
	KeyOwner string `msgpack:"k"`           // the member whose API key asks; may be empty
	ByCall   bool   `msgpack:"o,omitempty"` // a waiting call has filed it
	Call     *Call  `msgpack:"h,omitempty"` // that call
	View     string `msgpack:"v,omitempty"` // the id of the embed token that asks

	Status    Status `msgpack:"x"` // as stored; see StatusAt
	DecidedBy string `msgpack:"d"`
	DecidedAt int64  `msgpack:"f"`
	Answer    string `msgpack:"w"` // why it was denied
	Raise     string `msgpack:"g"` // that the approval has made
	CreatedAt int64  `msgpack:"z"`

	// Granted and GrantedUntil are the amount and the end of the raise, which is gone once it has ended or was merged.
	Granted      int64 `msgpack:"ga,omitempty"`
	GrantedUntil int64 `msgpack:"gu,omitempty"`
}

// MaxModelBytes bounds the model of a Call.
const MaxModelBytes = 256

// Call is the refused call that has filed a request.
type Call struct {
	Model  string `msgpack:"m,omitempty"` // as its client named it; empty: not known
	Amount int64  `msgpack:"a"`           // that it would have reserved
}

// StatusAt returns the request's status at a time.
func (r *Request) StatusAt(now int64) Status {
	if r.Status == Pending && r.Until <= now {
		return Expired
	}
	return r.Status
}

// StatusIn is StatusAt as people see it: a request that calls have filed expires when its budget's limit changes,
// because they have gone on, or have asked anew.
func (r *Request) StatusIn(v fsm.ModuleView, now int64) Status {
	if a := v.AssignmentByNum(r.Number); r.Status == Pending && r.ByCall && a != nil && v.LimitOf(a) != r.Limit {
		return Expired
	}
	return r.StatusAt(now)
}

// IsOfOutsider reports whether it was asked in an embedded view that an access token has made. By is then that token,
// which all of a vendor's views share, so it says nothing of who has asked.
func (r *Request) IsOfOutsider(v fsm.ModuleView) bool {
	return r.ByType == fsm.ActorEmbed && !v.Old(replay.ViewsHaveNoCeiling) && v.Token(r.By) != nil
}

// AskedBy reports whether somebody is the requester, himself or by his own key.
func (r *Request) AskedBy(id string) bool { return id == r.By || id != "" && id == r.KeyOwner }

// document is the form of the audit trail and of alerts.
type document struct {
	ID         string `json:"id"`
	Assignment string `json:"assignment"`
	Entity     string `json:"entity"`
	Capability string `json:"capability"`
	Amount     int64  `json:"amount"`
	Until      string `json:"until"`
	Reason     string `json:"reason"`
	By         string `json:"by"`
	State      Status `json:"state"`
	DecidedBy  string `json:"decided_by,omitempty"`
	Answer     string `json:"answer,omitempty"`
	Raise      string `json:"raise,omitempty"`
	ByCall     bool   `json:"by_call,omitempty"`
}

func (r *Request) document() document {
	return document{
		ID: r.ID, Assignment: r.Assignment, Entity: r.Entity, Capability: r.Capability, Amount: r.Amount,
		Until: time.UnixMilli(r.Until).UTC().Format(time.RFC3339Nano), Reason: r.Reason, By: r.By, State: r.Status,
		DecidedBy: r.DecidedBy, Answer: r.Answer, Raise: r.Raise, ByCall: r.ByCall,
	}
}

func (r *Request) alert(event string) schema.Alert {
	return schema.Alert{Event: event, Account: r.Account, Entity: r.Entity, Target: r.ID}
}
