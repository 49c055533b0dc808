package api

import (
	"cmp"
	"context"
	"maps"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
)

// CostCenterKey is the one key of an entity's metadata that ledger:book may write.
const CostCenterKey = "cost_center"

// WithCostCenter returns a copy of an entity that has a cost center.
func WithCostCenter(e fsm.Entity, center string) fsm.Entity {
	metadata := map[string]string{}
	maps.Copy(metadata, e.Metadata)
	metadata[CostCenterKey] = center
	e.Metadata = metadata
	return e
}

// KeepsAllButCostCenter reports whether a write changes nothing else of an entity.
func KeepsAllButCostCenter(stored, next fsm.Entity) bool {
	sameParent := cmp.Or(stored.Parent, stored.Account) == cmp.Or(next.Parent, stored.Account)
	sameMetadata := maps.Equal(WithCostCenter(stored, "").Metadata, WithCostCenter(next, "").Metadata)
	return sameParent && sameMetadata && stored.Type == next.Type && stored.Name == next.Name
}

// KeepsBooks reports whether the caller has ledger:book.
func (a *API) KeepsBooks(ctx context.Context, account string) bool {
	return a.Allow(ctx, account, people.LedgerBook, account) == nil
}
