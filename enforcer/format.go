package enforcer

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/fsm"
)

// Directories below Config.DataDir.
const (
	journalDir = "journal"
	outboxDir  = "outbox"
)

// CheckDir reads the reservations and the outbox in the data directory of a stopped node, without
// changing it. Its error wraps fsm.ErrFormat. Other trouble is left to Open, which can say more.
func CheckDir(fs vfs.FS, dataDir string, log *slog.Logger) error {
	for _, err := range []error{
		journal.CheckDir(fs, fs.PathJoin(dataDir, journalDir)),
		checkOutbox(fs, fs.PathJoin(dataDir, outboxDir), log),
	} {
		if errors.Is(err, fsm.ErrFormat) {
			return err
		}
	}
	return nil
}

func checkOutbox(fs vfs.FS, dir string, log *slog.Logger) error {
	db, err := pebble.Open(dir, &pebble.Options{FS: fs, ReadOnly: true, MemTableSize: outboxMemTableBytes, Logger: pebbleLog{log, dir}})
	if err != nil {
		return err
	}
	defer db.Close()
	if _, err := (&outbox{db: db}).load(); err != nil {
		return fmt.Errorf("%s: %w", dir, err)
	}
	return nil
}
