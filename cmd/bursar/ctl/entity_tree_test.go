package ctl

import (
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

func TestARowOfTheTreeHasItsNotes(t *testing.T) {
	at := time.Date(2027, 4, 14, 9, 0, 0, 0, time.UTC)
	late := &balanceRow{CountsFrom: &at}
	for want, row := range map[string]treeRow{
		"": {},
		"moved here 2027-04-14T09:00:00Z, so its usage may include calls from before the move": {movedAt: &at},
		"the limit counts only usage since 2027-04-14T09:00:00Z":                               {balance: late},
		"the percentage is of a budget with another period":                                    {balance: &balanceRow{}, utilization: new(0.9)},
		"earlier usage is still being counted":                                                 {balance: &balanceRow{Counting: true}},
	} {
		if got := describeNotes(row); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestTheAuditListNamesAViewsUserUntilAnErasure(t *testing.T) {
	for want, names := range map[string]map[string]string{"Jane Doe": {"emb_1": "Jane Doe"}, "A user of an embedded view": nil} {
		if got := actorName(client.AuditEntry{Actor: client.Actor{Type: "embed", Name: "emb_1"}, Names: names}); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
