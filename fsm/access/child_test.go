package access

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// childDigest is that of the secret of child n.
func childDigest(n int) (d [32]byte) {
	binary.BigEndian.PutUint64(d[8:], uint64(n))
	return d
}

func childID(n int) string { return fmt.Sprintf("key_c%04d", n) }

func newChild(parent [32]byte, n int, ttl time.Duration, budgets ...schema.Assignment) fsm.Body {
	d := childDigest(n)
	return Body(MakeChild{Parent: parent, ID: childID(n), Name: "child", Digest: d, TTLMS: ttl.Milliseconds(), Budgets: budgets, Seed: Seed(d[:16])})
}

// newFamily has key_1 with a line of children, each below the one before.
func newFamily(t *testing.T, generations int) *rig {
	r := newRig(t)
	r.must(Body(newKey("key_1", 1)))
	for n, parent := 1, digest(1); n <= generations; n, parent = n+1, childDigest(n) {
		r.must(newChild(parent, n, time.Hour, monthly(schema.CapUSD, 5)))
	}
	return r
}

func (r *rig) opens(d [32]byte) bool { return r.state().Presented(&d, r.now) != nil }

func TestAChildStopsWithEveryKeyAboveIt(t *testing.T) {
	for name, c := range map[string]struct {
		change Command
		back   bool
	}{
		"the top is revoked":    {change: RevokeKey{Account: "acme", ID: "key_1"}},
		"its parent is revoked": {change: RevokeKey{Account: "acme", ID: childID(2)}},
		"the top is rotated":    {change: RotateKey{Account: "acme", ID: "key_1", Digest: digest(2), OverlapMS: 600_000}},
		"the top has expired":   {change: ChangeKey{Account: "acme", ID: "key_1", ExpiresAt: new(testStart + 1)}},
		"the top is disabled":   {change: ChangeKey{Account: "acme", ID: "key_1", Disabled: new(true)}, back: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newFamily(t, 3)
			if !r.opens(childDigest(3)) {
				t.Fatal("the child does not work to begin with")
			}
			r.must(Body(c.change))
			if r.now++; r.opens(childDigest(3)) {
				t.Error("the child still works")
			}
			if err := r.apply(newChild(childDigest(3), 4, 0)); err == nil || err.Code != schema.CodeForbidden {
				t.Errorf("it makes a child: %v", err)
			}
			r.apply(Body(ChangeKey{Account: "acme", ID: "key_1", Disabled: new(false)}))
			if r.opens(childDigest(3)) != c.back {
				t.Errorf("once the top is enabled, it works: %v, want %v", !c.back, c.back)
			}
		})
	}
}

func TestAChildLivesNoLongerThanWhatMadeIt(t *testing.T) {
	r := newFamily(t, 1)
	r.must(newChild(childDigest(1), 2, 2*time.Hour))
	r.must(Body(RotateKey{Account: "acme", ID: "key_1", Digest: digest(2), OverlapMS: 5_000}))
	r.must(newChild(digest(1), 3, time.Hour))
	r.must(newChild(digest(2), 4, 0))
	for n, want := range map[int]time.Duration{2: time.Hour, 3: 5 * time.Second, 4: DefaultChildTTL} {
		if got := r.state().Key("acme", childID(n)).ExpiresAt - testStart; got != want.Milliseconds() {
			t.Errorf("child %d lives %d ms, want %v", n, got, want)
		}
	}
}

func TestWhatAChildMayNotBeOrDo(t *testing.T) {
	r := newFamily(t, MaxChildDepth)
	r.must(Body(PutPolicy{Policy: Policy{ID: "p", Account: "acme", ForbidChildKeys: true}}))
	for want, b := range map[string]fsm.Body{
		"at most 4 levels deep":              newChild(childDigest(MaxChildDepth), 9, 0),
		"ttl_ms":                             newChild(digest(1), 9, MaxChildTTL+time.Millisecond),
		"at most 8":                          newChild(digest(1), 9, 0, make([]schema.Assignment, MaxChildBudgets+1)...),
		`no metric "nothing"`:                newChild(digest(1), 9, 0, monthly("nothing", 1)),
		"secret cannot":                      Body(RotateKey{Account: "acme", ID: childID(1), Digest: digest(9)}),
		"expiry and policies":                Body(ChangeKey{Account: "acme", ID: childID(1), ExpiresAt: new(int64(0))}),
		"Apply the policy to":                Body(BindPolicy{Account: "acme", ID: "p", Entities: []string{childID(1)}}),
		"nothing can be created under a key": fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: "x", Type: "user", Parent: childID(1)}}},
	} {
		if err := r.apply(b); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	r.must(Body(BindPolicy{Account: "acme", ID: "p", Entities: []string{"team"}}))
	if err := r.apply(newChild(childDigest(1), 9, 0)); err == nil || !strings.Contains(err.Error(), `policy "p" does not allow child keys`) {
		t.Errorf("under a policy that forbids children: %v", err)
	}
}

func TestAFamilyHasAThousandLiveChildren(t *testing.T) {
	r := newFamily(t, 1)
	for n := 2; n <= MaxChildren; n++ {
		r.must(newChild([][32]byte{digest(1), childDigest(1)}[n%2], n, time.Hour))
	}
	if err := r.apply(newChild(childDigest(2), 1001, 0)); err == nil || err.Numbers["limit"] != MaxChildren {
		t.Fatalf("one more: %v", err)
	}
	r.must(Body(RevokeKey{Account: "acme", ID: childID(4)}))
	r.must(newChild(childDigest(2), 1001, 0))
	if s := r.state(); len(s.keys) != MaxChildren+1 || s.Key("acme", childID(4)) != nil {
		t.Errorf("%d keys in memory, want the revoked one replaced", len(s.keys))
	}
}

func TestChildrenThatHaveEndedLeaveNothingInMemory(t *testing.T) {
	r := newFamily(t, 3)
	for n := 4; n < maxSwept+10; n++ {
		r.must(newChild(childDigest(2), n, time.Hour))
	}
	r.must(Body(RevokeKey{Account: "acme", ID: childID(1)}))
	if keys, _, err := List(r.m, "acme", "", "", 1000, r.now); len(keys) != 1 || err != nil {
		t.Errorf("%d keys are listed, %v; want key_1 alone", len(keys), err)
	}
	if due := r.state().Sweeps(r.now+ChildGrace.Milliseconds()-1, 9); len(due) != 0 {
		t.Errorf("due within the grace: %v", due)
	}
	r.now += ChildGrace.Milliseconds()
	for range 2 { // with a restart between two entries
		r.must(Body(r.state().Sweeps(r.now, 9)[0]))
		if err := r.m.Close(); err != nil {
			t.Fatal(err)
		}
		r.open()
	}
	s := r.state()
	if len(s.keys) != 1 || len(s.secrets) != 1 || len(s.families) != 0 || s.count["acme"] != 1 {
		t.Errorf("%d keys, %d secrets, %d families, count %d", len(s.keys), len(s.secrets), len(s.families), s.count["acme"])
	}
	r.m.View(func(v *fsm.View) {
		for n := 1; n <= 3; n++ {
			if v.Entity("acme", childID(n)) != nil || v.AssignmentByNum(uint64(n)) != nil {
				t.Errorf("child %d has left its entity or its budget", n)
			}
		}
	})
	above, err := GoneAbove(r.m, "acme", childID(3))
	id, _, _ := GoneByDigest(r.m, childDigest(3))
	if want := []string{childID(2), childID(1), "key_1"}; !slices.Equal(above, want) || id.ID != childID(3) || err != nil {
		t.Errorf("above %v: %v, %v; want %v", id, above, err, want)
	}
	for _, kept := range []bool{true, false} {
		r.now += schema.MaxPast.Milliseconds() * 2 / 3
		r.must(fsm.PruneRows{})
		above, _ := GoneAbove(r.m, "acme", childID(3))
		if _, known, _ := GoneByDigest(r.m, childDigest(3)); known != kept || (above != nil) != kept {
			t.Errorf("the rows should be kept: %v; the secret is known: %v, with the keys %v above", kept, known, above)
		}
	}
}
