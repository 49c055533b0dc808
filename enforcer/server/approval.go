package server

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/lease"
	requests "github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A gateway asks here, about once a second, for each call that waits for approval. The answer follows from the
// replicated state alone, so any node can give it, whoever leads.
const pathApproval = "/v1/gateway/approval"

const (
	// resetsSoon is the time before a budget resets in which calls only wait, because nobody could decide as fast.
	resetsSoon = time.Minute
	// lifetimeRaise is how long a raise lasts that calls request of a budget that never resets.
	lifetimeRaise = 30 * 24 * time.Hour
	cent          = 10_000_000
)

func (s *server) approval(r *request) *problem {
	var q nodeapi.ApprovalQuery
	if p := r.readJSON(&q); p != nil {
		return p
	}
	if !r.covers([]byte(q.Account)) {
		return errNotCovered
	}
	if err := s.e.Ready(); err != nil {
		return s.problem(err, "")
	}
	var out nodeapi.ApprovalState
	var missing *requests.Request
	s.e.View(func(v *fsm.View) { out, missing = approvalState(v, &q, s.e.Wall(time.Now())) })
	if missing != nil {
		// Without a leader the call waits all the same, and the next question files the request.
		err := s.e.Propose(context.Background(), requests.Body(requests.Command{File: missing}))
		if _, rejected := errors.AsType[*schema.Error](err); rejected {
			out = nodeapi.ApprovalState{}
		}
	}
	return r.sendJSON(out)
}

// approvalState says what a refused call is to do, and returns the request that is to be filed for it, or nil.
func approvalState(v *fsm.View, q *nodeapi.ApprovalQuery, now int64) (out nodeapi.ApprovalState, missing *requests.Request) {
	key := access.Of(v).Key(q.Account, q.Key)
	if key == nil {
		return out, nil
	}
	wait := longestWait(v, key)
	if wait == 0 || !raisable(v, key, &q.Refusal) {
		return out, nil
	}
	out.WaitMS = wait
	a := RefusedBy(v, q.Account, &q.Refusal)
	if a == nil || !a.Leased() || access.Of(v).Standing(key, now) != access.Active {
		out.CheckAgain = true
		return out, nil
	}
	if a.Num == 0 { // the call is larger than the budget that a default would give it
		return nodeapi.ApprovalState{}, nil
	}
	refuser := a
	if rest := v.Rest(a); rest != nil && q.Refusal.Unallocated { // a raise of the pool goes to its rest
		refuser = rest
	}
	start, end := v.Period(a.Cadence, now)
	b := v.Budget(refuser, start)
	if out.CheckAgain = b.Limit != q.Refusal.Limit || q.Refusal.Requested <= b.Unheld(); out.CheckAgain {
		return out, nil
	}
	by := cmp.Or(key.Top, key.ID)
	if x := requests.Of(v).Awaited(v, a, by, key.Member, now); x != nil {
		if out.Request, out.State = x.ID, string(x.Status); x.AskedBy(by) || x.AskedBy(key.Member) {
			out.Answer = x.Answer
		}
		return out, nil
	}
	if end == schema.Forever {
		end = now + lifetimeRaise.Milliseconds()
	} else if end-now <= resetsSoon.Milliseconds() {
		return out, nil
	}
	return out, &requests.Request{
		ID: requests.IDPrefix + ulid.Make().String(), Account: q.Account, Number: a.Num, Limit: v.LimitOf(a), Until: end,
		Amount: amountToRequest(refuser, &b, q.Refusal.Requested), By: by, ByType: "key", KeyOwner: key.Member, Call: refusedCall(q),
	}
}

// refusedCall returns what approvers are shown of a call. Its client has chosen the model's name, so one that could not
// be shown is left out.
func refusedCall(q *nodeapi.ApprovalQuery) *requests.Call {
	call := &requests.Call{Amount: q.Refusal.Requested}
	if len(q.Model) <= requests.MaxModelBytes && !strings.ContainsFunc(q.Model, unicode.IsControl) {
		call.Model = q.Model
	}
	return call
}

// longestWait returns how many milliseconds a key's policies let its calls wait for approval.
func longestWait(v *fsm.View, key *access.Key) (wait int64) {
	for p := range access.Of(v).Enforced(v, key.Account, key.ID) {
		if key.Member != "" || !p.WaitOwnKeysOnly {
			wait = max(wait, p.WaitForApproval)
		}
	}
	return wait
}

// raisable reports whether a key's calls may request more of the budget that refused one. Nobody decides about an
// end user or a session, and the budget of a child key is its maker's own choice.
func raisable(v *fsm.View, key *access.Key, d *client.Denial) bool {
	if of := access.Of(v).Key(key.Account, d.Entity); of != nil && of.Parent != "" {
		return false
	}
	ofMember := schema.Spender{Subject: d.Subject}.SubjectName() == schema.SubjectMember
	return (d.Subject == "" || ofMember) && v.Within(key.Account, key.ID, d.Entity)
}

// amountToRequest returns a quarter of the budget, or what the call lacks if that is more. With only what it lacks,
// the agent's next call would have to ask again.
func amountToRequest(a *schema.Assignment, b *lease.Budget, needs int64) int64 {
	lacks := min(needs, schema.MaxAmount) - max(b.Unheld(), -schema.MaxAmount)
	amount := max(a.Limit/4, lacks)
	if a.Capability == schema.CapUSD {
		amount = (amount + cent - 1) / cent * cent
	}
	return min(amount, schema.MaxAmount)
}

// RefusedBy returns the assignment that a refused call's denied_by describes, or nil. If a policy's budget looks the
// same as one of the entity's own, it is the one with the refusal's limit, or else the entity's own.
func RefusedBy(v *fsm.View, account string, d *client.Denial) (found *schema.Assignment) {
	cadence := schema.Cadence{Every: schema.Every(d.Cadence.Every), Count: int32(d.Cadence.Count), Timezone: cmp.Or(d.Cadence.Timezone, "UTC")}
	if d.Cadence.Anchor != nil {
		cadence.Anchor, cadence.Anchored = d.Cadence.Anchor.UnixMilli(), true
	}
	rank := func(x *schema.Assignment) (n int) {
		if v.LimitOf(x) == d.Limit {
			n = 2
		}
		if x.Policy == "" {
			n++
		}
		return n
	}
	for _, x := range v.BudgetsOf(account, schema.Spender{Entity: d.Entity, Subject: d.Subject}) {
		alike := x.Capability == d.Capability && slices.Equal(x.Models, d.Models) && x.Cadence == cadence.Normal() && slices.Equal(x.Scope, d.Scope)
		if alike && x.RestOf == 0 && (found == nil || rank(x) > rank(found)) {
			found = x
		}
	}
	return found
}
