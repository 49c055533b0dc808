package node

import (
	"strings"
	"testing"
)

func TestFirstTokensAreLongAndDistinct(t *testing.T) {
	const root, other = "secret-of-the-root-token", "secret-of-another-token"
	for _, c := range []struct{ service, backup, want string }{
		{"secret", "", "BURSAR_FIRST_SERVICE_TOKEN is shorter"},
		{"", root, "BURSAR_ROOT_TOKEN and BURSAR_FIRST_BACKUP_TOKEN are the same"},
		{other, other + "\n", "BURSAR_FIRST_SERVICE_TOKEN and BURSAR_FIRST_BACKUP_TOKEN are the same"},
	} {
		t.Setenv("BURSAR_FIRST_SERVICE_TOKEN", c.service)
		t.Setenv("BURSAR_FIRST_BACKUP_TOKEN", c.backup)
		if _, err := FirstTokensFromEnv(root); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%v, want %q and no secret", err, c.want)
		}
	}
}
