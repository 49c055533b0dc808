package people

import (
	"fmt"
	"io"
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// testStart is when the tests' clock begins: 2026-11-22T10:00:00Z.
const testStart = int64(1795341600000)

// rig is a state with two accounts. This is the tree of acme:
//
//	acme ← eng (org)   ← search (project)  ← alice (user)
//	                   ← chatbot (project) ← bob (user)
//	     ← sales (org) ← crm (project)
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
		fsm.Init{
			ClusterID: "c", Shares: schema.DefaultShares, MaxStalenessMS: 10_000, Version: version,
		}, fsm.PutAccount{ID: "acme"}, fsm.PutAccount{ID: "globex"},
		fsm.PutEntityTypes{Items: []schema.EntityType{{ID: "org"}, {ID: "project"}, {ID: "user"}}},
		fsm.PutEntities{Account: "acme", Items: []schema.Entity{
			{ID: "eng", Type: "org"}, {ID: "sales", Type: "org"}, {ID: "search", Type: "project", Parent: "eng"}, {ID: "chatbot", Type: "project", Parent: "eng"},
			{ID: "crm", Type: "project", Parent: "sales"}, {ID: "alice", Type: "user", Parent: "search"}, {ID: "bob", Type: "user", Parent: "chatbot"},
		}},
		fsm.PutToken{Token: schema.Token{ID: "tok_root", Role: schema.RoleRoot, Digest: [32]byte{1}}},
		fsm.PutToken{Token: schema.Token{ID: "tok_auditor", Role: schema.RoleAuditor, Digest: [32]byte{2}}},
		fsm.PutToken{Token: schema.Token{ID: "tok_globex", Role: schema.RoleAdmin, Account: "globex", Digest: [32]byte{3}}},
	} {
		r.must(b)
	}
	return r
}

func (r *rig) open() {
	r.t.Helper()
	m, err := fsm.Open("state", fsm.Options{FS: r.fs, Logger: slog.New(slog.NewTextHandler(io.Discard, nil)), Modules: map[uint8]fsm.Module{ID: New()}})
	if err != nil {
		r.t.Fatal(err)
	}
	r.m = m
}

func (r *rig) apply(b fsm.Body) *schema.Error {
	r.t.Helper()
	r.index++
	r.now++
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

var byRoot = By{ID: "tok_root"}

// invite is a command that invites a member. His id and email follow from his name.
func invite(by By, name string, grants ...Grant) Invite {
	return Invite{
		By: by, Account: "acme", Member: "mem_" + name, Person: Person{ID: "per_" + name, Email: name + "@acme.test"}, Grants: grants,
		Invitation: Invitation{Digest: digest("invitation of " + name), ExpiresAt: testStart + 1_000_000},
	}
}

func digest(text string) (d [32]byte) {
	copy(d[:], text)
	return d
}

// member makes an active member.
func (r *rig) member(name string, grants ...Grant) By {
	r.t.Helper()
	r.must(Body(invite(byRoot, name, grants...)))
	r.must(Body(accepted{Member: "mem_" + name}))
	return By{ID: "mem_" + name}
}

// accepted is a command of the tests: a member of acme accepts his invitation.
type accepted struct {
	Member string `msgpack:"m"`
	ByLink bool   `msgpack:"l"`
}

const kindAccepted kind = 255

func (accepted) kind() kind { return kindAccepted }

func (c accepted) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	m := s.Member("acme", c.Member)
	if m == nil {
		return p, notFound("no member %q", c.Member)
	}
	accept := s.Accept
	if c.ByLink {
		accept = s.acceptLink
	}
	next, err := accept(v, m)
	if err == nil {
		p.Do = func(t *fsm.Txn) { s.storeMember(t, next, "invitation.accept") }
	}
	return p, err
}

func TestMain(m *testing.M) {
	commands[kindAccepted] = decode[accepted]
	m.Run()
}
