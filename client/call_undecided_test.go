package client

import "testing"

func TestTheReasonOfA503Decides(t *testing.T) {
	for _, c := range []struct {
		reason, detail      string
		leader, lease, slow bool
	}{
		{"no_leader", "other words", true, false, false},
		{"timeout", "this node has had no leader", false, true, true},
		{"lease_unreachable", "other words", false, true, false},
		{"a later one", "did not decide within wait_ms", false, false, false},
		{"", "this node has had no leader for 500ms", false, false, false},
	} {
		err := &Problem{Status: 503, Reason: c.reason, Detail: c.detail}
		if lacksLeader(err) != c.leader || lacksLease(err) != c.lease || wasSlow(err) != c.slow {
			t.Errorf("%+v is taken for %v, %v, %v", c, lacksLeader(err), lacksLease(err), wasSlow(err))
		}
	}
}
