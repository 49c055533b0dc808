package request

import (
	"cmp"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// Command makes or changes one request. Exactly one field is set.
type Command struct {
	Make   *Request `msgpack:"m,omitempty"`
	Decide *Decide  `msgpack:"d,omitempty"`
	File   *Request `msgpack:"f,omitempty"` // Make for waiting calls; see waiting.go

	Cancel *Cancellation `msgpack:"c,omitempty"` // of a tool call that may be waiting; see cancelled.go
}

// Decide ends a pending request.
type Decide struct {
	Account string `msgpack:"a"`
	ID      string `msgpack:"i"`
	By      string `msgpack:"b"`
	To      Status `msgpack:"t"` // Approved, Denied or Withdrawn
	Answer  string `msgpack:"w"` // why, with Denied
	Raise   string `msgpack:"g"` // id of the raise, with Approved
	Amount  int64  `msgpack:"m"` // of the raise; 0: what was asked for
	Until   int64  `msgpack:"u"` // of the raise; 0: what was asked for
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
	case c.Make != nil:
		return s.make(v, c.Make, false)
	case c.File != nil:
		return s.file(v, c.File)
	case c.Decide != nil:
		return s.decide(v, c.Decide)
	case c.Cancel != nil:
		return s.cancel(v, c.Cancel), nil
	}
	return fsm.Plan{}, &schema.Error{Code: schema.CodeCorrupt, Message: "the command is empty"}
}

func conflict(format string, args ...any) *schema.Error {
	return schema.Refusal(schema.CodeConflict, format, args...)
}

// make plans a new request. With replace, the requester's pending one for the budget is withdrawn.
func (s *State) make(v fsm.ModuleView, r *Request, replace bool) (fsm.Plan, *schema.Error) {
	a := v.AssignmentByNum(r.Number)
	if a == nil || a.Account != r.Account {
		return fsm.Plan{}, schema.Refusal(schema.CodeNotFound, "There is no budget with the ID %[2]q.", r.Account,
			r.Assignment)
	}
	if err := check(v, r, a.Capability); err != nil {
		return fsm.Plan{}, err
	}
	if a.Unlimited {
		return fsm.Plan{}, conflict("This budget does not limit %[2]s for %[1]s, so you do not need to ask for more.", message.Entity(a.Entity), message.Metric(a.Capability))
	}
	old := s.pending(r.By, r.Number, v.Now())
	if old != nil && !replace && cmp.Or(r.View, old.View) != "" { // a view asks as its maker, whose amounts it must not learn
		return fsm.Plan{}, conflict("A request to raise this budget of %[2]s is already pending. Wait for the decision.", old.ID, message.Entity(a.Entity))
	}
	if old != nil && !replace {
		return fsm.Plan{}, conflict("You have already asked for %[2]s more. Wait for the decision, or withdraw that request.", old.ID, v.Amount(a.Capability, old.Amount))
	}
	var drop *Request
	if len(s.accounts[r.Account]) >= MaxRequests {
		if drop = s.oldest(r.Account, v.Now()); drop == nil {
			return fsm.Plan{}, conflict("The account has %d pending requests, which is the limit. Retry once some are approved or denied.", MaxRequests)
		}
	}
	r.Assignment, r.Entity, r.Capability, r.Limit = a.ID, a.Entity, a.Capability, v.LimitOf(a)
	r.Status, r.CreatedAt = Pending, v.Now()
	return fsm.Plan{Do: func(t *fsm.Txn) {
		if drop != nil {
			s.drop(drop)
			t.Delete(row(r.Account, drop.ID))
		}
		if old != nil {
			withdrawn := *old
			withdrawn.Status, withdrawn.DecidedBy, withdrawn.DecidedAt = Withdrawn, r.By, r.CreatedAt
			s.store(t, &withdrawn)
			t.Audit("request.withdraw", old.Account, old.ID, old.document(), withdrawn.document())
		}
		s.store(t, r)
		t.Audit("request.create", r.Account, r.ID, nil, r.document())
		t.Alert(r.alert(schema.EventRequestMade), r.document())
	}}, nil
}

func check(v fsm.ModuleView, r *Request, capability string) *schema.Error {
	var f schema.Faults
	f.ID("id", "request's ID", r.ID)
	if r.Amount < 1 || r.Amount > schema.MaxAmount {
		f.Add("amount", "The amount to ask for must be more than 0, and at most %[3]s.", r.Amount, schema.MaxAmount,
			v.Amount(capability, schema.MaxAmount))
	}
	if r.Until <= v.Now() {
		f.Add("until", "The end date is in the past. Choose the date until which you need the extra budget.")
	}
	f.Text("reason", "reason", r.Reason, schema.MaxReasonBytes)
	return f.Err()
}

func (s *State) store(t *fsm.Txn, r *Request) {
	s.put(r)
	t.Put(row(r.Account, r.ID), r)
}

func (s *State) decide(v fsm.ModuleView, c *Decide) (fsm.Plan, *schema.Error) {
	old := s.Request(c.Account, c.ID)
	if old == nil {
		return fsm.Plan{}, schema.Refusal(schema.CodeNotFound, "There is no request %[2]q.", c.Account, c.ID)
	}
	if status := old.StatusAt(v.Now()); status != Pending {
		return fsm.Plan{}, conflict("This request is %[2]s. Only a pending request can be approved, denied or withdrawn.", c.ID, status)
	}
	decidesForOutsider := c.To != Withdrawn && old.IsOfOutsider(v)
	if mine := old.AskedBy(c.By) && !decidesForOutsider; mine != (c.To == Withdrawn) {
		if mine {
			return fsm.Plan{}, conflict("You cannot approve or deny your own request. Ask another approver.")
		}
		return fsm.Plan{}, conflict("Only the requester can withdraw a request. Deny it instead.")
	}
	var f schema.Faults
	if f.Text("reason", "reason", c.Answer, schema.MaxReasonBytes); f.Err() != nil {
		return fsm.Plan{}, f.Err()
	}
	next := *old
	next.Status, next.DecidedBy, next.DecidedAt, next.Answer = c.To, c.By, v.Now(), c.Answer
	plan := fsm.Plan{Account: c.Account}
	event := ""
	switch c.To {
	case Approved:
		raise, err := c.raise(v, old)
		if err != nil {
			return fsm.Plan{}, err
		}
		plan.Raise, next.Raise, event = raise, c.Raise, schema.EventApproved
		if !v.Old(replay.ApprovalsKeepNoGrant) {
			next.Granted = raise.Raise.Amount
			next.GrantedUntil = raise.Raise.Until
		}
	case Denied:
		event = schema.EventDenied
	}
	plan.Do = func(t *fsm.Txn) {
		s.store(t, &next)
		t.Audit("request."+verbs[c.To], next.Account, next.ID, old.document(), next.document())
		if event != "" {
			t.Alert(next.alert(event), next.document())
		}
	}
	return plan, nil
}

// verbs are the actions of the audit trail.
var verbs = map[Status]string{Approved: "approve", Denied: "deny", Withdrawn: "withdraw"}

// raise returns the raise that approves a request.
func (c *Decide) raise(v fsm.ModuleView, r *Request) (*fsm.RaiseLimit, *schema.Error) {
	a := v.AssignmentByNum(r.Number)
	if a == nil {
		return nil, conflict("This request is for a budget of %[2]s that was deleted. Deny the request.", r.ID, message.Entity(r.Entity))
	}
	if limit := v.LimitOf(a); limit != r.Limit || a.Unlimited {
		err := conflict("The budget has changed since this request was made: its limit was %[1]s, and is now %[4]s. Deny the request. The requester can ask again if they still need more.",
			v.Amount(a.Capability, r.Limit), r.By, time.UnixMilli(r.CreatedAt).UTC().Format(time.RFC3339), v.Amount(a.Capability, limit))
		err.Numbers = map[string]int64{"asked_at_limit": r.Limit, "limit": limit}
		return nil, err
	}
	g := schema.Raise{ID: c.Raise, Amount: r.Amount, Until: r.Until, Reason: r.Reason, Request: r.ID}
	if c.Amount != 0 {
		g.Amount = c.Amount
	}
	if c.Until != 0 {
		g.Until = c.Until
	}
	if g.Amount < 0 {
		var f schema.Faults
		f.Add("amount", "An approval cannot be for a negative amount (%[2]s). Enter a positive amount, or deny the request.", g.Amount, v.Amount(a.Capability, g.Amount))
		return nil, f.Err()
	}
	return &fsm.RaiseLimit{Account: r.Account, Assignment: r.Assignment, Raise: g}, nil
}
