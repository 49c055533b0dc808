package doctor

import (
	"fmt"
	"strings"
	"testing"
)

func TestCallsOfUnknownEntitiesAreNamed(t *testing.T) {
	const ada, bo = `{"kind":"usage","entities":["ada"]}`, `{"kind":"usage","entities":["bo"]}`
	for body, want := range map[string]string{
		`{"items":[` + ada + `,` + bo + `,` + ada + `]}`:          `3 calls in the last 7 days could not be charged to any customer or team. None of the IDs that were sent, such as "ada", "bo", exist`,
		`{"items":[` + strings.Repeat(ada+",", 1_500) + bo + `]}`: `such as "ada", exist`,
		`{"items":[{"kind":"usage","entities":[]}]}`:              "",
		`{"items":[]}`: "",
	} {
		r := &Report{}
		checkUnattributed(t.Context(), r, adminWith(t, map[string]string{"/ledger": body}), []string{"acme"})
		if got := fmt.Sprint(r.Findings); (len(r.Findings) == 0) != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %q", body, got, want)
		}
	}
}
