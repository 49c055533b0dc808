package fsm

import (
	"slices"
	"strings"
	"testing"
)

// restore applies what `bursar restore` does, to the state as it is.
func (d *desk) restore(cluster string) {
	d.t.Helper()
	d.must(Restore{ClusterID: cluster, Node: cluster})
	d.must(Upgrade{To: LatestVersion})
	d.must(GuardRestore{From: "former", Index: 7})
}

func TestARestoreBeginsEveryGracePeriodAgain(t *testing.T) {
	for grace, want := range map[int64]int64{MinPurgeAfter.Milliseconds(): dayMS, 30 * dayMS: 30 * dayMS} {
		d := newAcme(t)
		d.must(Upgrade{To: LatestVersion})
		d.must(FreezeAccount{ID: "acme", Frozen: true})
		d.must(DeleteAccount{ID: "acme", PurgeAfterMS: grace})
		for _, cluster := range []string{"second", "third"} {
			d.now += 40 * dayMS
			d.restore(cluster)
			d.m.View(func(v *View) {
				if left := v.Deletion("acme").PurgeAt - v.Now(); left != want {
					t.Errorf("of a grace period of %d ms, the %s cluster has %d left, want %d", grace, cluster, left, want)
				}
			})
			d.refuse(CodeConflict, PurgeAccount{ID: "acme"})
		}
		d.now += want + 1000
		d.must(PurgeAccount{ID: "acme"})
	}
}

func TestARestorePausesRetentionUntilItIsSetAgain(t *testing.T) {
	d := aged(t, 70)
	set := SetRetention{Account: "acme", Retention: Retention{Days: MinRetentionDays}}
	d.must(set)
	due, err := d.m.NextDrop("acme", d.now)
	if due == nil {
		t.Fatalf("nothing is due: %v", err)
	}
	d.restore("second")
	d.refuse(CodeConflict, *due)
	var paused []string
	if d.m.View(func(v *View) { paused = v.PausedRetentions() }); dropAll(t, d) != 0 || !slices.Equal(paused, []string{"acme"}) {
		t.Fatalf("after a restore: %+v, and %v are paused", retentionOf(d), paused)
	}
	if d.must(set); dropAll(t, d) == 0 {
		t.Errorf("after it was set again: %+v", retentionOf(d))
	}
}

func FuzzLineage(f *testing.F) {
	f.Add("clu_A@812 clu_AB@x @", uint64(7))
	f.Fuzz(func(t *testing.T, text string, index uint64) {
		const cluster = "clu_new"
		if l := Lineage(text); !strings.Contains(text, cluster) {
			if got, ok := l.with(cluster, index).Fork(cluster); l.Has(cluster) || !ok || got != index {
				t.Errorf("%q with %d has the fork %d, %t", text, index, got, ok)
			}
		}
	})
}
