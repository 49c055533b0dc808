package budgets

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestReservedIsWaitedForOnlySoLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, tries := time.Now(), 0
		err := retryReserved(t.Context(), func() error {
			tries++
			return fmt.Errorf("%w: node 2", api.ErrNotAllSaid)
		})
		if p := api.ProblemOf(err); p.Status != 503 || p.Code != api.CodeUnavailable {
			t.Errorf("problem = %+v, want 503", p.Problem)
		}
		if took := time.Since(began); took != api.BarrierWait || tries < 2 {
			t.Errorf("gave up after %v and %d tries, want %v", took, tries, api.BarrierWait)
		}
		tries = 0
		if err := retryReserved(t.Context(), func() error { tries++; return schema.ErrNotFound }); err != schema.ErrNotFound || tries != 1 {
			t.Errorf("another error: %v after %d tries, want it at once", err, tries)
		}
	})
}
