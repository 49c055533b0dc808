package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

func keyPath(account, id string) string {
	return accountPath(account) + "/keys/" + url.PathEscape(id)
}

// CreateKey makes an API key. Only this answer has the key's secret. Like CreateToken, it is not
// retried if its answer is lost.
func (a *Admin) CreateKey(ctx context.Context, account string, k Key) (Key, error) {
	return write[Key](ctx, a, http.MethodPost, accountPath(account)+"/keys", once, k)
}

// Keys lists an account's API keys by id, revoked ones included. entity selects those of one
// entity; "": all.
func (a *Admin) Keys(ctx context.Context, account, entity string) iter.Seq2[Key, error] {
	q := url.Values{}
	setText(q, "entity", entity)
	return pages[Key](ctx, a, accountPath(account)+"/keys", q)
}

// Key returns an API key.
func (a *Admin) Key(ctx context.Context, account, id string) (Key, error) {
	return get[Key](ctx, a, keyPath(account, id))
}

// PutKey replaces the name, expiry and budgets of the key k.ID. If k has no budgets, the key keeps
// those that it has.
func (a *Admin) PutKey(ctx context.Context, account string, k Key) (Key, error) {
	return write[Key](ctx, a, http.MethodPut, keyPath(account, k.ID), repeatable, k)
}

// RotateKey gives a key a new secret, which is in the answer. The earlier secrets stay valid for
// the overlap.
func (a *Admin) RotateKey(ctx context.Context, account, id string, overlap time.Duration) (Key, error) {
	return write[Key](ctx, a, http.MethodPost, keyPath(account, id)+"/rotate", once, Rotation{OverlapMS: overlap.Milliseconds()})
}

// DisableKey makes Bursar refuse a key until EnableKey is called.
func (a *Admin) DisableKey(ctx context.Context, account, id string) (Key, error) {
	return write[Key](ctx, a, http.MethodPost, keyPath(account, id)+"/disable", repeatable, nil)
}

// EnableKey ends DisableKey.
func (a *Admin) EnableKey(ctx context.Context, account, id string) (Key, error) {
	return write[Key](ctx, a, http.MethodPost, keyPath(account, id)+"/enable", repeatable, nil)
}

// HandOverKey makes a member's own key a shared key of its entity, which works whatever becomes of the member.
func (a *Admin) HandOverKey(ctx context.Context, account, id string) (Key, error) {
	return write[Key](ctx, a, http.MethodPost, keyPath(account, id)+"/hand-over", repeatable, nil)
}

// RevokeKey revokes a key for good. When it returns, every node refuses the key.
func (a *Admin) RevokeKey(ctx context.Context, account, id string) error {
	return a.remove(ctx, keyPath(account, id))
}

func policyPath(account, id string) string {
	return accountPath(account) + "/policies/" + url.PathEscape(id)
}

// PutPolicy creates the policy p.ID or replaces it. Its bindings stay. The answer may have Warnings.
func (a *Admin) PutPolicy(ctx context.Context, account string, p Policy) (Policy, error) {
	return write[Policy](ctx, a, http.MethodPut, policyPath(account, p.ID), repeatable, p)
}

// Policies lists an account's policies by id.
func (a *Admin) Policies(ctx context.Context, account string) iter.Seq2[Policy, error] {
	return pages[Policy](ctx, a, accountPath(account)+"/policies", nil)
}

// Policy returns a policy.
func (a *Admin) Policy(ctx context.Context, account, id string) (Policy, error) {
	return get[Policy](ctx, a, policyPath(account, id))
}

// DeletePolicy deletes a policy with its bindings and the budgets that it brought.
func (a *Admin) DeletePolicy(ctx context.Context, account, id string) error {
	return a.remove(ctx, policyPath(account, id))
}

// BindPolicy replaces all that a policy is bound to.
func (a *Admin) BindPolicy(ctx context.Context, account, id string, b Bindings) (Bindings, error) {
	return write[Bindings](ctx, a, http.MethodPut, policyPath(account, id)+"/bindings", repeatable, b)
}

// Bindings returns what a policy is bound to.
func (a *Admin) Bindings(ctx context.Context, account, id string) (Bindings, error) {
	return get[Bindings](ctx, a, policyPath(account, id)+"/bindings")
}

// EffectivePolicies returns what counts for the calls of a key or, if key is empty, of an entity.
func (a *Admin) EffectivePolicies(ctx context.Context, account, key, entity string) (Effective, error) {
	q := url.Values{}
	setText(q, "key", key)
	setText(q, "entity", entity)
	return find[Effective](ctx, a, accountPath(account)+"/policies/effective", q)
}

// Refusals returns the latest refused checks of all live nodes, newest first.
func (a *Admin) Refusals(ctx context.Context, account string, f RefusalFilter) ([]RefusedCheck, error) {
	q := url.Values{}
	setText(q, "entity", f.Entity)
	setText(q, "key", f.Key)
	setText(q, "code", f.Code)
	if f.Limit > 0 {
		q.Set("limit", strconv.Itoa(f.Limit))
	}
	list, err := find[List[RefusedCheck]](ctx, a, accountPath(account)+"/refusals", q)
	return list.Items, err
}

// Ask says whether a call would pass now, and which budgets it would meet. It holds nothing, and no
// rate limit counts it.
func (a *Admin) Ask(ctx context.Context, account string, t Trial) (CheckResponse, error) {
	return write[CheckResponse](ctx, a, http.MethodPost, accountPath(account)+"/check", repeatable, t)
}

// Reconcile compares a provider's bill with the ledger. Nothing changes.
func (a *Admin) Reconcile(ctx context.Context, account string, b Bill) (Reconciliation, error) {
	return write[Reconciliation](ctx, a, http.MethodPost, accountPath(account)+"/reconciliations", repeatable, b)
}

// Simulate replays the ledger's calls against budgets and policies that are only proposed. Nothing changes.
func (a *Admin) Simulate(ctx context.Context, account string, s Simulation) (Simulated, error) {
	return write[Simulated](ctx, a, http.MethodPost, accountPath(account)+"/simulations", repeatable, s)
}

// Explain says whether somebody may do something, and which of place and role decides it. Nothing changes.
func (a *Admin) Explain(ctx context.Context, account string, q Question) (Explanation, error) {
	return write[Explanation](ctx, a, http.MethodPost, accountPath(account)+"/explain", repeatable, q)
}
