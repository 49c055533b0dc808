package attention

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// A cause may take a dry run of a check, so a list of refusals gets these bounds.
const (
	maxCauses  = 200
	causesWait = 2 * time.Second
)

// cause is what refusals that are solved together have in common.
type cause struct {
	code                         enforcer.Code
	key, entities, member, model string
	policy, provider             string
	observed                     bool

	spender         schema.Spender
	budget          uint64
	limit, resetsAt int64
}

func causeOf(x *enforcer.Refusal) cause {
	if client.Code(x.Code) == client.CodeProviderFailed {
		return cause{code: x.Code, provider: x.Provider}
	}
	c := cause{
		code: x.Code, key: x.Key, entities: strings.Join(x.Entities, "\n"), member: x.Member, model: x.Model,
		policy: x.Policy, observed: x.Observed,
	}
	if by := x.DeniedBy; by != nil {
		c.spender = by.Assignment.Spender()
		c.budget = by.Assignment.Num
		c.limit = by.Limit
		c.resetsAt = by.ResetsAt
	}
	return c
}

// UnsolvedRefusals takes the solved refusals out of a list that has the newest first. The newest refusal of a cause
// decides for all of that cause. Refusals beyond the newest maxCauses causes are taken out, too.
func (j *Judge) UnsolvedRefusals(ctx context.Context, account string, all []enforcer.NodeRefusal) []enforcer.NodeRefusal {
	ctx, cancel := context.WithTimeout(ctx, causesWait)
	defer cancel()
	stays := map[cause]bool{}
	var unsolved []enforcer.NodeRefusal
	for i := range all {
		x := &all[i].Refusal
		c := causeOf(x)
		if _, isJudged := stays[c]; !isJudged && len(stays) < maxCauses {
			stays[c] = !j.IsSolved(ctx, account, Refusal{x})
		}
		if stays[c] {
			unsolved = append(unsolved, all[i])
		}
	}
	return unsolved
}

// Refusal is a call that was refused, or that has failed at its provider. A budget's refusal is solved unless the budget
// would refuse the call again at the same limit. Any other refusal is solved once its cause has changed, or after
// quietRefusal.
type Refusal struct{ *enforcer.Refusal }

func (p Refusal) isSolved(ctx context.Context, j *Judge, account string) bool {
	code := client.Code(p.Code)
	isOverBudget := code == client.CodeBudgetExhausted || code == client.CodeExceedsLimit
	switch {
	case p.Observed:
		return true
	case code == client.CodeProviderFailed:
		return j.hasRecovered(ctx, account, p.Provider)
	case j.holds(func(v *fsm.View) bool { return p.keyHasChanged(v, account) }):
		return true
	case p.DeniedBy != nil && isOverBudget:
		hasReset := p.DeniedBy.ResetsAt <= api.Now()
		return hasReset || !p.isRefusedAgain(ctx, j, account)
	case isOlderThan(p.At, quietRefusal):
		return true
	case code == client.CodeModelUnpriced && p.modelHasGotPrice(j):
		return true
	}
	return j.holds(func(v *fsm.View) bool { return p.policyHasChanged(v, account) || p.settingHasChanged(v, account) })
}

// keyHasChanged reports whether the call's key has been stopped since, or was refused for its status and works again.
func (p Refusal) keyHasChanged(v *fsm.View, account string) bool {
	if p.Key == "" {
		return false
	}
	key := access.Of(v).Key(account, p.Key)
	if key == nil {
		return true
	}
	isActive := key.Status(api.Now()) == access.Active
	switch p.Code {
	case enforcer.CodeKeyRevoked, enforcer.CodeKeyExpired, enforcer.CodeKeyDisabled:
		return isActive && key.UpdatedAt > p.At // the former secret of a rotated key is refused while the key is active
	}
	return !isActive
}

// policyHasChanged reports whether a policy has refused the call, and has since been edited, unbound or deleted.
func (p Refusal) policyHasChanged(v *fsm.View, account string) bool {
	if p.Policy == "" {
		return false
	}
	policy := access.Of(v).Policy(account, p.Policy)
	if policy == nil || policy.UpdatedAt > p.At {
		return true
	}
	if p.BoundTo == "" || policy.Default {
		return false
	}
	_, isBound := access.Of(v).Binding(account, p.Policy, p.BoundTo)
	return !isBound
}

// settingHasChanged reports whether the setting that the refusal's code is about has been changed since.
func (p Refusal) settingHasChanged(v *fsm.View, account string) bool {
	switch client.Code(p.Code) {
	case client.CodeAccountFrozen:
		stored := v.Account(account)
		return stored == nil || !stored.Frozen
	case client.CodeEntityArchived:
		return !slices.ContainsFunc(slices.Concat(p.Entities, p.Path), func(id string) bool {
			entity := v.Entity(account, id)
			return entity != nil && entity.Archived
		})
	case client.CodeEntityUnknown:
		return slices.ContainsFunc(p.Entities, func(id string) bool {
			entity := v.Entity(account, id)
			return entity != nil && entity.CreatedAt > p.At
		})
	case client.CodeNoProvider:
		providers := slices.Concat(gateway.Of(v).Providers(account), gateway.Of(v).Providers(""))
		return slices.ContainsFunc(providers, func(provider *gateway.Provider) bool { return provider.UpdatedAt > p.At })
	}
	return false
}

// modelHasGotPrice reports whether the call's model had no price then, and has one now.
func (p Refusal) modelHasGotPrice(j *Judge) bool {
	hasPrice := func(at int64) bool {
		book, err := j.api.BookAt(at)
		return err == nil && book.Find([]byte(p.Model)) != nil
	}
	return hasPrice(0) && !hasPrice(p.At)
}

// isRefusedAgain reports whether a dry run of the call is refused by the same budget at the same limit. A budget with
// another limit gets new figures from its next refusal.
func (p Refusal) isRefusedAgain(ctx context.Context, j *Judge, account string) bool {
	decision, err := j.ask(ctx, p.call(account))
	if _, isInvalidNow := errors.AsType[*enforcer.RequestError](err); isInvalidNow {
		return false
	}
	if err != nil {
		return true
	}
	now, then := decision.Denied.Assignment, &p.DeniedBy.Assignment
	if decision.Allowed || now == nil {
		return false
	}
	isSameBudget := now.Spender() == then.Spender() && now.Capability == then.Capability
	return isSameBudget && decision.Denied.Limit == p.DeniedBy.Limit
}

// call rebuilds the call that a budget has refused.
func (p Refusal) call(account string) *enforcer.Call {
	call := &enforcer.Call{
		Account:  []byte(account),
		Model:    []byte(p.Model),
		Member:   []byte(p.Member),
		Subjects: slices.Clone(p.Subjects),
	}
	if tool, ok := modelname.Tool(p.Model); ok {
		call.Tool = []byte(tool)
	}
	if p.Key != "" {
		call.Entities = append(call.Entities, []byte(p.Key))
	}
	for _, id := range p.Entities {
		call.Entities = append(call.Entities, []byte(id))
	}
	// A refusal does not keep the conditions that have set its price, so the dry run states the cost.
	statesCost := p.DeniedBy.Assignment.Capability == schema.CapUSD
	if statesCost {
		call.Usage = append(call.Usage, enforcer.Usage{Capability: []byte(schema.CapUSD), Amount: p.DeniedBy.Requested})
	}
	for _, q := range p.Requested {
		if !statesCost || q.Capability != schema.CapUSD {
			call.Usage = append(call.Usage, enforcer.Usage{Capability: []byte(q.Capability), Amount: q.Amount})
		}
	}
	call.DefaultUsage()
	return call
}
