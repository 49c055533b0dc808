package duty

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestEachRestartInATermIsFollowedByOneTopUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := slog.New(slog.DiscardHandler)
		m, err := fsm.Open("state", fsm.Options{FS: vfs.NewMem(), Logger: log})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		var applying sync.Mutex
		apply := func(body fsm.Body) {
			applying.Lock()
			defer applying.Unlock()
			index, _ := m.Applied()
			data, _ := fsm.Encode(&fsm.Command{At: time.Now().UnixMilli(), Body: body})
			if out, err := m.Apply([]fsm.Entry{{Index: index + 1, Term: 1, Data: data}}); err != nil || out[0].Err != nil {
				t.Errorf("%T: %+v, %v", body, out, err)
			}
		}
		apply(fsm.Init{ClusterID: "c", Shares: schema.DefaultShares, MaxStalenessMS: 10_000, Version: schema.LatestVersion})
		apply(fsm.AdmitNode{Name: "n1"})
		apply(fsm.BootNode{Node: 1, Boot: 1})
		apply(fsm.PutAccount{ID: "acme"})
		apply(fsm.PutAssignments{Account: "acme", Items: []fsm.AssignmentPut{{Assignment: schema.Assignment{
			ID: "asg_1", Entity: "acme", Capability: schema.CapRequests, Limit: 1000,
			Cadence: schema.Cadence{Every: schema.EveryMonth, Timezone: "UTC"}, Enforcement: schema.Hard, Mode: schema.Cap,
		}}}})
		var topUps atomic.Uint64
		go Leases{Machine: m, Log: log}.Run(t.Context(), func(_ context.Context, body fsm.Body) error {
			topUps.Add(1)
			apply(body)
			return nil
		})
		for restarts := range uint64(3) {
			if time.Sleep(4*leasesPoll + time.Millisecond); topUps.Load() != restarts {
				t.Errorf("%d top-ups after %d restarts", topUps.Load(), restarts)
			}
			apply(fsm.DrainNode{Node: 1, Boot: restarts + 1})
			apply(fsm.BootNode{Node: 1, Boot: restarts + 2})
		}
	})
}
