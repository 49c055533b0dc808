package ctl

import (
	"testing"
	"time"
)

func TestAModelThatBeginsWithADashIsNotPrintedAsAFlag(t *testing.T) {
	rc, day := comparison{cmd: &reconcileCmd{Account: "eu|acme", Entity: "search"}}, time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC)
	const want = "bursar ledger list 'eu|acme' --from 2026-11-01T00:00:00Z --to 2026-11-02T00:00:00Z --model=-2+3 --entity search --oldest-first --limit 0"
	if got := rc.ledgerCommand("-2+3", day, day.AddDate(0, 0, 1)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
