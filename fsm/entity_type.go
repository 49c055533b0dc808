package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

func (t *txn) applyPutEntityTypes(c PutEntityTypes) *schema.Error {
	const list = "entity_types"
	var f schema.Faults
	f.BulkSize(list, len(c.Items))
	if err := f.Err(); err != nil {
		return err
	}
	put := make(map[string]*schema.EntityType, len(c.Items))
	for i := range c.Items {
		put[c.Items[i].ID] = &c.Items[i]
	}
	f.Repeats(list, len(c.Items), func(i int) string { return c.Items[i].ID })
	for i := range c.Items {
		t.checkEntityType(&f, schema.ItemField(list, i), &c.Items[i], put)
	}
	if err := f.Err(); err != nil {
		return err
	}
	if err := t.checkLegacyPlacement(put); err != nil {
		return err
	}
	if err := room(message.New("entity types"), t.s.types, put, schema.MaxEntityTypes); err != nil {
		return err
	}
	for i := range c.Items {
		t.storeEntityType(&c.Items[i])
	}
	return nil
}

// checkEntityType checks one item against the existing types and those in the same call.
func (t *txn) checkEntityType(f *schema.Faults, field string, e *schema.EntityType, put map[string]*schema.EntityType) {
	f.ID(field+".id", "entity type's ID", e.ID)
	f.Name(field+".name", "entity type's name", e.Name)
	if e.ID == schema.TypeAccount || t.isKey(e.ID) {
		f.Add(field+".id", "The entity type %q is built in, so it cannot be redefined. Choose another ID.", e.ID)
	}
	if len(e.Parents) > schema.MaxParents {
		f.Add(field+".parents", "The entity type lists %d parent types. List at most %d, or none to allow any parent.",
			len(e.Parents), schema.MaxParents)
		return
	}
	for i, p := range e.Parents {
		switch {
		case slices.Index(e.Parents, p) < i:
			f.Add(schema.ItemField(field+".parents", i), "The parent type %q is listed twice. List it once.", p)
		case p != schema.TypeAccount && t.s.types[p] == nil && put[p] == nil:
			f.Add(schema.ItemField(field+".parents", i),
				"There is no entity type %q to use as a parent. Define it first, or in the same request.", p)
		}
	}
}

func (t *txn) storeEntityType(e *schema.EntityType) {
	var from any
	if old := t.s.types[e.ID]; old != nil {
		if old.Name == e.Name && slices.Equal(old.Parents, e.Parents) {
			return
		}
		from = old.Document()
	}
	t.s.types[e.ID] = e
	t.put(schema.EntityTypeKey(e.ID), e)
	t.changes.c.Global = true
	t.audit(schema.ActionEntityTypePut, "", e.ID, from, e.Document())
}

func (t *txn) applyPutCapabilities(c PutCapabilities) *schema.Error {
	const list = "capabilities"
	var f schema.Faults
	f.BulkSize(list, len(c.Items))
	if err := f.Err(); err != nil {
		return err
	}
	f.Repeats(list, len(c.Items), func(i int) string { return c.Items[i].ID })
	put := make(map[string]*schema.Capability, len(c.Items))
	for i := range c.Items {
		e := &c.Items[i]
		e.Builtin = false
		put[e.ID] = e
		field := schema.ItemField(list, i)
		f.ID(field+".id", "metric's ID", e.ID)
		f.Name(field+".unit", "metric's unit", e.Unit)
		if e.Unit == "" {
			f.Add(field+".unit",
				"The metric's unit is missing. Enter what the metric counts, in the singular, such as image.")
		}
		if e.Decimals > schema.MaxDecimals {
			f.Add(field+".decimals", "The number of decimals must be between 0 and %[2]d.", e.Decimals,
				schema.MaxDecimals)
		}
	}
	t.checkDerivations(&f, c.Items)
	if f.Err() == nil {
		t.checkFeatures(&f, c.Items, put)
	}
	if err := f.Err(); err != nil {
		return err
	}
	for i := range c.Items {
		if err := t.checkRedefinition(&c.Items[i]); err != nil {
			return err
		}
	}
	if err := room(message.New("metrics"), t.s.caps, put, schema.MaxCapabilities); err != nil {
		return err
	}
	for i := range c.Items {
		t.storeCapability(&c.Items[i])
	}
	return nil
}

// checkRedefinition refuses to change the meaning of amounts that are recorded already.
func (t *txn) checkRedefinition(c *schema.Capability) *schema.Error {
	old := t.capability(c.ID)
	if old == nil || old.Unit == c.Unit && old.Decimals == c.Decimals {
		return nil
	}
	if old.Builtin {
		err := schema.Conflict("The metric %[1]q is built in, so it cannot be redefined. Choose another ID.", c.ID,
			old.Unit, old.Decimals)
		err.Numbers = map[string]int64{"decimals": int64(old.Decimals), "requested": int64(c.Decimals)}
		return err
	}
	err := schema.Conflict("The metric %q must keep its unit %q and its %d decimals, because recorded amounts depend on them. Define a new metric instead.", c.ID, old.Unit, old.Decimals)
	err.Numbers = map[string]int64{"decimals": int64(old.Decimals), "requested": int64(c.Decimals)}
	return err
}

func (t *txn) storeCapability(c *schema.Capability) {
	var from any
	if old := t.capability(c.ID); old != nil {
		keepsCostRates := old.FromCost.String() == c.FromCost.String()
		if keepsCostRates && old.Features == c.Features {
			return // the rest is equal, otherwise checkRedefinition has refused it
		}
		from = old.Document()
		if keepsCostRates {
			c.Before, c.RateSince = old.Before, old.RateSince
		} else if old.FromCost != nil && c.FromCost != nil && !t.old(replay.RatesKeepNoPast) {
			c.Before, c.RateSince = old.FromCost, t.s.now
		}
		if !t.old(replay.SlicesAreUncapped) {
			c.FormerSlice = old.SliceSize()
			t.changes.c.Nodes = true // so that nodes derive their slots again
		}
	}
	t.s.caps[c.ID] = c
	t.put(schema.CapabilityKey(c.ID), c)
	t.changes.c.Global = true
	t.audit(schema.ActionCapabilityPut, "", c.ID, from, c.Document())
}

// room refuses a bulk write that would leave the cluster with more than limit things of a kind.
func room[T any](kind *message.Text, have, put map[string]T, limit int) *schema.Error {
	total := len(have)
	for id := range put {
		if _, ok := have[id]; !ok {
			total++
		}
	}
	if total <= limit {
		return nil
	}
	err := schema.Conflict("The cluster would have %[1]d %[2]s, and can have at most %[3]d. Reuse an existing one instead of adding another.", total, kind, limit)
	err.Numbers = map[string]int64{"limit": int64(limit), "have": int64(len(have)), "requested": int64(total - len(have))}
	return err
}

// usualTypes are the entity types that a refusal may suggest. Types belong to the cluster, so any other could tell of
// another tenant.
var usualTypes = []string{"org", "project", "team", TypeCustomer, "user"}

// typeAdvice says what to do about an unknown entity type. It suggests the usual types that exist, and also the given ones.
func (s *state) typeAdvice(also ...string) *message.Text {
	isUndefined := func(id string) bool { return s.types[id] == nil }
	choices := slices.DeleteFunc(slices.Clone(usualTypes), isUndefined)
	choices = append(choices, also...)
	if len(choices) == 0 {
		return message.New("Choose an existing type, or define the type first.")
	}
	return message.New("Choose an existing type, such as %s. To use a new type, define it first.",
		schema.Alternatives(choices))
}
