package fsm

import (
	"context"
	"errors"
	"sync"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/fsm/store"
	"github.com/bursar-dev/bursar/fsm/verify"
)

// VerifyLedger verifies an account's ledger at the present index. Errors: ErrNotFound, ctx's or Step's.
func (m *Machine) VerifyLedger(ctx context.Context, account string, o verify.Options) (out *verify.Report, err error) {
	defer m.segments.Hold()()
	err = m.readSums([]string{account}, func(snap *ledger.Snapshot) error {
		out, err = verify.Ledger(ctx, snap, account, o)
		return err
	})
	return out, err
}

// OfflineState is the state of a stopped node, open for reading. It shows what the node had applied, and
// changes no data in the node's directory. It is safe for concurrent use.
type OfflineState struct {
	store    *store.Store
	segments *segment.Dir
	buffers  func() (*ledger.SumBuffers, error) // reads them once
}

// OpenOffline opens the state directory of a node that is not running. Options.Observer is not used.
func OpenOffline(dir string, o Options) (*OfflineState, error) {
	o.defaults()
	st, err := store.OpenReadOnly(o.FS, dir, o.Logger)
	if err != nil {
		return nil, err
	}
	b := &OfflineState{store: st, segments: segment.OpenReadOnly(o.FS, o.FS.PathJoin(dir, store.SegmentsDir), o.Logger)}
	if _, err := b.store.Format(); err != nil {
		return nil, errors.Join(err, b.Close())
	}
	b.buffers = sync.OnceValues(func() (*ledger.SumBuffers, error) {
		buffers := &ledger.SumBuffers{}
		return buffers, buffers.Load(b.store.DB)
	})
	return b, nil
}

// Close closes the books, also after a read has failed: no background work can hang, and the store's lock must be released.
func (b *OfflineState) Close() (err error) {
	defer store.RecoverFatal(&err)
	return b.store.DB.Close()
}

// Accounts returns the ids of all accounts, ascending.
func (b *OfflineState) Accounts() (ids []string, err error) {
	defer store.RecoverFatal(&err)
	lower, upper := schema.TableRange(schema.TableAccount)
	err = store.Scan(b.store.DB, lower, upper, false, func(key, _ []byte) (bool, error) {
		ids = append(ids, string(key[1:]))
		return true, nil
	})
	return ids, err
}

// VerifyLedger verifies an account's ledger; see Machine.VerifyLedger.
func (b *OfflineState) VerifyLedger(
	ctx context.Context, account string, o verify.Options,
) (out *verify.Report, err error) {
	defer store.RecoverFatal(&err)
	buffers, err := b.buffers()
	if err != nil {
		fault := verify.Fault{Kind: verify.FaultUnreadable, Where: "the store", Found: err.Error()}
		return &verify.Report{Account: account, FaultCount: 1, Faults: []verify.Fault{fault}}, nil
	}
	snap := buffers.Snapshot(b.store.DB, b.segments, []string{account})
	defer snap.Close()
	return verify.Ledger(ctx, snap, account, o)
}
