package enforcer

import (
	"fmt"
	"testing"

	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// cancellation reports a key's call as cancelled, or asks about it, and returns whether it counts as cancelled.
func (n *soloNode) cancellation(key, call, more string) bool {
	n.t.Helper()
	a := n.post("/v1/gateway/cancellation", fmt.Sprintf(`{"account":"acme","key":%q,"call":%q,%s}`, key, call, more))
	cancelled, ok := a.json["cancelled"].(bool)
	if !ok {
		n.t.Fatal(a.text)
	}
	return cancelled
}

func TestNodesPassOnTheCancellationsOfCallsThatMayWait(t *testing.T) {
	t.Parallel()
	const cancel, ask = `"cancel":true`, `"age_ms":50000`
	for _, version := range []schema.Version{schema.OldestServingVersion, schema.LatestVersion} {
		n := newSoloNodeAt(t, version)
		for i, id := range []string{"key_waits", "key_other", "key_never"} {
			n.commit(makeKey("acme", "team", id, byte(i+1)))
		}
		n.policies(map[string][]string{"p": {"key_waits", "key_other"}}, access.Policy{ID: "p", WaitForApproval: 60_000})
		n.cancellation("key_waits", "7", cancel)
		n.cancellation("key_never", "7", cancel)
		for _, c := range []struct {
			key, call, age string
			want           bool
		}{
			{"key_waits", "7", ask, true},
			{"key_waits", "7", `"age_ms":-50000`, false}, // a later call with the same id
			{"key_waits", "8", ask, false},
			{"key_other", "7", ask, false},
			{"key_never", "7", ask, false},
		} {
			if got := n.cancellation(c.key, c.call, c.age); got != c.want {
				t.Errorf("version %d: %+v: cancelled is %t", version, c, got)
			}
		}
	}
}

func TestAKeyWritesFewCancellationsToTheLog(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	n.commit(makeKey("acme", "team", "key_1", 1))
	n.commit(makeKey("acme", "team", "key_2", 2))
	n.policies(map[string][]string{"p": {"team"}}, access.Policy{ID: "p", WaitForApproval: 60_000})
	written := 0
	for i := range 70 {
		if n.cancellation("key_1", fmt.Sprint(i), `"cancel":true`) {
			written++
		}
	}
	if other := n.cancellation("key_2", "0", `"cancel":true`); written != 64 || !other {
		t.Errorf("%d of 70 cancellations are written, want 64; another key's is written: %t", written, other)
	}
}
