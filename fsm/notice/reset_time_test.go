package notice

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm"
)

func TestAlertsFromAheadAreDueAfterAResetOfTheTime(t *testing.T) {
	const twoDays = 48 * 3_600_000
	r := newRig(t)
	r.channel("all", func(*Channel) {})
	r.now += twoDays
	r.alert("red", "one")
	r.now -= twoDays
	r.must(fsm.ResetTime{})
	r.alert("red", "one") // not a repeat of what lies ahead
	if due := len(r.due()); due != 2 {
		t.Errorf("%d deliveries are due, want 2", due)
	}
}
