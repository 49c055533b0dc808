package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// policyEntry is a policy as a configuration file lists it.
type policyEntry struct {
	client.Policy
	Observe   bool `json:"observe"`    // Observe is short for "mode: observe".
	FullHolds bool `json:"full_holds"` // FullHolds is short for "holds: full".
	// Bind lists all the entities that the policy is to govern. If Bind is nil, the stored list is kept.
	Bind []string `json:"bind" entity:"entity"`
}

// lastDefaultPolicy returns the ID of the last policy that the file marks as the account's default, or "" if none is.
func (w *fileWriter) lastDefaultPolicy() string {
	if w.defaultPolicy == nil {
		w.defaultPolicy = new("")
		for _, p := range w.entry.Policies {
			if p.Default {
				*w.defaultPolicy = p.ID
			}
		}
	}
	return *w.defaultPolicy
}

func (w *fileWriter) policy(ctx context.Context, p *policyEntry) error {
	lastDefault := w.lastDefaultPolicy()
	if p.Default && p.ID != lastDefault {
		const format = "warning: the file marks several policies as the default, but an account can have only one. The last one in the file is used, so policy %s applies only where you bind it.\n"
		fmt.Fprintf(w.s.Warnings, format, cli.Visible(p.ID))
		p.Default = false
	}
	listed, isListed := w.s.Listed.Find(p.ID).(*client.Policy)
	mayBeDefault := !isListed || listed.Default
	if !p.Default && mayBeDefault && lastDefault != "" && w.done.pruning != nil {
		// The old default policy stays the default until its successor is written, so that every call has a policy.
		stored, err := w.s.Policy(ctx, w.account, p.ID)
		if err != nil && !cli.IsHidden(err) {
			return err
		}
		p.Default = stored.Default && p.ID != lastDefault
	}
	if p.Observe {
		p.Mode = "observe"
	}
	if p.FullHolds {
		p.Holds = client.HoldsFull
	}
	if _, err := PutPolicy(ctx, w.s, w.account, p.Policy); err != nil || p.Bind == nil {
		return err
	}
	return w.bind(ctx, p, w.done.pruning != nil)
}

// PutPolicy writes a policy. A budget that omits its time zone or anchor (the date that its periods are aligned to)
// inherits them from the stored policy.
func PutPolicy(ctx context.Context, s *cli.Conn, account string, p client.Policy) (client.Policy, error) {
	if len(p.Budgets) > 0 {
		stored, err := listedOr(ctx, s, account, p.ID, s.Policy)
		if err != nil && !cli.IsHidden(err) {
			return stored, message.New("The policy was not saved, because its current budgets could not be loaded: %w", err)
		}
		InheritCadences(ctx, s, account, p.Budgets, stored.Budgets)
	}
	if skipsListed(ctx, s, &p) {
		return p, nil
	}
	stored, err := s.PutPolicy(ctx, account, p)
	s.PrintWarnings(stored.Warnings...)
	return stored, err
}

// bind binds a policy to the entities that the file lists for it, and unbinds other entities, except API keys and
// customers on plans. If addFirst is set, the unbinding waits until the whole file is written, so that an entity that
// moves to a later policy in the file is never without a policy.
func (w *fileWriter) bind(ctx context.Context, p *policyEntry, addFirst bool) error {
	bound, err := w.s.Bindings(ctx, w.account, p.ID)
	if err != nil {
		return err
	}
	if addFirst {
		delete(w.done.pruning.unbinds, w.account+" "+p.ID) // If a policy is listed twice, the last entry wins.
	}
	entities, leaving := p.Bind, except(withoutCustomers(bound), p.Bind)
	isSame := len(leaving)+len(except(p.Bind, bound.Entities)) == 0
	put := func() error {
		_, err := w.s.BindPolicy(ctx, w.account, p.ID, client.Bindings{Keys: bound.Keys, Entities: append([]string{}, entities...)})
		return err
	}
	isUnbound := len(bound.Entities)+len(bound.Keys) == 0
	switch {
	// The policy is bound to nothing and the file binds it to nothing, so a write would have no effect at all.
	case isSame && isUnbound && w.s.Listed.Find(p.ID) != nil:
		noteUnchanged(w.s)
		return nil
	// The policy's bindings are unchanged. Write them anyway, so that a user whose role is higher than the previous
	// writer's is recorded as having set them.
	case isSame && !isUnbound && len(bound.Customers) == 0:
		noteUnchanged(w.s)
		return rewrite(w.s, put)
	// The policy's bindings are unchanged. Skip the write, which would only warn that customers on plans stay bound.
	case isSame && len(bound.Customers) > 0:
		noteUnchanged(w.s)
		return nil
	case w.s.IsDryRun:
		entities = append(except(bound.Customers, p.Bind), p.Bind...)
	case addFirst && len(leaving) > 0:
		entities = append(leaving, p.Bind...)
		w.done.pruning.unbinds[w.account+" "+p.ID] = func() error { return w.bind(ctx, p, false) }
	}
	return put()
}

func withoutCustomers(b client.Bindings) []string { return except(b.Entities, b.Customers) }

// except returns the elements of ids that are not in others.
func except(ids, others []string) []string {
	sorted := sorting.Collect(slices.Values(others))
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		_, found := slices.BinarySearch(sorted, id)
		return found
	})
}

// isLiveKey reports whether a key is neither revoked nor the child of another key.
func isLiveKey(k *client.Key) bool { return k.Status != string(access.Revoked) && k.Parent == "" }

// isSharedKey reports whether an API key is unrevoked, has no parent key and belongs to no person. A configuration
// file's entries refer only to such keys.
func isSharedKey(k *client.Key) bool {
	isPersonal := k.Member != nil || k.Owner != nil || k.SignIn
	return isLiveKey(k) && !isPersonal
}

// sharedKeysAt returns an entity's non-personal API keys by name. If two keys have the same name, the first key wins.
func (w *fileWriter) sharedKeysAt(ctx context.Context, entity string) (map[string]*client.Key, error) {
	if w.keysAt == nil {
		w.keysAt = map[string]map[string]*client.Key{}
	}
	if w.keysAt[entity] != nil {
		return w.keysAt[entity], nil
	}
	byName := map[string]*client.Key{}
	w.keysAt[entity] = byName
	if w.hasAllKeys(ctx) {
		return byName, nil
	}
	for k, err := range w.s.Keys(ctx, w.account, entity) {
		if err != nil {
			return nil, err
		}
		if k.Entity == entity && isSharedKey(&k) && byName[k.Name] == nil {
			byName[k.Name] = &k
		}
	}
	return byName, nil
}

// hasAllKeys reports whether the account's whole list of keys has been read, by a caller who can see every key.
func (w *fileWriter) hasAllKeys(ctx context.Context) bool {
	if w.s.Listed == nil || !w.s.Listed.IsWhole {
		return false
	}
	return caller(ctx, w.s).Token != nil || writesAll(ctx, w.s, w.account)
}

// key creates or updates an API key. A stored key keeps its policies and its expiry if the file omits them.
func (w *fileWriter) key(ctx context.Context, entry *client.Key) error {
	s, account, k := w.s, w.account, *entry
	if k.ExpiresAt != nil {
		zone, err := s.ZoneOf(ctx, account)
		if err != nil && cli.IsDate(*k.ExpiresAt) {
			return err
		}
		k.ExpiresAt = new(cli.InLocation(*k.ExpiresAt, zone))
	}
	byName, err := w.sharedKeysAt(ctx, k.Entity)
	if err != nil {
		return err
	}
	present := byName[k.Name]
	if present == nil && w.hasAllKeys(ctx) {
		present, _ = s.Listed.Find(keyName(change.Object{"name": k.Name, "entity": k.Entity})).(*client.Key)
	}
	var written client.Key
	if present == nil {
		written, err = w.createKey(ctx, k)
	} else {
		written, err = w.changeKey(ctx, k, *present)
	}
	if err == nil && !s.IsDryRun { // Remember the written key, because the file may list the same key again.
		byName[k.Name] = &written
	}
	return err
}

// newSecret is the secret of an API key that apply has created. The secret is shown only once.
type newSecret struct {
	Account string `json:"account"`
	Entity  string `json:"entity"`
	Name    string `json:"name"`
	Key     string `json:"id"`
	Secret  string `json:"secret"`
}

func (w *fileWriter) createKey(ctx context.Context, k client.Key) (client.Key, error) {
	if len(k.Budgets) > 0 {
		if w.keyDefaults == nil {
			w.keyDefaults = new(BudgetsOfKeyDefaults(ctx, w.s, w.account))
		}
		InheritCadences(ctx, w.s, w.account, k.Budgets, *w.keyDefaults)
	}
	made, err := w.s.CreateKey(ctx, w.account, k)
	if err == nil {
		secret := newSecret{Account: w.account, Entity: k.Entity, Name: k.Name, Key: made.ID, Secret: made.Secret}
		w.done.Secrets = append(w.done.Secrets, secret)
	}
	return made, err
}

// changeKey writes an existing API key if the file's entry differs from the stored key. An unchanged key is written too
// if it has policies or a budget that never resets. The cluster records who set those, so the write may take control of
// them from a less privileged admin or a customer.
func (w *fileWriter) changeKey(ctx context.Context, k, present client.Key) (client.Key, error) {
	s := w.s
	k.ID = present.ID
	k.Budgets = w.marks.withoutCreateOnly(k.Budgets)
	InheritCadences(ctx, s, w.account, k.Budgets, present.Budgets)
	put := func() (err error) {
		if !s.IsDryRun { // Read the key again, so that the write undoes no change made since the keys were listed.
			present, err = s.Key(ctx, w.account, k.ID)
		}
		if err == nil {
			present, err = s.PutKey(ctx, w.account, completedKey(s, k, present))
		}
		return err
	}
	var err error
	isLifetime := func(b client.Budget) bool { return b.Cadence.Every == string(schema.EveryNever) }
	switch {
	case !skips(ctx, s, kindOf("keys").repeats, w.account, &present, new(completedKey(s, k, present))):
		err = put()
	case len(present.Policies) > 0, slices.ContainsFunc(k.Budgets, isLifetime):
		err = rewrite(s, put)
	}
	return present, err
}

// completedKey returns a key's entry with the stored key's policies and expiry, where the entry omits them.
func completedKey(s *cli.Conn, k, present client.Key) client.Key {
	hasSamePolicies := len(except(k.Policies, present.Policies))+len(except(present.Policies, k.Policies)) == 0
	if k.Policies == nil || hasSamePolicies {
		k.Policies = append([]string{}, present.Policies...)
	}
	k.ExpiresAt = cmp.Or(k.ExpiresAt, present.ExpiresAt)
	// A policy may have shortened the key's lifetime, so a dry run does not report a later expiry as a change.
	if s.IsDryRun && present.RotationRenews && k.ExpiresAt.After(*present.ExpiresAt) {
		k.ExpiresAt = present.ExpiresAt
	}
	return k
}
