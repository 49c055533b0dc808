// Package limits tests budgets, rate limits and alerts across a cluster.
package limits

import (
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
