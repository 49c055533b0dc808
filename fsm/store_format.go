package fsm

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
)

// The hazard: a program that passes over what it cannot read comes up without an account, or without
// an event, and says nothing. So whatever has an unknown format stops the node.
//
// Older programs are not that careful, but they do refuse a store of another format. So a store gets
// this program's format when it is opened, before anything else is written. A snapshot has the format
// of its cluster version, because older nodes of that cluster have to read it.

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
	case schema.VersionOfLog(data[1]) == 0 && !IsLegacy(data):
		return schema.UnknownFormat(what, data[1])
	case len(data) < commandHeader || kind(data[2]) == kindReconcile || binary.BigEndian.Uint32(data[3:]) != commandCRC(data):
		return nil
	}
	return schema.UnknownFormat(what, fmt.Sprintf("%d with an unknown command or field (kind %d)", data[1], data[2]))
}

func (k kind) known() bool {
	return k == kindReconcile || int(k) < len(commands) && commands[k].decode != nil
}

// CheckDir reads the state directory of a stopped node without changing it. It returns the applied
// index, or an error that wraps ErrFormat. Other trouble is left to Open, which can say more.
func CheckDir(dir string, o Options) (applied uint64, err error) {
	b, err := OpenOffline(dir, o)
	if errors.Is(err, schema.ErrFormat) {
		return 0, err
	}
	if err != nil {
		return 0, nil
	}
	defer b.Close()
	var mark store.AppliedMark
	func() {
		defer store.RecoverFatal(&err)
		mark, err = store.ReadApplied(b.store.DB)
	}()
	return mark.Index, nil
}

// Claim does what Options.KeepFormat has left undone. Call it before the first Apply.
func (m *Machine) Claim() error { return m.read((*store.Store).ClaimFormat) }

// Unclaim gives the store the format of its cluster version, so that the program which wrote it opens it again.
func (m *Machine) Unclaim() error {
	version := m.Version()
	return m.read(func(s *store.Store) error { return s.SetFormat(version) })
}
