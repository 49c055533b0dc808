package gateway

import (
	"net/http/httptest"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

func TestAKeyThatWasHandedOverStopsCountingForItsFormerOwner(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newRigOn(t, on, 0, demo.Options{}, nil)
		r.gateway.known.keep("acme", identity{account: "acme", key: "key_acme", owner: "ada@acme.test", asked: time.Now()}) // the node knows no owner
		q := httptest.NewRequest("POST", "/v1/chat/completions", nil)
		q.Header.Set("Authorization", "Bearer acme")
		for _, want := range []string{"ada@acme.test", ""} {
			if who, err := r.gateway.identify(q); err != nil || who.Member != want {
				t.Errorf("the call counts for %q (%v), want %q", who.Member, err, want)
			}
			time.Sleep(ownerTTL + time.Second)
		}
	})
}

const leaver = "left@acme.test"

func TestAKeyThatWasHandedOverOutlastsItsFormerOwnerAtOnce(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newRigOn(t, on, 0, demo.Options{}, nil)
		r.gateway.known.keep("acme", identity{account: "acme", key: "key_acme", owner: leaver, asked: time.Now()})
		if status, _, body := r.post(messagesPath, messageCall); status != 200 || r.node.lines(t, 1)[0].Member != "" {
			t.Errorf("%d %s", status, body)
		}
		if status, _, _ := r.post(messagesPath, messageCall, headerMember, leaver); status != 403 {
			t.Errorf("a call that names them gets %d", status)
		}
	})
}
