package ctl

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

func TestAKeysCreditsAreWrittenInWholeUnits(t *testing.T) {
	var out strings.Builder
	left := new(int64(477998))
	own := client.Allowance{Capability: "credits", Decimals: 2, Remaining: left, CreditRemaining: left}
	if err := allowanceTable(t.Context(), &cli.Conn{Out: &out}).List([]client.Allowance{own}, nil); err != nil ||
		!strings.Contains(out.String(), "4779.98  credits: 4779.98 left") {
		t.Errorf("%s%v", &out, err)
	}
}

func TestTheTreeShowsTheBalanceOfCredits(t *testing.T) {
	b := balanceRow{capability: client.Capability{Decimals: 2}}
	b.Limit, b.Used, b.CreditRemaining = new(int64(550000)), 540000, new(int64(10000))
	if got := treeLimit(b) + ", " + treeUsed(b); got != "prepaid, 100.00 left" {
		t.Error(got)
	}
}
