//go:build !linux

package fleet

import (
	"sync/atomic"
	"testing"
)

func withSlowSyncs(t *testing.T, _ *atomic.Int64, _ func()) {
	t.Skip("only Linux can delay a child's syncs")
}
