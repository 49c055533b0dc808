package apply

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// This file exports the resources whose entries in a configuration file differ from the API's objects.

// isUnlistedEntity reports whether configuration files omit an entity. They omit API keys' entities, archived entities,
// and the account's root entity unless its Observe field is set.
func isUnlistedEntity(e *client.Entity) bool {
	isPlainRoot := e.Parent == nil && e.Observe == nil
	return isPlainRoot || e.Type == schema.TypeKey || e.Archived
}

// entities returns the file entries of the entities that are neither archived nor keys, parents first.
func (b *specBuilder) entities(_ context.Context, stored []any) any {
	var out []fileObject
	all := valuesOf[client.Entity](stored)
	b.tree.setAll(all)
	children, archived := map[string][]client.Entity{}, 0
	for _, x := range all {
		switch {
		case x.Parent == nil && x.Observe != nil:
			out = append(out, objectIn(b.form, x))
		case x.Parent == nil || x.Type == schema.TypeKey:
		case x.Archived:
			archived++
		default:
			children[*x.Parent] = append(children[*x.Parent], x)
		}
	}
	if archived > 0 {
		b.notApplied("archived entities (%d), with their budgets and keys", archived)
	}
	b.depth[b.Account] = 0
	for queue := []client.Entity{{ID: b.Account, Type: schema.TypeAccount}}; len(queue) > 0; queue = queue[1:] {
		parent := queue[0]
		for _, x := range children[parent.ID] {
			b.depth[x.ID], b.types[x.Type] = b.depth[parent.ID]+1, true
			if !slices.Contains(b.parentTypes[x.Type], parent.Type) {
				b.parentTypes[x.Type] = append(b.parentTypes[x.Type], parent.Type)
			}
			out, queue = append(out, objectIn(b.form, x)), append(queue, x)
		}
	}
	return out
}

func (b *specBuilder) has(entity string) bool {
	_, ok := b.depth[entity]
	return ok
}

// allocationsOfCredits returns the IDs of the allocated budgets (shares of an ancestor's budget) that have only a
// balance of prepaid credits to draw on.
func (b *specBuilder) allocationsOfCredits(ctx context.Context, stored []client.Assignment) map[string]bool {
	name := func(a client.Assignment, entity string) string {
		a.Entity = entity
		return budgetName(change.ObjectOf(a))
	}
	isPool, found := map[string]bool{}, map[string]bool{}
	for _, a := range stored {
		isPrepaid := a.Cadence.Every == string(schema.EveryNever) && a.Limit != nil && *a.Limit == 0
		if a.Policy == "" && a.Default == "" && !isPrepaid {
			isPool[name(a, a.Entity)] = true
		}
	}
	for _, a := range stored {
		if a.Mode != string(schema.Allocated) || !b.has(a.Entity) {
			continue
		}
		above := b.tree.get(ctx, a.Entity).Parent
		for above != nil && !isPool[name(a, *above)] {
			above = b.tree.get(ctx, *above).Parent
		}
		if above == nil {
			found[a.ID] = true
		}
	}
	if len(found) > 0 {
		b.notApplied("allocations of credits (%d), which are exported as ordinary limits instead", len(found))
	}
	return found
}

// budgets exports the budgets that belong to no policy, default or key. They are sorted by depth in the entity tree, so
// that a budget precedes the shares that are allocated from it.
func (b *specBuilder) budgets(ctx context.Context, stored []any) any {
	setting := change.Of[client.Assignment]()
	members, err := membersByAddress(ctx, b.s, b.Account)
	b.fail(err)
	type budget struct {
		depth int
		name  string
		entry fileObject
	}
	var all []budget
	ofCredits := b.allocationsOfCredits(ctx, valuesOf[client.Assignment](stored))
	written := map[schema.Spender]int{}
	for _, a := range valuesOf[client.Assignment](stored) {
		if a.Policy == "" && a.Default == "" {
			written[schema.Spender{Entity: a.Entity, Subject: a.Subject}]++
		}
	}
	for _, a := range valuesOf[client.Assignment](stored) {
		a.FromExport = written[schema.Spender{Entity: a.Entity, Subject: a.Subject}] > schema.MaxWrittenBudgets
		address, isMembers := strings.CutPrefix(a.Subject, schema.SubjectMember+":")
		// Export the member's current email address, because another cluster would not know an earlier address.
		if m, found := members[address]; isMembers && found {
			a.Subject = schema.SubjectMember + ":" + m.Email
		}
		if a.Policy != "" || a.Default != "" {
			continue
		}
		// Export a share of prepaid credits as an ordinary limit, because a restored account has no credits yet.
		if ofCredits[a.ID] {
			a.Mode = string(schema.Cap)
		}
		o := change.ObjectOf(a)
		b.ofCustomers[budgetName(o)] = a.CustomerManaged
		if !b.dropReferences(ctx, setting, o) {
			continue
		}
		entry := b.form.object(setting, o, "")
		entry.set(createOnly, a.CustomerManaged || ofCredits[a.ID])
		// Always export backfill (counting earlier usage), because an omitted field means true.
		entry["backfill"] = a.Backfill
		all = append(all, budget{b.depth[a.Entity], a.Entity + " " + budgetName(o), entry})
	}
	sorting.By(all, func(x, y budget) int { return cmp.Or(cmp.Compare(x.depth, y.depth), cmp.Compare(x.name, y.name)) })
	return cli.Mapped(all, func(x budget) fileObject { return x.entry })
}

func (b *specBuilder) defaultEntry(ctx context.Context, d *client.Default) fileObject {
	if len(d.Budgets) == 0 {
		return nil
	}
	b.types[d.Type] = true
	o := objectIn(b.form, b.withSharedOptions(*d))
	o.set(createOnly, d.CustomerManaged)
	if d.Backfill == nil {
		// Export false explicitly, because omitting the field would turn on backfill (counting earlier usage).
		o["backfill"] = false
	}
	return o
}

// withSharedOptions moves the options of a default's budgets up to the default's entry, if all the budgets agree.
func (b *specBuilder) withSharedOptions(d client.Default) defaultEntry {
	first := d.Budgets[0]
	differs := func(x client.Budget) bool {
		sameAlerts := slices.Equal(x.AlertThresholds, first.AlertThresholds)
		return x.Cadence.Timezone != first.Cadence.Timezone || x.Enforcement != first.Enforcement || !sameAlerts
	}
	entry := defaultEntry{Default: d}
	if slices.ContainsFunc(d.Budgets, differs) {
		return entry
	}
	entry.Timezone, entry.AlertThresholds = first.Cadence.Timezone, first.AlertThresholds
	entry.Soft = first.Enforcement == string(schema.Soft)
	for i := range d.Budgets {
		x := &d.Budgets[i]
		x.Cadence.Timezone, x.Enforcement, x.AlertThresholds = "", "", nil
	}
	if len(d.Budgets) == 1 && first.LowBalance != 0 {
		entry.LowBalance, d.Budgets[0].LowBalance = cli.FormatAmount(first.LowBalance, b.decimals(first.Capability)), 0
	}
	return entry
}

func (b *specBuilder) policy(ctx context.Context, p *client.Policy) fileObject {
	bound, err := b.s.Bindings(ctx, b.Account, p.ID)
	b.fail(err)
	entry := policyEntry{Policy: *p, Observe: p.Mode == "observe", FullHolds: p.Holds == client.HoldsFull}
	entry.Bind = withoutCustomers(bound)
	entry.Mode, entry.Holds = "", ""
	setting, o := change.Of[policyEntry](), change.ObjectOf(entry)
	b.dropReferences(ctx, setting, o)
	return b.form.object(setting, o, "")
}

// keys returns the file entries of the active keys that belong to no person. Apply identifies a key by entity and name,
// so a second key with the same entity and name is left out.
func (b *specBuilder) keys(_ context.Context, stored []any) any {
	var out []fileObject
	taken, others := map[string]bool{}, 0
	for _, k := range valuesOf[client.Key](stored) {
		name := k.Entity + "/" + k.Name
		switch {
		case !isLiveKey(&k) || !b.has(k.Entity):
		case k.Status != string(access.Active) || !isSharedKey(&k):
			others++
		case taken[name]:
			b.notApplied("key %s, because another key is also named %s", k.ID, name)
		default:
			taken[name], b.keyNames[k.ID] = true, name
			k.Budgets = slices.DeleteFunc(k.Budgets, func(x client.Budget) bool { return x.Default != "" })
			sorting.By(k.Budgets, func(x, y client.Budget) int {
				return cmp.Compare(budgetName(change.ObjectOf(x)), budgetName(change.ObjectOf(y)))
			})
			// A policy set this key's expiry, and will set a new one when the key is restored, so omit the expiry.
			if k.RotationRenews {
				k.ExpiresAt = nil
			}
			o := objectIn(b.form, k)
			o["policies"] = append([]string{}, k.Policies...)
			b.markKey(&k, o)
			out = append(out, o)
		}
	}
	sorting.By(out, func(x, y fileObject) int { return cmp.Compare(keyName(x), keyName(y)) })
	if others > 0 {
		b.notApplied("personal, disabled and expired keys (%d)", others)
	}
	return out
}

// markKey sets create_only on an exported API key if a customer manages the key, and on each of the key's budgets that
// a customer manages. Applying the export then does not overwrite the customer's changes.
func (b *specBuilder) markKey(k *client.Key, entry fileObject) {
	entry.set(createOnly, k.CustomerManaged)
	budgets, _ := entry["budgets"].([]any)
	for i, budget := range k.Budgets {
		stored := change.ObjectOf(budget)
		stored["entity"] = k.ID
		if b.ofCustomers[budgetName(stored)] {
			marked := objectIn(b.form, budget)
			marked[createOnly] = true
			budgets[i] = marked
		}
	}
}

func (b *specBuilder) trust(_ context.Context, t *client.Trust) fileObject {
	if t.Key != "" && b.keyNames[t.Key] == "" {
		b.notApplied("trusted issuer %s, because its API key is not in this export", t.ID)
		return nil
	}
	if t.Unsafe != "" {
		b.notApplied("trusted issuer %s, because its settings could let in a token from outside your organization", t.ID)
		return nil
	}
	o := objectIn(b.form, *t)
	o.set("key", b.keyNames[t.Key])
	return o
}

func (b *specBuilder) identityProvider(ctx context.Context, p *client.IdentityProvider) fileObject {
	p.Roles = b.existingRoles(ctx, p.Roles)
	return objectIn(b.form, *p)
}

func (b *specBuilder) directory(ctx context.Context, d *client.Directory) fileObject {
	d.Roles = b.existingRoles(ctx, d.Roles)
	return objectIn(b.form, *d)
}

// existingRoles drops the group-to-role rules whose role has been deleted, because apply would refuse those rules.
func (b *specBuilder) existingRoles(ctx context.Context, groups []client.GroupRole) (kept []client.GroupRole) {
	roles, err := client.Collect(b.s.Roles(ctx, b.Account))
	b.fail(err)
	for _, g := range groups {
		if slices.ContainsFunc(roles, func(r client.Role) bool { return r.ID == g.Role }) {
			kept = append(kept, g)
		} else {
			b.notApplied("the rule that gives the role %s to group %s, because that role does not exist", g.Role, g.Group)
		}
	}
	return kept
}

// buyers returns the invoice buyers of the exported entities, by entity ID. The API cannot list buyers, so the audit
// trail is searched for the entities that were given a buyer.
func (b *specBuilder) buyers(ctx context.Context, _ []any) any {
	entities := map[string]bool{}
	for entry, err := range b.s.AccountAudit(ctx, b.Account, client.AuditFilter{Action: "buyer.put", Outcome: schema.OutcomeOK}) {
		b.fail(err)
		if b.has(entry.Target) {
			entities[entry.Target] = true
		}
	}
	ids := sorting.Keys(entities)
	parties, err := readEach(ctx, ids, func(ctx context.Context, id string) ([]client.Party, error) {
		party, err := b.s.Buyer(ctx, b.Account, id)
		return []client.Party{party}, err
	})
	b.fail(err)
	out := map[string]fileObject{}
	for i, party := range parties {
		// An empty object means that the entity's invoice buyer has since been cleared, so export no buyer.
		if o := objectIn(b.form, party); len(o) > 0 {
			out[ids[i]] = o
		}
	}
	return out
}

// usedTypes returns the entity types that the export refers to, and the types allowed as their parents.
func (b *specBuilder) usedTypes(_ context.Context, stored []any) any {
	var out []fileObject
	all := valuesOf[client.EntityType](stored)
	for known := -1; known < len(b.types); {
		known = len(b.types)
		for _, t := range all {
			for _, parent := range t.Parents {
				if b.types[t.ID] {
					b.types[parent] = true
				}
			}
		}
	}
	for _, t := range all {
		// Also allow the parent types in actual use, because an entity may be older than its type's list of parents.
		for _, parent := range b.parentTypes[t.ID] {
			if len(t.Parents) > 0 && !slices.Contains(t.Parents, parent) {
				t.Parents = append(t.Parents, parent)
			}
		}
		isWanted := b.types[t.ID] || b.isOfCluster
		if isWanted && !isBuiltInType(&t) {
			out = append(out, objectIn(b.form, t))
		}
	}
	return out
}

func (b *specBuilder) usedCapabilities(_ context.Context, stored []any) any {
	var out []fileObject
	// Also export each metric that a per-feature rate names, because apply would otherwise refuse the rate.
	isFeature := map[string]bool{}
	for id := range b.capabilities {
		for feature := range FeatureRatesOf(b.allCapabilities[id]) {
			isFeature[feature] = true
		}
	}
	for _, c := range valuesOf[client.Capability](stored) {
		isWanted := b.capabilities[c.ID] || isFeature[c.ID] || b.isOfCluster
		if isWanted && !c.Builtin {
			out = append(out, objectIn(b.form, c))
		}
	}
	return out
}

// FeatureRatesOf returns what each product feature costs in a metric such as credits, or nil if no rates are set.
func FeatureRatesOf(c client.Capability) map[string]string {
	if c.FeatureRates == nil {
		return nil
	}
	return *c.FeatureRates
}
