package fair

import "testing"

func TestBusyAccountsLeaveRoomForAQuietOne(t *testing.T) {
	const total = 512
	var q Quota
	for _, c := range []struct {
		account string
		want    int64
	}{{"first", 384}, {"second", 96}, {"third", 24}} {
		var got int64
		for q.Take(c.account, 1, total) {
			got++
		}
		if got != c.want {
			t.Errorf("the %s account gets %d of %d, want %d", c.account, got, total, c.want)
		}
	}
	if !q.Take("quiet", 4, total) {
		t.Errorf("a quiet account is refused with %d of %d in use", q.Used(), total)
	}
	for account, n := range map[string]int64{"first": 384, "second": 96, "third": 24, "quiet": 4} {
		q.Give(account, n)
	}
	if q.Used() != 0 || len(q.held) != 0 {
		t.Errorf("%d is still in use, by %v", q.Used(), q.held)
	}
}

func TestAFloodOfKeysEvictsOnlyItsOwnAccount(t *testing.T) {
	const maxEntries, quiet = 100, 10
	var m Map[int, int]
	for key := range quiet {
		Put(&m, "quiet", key, key, maxEntries)
	}
	for key := range 10_000 {
		Put(&m, "busy", key, key, maxEntries)
	}
	Put(&m, "new", 1, 1, maxEntries)
	if a, b, c := len(m.accounts["quiet"]), len(m.accounts["busy"]), len(m.accounts["new"]); a != quiet || c != 1 || a+b+c != maxEntries || m.entries != maxEntries {
		t.Errorf("quiet has %d entries, busy %d and new %d; %d are counted", a, b, c, m.entries)
	}
}
