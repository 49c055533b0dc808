package doctor

import (
	"fmt"
	"strings"
	"testing"
)

func TestLimitsOffTheBillingDayAreListed(t *testing.T) {
	const prepaid = `{"assignment":"p","entity":"globex","cadence":"never","credit_remaining":0,"overdraft":0}`
	for limit, want := range map[string]string{
		`"entity":"gil","cadence":"month"`:                                           "create the budget again",
		`"entity":"gil","cadence":"month","default":"seats"`:                         "keeps its usage so far",
		`"entity":"globex","cadence":"month","policy":"pro"`:                         "bursar budget delete acme b",
		`"entity":"acme","cadence":"month"`:                                          "",
		`"entity":"gil","cadence":"day"`:                                             "",
		`"entity":"gil","cadence":"month","resets_at":"2027-04-17T00:00:00Z"`:        "",
		`"entity":"gil","cadence":{"every":"month","anchor":"2027-01-05T00:00:00Z"}`: "",
	} {
		r, admin := &Report{}, adminWith(t, map[string]string{
			"/credit-statements": `{"items":[{}]}`,
			"/balances":          `{"items":[` + prepaid + `,{"assignment":"b",` + limit + `}]}`,
			"/entities":          `{"items":[{"id":"acme"},{"id":"globex","parent":"acme"},{"id":"gil","parent":"globex"}]}`,
			"/globex/plan":       `{"entity":"globex","cadence":"month","period":{"end":"2027-04-17T00:00:00Z"}}`,
		})
		checkCredits(t.Context(), r, admin, []string{"acme"})
		if got := fmt.Sprint(r.Findings); strings.Contains(got, "billing day") != (want != "") || !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %q", limit, got, want)
		}
	}
}
