package api

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// CostCenterKey is the one key of an entity's metadata that ledger:book may write.
const CostCenterKey = "cost_center"

// WithCostCenter returns a copy of an entity that has a cost center.
func WithCostCenter(e schema.Entity, center string) schema.Entity {
	metadata := map[string]string{}
	maps.Copy(metadata, e.Metadata)
	metadata[CostCenterKey] = center
	e.Metadata = metadata
	e.Observe = schema.SwitchUnset // a write of the copy leaves the switch alone
	return e
}

// KeepsAllButCostCenter reports whether a write changes nothing else of an entity.
func KeepsAllButCostCenter(stored, next schema.Entity) bool {
	sameParent := cmp.Or(stored.Parent, stored.Account) == cmp.Or(next.Parent, stored.Account)
	sameMetadata := maps.Equal(WithCostCenter(stored, "").Metadata, WithCostCenter(next, "").Metadata)
	return sameParent && sameMetadata && stored.Type == next.Type && stored.Name == next.Name
}

// KeepsBooks reports whether the caller has ledger:book.
func (a *API) KeepsBooks(ctx context.Context, account string) bool {
	return a.Allow(ctx, account, people.LedgerBook, account) == nil
}

// AllowLabels refuses a role at or below a team a cost center, and any other metadata that would override what their team has from
// above. Statements go by the nearest entity, so that would bill another team. e may be new, and so may its parent; below
// is its nearest ancestor that exists.
func (a *API) AllowLabels(ctx context.Context, e schema.Entity, below string) error {
	if a.KeepsBooks(ctx, e.Account) || Caller(ctx).IsBackend() {
		return nil
	}
	rights := *Caller(ctx).In(e.Account)
	_, err := a.View(func(v *fsm.View) error {
		stored := cmp.Or(v.Entity(e.Account, e.ID), &schema.Entity{})
		below := cmp.Or(stored.Parent, below)
		team := people.Of(v).JudgeBelow(v, &rights, "entity:write", below).At
		rights.Grants = slices.DeleteFunc(slices.Clone(rights.Grants), func(g people.Grant) bool { return g.IsWithinTeam(v, e.Account) })
		if otherwise := people.Of(v).JudgeBelow(v, &rights, "entity:write", below); otherwise.Allowed() {
			return nil
		}
		keys := []string{CostCenterKey}
		for above := v.Entity(e.Account, team); above != nil; above = v.Entity(e.Account, above.Parent) {
			keys = slices.AppendSeq(keys, maps.Keys(above.Metadata))
		}
		for _, key := range keys {
			if e.Metadata[key] != stored.Metadata[key] {
				return Forbidden("A team admin cannot change the metadata field %q, because it can affect who is billed. Ask an owner to change it.", Shown(key))
			}
		}
		return nil
	})
	return err
}
