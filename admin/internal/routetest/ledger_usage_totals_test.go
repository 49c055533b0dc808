package routetest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
)

func TestNoRouteShowsAPersonAKeyOrACallForUsageReadAlone(t *testing.T) {
	w := admintest.NewWalk(t)
	w.Event("secret-call", "gpt", w.Victims["keys"], "zebra-user", "zebra", "eng", "acme")
	w.Spent("quagga@acme.test", "gpt", 5, 0)
	w.Must("PUT", "/v1/accounts/acme/roles/totals", `{"tier":"account","permissions":["usage:read"]}`)
	reader := w.Holding("totals", "acme")
	personal := []string{"quagga@", "zebra-user", "secret-call", "zebra-event", w.Victims["keys"], w.Victims["members"]}
	groupings := []string{"", "entity_type=user", "entity_type=key"}
	for by := range strings.FieldsSeq("model entity entity:user entity:key entity_type member key spender subject:member metadata:note") {
		for _, form := range []string{"%s", "model,%s", "%s&entity_type=user", "%s&entity_type=project", "model&group_by=%s", "+%s"} {
			groupings = append(groupings, "group_by="+fmt.Sprintf(form, by))
		}
	}
	span := "&from=" + time.Now().UTC().AddDate(0, 0, -2).Format(time.RFC3339)
	seesTeams := false
	for _, op := range w.Operations(t) {
		if strings.Contains(op.Path, "/usage") {
			for _, q := range groupings {
				op.Queries = append(op.Queries, q, q+span, q+span+"&capability=tokens")
			}
		}
		for _, query := range op.Queries {
			r := w.Call(reader, op.Method, op.Path+"?"+query, op.Body)
			for _, word := range personal {
				isEcho := strings.Contains(op.Path+query+op.Body, word)
				hasSums := r.Status == 200 && strings.Contains(op.Path, "/usage")
				if strings.Contains(string(r.Body), word) && !isEcho {
					t.Errorf("%s?%s shows %s: %.300s", op.Name, query, word, r.Body)
				}
				if hasSums && strings.Contains(query, "entity="+word) {
					t.Errorf("%s?%s has the sums of %s", op.Name, query, word)
				}
			}
			seesTeams = seesTeams || strings.Contains(string(r.Body), `"search"`)
		}
	}
	if !seesTeams {
		t.Error("no response has a project's sums")
	}
}
