package credit

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm/period"
)

func TestARenewalIsShownInItsGrantsZoneAndAnExpiryInTheAccounts(t *testing.T) {
	c := Credits{Timezone: "Europe/Berlin", Grants: []CreditGrant{
		{Until: 1, Renews: &period.Cadence{Timezone: "Asia/Kolkata"}},
		{Until: 2},
		{Until: 3, Renews: &period.Cadence{}},
	}}
	for at, want := range map[int64]string{1: "Asia/Kolkata", 2: "Europe/Berlin", 3: ""} {
		if got := c.ZoneAt(at); got != want {
			t.Errorf("at %d: %q, want %q", at, got, want)
		}
	}
}
