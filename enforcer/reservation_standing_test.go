package enforcer

import (
	"fmt"
	"testing"

	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestARefusedStandingCheckLearnsHowMuchStands(t *testing.T) {
	for _, version := range []schema.Version{schema.OldestServingVersion, schema.LatestVersion} {
		inSim(t, func(t *testing.T) {
			n := newSoloNodeAt(t, version)
			check := func(tokens int, standing bool) map[string]any {
				name := map[bool]string{true: `"next"`, false: "null"}[standing]
				return n.post("/v1/check", fmt.Sprintf(`{"account":"acme","entities":["alice"],"usage":{"tokens":%d},"reserve_ttl_ms":120000,"standing":%s}`, tokens, name)).json
			}
			extend := func(id any, members string) {
				t.Helper()
				if a := n.post(fmt.Sprintf("/v1/reservations/%s/extend", id), `{"ttl_ms":60000`+members+`}`); a.status != 200 {
					t.Fatalf("%s: %d %s", members, a.status, a.text)
				}
			}
			stands := func(when string, asksAsStanding bool, reserved, want float64) {
				t.Helper()
				by, _ := check(500, asksAsStanding)["denied_by"].(map[string]any)
				if got, _ := by["standing"].(float64); got != want || by["reserved"] != reserved {
					t.Errorf("version %d, %s: %v, want %v standing of %v", version, when, by, want, reserved)
				}
			}
			first, second := check(100, true)["reservation"], check(200, true)["reservation"]
			check(400, false)
			stands("at first", true, 700, 300)
			stands("for another check", false, 700, 0)
			extend(first, `,"add":{"tokens":50},"step":1`)
			extend(second, ``)
			stands("after a growth and a renewal", true, 750, 350)
			n.stop()
			n.start()
			stands("after a restart", true, 750, 350)
			extend(second, `,"begun":true`)
			extend(second, `,"add":{"tokens":10},"step":1`)
			stands("after one has begun", true, 760, 150)
		})
	}
}
