package routetest

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
)

func TestTheAuditTrailNamesTheUserOfAViewUntilAnErasure(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	const account = "/v1/accounts/acme"
	for user, name := range map[string]string{"alice": "Jane Doe", "bob": "Jane Doe-Smith"} {
		view := p.Must("POST", account+"/embeds", `{"entity":"team-a","permissions":["assignment:read","assignment:write"],"user_name":"`+name+`"}`)
		write := `{"assignments":[{"entity":"` + user + `","capability":"requests","limit":5,"cadence":"day"}]}`
		admintest.WantStatus(t, "a write of the view", p.Call(view.JSON["token"].(string), "PUT", account+"/assignments", write), 200)
	}
	wantSentences := func(beginnings ...string) {
		t.Helper()
		all := "\n" + strings.Join(p.Must("GET", account+"/audit?action=assignment.put", "").Items("sentence"), "\n")
		for _, want := range beginnings {
			if !strings.Contains(all, "\n"+want) {
				t.Errorf("no sentence begins with %q:%s", want, all)
			}
		}
	}
	wantSentences("Jane Doe (in an embedded view) set", "Jane Doe-Smith (in an embedded view) set")
	p.Must("POST", erasures, `{"subject":"end_user:Jane Doe-Smith"}`)
	wantSentences("Jane Doe (in an embedded view) set", "A user of an embedded view set")
	if found := inState(p, "Doe-Smith"); len(found) > 0 {
		t.Errorf("the state still has the name: %v", found)
	}
	if r := p.Must("GET", account+"/audit/verify", ""); r.JSON["valid"] != true {
		t.Errorf("after the erasure: %s", r.Body)
	}
	for _, name := range []string{`a\nb`, strings.Repeat("ä", 200)} {
		r := p.Call(p.Root, "POST", account+"/embeds", `{"entity":"team-a","permissions":["entity:read"],"user_name":"`+name+`"}`)
		if r.Status != 400 || r.Field() != "user_name" {
			t.Errorf("the name %q: %d %s", name, r.Status, r.Body)
		}
	}
}
