package routetest

import (
	"fmt"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
)

func TestALaterPageLacksAnEntityThatHasLeftTheSubtree(t *testing.T) {
	t.Parallel()
	for _, list := range []string{"tree?sort_by=limit", "tree?rows=entities&capabilities=tokens&sort_by=limit", "entity-summaries?capability=tokens&sort_by=balance"} {
		w := admintest.NewWalk(t)
		w.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"team"},{"id":"user"}]}`)
		w.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"ours","type":"team"},{"id":"theirs","type":"team"}]}`)
		for i := 1; i <= 4; i++ {
			w.Must("PUT", "/v1/accounts/acme/entities", fmt.Sprintf(`{"entities":[{"id":"u%d","type":"user","parent":"ours"}]}`, i))
			w.Must("PUT", "/v1/accounts/acme/assignments", fmt.Sprintf(`{"assignments":[{"entity":"u%d","capability":"tokens","limit":%[1]d,"cadence":"month"}]}`, i))
		}
		var got []string
		for after := ""; len(got) == 0 || after != ""; {
			if len(got) == 2 {
				w.Must("POST", "/v1/accounts/acme/entities/u3/move", `{"parent":"theirs"}`)
			}
			r := w.Must("GET", "/v1/accounts/acme/"+list+"&subtree=ours&limit=1&after="+after, "")
			got = append(got, fmt.Sprint(r.Items("id")))
			after, _ = r.JSON["next"].(string)
		}
		if slices.Contains(got, "[u3]") || !slices.Contains(got, "[u4]") {
			t.Errorf("%s has the pages %v", list, got)
		}
	}
}
