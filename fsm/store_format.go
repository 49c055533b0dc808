package fsm

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
)

// The hazard: a program that passes over what it cannot read comes up without an account, or without
// an event, and says nothing. So whatever has an unknown format stops the node.
//
// Older programs are not that careful, but they do refuse a store of another format. So a store gets
// this program's format when it is opened, before anything else is written. A snapshot has the format
// of its cluster version, because older nodes of that cluster have to read it.

// ErrFormat is wrapped by every error about data in a format that this program does not know.
var ErrFormat = errors.New("a newer version of Bursar wrote it: start that version or a later one; " +
	"to go back, restore a backup from before the upgrade (see docs/upgrading.md)")

// UnknownFormat returns the error for something stored, named by what, that has an unknown format.
func UnknownFormat(what string, format any) error {
	return fmt.Errorf("%s has format %v, which this program cannot read; %w", what, format, ErrFormat)
}

// CheckEntry returns an error that wraps ErrFormat if a newer program wrote a log entry.
func CheckEntry(e Entry) error {
	if _, err := Decode(e.Data); err != nil {
		return unreadable(e)
	}
	return nil
}

// unreadable returns why an entry that cannot be decoded stops the replica. It is nil for an entry that
// every replica rejects: a damaged one, or a Reconcile of a known format. A leader does not read the parts
// that it copies into that, and their senders keep the events of one that is rejected.
func unreadable(e Entry) error {
	data, what := e.Data, fmt.Sprintf("log entry %d", e.Index)
	switch {
	case len(data) < 2 || data[0] != commandMagic:
		return nil
	case versionOfLog(data[1]) == 0 && !IsLegacy(data):
		return UnknownFormat(what, data[1])
	case len(data) < commandHeader || kind(data[2]) == kindReconcile || binary.BigEndian.Uint32(data[3:]) != commandCRC(data):
		return nil
	}
	return UnknownFormat(what, fmt.Sprintf("%d with an unknown command or field (kind %d)", data[1], data[2]))
}

func (k kind) known() bool {
	return k == kindReconcile || int(k) < len(commands) && commands[k].decode != nil
}

// CheckDir reads the state directory of a stopped node without changing it. It returns the applied
// index, or an error that wraps ErrFormat. Other trouble is left to Open, which can say more.
func CheckDir(dir string, o Options) (applied uint64, err error) {
	b, err := OpenOffline(dir, o)
	if errors.Is(err, ErrFormat) {
		return 0, err
	}
	if err != nil {
		return 0, nil
	}
	defer b.Close()
	var mark appliedMark
	func() {
		defer guard(&err)
		mark, err = readApplied(b.store.db)
	}()
	return mark.Index, nil
}

// checkStoreFormat refuses the format of a store or a snapshot unless this program reads it.
func checkStoreFormat(what string, format uint32) error {
	if format == 0 || format > LatestVersion.StoreFormat() {
		return UnknownFormat(what, format)
	}
	return nil
}

func formatValue(v Version) []byte { return binary.BigEndian.AppendUint32(nil, v.StoreFormat()) }

// format returns the store's format if this program reads it, and 0 for an empty store.
func (s *store) format() (uint32, error) {
	v, closer, err := s.db.Get(keyFormat)
	if errors.Is(err, pebble.ErrNotFound) {
		return 0, scan(s.db, nil, nil, false, func(_, _ []byte) (bool, error) {
			return false, fmt.Errorf("%s is damaged, or a database of another program", s.dir)
		})
	}
	if err != nil {
		return 0, err
	}
	defer closer.Close()
	if len(v) != 4 {
		return 0, fmt.Errorf("the format number of %s is damaged", s.dir)
	}
	format := binary.BigEndian.Uint32(v)
	return format, checkStoreFormat("the state in "+s.dir, format)
}

// Claim does what Options.KeepFormat has left undone. Call it before the first Apply.
func (m *Machine) Claim() error { return m.read((*store).claim) }

// Unclaim gives the store the format of its cluster version, so that the program which wrote it opens it again.
func (m *Machine) Unclaim() error {
	format := formatValue(m.Version())
	return m.read(func(s *store) error { return s.db.Set(keyFormat, format, pebble.Sync) })
}

// claim gives the store this program's format, durably.
func (s *store) claim() error { return s.db.Set(keyFormat, formatValue(LatestVersion), pebble.Sync) }
