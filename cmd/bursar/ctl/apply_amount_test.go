package ctl

import (
	"strings"
	"testing"
)

func TestALimitThatMayBeInThousandsIsRefused(t *testing.T) {
	for limit, want := range map[string]string{
		"12.000": "write 12 or 12_000", "100.000": "write 100 or 100_000", "1.250": "write 1.25 or 1_250",
		"12.00": "", "0.500": "", "1.125": "", "1200.000": "",
	} {
		_, err := decodeConfiguration(strings.NewReader("accounts: [{id: a, assignments: [{limit: " + limit + "}]}]"))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("limit: %s: %v, want %q", limit, err, want)
		}
	}
}
