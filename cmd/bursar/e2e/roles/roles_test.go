// Package roles opens every page of the console as every built-in role, in a real browser.
package roles

import (
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }

func TestEveryPageAsEveryRole(t *testing.T) { e2e.Browse(t, "roles.spec") }
