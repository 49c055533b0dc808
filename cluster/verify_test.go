package cluster

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestALeaderRenewsItsProofBeforeAnybodyWaitsForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lease, roundTrip, askEvery = 500 * time.Millisecond, 120 * time.Millisecond, 100 * time.Millisecond
		var rounds atomic.Int64
		var deposed atomic.Bool
		v := newVerifier(func() error {
			rounds.Add(1)
			time.Sleep(roundTrip)
			return nil
		}, func() bool { return !deposed.Load() })
		if err := v.now(t.Context()); err != nil {
			t.Fatal(err)
		}
		for range 100 {
			time.Sleep(askEvery)
			asked := time.Now()
			if ago, err := v.within(t.Context(), lease); err != nil || ago > lease || time.Since(asked) > 0 {
				t.Fatalf("a proof of %v ago, after a wait of %v: %v", ago, time.Since(asked), err)
			}
		}
		if most := int64(100*askEvery/(lease/2)) + 1; rounds.Load() > most {
			t.Errorf("%d rounds, want at most %d", rounds.Load(), most)
		}

		deposed.Store(true)
		for range lease / askEvery {
			time.Sleep(askEvery)
			_, _ = v.within(t.Context(), lease)
		}
		if _, err := v.within(t.Context(), lease); !errors.Is(err, ErrNotLeader) {
			t.Errorf("a lease after the term has ended: %v", err)
		}
	})
}
