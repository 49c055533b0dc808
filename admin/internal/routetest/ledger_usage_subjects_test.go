package routetest

import (
	"encoding/csv"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestSubjectsInLedgerAndUsage(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	at := time.Now().UnixMilli()
	for i, subjects := range []string{"end_user:u-1\nsession:s\n", "end_user:=u,2\n", "end_user:u-1\n", "", "end_user:u-3\n"} {
		id := fmt.Sprint("e", i)
		p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{{
			Account: "acme", ID: id, Hash: api.TokenDigest(id), Chain: []string{"team-a", "acme"}, Subjects: schema.Subjects(subjects),
			Usage: []schema.Quantity{{Capability: "tokens", Amount: 100 - int64(i)}}, At: at, ReceivedAt: at, Node: 1,
		}}}}})
	}
	var lines client.List[client.LedgerLine]
	admintest.Decode(t, p.Must("GET", "/v1/accounts/acme/ledger?order=asc", ""), &lines)
	before := ""
	for _, l := range lines.Items {
		if hash, err := l.ChainHash(before); err != nil || hash != *l.Hash {
			t.Errorf("the client computes %s for line %d, which has %s: %v", hash, l.Seq, *l.Hash, err)
		}
		before = *l.Hash
	}
	rows := p.CallWith(p.Root, "GET", "/v1/accounts/acme/ledger?order=asc", "", map[string]string{"Accept": "text/csv"})
	if table, err := csv.NewReader(strings.NewReader(string(rows.Body))).ReadAll(); err != nil || table[2][slices.Index(table[0], "subjects")] != `{"end_user":"=u,2"}` {
		t.Errorf("CSV: %q, %v", table, err)
	}

	var found client.List[client.LedgerLine]
	admintest.Decode(t, p.Must("GET", "/v1/accounts/acme/ledger?subject=end_user:u-1", ""), &found)
	if len(found.Items) != 2 || !cmp.Equal(found.Items[1].Subjects, client.Subjects{"end_user": "u-1", "session": "s"}) {
		t.Errorf("lines of u-1: %+v", found.Items)
	}
	var sums client.List[client.UsageSum]
	admintest.Decode(t, p.Must("GET", "/v1/accounts/acme/usage?group_by=subject:end_user", ""), &sums)
	got := map[string]int64{}
	for _, s := range sums.Items {
		got[*s.Group["subject:end_user"]] = s.Usage["tokens"]
	}
	if diff := cmp.Diff(map[string]int64{"u-1": 198, "=u,2": 99, "u-3": 96}, got); diff != "" {
		t.Errorf("usage (-want +got):\n%s", diff)
	}
	for _, bucket := range []string{"minute", "day"} {
		var top client.Top
		admintest.Decode(t, p.Must("GET", "/v1/accounts/acme/usage/top?group_by=subject:end_user&capability=tokens&limit=2&bucket="+bucket, ""), &top)
		if top.Groups != 3 || *top.Items[0].ID != "u-1" || top.Items[0].Events != 2 || top.Rest.Usage["tokens"] != 97+96 || !cmp.Equal(top.Series[0].Amounts, []int64{198, 99}) {
			t.Errorf("top by %s: %+v", bucket, top)
		}
	}
	for query, field := range map[string]string{
		"ledger?subject=u-1": "subject", "ledger?subject=member:ada": "subject", "usage?group_by=subject:End": "group_by", "usage?group_by=colour": "group_by",
		"usage/top?group_by=subject:": "group_by", "usage/top?group_by=capability": "group_by", "usage/top?group_by=subject:a&entity_type=team": "subject",
	} {
		if r := p.Call(p.Root, "GET", "/v1/accounts/acme/"+query, ""); r.Status != 400 || r.Field() != field {
			t.Errorf("%s: %d %s", query, r.Status, r.Body)
		}
	}
}
