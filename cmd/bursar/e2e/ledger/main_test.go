// Package ledger tests backups, exports, statements and reconciliation.
package ledger

import (
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
