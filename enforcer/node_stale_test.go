package enforcer

import (
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A node that was cut off for longer than the staleness bound hears the leader again before it has what it missed.
func TestANodeThatHearsTheLeaderAndIsBehindIsStale(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 63)
		defer s.close()
		s.assign("team", 10, schema.EveryNever)
		nd := s.node(2)
		nd.set(&nd.cut, true)
		nd.set(&nd.late, true)
		time.Sleep(time.Second)
		s.commit(fsm.ArchiveEntity{Account: simAccount, ID: "alice", Archived: true})
		time.Sleep(schema.DefaultMaxStaleness)
		if nd.e.Ready() == nil {
			t.Fatal("ready though cut off for longer than the bound")
		}
		nd.set(&nd.cut, false)
		time.Sleep(time.Second)
		if nd.e.Ready() == nil {
			t.Error("ready with a state that is older than the bound")
		}
		nd.set(&nd.late, false)
		time.Sleep(time.Second)
		if err := nd.e.Ready(); err != nil {
			t.Error(err)
		}
	})
}
