package gateway

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"os"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/journal"
)

// replaceFile replaces a file by what fill writes, whole or not at all, so that it outlives a crash of the machine.
func replaceFile(path string, fill func(*json.Encoder) error) error {
	next := path + "-next"
	f, err := os.OpenFile(next, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(f)
	if err := cmp.Or(fill(json.NewEncoder(w)), w.Flush(), f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(next))
	}
	if err := os.Rename(next, path); err != nil {
		return err
	}
	return journal.SyncName(path)
}
