package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/internal/pause"
)

func TestSealingRestsUnlessItIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, now := Sealing{After: 10 * time.Second}, time.Now()
		for _, c := range []struct {
			lines      uint64
			oldest     time.Duration
			due, rests bool
		}{
			{1, s.After - time.Second, false, true},
			{1, s.After + s.poll(), true, true},
			{1, s.After + 3*s.poll(), true, false},
			{backlogLines, time.Second, true, true},
			{backlogLines + ledger.MaxSegmentLines, time.Second, true, false},
		} {
			due, late := s.due(c.lines, now.Add(-c.oldest).UnixMilli(), now.UnixMilli())
			ctx := paceUnless(t.Context(), late)
			time.Sleep(time.Millisecond) // the work
			before := time.Now()
			if err := pause.Step(ctx); err != nil || due != c.due || time.Now().After(before) != c.rests {
				t.Errorf("%+v: due %v, and it rested for %v, %v", c, due, time.Since(before), err)
			}
		}
	})
}
