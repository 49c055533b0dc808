package gateway

import (
	"errors"
	"log/slog"
	"path/filepath"
)

// CheckDir returns why a gateway could not start on the journal in dir (Options.Dir), as when a newer
// version wrote it. It changes nothing.
func CheckDir(dir string) error {
	j := &journal{path: filepath.Join(dir, journalFile), calls: map[string]*entry{}, log: slog.New(slog.DiscardHandler)}
	_, _, err := batchDirIn(dir).records()
	return errors.Join(j.read(), err)
}
