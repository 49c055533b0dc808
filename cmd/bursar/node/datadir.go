package node

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/filelock"
	"github.com/bursar-dev/bursar/internal/message"
)

// File modes of what a node keeps, and names below its data directory.
const (
	LockFile   = "LOCK"
	StateDir   = "state" // of the state machine
	gatewayDir = "gateway"

	ModeDir     = 0o700
	ModePrivate = 0o600
)

// LockDataDir locks the data directory against other processes until the returned file is closed.
// It creates the directory if it does not exist. The kernel releases the lock when the process
// ends, however that happens.
func LockDataDir(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, ModeDir); err != nil {
		return nil, fmt.Errorf("--data-dir: %w", err)
	}
	f, err := os.OpenFile(filepath.Join(dir, LockFile), os.O_CREATE|os.O_RDWR, ModePrivate)
	if err != nil {
		return nil, fmt.Errorf("--data-dir: %w", err)
	}
	err = filelock.Try(f)
	if err == nil {
		return f, nil
	}
	f.Close()
	if errors.Is(err, filelock.ErrLocked) {
		return nil, message.New("--data-dir %s is in use by another bursar process. Stop that process, or give this node its own directory.", dir)
	}
	return nil, fmt.Errorf("--data-dir %s cannot be locked, perhaps because it is on a network file system: %w", dir, err)
}

// checkFormats refuses a data directory that has anything in a format of a newer program. It only
// reads, so that program finds the directory as it left it.
func checkFormats(dir string, log *slog.Logger) error {
	applied, err := fsm.CheckDir(filepath.Join(dir, StateDir), fsm.Options{Logger: log})
	if err == nil {
		err = cluster.CheckDir(dir, applied)
	}
	if err == nil {
		err = enforcer.CheckDir(vfs.Default, dir, log)
	}
	if err == nil {
		err = gateway.CheckDir(filepath.Join(dir, gatewayDir))
	}
	if err != nil {
		return fmt.Errorf("--data-dir %s is left as it is: %w", dir, err)
	}
	return nil
}
