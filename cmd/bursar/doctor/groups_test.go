package doctor

import (
	"fmt"
	"strings"
	"testing"
)

func TestAMappingThatMatchesNoGroupIsNamed(t *testing.T) {
	admin := adminWith(t, map[string]string{
		"/acme/scim": `{"groups":[{"id":"g1","name":"Web","external_id":"x1"}],
			"roles":[{"group":"Web"},{"group":"g1"},{"group":"x1"},{"group":"Wbe","role":"member","entity":"web"}]}`,
		"/new/scim": `{"groups":[],"roles":[{"group":"Web"}]}`,
	})
	r := &Report{}
	checkGroups(t.Context(), r, admin, []string{"acme", "new"})
	if got := fmt.Sprint(r.Findings); len(r.Findings) != 1 || !strings.Contains(got, `"Wbe" is mapped to the role member in web, but the SCIM directory has no such group`) {
		t.Error(got)
	}
}
