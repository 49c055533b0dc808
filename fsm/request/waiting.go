package request

import (
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// AskAgainAfter is how long waiting calls file no request for a budget after one was denied or withdrawn.
const AskAgainAfter = 10 * time.Minute

// Awaited returns the request that decides for the calls that a budget refuses now, or nil if one is to be filed.
// It is the oldest pending request, whoever has made it, or else one that has just been denied. A withdrawal counts
// only for the requester's own calls, which are those of key and its owner.
// A request that was made at another limit cannot be approved, and says nothing.
func (s *State) Awaited(v fsm.ModuleView, a *schema.Assignment, key, owner string, now int64) *Request {
	var pending, ended *Request
	limit := v.LimitOf(a)
	for _, r := range s.budgets[a.Num] {
		switch {
		case r.Limit != limit || r.Until <= now || r.Status == Approved:
		case r.Status == Withdrawn && !r.AskedBy(key) && !r.AskedBy(owner):
		case r.Status == Pending:
			if pending == nil || r.ID < pending.ID {
				pending = r
			}
		case now < r.DecidedAt+AskAgainAfter.Milliseconds() && (ended == nil || r.ID > ended.ID):
			ended = r
		}
	}
	if pending != nil {
		return pending
	}
	return ended
}

// file makes a request for waiting calls. r.Limit is the limit that refused them. Calls on several gateways race
// here, and may come after an approval: all but the first do nothing.
func (s *State) file(v fsm.ModuleView, r *Request) (fsm.Plan, *schema.Error) {
	if a := v.AssignmentByNum(r.Number); a != nil && (v.LimitOf(a) != r.Limit || s.Awaited(v, a, r.By, r.KeyOwner, v.Now()) != nil) {
		return fsm.Plan{}, nil
	}
	r.ByCall = true
	return s.make(v, r, true)
}
