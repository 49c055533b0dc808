// Package bench tests `bursar bench`, and the comparison with Redis.
package bench

import (
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
