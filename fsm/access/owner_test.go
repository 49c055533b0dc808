package access

import (
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

var (
	directoryToken = digest(200)

	suspendEve    = people.Body(people.SetStatus{By: people.Cluster, Account: "acme", Member: "mem_eve", Suspended: true})
	resumeEve     = people.Body(people.SetStatus{By: people.Cluster, Account: "acme", Member: "mem_eve"})
	removeEve     = people.Body(people.RemoveMember{By: people.Cluster, Account: "acme", Member: "mem_eve"})
	deactivateEve = people.Body(people.ListMember{Digest: directoryToken, Member: "mem_eve", Set: people.ListedSet{Active: new(false)}})
	reactivateEve = people.Body(people.ListMember{Digest: directoryToken, Member: "mem_eve", Set: people.ListedSet{Active: new(true)}})
	deleteEve     = people.Body(people.ListMember{Digest: directoryToken, Member: "mem_eve", Gone: true})
)

// ofEvesKeys is the role that allows eve's keys.
var ofEvesKeys = people.Grant{Role: people.Ordinary, Entity: "team"}

// inviteEve invites eve, who accepts. n makes the invitation unique.
func (r *rig) inviteEve(n byte) {
	r.t.Helper()
	var grants []people.Grant
	if r.m.Version() >= schema.Version12 {
		grants = append(grants, ofEvesKeys)
	}
	r.must(people.Body(people.Invite{
		By: people.Cluster, Account: "acme", Member: "mem_eve", Person: people.Person{ID: "per_eve", Email: "eve@acme.test"},
		Grants: grants, Invitation: people.Invitation{Digest: digest(n), ExpiresAt: schema.Forever},
	}))
	accept := people.AcceptInvitation{Invitation: digest(n), SignIn: people.SignIn{Proof: people.Proof{Person: "per_eve"}}}
	r.must(people.Body(accept))
}

// newEvesKeys has eve's own key_1 with a child, and key_2, a shared key that she has made.
func newEvesKeys(t *testing.T, version schema.Version) *rig {
	r := newRigAt(t, version)
	r.must(fsm.PutEntities{
		Account: "acme", Items: []schema.Entity{{ID: "alice", Type: "user", Parent: "team", Metadata: map[string]string{"email": "eve@acme.test"}}},
	})
	r.inviteEve(100)
	r.must(people.Body(people.PutDirectory{By: people.Cluster, Account: "acme", Digest: directoryToken}))
	r.must(people.Body(people.ListMember{Digest: directoryToken, Member: "mem_eve", Person: "per_eve", Fresh: true, Set: people.ListedSet{UserName: new("eve@acme.test")}}))
	own, shared := newKey("key_1", 1), newKey("key_2", 2)
	own.Key.Member, shared.Key.By = "mem_eve", "mem_eve"
	r.must(Body(own))
	r.must(Body(shared))
	r.must(newChild(digest(1), 1, time.Hour))
	return r
}

// wantWorking checks eve's key and its child, also after a restart. The shared key always works.
func (r *rig) wantWorking(when string, want bool) {
	r.t.Helper()
	for range 2 {
		if own, child, shared := r.opens(digest(1)), r.opens(childDigest(1)), r.opens(digest(2)); own != want || child != want || !shared {
			r.t.Errorf("%s: her key works: %t, its child: %t, the shared key: %t; want %t, %t, true", when, own, child, shared, want, want)
		}
		if err := r.m.Close(); err != nil {
			r.t.Fatal(err)
		}
		r.open()
	}
}

func TestOwnKeysStopWithTheirMember(t *testing.T) {
	for name, c := range map[string]struct{ leave, resume fsm.Body }{
		"suspended":           {suspendEve, resumeEve},
		"deactivated by SCIM": {deactivateEve, reactivateEve},
		"removed":             {leave: removeEve},
		"deleted by SCIM":     {leave: deleteEve},
	} {
		t.Run(name, func(t *testing.T) {
			r := newEvesKeys(t, schema.LatestVersion)
			r.wantWorking("at first", true)
			r.must(c.leave)
			r.wantWorking("after she has left", false)
			for _, parent := range [][32]byte{digest(1), childDigest(1)} {
				if err := r.apply(newChild(parent, 2, 0)); err == nil || err.Code != schema.CodeForbidden {
					t.Errorf("making a child key: %v", err)
				}
			}
			if err := r.apply(Body(ChangeKey{Account: "acme", ID: "key_1", Disabled: new(false)})); err == nil || err.Code != schema.CodeConflict {
				t.Errorf("enabling her key: %v", err)
			}
			late := newKey("key_3", 3)
			late.Key.Member = "mem_eve"
			if r.must(Body(late)); r.opens(digest(3)) {
				t.Error("a key that is made for her now works")
			}
			if c.resume == nil {
				r.inviteEve(101)
				r.must(suspendEve)
				r.must(resumeEve)
				r.wantWorking("after her email has joined anew", false)
				return
			}
			r.must(c.resume)
			r.wantWorking("after she is back", true)
		})
	}
}

func TestResumingAMemberLeavesADisabledKeyDisabled(t *testing.T) {
	r := newEvesKeys(t, schema.LatestVersion)
	r.must(Body(ChangeKey{Account: "acme", ID: "key_1", Disabled: new(true)}))
	r.must(suspendEve)
	r.must(resumeEve)
	r.wantWorking("after she is back", false)
}

func TestKeysOfThoseWhoLeftBeforeTheUpgradeKeepWorkingAndRaiseOneAlert(t *testing.T) {
	r := newEvesKeys(t, schema.Version4)
	r.must(suspendEve)
	if k := r.state().Key("acme", "key_1"); k.OwnerStatus != "" {
		t.Errorf("before the upgrade the key has a field that old nodes lack: %+v", k)
	}
	for range 2 {
		r.must(fsm.Upgrade{To: schema.Version5})
	}
	r.must(people.Body(people.SetRoles{By: people.Cluster, Account: "acme", Member: "mem_eve", Grants: []people.Grant{{Role: people.Auditor, Entity: "acme"}}}))
	r.wantWorking("after the upgrade", true)
	if k := r.state().Key("acme", "key_1"); k.OwnerStatus != OwnerSuspended {
		t.Errorf("the key is not marked: %+v", k)
	}
	alerts, _, err := r.m.ListAlerts("acme", fsm.AlertFilter{Event: schema.EventKeyOwnerLeft}, 0, 10)
	if err != nil || len(alerts) != 1 || string(alerts[0].Details) != `{"count":1,"keys":["key_1"]}` {
		t.Errorf("alerts %+v, %v", alerts, err)
	}
	r.must(resumeEve)
	if k := r.state().Key("acme", "key_1"); k.OwnerStatus != "" {
		t.Errorf("she is back, and the key is still marked: %+v", k)
	}
	r.must(suspendEve)
	r.wantWorking("after she has left again", false)
}

func TestAKeyThatIsHandedOverWorksWithoutItsFormerOwner(t *testing.T) {
	handOver := Body(HandOverKey{Account: "acme", ID: "key_1", By: "mem_boss"})
	for name, order := range map[string][]fsm.Body{"before she leaves": {handOver, removeEve}, "afterwards": {removeEve, handOver, handOver}} {
		r := newEvesKeys(t, schema.LatestVersion)
		if err := r.apply(Body(HandOverKey{Account: "acme", ID: childID(1)})); err == nil || err.Code != schema.CodeConflict {
			t.Errorf("handing over a child key: %v", err)
		}
		for _, b := range order {
			r.must(b)
		}
		for k := range r.state().Owned("acme", "mem_eve") {
			t.Errorf("%s: she still owns %s", name, k.ID)
		}
		r.wantWorking(name, true)
		if child := r.state().Key("acme", childID(1)); child.Member != "" {
			t.Errorf("%s: the child still counts for %s", name, child.Member)
		}
	}
}

func TestALeaversOldKeysStopAtVersion13(t *testing.T) {
	for name, upgrades := range map[string][]schema.Version{"in steps": {schema.Version12, schema.Version13}, "at once": {schema.Version13}} {
		r := newEvesKeys(t, schema.Version4)
		r.must(suspendEve)
		for _, to := range upgrades {
			r.must(fsm.Upgrade{To: to})
			r.wantWorking(name, to < schema.Version13)
		}
		alerts, _, err := r.m.ListAlerts("acme", fsm.AlertFilter{Event: schema.EventKeyOwnerLeft}, 0, 10)
		if err != nil || len(alerts) != len(upgrades) || string(alerts[0].Details) != `{"count":1,"keys":["key_1"]}` {
			t.Errorf("%s: alerts %+v, %v", name, alerts, err)
		}
		r.must(Body(HandOverKey{Account: "acme", ID: "key_1", By: "mem_boss"}))
		r.wantWorking(name+", and handed over", true)
	}
}
