package enforcer

import (
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// stallWatch is the output of a store's log. It calls stalled when the store makes a commit wait.
type stallWatch struct{ stalled func() }

func (w stallWatch) Write(line []byte) (int, error) {
	if strings.Contains(string(line), `event="write stall"`) {
		w.stalled()
	}
	return len(line), nil
}

// The disk hangs in a flush, so the memtables fill up and a commit waits.
func TestChecksAreAnsweredWhileACommitHangs(t *testing.T) {
	filler := strings.Repeat("x", 100)
	for name, write := range map[string]func(round int) fsm.Body{
		"of events": func(round int) fsm.Body {
			events := make([]schema.Event, 100)
			for i := range events {
				events[i] = schema.Event{Account: "other", ID: fmt.Sprint(filler, round, "-", i), At: time.Now().UnixMilli(), Chain: []string{"other"}}
			}
			return fsm.Reconcile{Parts: []schema.Part{{Node: 1, Events: events}}}
		},
		"of another command": func(round int) fsm.Body {
			entities := make([]schema.Entity, 100)
			for i := range entities {
				entities[i] = schema.Entity{ID: fmt.Sprint("u", round, "-", i), Type: "user", Name: filler}
			}
			return fsm.PutEntities{Account: "other", Items: entities}
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := newSoloNode(t)
			n.commit(fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: "bob", Type: "user"}}})
			n.assign("bob", schema.CapTokens, 1000, schema.EveryDay, schema.Hard)
			n.commit(prices(t, gpt, 0))
			n.stop()
			var armed atomic.Bool
			hangs, resume := make(chan struct{}), make(chan struct{})
			n.fs = errorfs.Wrap(n.fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
				isTable := strings.HasPrefix(op.Path, "state/") && strings.HasSuffix(op.Path, ".sst")
				if op.Kind == errorfs.OpCreate && isTable && armed.Load() {
					<-resume
				}
				return nil
			}))
			stalled := func() {
				if armed.CompareAndSwap(true, false) {
					n.peers.heard.Store(time.Now().UnixNano()) // filling the memtables may have taken long
					close(hangs)
				}
			}
			n.editState = func(o *fsm.Options) {
				o.SmallStore = true
				o.Logger = slog.New(slog.NewTextHandler(stallWatch{stalled}, nil))
			}
			n.start()
			const warm = `{"account":"acme","entities":["alice"],"usage":{"tokens":1}}`
			n.post("/v1/check", warm)

			armed.Store(true)
			written := make(chan struct{})
			go func() {
				defer close(written)
				for round := 0; armed.Load(); round++ {
					if _, err := n.peers.apply(write(round)); err != nil || n.m.Commit() != nil {
						t.Errorf("round %d: %v", round, err)
						return
					}
				}
			}()
			select {
			case <-hangs:
			case <-written:
				t.Fatal("no commit hung")
			}
			answered := make(chan struct{})
			go func() {
				defer close(answered)
				for _, c := range []struct{ what, token, body string }{
					{"a known caller", tokenAll, warm},
					{"a new token", tokenAcme, warm},
					{"a new caller", tokenAll, `{"account":"acme","entities":["bob"],"usage":{"tokens":1}}`},
					{"a reservation", tokenAll, `{"account":"acme","entities":["bob"],"usage":{"tokens":1},"reserve_ttl_ms":5000}`},
					{"new prices", tokenAll, `{"account":"acme","entities":["bob"],"model":"gpt","usage":{"input_tokens":1}}`},
				} {
					if a := n.do("POST", "/v1/check", c.token, c.body); a.json["allowed"] != true {
						t.Errorf("%s: %d %s", c.what, a.status, a.text)
					}
				}
			}()
			select {
			case <-answered:
			case <-time.After(8 * time.Second): // before the node would call itself stale
				t.Error("a check waits for the commit")
			}
			close(resume)
			<-answered
			<-written
		})
	}
}
