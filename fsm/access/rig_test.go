package access

import (
	"fmt"
	"io"
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// testStart is when the tests' clock begins: 2026-11-22T10:00:00Z.
const testStart = int64(1795341600000)

// rig is a state with the account acme and its chain acme ← team ← alice.
type rig struct {
	t     testing.TB
	fs    vfs.FS
	m     *fsm.Machine
	index uint64
	now   int64
}

func newRig(t testing.TB) *rig { return newRigAt(t, schema.LatestVersion) }

func newRigAt(t testing.TB, version schema.Version) *rig {
	r := &rig{t: t, fs: vfs.NewMem(), now: testStart}
	r.open()
	t.Cleanup(func() { _ = r.m.Close() })
	for _, b := range []fsm.Body{
		fsm.Init{ClusterID: "c", Shares: schema.DefaultShares, MaxStalenessMS: 10_000, Version: version}, fsm.PutAccount{ID: "acme", Name: "Acme"},
		fsm.PutEntityTypes{Items: []schema.EntityType{{ID: "team"}, {ID: "user"}}},
		fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: "team", Type: "team"}, {ID: "alice", Type: "user", Parent: "team"}}},
	} {
		r.must(b)
	}
	return r
}

func (r *rig) open() {
	r.t.Helper()
	m, err := fsm.Open("state", fsm.Options{FS: r.fs, Logger: slog.New(slog.NewTextHandler(io.Discard, nil)), Modules: map[uint8]fsm.Module{ID: New(), people.ID: people.New()}})
	if err != nil {
		r.t.Fatal(err)
	}
	r.m = m
}

func (r *rig) apply(b fsm.Body) *schema.Error {
	r.t.Helper()
	r.index++
	data, err := fsm.Encode(&fsm.Command{ID: fmt.Sprint("c", r.index), At: r.now, Leader: 1, Actor: schema.Actor{Type: "token", ID: "t"}, Body: b})
	if err != nil {
		r.t.Fatal(err)
	}
	out, err := r.m.Apply([]fsm.Entry{{Index: r.index, Term: 1, Data: data}})
	if err != nil {
		r.t.Fatal(err)
	}
	return out[0].Err
}

func (r *rig) must(b fsm.Body) {
	r.t.Helper()
	if err := r.apply(b); err != nil {
		r.t.Fatalf("%T: %v", b, err)
	}
}

// state returns the module as it is in memory.
func (r *rig) state() (s *State) {
	r.m.View(func(v *fsm.View) { s = Of(v) })
	return s
}

// digest is that of the nth secret of a test.
func digest(n byte) [32]byte { return [32]byte{n} }

// newKey is a command that makes a key for alice with the nth secret.
func newKey(id string, n byte, budgets ...schema.Assignment) MakeKey {
	return MakeKey{Seed: Seed{n}, Budgets: budgets, Key: Key{
		ID: id, Account: "acme", Name: id, Entity: "alice", Hint: "bk_abc…wxyz", Secrets: []Secret{{Digest: digest(n)}},
	}}
}

func monthly(capability string, limit int64) schema.Assignment {
	return schema.Assignment{
		Capability: capability, Limit: limit, Cadence: schema.Cadence{Every: schema.EveryMonth, Timezone: "UTC"}, Enforcement: schema.Hard, Mode: schema.Cap,
	}
}
