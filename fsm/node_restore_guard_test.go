package fsm

import (
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// restore applies what `bursar restore` does, to the state as it is.
func (d *desk) restore(cluster string) {
	d.t.Helper()
	d.must(Restore{ClusterID: cluster, Node: cluster})
	d.must(Upgrade{To: schema.LatestVersion})
	d.must(GuardRestore{From: "former", Index: 7})
}

func TestARestoreBeginsEveryGracePeriodAgain(t *testing.T) {
	for grace, want := range map[int64]int64{MinPurgeAfter.Milliseconds(): schema.DayMS, 30 * schema.DayMS: 30 * schema.DayMS} {
		d := newAcme(t)
		d.must(Upgrade{To: schema.LatestVersion})
		d.must(FreezeAccount{ID: "acme", Frozen: true})
		d.must(DeleteAccount{ID: "acme", PurgeAfterMS: grace})
		for _, cluster := range []string{"second", "third"} {
			d.now += 40 * schema.DayMS
			d.restore(cluster)
			d.m.View(func(v *View) {
				if left := v.Deletion("acme").PurgeAt - v.Now(); left != want {
					t.Errorf("of a grace period of %d ms, the %s cluster has %d left, want %d", grace, cluster, left, want)
				}
			})
			d.refuse(schema.CodeConflict, PurgeAccount{ID: "acme"})
		}
		d.now += want + 1000
		d.must(PurgeAccount{ID: "acme"})
	}
}

func TestARestorePausesRetentionUntilItIsSetAgain(t *testing.T) {
	d := aged(t, 70)
	set := SetRetention{Account: "acme", Retention: schema.Retention{Days: schema.MinRetentionDays}}
	d.must(set)
	due, err := d.m.NextDrop("acme", d.now)
	if due == nil {
		t.Fatalf("nothing is due: %v", err)
	}
	d.restore("second")
	d.refuse(schema.CodeConflict, *due)
	var paused []string
	if d.m.View(func(v *View) { paused = v.PausedRetentions() }); dropAll(t, d) != 0 || !slices.Equal(paused, []string{"acme"}) {
		t.Fatalf("after a restore: %+v, and %v are paused", retentionOf(d), paused)
	}
	if d.must(set); dropAll(t, d) == 0 {
		t.Errorf("after it was set again: %+v", retentionOf(d))
	}
}
