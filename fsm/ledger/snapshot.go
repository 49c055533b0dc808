package ledger

import (
	"bytes"

	"github.com/bursar-dev/bursar/fsm/internal/kv"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/fsm/store"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Snapshot is a view of the store at one log index, together with some accounts' sum buffers at that index. The methods
// of the embedded kv.Snapshot return sums without the buffered usage. Rows and ScanUnsealed include that usage.
type Snapshot struct {
	*kv.Snapshot
	files *segment.Dir
	// buffers maps an account to the account's sum buffers.
	buffers map[string][]*bufferView
}

// Files returns the directory in which this node keeps segment files.
func (s *Snapshot) Files() *segment.Dir { return s.files }

// iterateUnsealed returns an iterator over the store and the sum buffers, without sealed files. A range of sums must
// lie within one account.
func (s *Snapshot) iterateUnsealed(lower, upper []byte) (*rowIterator, error) {
	store, err := s.NewIter(kv.IterOptions{LowerBound: lower, UpperBound: upper})
	it := &rowIterator{upper: upper, store: store, rowsRead: s.RowsRead()}
	for _, b := range s.buffers[AccountOfRollup(lower)] {
		it.buffered = append(it.buffered, b.cursors(lower, upper)...)
	}
	return it, err
}

// ScanUnsealed calls f for each row in [lower, upper) until f returns false. Sums include buffered usage, but not the
// rows in sealed files. A range of sums must lie within one account.
func (s *Snapshot) ScanUnsealed(lower, upper []byte, f func(key, value []byte) (bool, error)) error {
	it, err := s.iterateUnsealed(lower, upper)
	if err != nil {
		return err
	}
	return it.each(lower, f)
}

// EachReplicatedRow visits every row of the store as if all buffered usage had been added to the stored sums. Replicas
// buffer different usage and group markers differently, but these rows are the same on every replica.
func (s *Snapshot) EachReplicatedRow(visit func(key, value []byte) error) error {
	rows := schema.MarkerRows{Visit: visit}
	f := func(key, value []byte) (bool, error) { return true, rows.Add(key, value) }
	// Skip the table that stores the sum buffers, because it differs between replicas. It sorts before the usage sums.
	buffers, from := schema.TableRange(schema.TableSumBuffer)
	if err := store.Scan(s, nil, buffers, false, f); err != nil {
		return err
	}
	for _, account := range sorting.Keys(s.buffers) {
		lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableRollup, account))
		if err := store.Scan(s, from, lower, false, f); err != nil {
			return err
		}
		if err := s.ScanUnsealed(lower, upper, f); err != nil {
			return err
		}
		from = upper
	}
	if err := store.Scan(s, from, nil, false, f); err != nil {
		return err
	}
	return rows.End()
}

// AccountOfRollup returns the account in the key of a stored sum, or "" for a key of another table.
func AccountOfRollup(key []byte) string {
	if len(key) == 0 || key[0] != schema.TableRollup {
		return ""
	}
	account, _, _ := bytes.Cut(key[1:], []byte{0})
	return string(account)
}

// storedZoneRules reads the cluster's time zone rules from a store, for callers that have no live state.
func storedZoneRules(r kv.Reader) (period.Rules, error) {
	var s schema.Settings
	_, err := store.Get(r, schema.KeySettings, &s)
	return s.ZoneRules, err
}

// storedZone reads an account's time zone from a store. known is false if the account does not exist.
func storedZone(r kv.Reader, account string) (zone period.Zone, known bool, err error) {
	var a schema.Account
	if known, err = store.Get(r, schema.AccountKey(account), &a); err != nil {
		return zone, false, err
	}
	rules, err := storedZoneRules(r)
	return rules.Zone(a.Timezone), known, err
}
