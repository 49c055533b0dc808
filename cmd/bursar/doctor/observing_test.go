package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestAnEntityThatObservesIsNamedWithItsAge(t *testing.T) {
	since := time.Now().Add(-12*day - time.Hour).UTC().Format(time.RFC3339)
	for body, want := range map[string]string{
		`{"items":[{"id":"pilot","observe":true,"observe_since":"` + since + `"}]}`: "(12 days)",
		`{"items":[{"id":"of-an-earlier-release"}]}`:                                "",
		`{"items":[]}`: "",
	} {
		r := &Report{}
		checkObserving(t.Context(), r, adminWith(t, map[string]string{"/entities": body}), []string{"acme"})
		if got := fmt.Sprint(r.Findings); (len(r.Findings) == 0) != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %q", body, got, want)
		}
	}
}
