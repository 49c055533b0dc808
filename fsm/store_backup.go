package fsm

import (
	"context"
	"io"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/store"
)

// WriteBackup streams a consistent copy of the state and of all sealed lines, while entries are applied. It goes on
// without a segment that is lost, which the backup then says. It fails if a source of segments does not answer.
func (m *Machine) WriteBackup(ctx context.Context, w io.Writer) (index uint64, err error) {
	return m.writeBackup(ctx, w, true)
}

// WriteBackupState is WriteBackup without the segments. It becomes a backup when each that it lists is appended to it,
// by store.CompressSegment.
func (m *Machine) WriteBackupState(ctx context.Context, w io.Writer) (index uint64, err error) {
	return m.writeBackup(ctx, w, false)
}

func (m *Machine) writeBackup(ctx context.Context, w io.Writer, withSegments bool) (index uint64, err error) {
	defer m.segments.Hold()()
	backup, err := store.NewBackupWriter(w)
	if err != nil {
		return 0, err
	}
	err = m.readSums(nil, func(snap *ledger.Snapshot) (err error) {
		index, err = backup.WriteState(snap)
		return err
	})
	if err != nil {
		return 0, err
	}
	if withSegments {
		if err := backup.WriteSegments(ctx, m.segments); err != nil {
			return 0, err
		}
	}
	return index, backup.Close()
}

// InstallBackupState is InstallSnapshot for the state of a backup.
func (m *Machine) InstallBackupState(b *store.BackupReader) error {
	if err := m.InstallSnapshot(b.State()); err != nil {
		return err
	}
	index, _ := m.Applied()
	return b.NoteInstalled(index, machineRows{m})
}

// InstallBackup is InstallSnapshot for a backup. After an error the machine may lack segments, and must not be used.
func (m *Machine) InstallBackup(r io.Reader) error {
	_, err := store.ReadBackup(r, m.InstallBackupState, m.segments.Receive)
	return err
}
