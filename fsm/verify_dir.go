package fsm

import (
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/bursar-dev/bursar/fsm/segment"
)

// Books is the state of a stopped node, open for reading. It shows what the node had applied, and
// changes nothing in the node's directory. It is safe for concurrent use.
type Books struct {
	store    *store
	segments *segment.Dir
}

// OpenBooks opens the state directory of a node that is not running. Options.Observer is not used.
func OpenBooks(dir string, o Options) (*Books, error) {
	o.defaults()
	name, err := readCurrent(o.FS, dir)
	if err != nil {
		return nil, fmt.Errorf("%s is not a node's state: %w", dir, err)
	}
	fail := newFailure(o.Logger)
	options := pebbleOptions(o.FS, fail, true)
	options.ReadOnly = true
	path := o.FS.PathJoin(dir, name)
	b := &Books{store: &store{dir: path, fail: fail}, segments: segment.OpenReadOnly(o.FS, o.FS.PathJoin(dir, segmentsDir), o.Logger)}
	err = func() (err error) {
		defer guard(&err)
		b.store.db, err = pebble.Open(path, options)
		return err
	}()
	if err != nil {
		return nil, fmt.Errorf("open the store in %s: %w", path, err)
	}
	if _, err := b.store.format(); err != nil {
		return nil, errors.Join(err, b.Close())
	}
	return b, nil
}

// Close closes the books.
func (b *Books) Close() error { return b.store.close() }

// Accounts returns the ids of all accounts, ascending.
func (b *Books) Accounts() (ids []string, err error) {
	defer guard(&err)
	lower, upper := tableRange(tableAccount)
	err = scan(b.store.db, lower, upper, false, func(key, _ []byte) (bool, error) {
		ids = append(ids, string(key[1:]))
		return true, nil
	})
	return ids, err
}

// VerifyLedger verifies an account's ledger; see Machine.VerifyLedger.
func (b *Books) VerifyLedger(ctx context.Context, account string, o VerifyOptions) (out *LedgerVerification, err error) {
	defer guard(&err)
	return verifyLedger(ctx, b.store.db, b.segments, account, &o)
}
