package main

import (
	"errors"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/bench"
)

func TestReplicatedRedisReservesUpToTheLimitAndSettlesOnce(t *testing.T) {
	var started servers
	defer func() {
		if err := started.close(); err != nil {
			t.Error(err)
		}
	}()
	chains := [][]string{{"alice", bench.CostedAccount}, {"bob", bench.CostedAccount}}
	system, err := startCostedRedis(t.Context(), &started, bench.StoreBudgets{Chains: chains, Limit: 2 * bench.CostedReserve})
	if errors.Is(err, errNotInstalled) || err != nil && strings.Contains(err.Error(), "unknown command") {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	ctx, server := t.Context(), system.Server
	calls := []bench.CostedCall{{ID: "1", Used: 70}, {ID: "2", Caller: 1, Used: 30}, {ID: "unreserved", Used: 5}}
	if err := server.Reserve(ctx, 0, calls[:2]); err != nil {
		t.Fatal(err)
	}
	if err := server.Reserve(ctx, 0, []bench.CostedCall{{ID: "3"}}); err == nil {
		t.Error("a third call was reserved under a limit for two")
	}
	if err := errors.Join(server.Settle(ctx, 0, calls), server.Settle(ctx, 0, calls)); err != nil {
		t.Fatal(err)
	}
	want := bench.Tally{Lines: 3, Requests: 3, Amount: 105}
	if got, err := server.Tally(ctx); err != nil || got != want || len(system.PIDs) != 3 {
		t.Errorf("%d servers have counted %+v, %v; want 3 and %+v", len(system.PIDs), got, err, want)
	}
}

func TestAWaitThatTimesOutAcknowledgesNothing(t *testing.T) {
	for want, reply := range map[bool][]any{true: {int64(1), int64(1)}, false: {int64(1), int64(0)}} {
		if err := synced(reply, 1); (err == nil) != want {
			t.Errorf("%v: %v", reply, err)
		}
	}
}
