package keys

import (
	"context"
	"errors"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/ledger"
	"github.com/bursar-dev/bursar/client"
	fsmledger "github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// addLastUses gives keys the time of their latest calls.
func (h *Handlers) addLastUses(ctx context.Context, account string, keys []client.Key) error {
	knowsAll := false
	err := h.Machine().ReadLedger(ctx, account, func(l *fsmledger.Reader) error {
		knowsAll = l.KnowsAllLastCalls()
		for i := range keys {
			at, err := l.LastCallOfKey(keys[i].ID)
			if err != nil {
				return err
			}
			keys[i].LastUsedAt = api.MomentOrNull(at)
		}
		return nil
	})
	for i := 0; i < len(keys) && err == nil && !knowsAll; i++ {
		if keys[i].LastUsedAt == nil {
			err = h.searchLastUse(ctx, account, &keys[i])
		}
	}
	return err
}

// searchLastUse looks through the lines, while some from before an upgrade have not been summed yet.
func (h *Handlers) searchLastUse(ctx context.Context, account string, k *client.Key) error {
	lines := fsmledger.Filter{Entity: k.ID, SkipWrittenOff: true}
	if k.Parent != "" { // which is in no line's chain
		lines.Entity, lines.Key = "", k.ID
	}
	last, next, err := h.Machine().ListLedger(ctx, account, lines, 0, 1)
	for reads := 1; err == nil && len(last) == 0 && next != 0 && reads < ledger.MaxLedgerReads; reads++ {
		last, next, err = h.Machine().ListLedger(ctx, account, lines, next, 1)
	}
	if _, sealed := errors.AsType[*segment.UnavailableError](err); sealed {
		return nil // a key can be managed while the archive is down
	}
	if len(last) > 0 {
		k.LastUsedAt = api.MomentOrNull(last[0].Event.At)
	}
	return err
}
