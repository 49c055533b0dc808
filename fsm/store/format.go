package store

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/bursar-dev/bursar/fsm/internal/kv"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Format returns the store's format number, or 0 for an empty store. It returns an error if this program cannot read
// the format, or if the store has data but no valid format number.
func (s *Store) Format() (uint32, error) {
	v, closer, err := s.DB.Get(schema.KeyFormat)
	if errors.Is(err, pebble.ErrNotFound) {
		return 0, Scan(s.DB, nil, nil, false, func(_, _ []byte) (bool, error) {
			return false, fmt.Errorf("%s is damaged, or a database of another program", s.Dir)
		})
	}
	if err != nil {
		return 0, err
	}
	defer closer.Close()
	if len(v) != 4 {
		return 0, fmt.Errorf("the format number of %s is damaged", s.Dir)
	}
	format := binary.BigEndian.Uint32(v)
	return format, checkStoreFormat("the state in "+s.Dir, format)
}

// ClaimFormat durably writes this program's format number to the store, so that older programs refuse to open the
// store.
func (s *Store) ClaimFormat() error { return s.SetFormat(schema.LatestVersion) }

// SetFormat writes the format number of a cluster version to the store, and flushes the store.
func (s *Store) SetFormat(v schema.Version) error {
	if err := s.DB.Set(schema.KeyFormat, FormatValue(v), pebble.NoSync); err != nil {
		return err
	}
	return s.Flush()
}

// BeginFormat writes this program's format number to an empty store. The store's first flush makes the number durable.
func (s *Store) BeginFormat() error {
	return s.DB.Set(schema.KeyFormat, FormatValue(schema.LatestVersion), pebble.NoSync)
}

// CopyFormat ends a copy of another store by writing that store's format number. The next flush makes the number durable.
func (s *Store) CopyFormat(from *Store) error {
	format, err := from.Format()
	if err != nil {
		return err
	}
	return s.DB.Set(schema.KeyFormat, binary.BigEndian.AppendUint32(nil, format), pebble.NoSync)
}

// FormatValue encodes the store format number of a cluster version, as the value for schema.KeyFormat.
func FormatValue(v schema.Version) []byte { return binary.BigEndian.AppendUint32(nil, v.StoreFormat()) }

// checkStoreFormat returns an error if this program cannot read a store or a snapshot with the given format number.
func checkStoreFormat(what string, format uint32) error {
	if format == 0 || format > schema.LatestVersion.StoreFormat() {
		return schema.UnknownFormat(what, format)
	}
	return nil
}

// AppliedMark records how far a store has applied the Raft log. Every commit writes the mark in the same batch as the
// changes of the applied entries.
type AppliedMark struct {
	// Index and Term identify the last applied log entry.
	Index, Term uint64
	// Sum is the running checksum of the state after the last applied entry.
	Sum uint64
	// Now is the cluster's time as of the last applied log entry, in Unix milliseconds.
	Now int64
}

const appliedMarkSize = 32

// Value encodes the store's position in the Raft log, for storing under schema.KeyApplied.
func (a AppliedMark) Value() []byte {
	v := make([]byte, 0, appliedMarkSize)
	for _, n := range []uint64{a.Index, a.Term, a.Sum, uint64(a.Now)} {
		v = binary.BigEndian.AppendUint64(v, n)
	}
	return v
}

// ReadApplied reads a store's applied mark. It returns the zero mark for a store that has applied no log entry.
func ReadApplied(r kv.Reader) (a AppliedMark, err error) {
	err = Scan(r, schema.KeyApplied, schema.KeyAfter(schema.KeyApplied), false, func(_, v []byte) (bool, error) {
		if len(v) != appliedMarkSize {
			return false, fmt.Errorf("the applied mark has %d bytes instead of %d", len(v), appliedMarkSize)
		}
		a.Index = binary.BigEndian.Uint64(v)
		a.Term = binary.BigEndian.Uint64(v[8:])
		a.Sum = binary.BigEndian.Uint64(v[16:])
		a.Now = int64(binary.BigEndian.Uint64(v[24:]))
		return false, nil
	})
	return a, err
}
