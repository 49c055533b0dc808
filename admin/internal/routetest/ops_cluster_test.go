package routetest

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/ops"
	"github.com/bursar-dev/bursar/fsm"
)

func TestClusterShowsMembersAndWhatIsInDoubt(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	status := func(r admintest.Reply) map[string]string {
		out := map[string]string{}
		for _, m := range r.JSON["members"].([]any) {
			x := m.(map[string]any)
			out[x["id"].(string)] = x["status"].(string)
		}
		return out
	}
	r := p.Must("GET", "/v1/cluster", "")
	if diff := cmp.Diff(map[string]string{"n1": "live", "n2": "live"}, status(r)); diff != "" {
		t.Error(diff)
	}
	if r.JSON["leader"] != "n1" || r.JSON["id"] != "test" || r.JSON["node"] != "n1" {
		t.Errorf("cluster: %s", r.Body)
	}
	p.Apply(fsm.DeadNode{Node: 2})
	r = p.Must("GET", "/v1/cluster", "")
	doubt, _ := r.JSON["members"].([]any)[1].(map[string]any)["in_doubt"].(map[string]any)
	held := p.Must("GET", "/v1/accounts/acme/balances?entity=team-a", "").JSON["items"].([]any)[0].(map[string]any)["in_doubt"]
	scoped := p.Must("GET", "/v1/accounts/acme/balances?entity=team-b", "").JSON["items"].([]any)[0].(map[string]any)["in_doubt"]
	if doubt["tokens"] != held.(float64)+scoped.(float64) || status(r)["n2"] != "dead" {
		t.Errorf("in_doubt %v, want tokens %v + %v: %s", doubt, held, scoped, r.Body)
	}
	if chargeable := r.JSON["members"].([]any)[1].(map[string]any)["in_doubt_chargeable"]; chargeable != nil {
		t.Errorf("a forfeit would charge %v of budgets without calls", chargeable)
	}
	p.Must("POST", "/v1/cluster/nodes/n2/forfeit", `{"charge":false}`)
	if got := p.Must("GET", "/v1/accounts/acme/balances?entity=team-a", "").JSON["items"].([]any)[0].(map[string]any)["in_doubt"]; got != 0.0 {
		t.Errorf("in_doubt after forfeit = %v, want 0", got)
	}
	p.Must("POST", "/v1/cluster/nodes/n2/remove", "")
	p.Must("POST", "/v1/cluster/transfer-leadership", `{"to":"n2"}`)
	p.Must("POST", "/v1/cluster/nodes/n2/remove?accept_loss=true", "")
	if !slices.Equal(p.Cluster.Removed, []string{"n2", "n2 with its segments"}) || p.Cluster.Leader != "n2" {
		t.Errorf("removed %v, leader %q", p.Cluster.Removed, p.Cluster.Leader)
	}
}

func TestReadyzFollowsTheNode(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	if r := p.Call("", "GET", "/readyz", ""); r.Status != 200 {
		t.Errorf("ready: %d %s", r.Status, r.Body)
	}
	p.Mu.Lock()
	p.Ready = errors.New("no leader heard for 11s")
	p.Mu.Unlock()
	if r := p.Call("", "GET", "/readyz", ""); r.Status != 503 || !strings.Contains(string(r.Body), "This node is not ready: no leader heard for 11s.") {
		t.Errorf("not ready: %d %s, want 503 and why", r.Status, r.Body)
	}
	if r := p.Call("", "GET", "/healthz", ""); r.Status != 200 {
		t.Errorf("healthz: %d", r.Status)
	}
}

func TestMetricsShowRaftAndMembers(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Apply(fsm.DeadNode{Node: 2})
	reg := prometheus.NewPedanticRegistry()
	ops.Metrics(reg, p.Machine, p.Cluster)
	rec := httptest.NewRecorder()
	admintest.NewHandler(api.Config{Machine: p.Machine, Cluster: p.Cluster, Gatherer: reg}).ServeHTTP(rec, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	for _, want := range []string{
		`bursar_cluster_members{status="dead"} 1`, `bursar_cluster_members{status="live"} 1`, `bursar_cluster_members{status="removed"} 0`,
		`bursar_cluster_info{cluster="test"} 1`, `bursar_in_doubt{capability="usd",resets="false"} 0`,
		"bursar_raft_leader 1", "bursar_raft_has_leader 1", "bursar_raft_term 1", `bursar_node_boot{node="n1"} 1`,
	} {
		if !strings.Contains(rec.Body.String(), want+"\n") {
			t.Errorf("/metrics has no %s:\n%s", want, rec.Body)
		}
	}
}
