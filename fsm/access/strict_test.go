package access

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm"
)

func TestAStrictPolicyWaitsForEveryNode(t *testing.T) {
	if v := (PutPolicy{Policy: Policy{Strict: true, ConfineObjects: true}}).Needs(); v != fsm.Version6 {
		t.Errorf("it needs version %d", v)
	}
}
