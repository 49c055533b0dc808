package attention

import (
	"context"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Nothing tells Bursar that a client was fixed. Such a problem is solved once it has not recurred for this long.
const (
	quietRefusal   = time.Hour
	quietRejection = 24 * time.Hour
	QuietName      = 7 * 24 * time.Hour
)

// Judge decides about problems by the present state. It is safe for concurrent use.
type Judge struct {
	api   *api.API
	ask   func(ctx context.Context, c *enforcer.Call) (*enforcer.Decision, error)
	stats func(ctx context.Context, account string) []enforcer.ProviderStats // nil: nothing is known
}

// New returns the judge of a node.
func New(a *api.API, c api.Config) *Judge {
	return &Judge{api: a, ask: c.Ask, stats: c.Providers}
}

// Problem is something that may need attention. This package has a type for each kind.
type Problem interface {
	isSolved(ctx context.Context, j *Judge, account string) bool
}

// IsSolved reports whether the cause of an account's problem is gone. A problem stays unsolved if that cannot be
// found out. The empty account stands for the whole cluster. Call IsSolved outside any view of the state.
func (j *Judge) IsSolved(ctx context.Context, account string, p Problem) bool {
	return p.isSolved(ctx, j, account)
}

// holds evaluates a condition in a view of the state.
func (j *Judge) holds(condition func(v *fsm.View) bool) (holds bool) {
	j.api.Machine().View(func(v *fsm.View) { holds = condition(v) })
	return holds
}

func isOlderThan(at int64, age time.Duration) bool { return api.Now()-at > age.Milliseconds() }

// Request is a request for more budget. It is solved once it is decided, or can no longer be approved because its
// budget was changed or deleted.
type Request struct{ *request.Request }

func (p Request) isSolved(_ context.Context, j *Judge, _ string) bool {
	return j.holds(func(v *fsm.View) bool {
		budget := v.AssignmentByNum(p.Number)
		hasChanged := budget == nil || budget.Unlimited || v.LimitOf(budget) != p.Limit
		return hasChanged || p.StatusIn(v, api.Now()) != request.Pending
	})
}

// Spike is an alert of unusual spend. It is solved when its day ends, or once its spender can no longer spend.
type Spike struct{ *schema.Alert }

func (p Spike) isSolved(_ context.Context, j *Judge, account string) bool {
	return j.holds(func(v *fsm.View) bool {
		stored := v.Account(account)
		if stored == nil {
			return true
		}
		today, _ := j.api.Machine().ZoneRules().Zone(stored.Timezone).Day(api.Now())
		return p.At < today || !canSpend(v, account, p.Target)
	})
}

// canSpend reports whether a member, a key or an entity exists, and is not stopped.
func canSpend(v *fsm.View, account, id string) bool {
	if member := people.Of(v).Member(account, id); member != nil {
		return !member.Removed && member.Status != people.Suspended
	}
	if key := access.Of(v).Key(account, id); key != nil {
		return key.Status(api.Now()) == access.Active
	}
	entity := v.Entity(account, id)
	return entity != nil && !entity.Archived
}

// Retirement is an alert of a model that is about to be retired. It is solved after its day, or once none of the keys
// that it names uses the model any more.
type Retirement struct {
	// Day is the day of the retirement in UTC, as time.DateOnly.
	Day string
	// Named counts the keys in the alert, and Users those of them that still use the model.
	Named, Users int
}

func (p Retirement) isSolved(context.Context, *Judge, string) bool {
	isPast := p.Day < time.Now().UTC().Format(time.DateOnly)
	allHaveLeft := p.Named > 0 && p.Users == 0
	return isPast || allHaveLeft
}

// UnknownName is the ID of an entity that a call has named. It is solved once the entity exists. Lists of such names
// look back only for QuietName.
type UnknownName string

func (p UnknownName) isSolved(_ context.Context, j *Judge, account string) bool {
	return j.holds(func(v *fsm.View) bool { return p != "" && v.Entity(account, string(p)) != nil })
}

// Rejection is a rejected event. It is solved once the event was sent again and accepted, or after quietRejection.
type Rejection struct{ *enforcer.Rejected }

func (p Rejection) isSolved(ctx context.Context, j *Judge, account string) bool {
	if isOlderThan(p.At, quietRejection) {
		return true
	}
	if p.ID == "" {
		return false
	}
	filter := ledger.Filter{EventID: p.ID, OldestFirst: true, SkipWrittenOff: true}
	lines, _, err := j.api.Machine().ListLedger(ctx, account, filter, 0, 1)
	// An earlier line is another event, whose ID the rejected one has reused.
	return err == nil && len(lines) > 0 && lines[0].Event.ReceivedAt > p.At
}
