package enforcer

import (
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/checkid"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const (
	someCheck = "chk_0123456789abcdef"
	allTokens = `{"account":"acme","entities":["alice"],"usage":{"tokens":100},"reserve_ttl_ms":60000}`
)

func TestAReservationIsReleasedByTheIDOfItsCheck(t *testing.T) {
	t.Parallel()
	half := `{"account":"acme","entities":["alice"],"usage":{"tokens":50},"reserve_ttl_ms":60000}`
	for path, body := range map[string]string{"/v1/check": allTokens, "/v1/checks": `{"checks":[` + half + "," + half + `]}`} {
		n := newSoloNode(t)
		n.assign("team", schema.CapTokens, 100, schema.EveryMonth, schema.Hard)
		release := "/v1/reservations/" + someCheck + "/release"
		n.do("POST", path, tokenAll, body, "Bursar-Check", someCheck)
		n.do("POST", release, tokenAcme, "")
		if a := n.post("/v1/check", allTokens); a.code() != "budget_exhausted" {
			t.Fatalf("%s: after a release with another token: %s", path, a.text)
		}
		n.await("the release", func() bool { return n.post(release, "").status == 200 })
		if a := n.do("POST", path, tokenAll, body, "Bursar-Check", someCheck); a.status != 410 {
			t.Errorf("%s: a check that arrives after its release: %s", path, a.text)
		}
		if a := n.do("POST", "/v1/check", tokenAll, allTokens, "Bursar-Check", someCheck+"2"); a.code() != "ok" {
			t.Errorf("%s: the retry: %s", path, a.text)
		}
		if a := n.do("POST", path, tokenAll, body, "Bursar-Check", "1"); a.status != 400 || a.field() != "Bursar-Check" {
			t.Errorf("%s: a malformed id: %s", path, a.text)
		}
	}
}

func TestACheckIsReleasedThroughAnotherNode(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		key, _ := checkid.KeyOf(nil, []byte(someCheck))
		s.node(2).now().RememberCheck(key, s.node(2).mustDecide(100, time.Hour))
		if reply := s.node(3).now().ReleaseCheck(t.Context(), &ReleaseCheckRequest{Key: key}); !reply.Found || reply.Pending {
			t.Fatalf("the release is %+v", reply)
		}
		s.node(3).mustReserve(100)
	})
}

func TestACheckThatIsReleasedWhileItIsDecidedHoldsNothing(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		key, _ := checkid.KeyOf(nil, []byte(someCheck))
		d := s.node(2).mustDecide(100, time.Hour)
		if reply := s.node(1).now().ReleaseCheck(t.Context(), &ReleaseCheckRequest{Key: key}); reply.Found || reply.Pending {
			t.Fatalf("the release is %+v", reply)
		}
		if s.node(2).now().RememberCheck(key, d) {
			t.Error("the check stands")
		}
		s.wantRoom(num, 100)
	})
}

func TestANodeThatWasCutOffReleasesTheCheckWhenItIsBack(t *testing.T) {
	onSim(t, 100, func(t *testing.T, s *sim, num uint64) {
		key, _ := checkid.KeyOf(nil, []byte(someCheck))
		origin := s.node(2)
		origin.now().RememberCheck(key, origin.mustDecide(100, time.Hour))
		origin.set(&origin.cut, true)
		if reply := s.node(3).now().ReleaseCheck(t.Context(), &ReleaseCheckRequest{Key: key}); !reply.Pending {
			t.Fatalf("the release is %+v", reply)
		}
		time.Sleep(10 * time.Second)
		origin.set(&origin.cut, false)
		time.Sleep(10 * time.Second)
		s.wantRoom(num, 100)
	})
}
