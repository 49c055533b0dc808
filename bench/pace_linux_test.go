package bench

import (
	"context"
	"runtime"
	"strings"
	"testing"
	"time"
)

func TestPaceNeverReturnsEarly(t *testing.T) {
	for _, wait := range []time.Duration{-time.Second, 0, 1, 50 * time.Microsecond, maxNap + time.Millisecond} {
		at := time.Now().Add(wait)
		if !pace(t.Context(), at) || time.Now().Before(at) {
			t.Errorf("a wait of %v has failed or ended early", wait)
		}
	}
}

// A pacer that held a processor would start the calls of the others late.
func TestAPacerWaitsInThePollerUntilItsContextEnds(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	came := make(chan bool, 1)
	go func() { came <- pace(ctx, time.Now().Add(time.Hour)) }()

	inPoller := func() bool {
		stacks := make([]byte, 1<<20)
		for stack := range strings.SplitSeq(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
			if strings.Contains(stack, "bench.pace(") && strings.Contains(stack, "[IO wait") {
				return true
			}
		}
		return false
	}
	for deadline := time.Now().Add(30 * time.Second); !inPoller(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the pacer never waits in the poller")
		}
	}
	cancel()
	if <-came {
		t.Error("the moment has come an hour early")
	}
}
