package people

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm"
)

func TestAResetOfTheTimeEndsOnlySessionsFromAhead(t *testing.T) {
	const twoDays = 48 * 3_600_000
	d := newDoor(t)
	d.now += 60_000
	ahead := d.signIn(2, FactorPassword)
	d.must(Body(ahead))
	d.now -= 30_000
	d.must(fsm.ResetTime{})
	if left := d.state().Sessions("per_1", d.now); len(left) != 1 || left[0].ID != "ses_1" {
		t.Errorf("sessions after the reset: %+v, want the first alone", left)
	}

	m := *d.state().Member("acme", "mem_1")
	m.SignedOutAt = d.now + twoDays
	d.state().keepMember(&m)
	d.now += twoDays
	d.must(fsm.Tick{})
	d.now -= twoDays
	d.must(fsm.ResetTime{})
	if got := d.state().Member("acme", "mem_1").SignedOutAt; got != d.now {
		t.Errorf("the member is signed out until %d, and it is %d", got, d.now)
	}
}
