package ledger

import (
	"bytes"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm/internal/kv"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/fsm/store"
)

// Snapshot is the store at one index, with the buffers of some accounts at that index. Its own methods of reading lack
// the buffered usage; Rows and ScanUnsealed add it.
type Snapshot struct {
	*kv.Snapshot
	files   *segment.Dir
	buffers map[string][]*bufferView // by account
}

// Files returns the node's directory of segments.
func (s *Snapshot) Files() *segment.Dir { return s.files }

// iterateUnsealed returns an iterator over the store and the buffers. A range of sums must be of one account.
func (s *Snapshot) iterateUnsealed(lower, upper []byte) (*rowIterator, error) {
	store, err := s.NewIter(kv.IterOptions{LowerBound: lower, UpperBound: upper})
	it := &rowIterator{upper: upper, store: store, rowsRead: s.RowsRead()}
	for _, b := range s.buffers[AccountOfRollup(lower)] {
		it.buffered = append(it.buffered, b.cursors(lower, upper)...)
	}
	return it, err
}

// ScanUnsealed is scan for iterateUnsealed.
func (s *Snapshot) ScanUnsealed(lower, upper []byte, f func(key, value []byte) (bool, error)) error {
	it, err := s.iterateUnsealed(lower, upper)
	if err != nil {
		return err
	}
	return it.each(lower, f)
}

// EachReplicatedRow visits the store as it would be with all buffers folded, which is the same on every replica.
func (s *Snapshot) EachReplicatedRow(visit func(key, value []byte) error) error {
	f := func(key, value []byte) (bool, error) { return true, visit(key, value) }
	buffers, from := schema.TableRange(schema.TableSumBuffer) // which is before TableRollup
	if err := store.Scan(s, nil, buffers, false, f); err != nil {
		return err
	}
	for _, account := range slices.Sorted(maps.Keys(s.buffers)) {
		lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableRollup, account))
		if err := store.Scan(s, from, lower, false, f); err != nil {
			return err
		}
		if err := s.ScanUnsealed(lower, upper, f); err != nil {
			return err
		}
		from = upper
	}
	return store.Scan(s, from, nil, false, f)
}

// AccountOfRollup returns the account of a rollup's key, or "" for a key of another table.
func AccountOfRollup(key []byte) string {
	if len(key) == 0 || key[0] != schema.TableRollup {
		return ""
	}
	account, _, _ := bytes.Cut(key[1:], []byte{0})
	return string(account)
}

// storedZoneRules reads the rules from a store, for readers that have no state.
func storedZoneRules(r kv.Reader) (period.Rules, error) {
	var s schema.Settings
	_, err := store.Get(r, schema.KeySettings, &s)
	return s.ZoneRules, err
}

// storedZone reads an account's time zone from a store. known says that the account exists.
func storedZone(r kv.Reader, account string) (zone period.Zone, known bool, err error) {
	var a schema.Account
	if known, err = store.Get(r, schema.AccountKey(account), &a); err != nil {
		return zone, false, err
	}
	rules, err := storedZoneRules(r)
	return rules.Zone(a.Timezone), known, err
}
