package pause

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestTicksFallOnMultiplesWheneverTheWaitBegins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const every = 100 * time.Millisecond
		start := time.Now()
		for i, late := range []time.Duration{0, 1, 37 * time.Millisecond, every - 1} {
			time.Sleep(late)
			<-Tick(every)
			if got, want := time.Since(start), time.Duration(i+1)*every; got != want {
				t.Errorf("a wait that began %v after a tick ended at %v, want %v", late, got, want)
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		if !ForTick(ctx, time.Second) || time.Since(start) != time.Second {
			t.Errorf("the first tick of a second came after %v", time.Since(start))
		}
		cancel()
		if ForTick(ctx, time.Second) {
			t.Error("a tick came after the context had ended")
		}
	})
}
