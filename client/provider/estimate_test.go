package provider

import "testing"

func TestEstimateCountsWordsAndTheirParts(t *testing.T) {
	for text, want := range map[string]int64{
		"a": 1, "Zz": 1, "zZ": 2, "HTTPServer": 2, "camelCaseName": 3, "eightlet": 1, "nineslett": 2, "two words": 2, "@[`{": 3, "a@A[a`A{": 7, "1234": 2,
	} {
		if got := Estimate([]byte(text)); got != want {
			t.Errorf("%q: %d tokens, want %d", text, got, want)
		}
	}
}
