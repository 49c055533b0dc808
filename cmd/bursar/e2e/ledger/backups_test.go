package ledger

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestAnEncryptedBackupByABackupTokenBecomesACluster(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	c := e2e.StartCluster(t, 1, func(*e2e.Node) {})
	c.MustBursar(0, "account", "create", e2e.Account, "Acme")
	var token client.Token
	if err := json.Unmarshal([]byte(c.MustBursar(0, "token", "create", "nightly", "--role", "backup", "-o", "json")), &token); err != nil {
		t.Fatal(err)
	}
	key, store := filepath.Join(t.TempDir(), "key"), t.TempDir()
	public, job := strings.TrimSpace(c.MustBursar(0, "backups", "keygen", key)), *c
	job.Token = token.Token
	for range 3 {
		job.MustBursar(0, "backups", "run", "--to", store, "--encrypt-to", public, "--keep", "2")
	}
	if _, _, code := job.Bursar(0, "backups", "run", "--to", filepath.Join(store, "unmounted"), "--encrypt-to", public); code != e2e.ExitFailed {
		t.Errorf("a backup to a missing directory ends with %d", code)
	}
	if list := c.MustBursar(0, "backups", "list", store); strings.Count(list, ".age") != 2 {
		t.Errorf("want two backups:\n%s", list)
	}
	if status := c.MustBursar(0, "backups", "status"); strings.Contains(status, "never") || !strings.Contains(status, "(1 in total)") || !strings.Contains(status, "unmounted") {
		t.Errorf("status:\n%s", status)
	}
	if _, said, code := c.Bursar(0, "restore", "--check", store); code != e2e.ExitFailed || !strings.Contains(said, "--backup-key-file") {
		t.Errorf("without the key: %d %s", code, said)
	}
	restored := startRestored(t, 1, c.Token, store, "--backup-key-file", key)
	if diff := cmp.Diff(readBooks(c, 0), readBooks(restored, 0)); diff != "" {
		t.Errorf("the books differ (-old +new):\n%s", diff)
	}
}
