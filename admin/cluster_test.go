package admin

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

func TestClusterShowsMembersAndWhatIsInDoubt(t *testing.T) {
	p := newPlane(t)
	p.company()
	status := func(r reply) map[string]string {
		out := map[string]string{}
		for _, m := range r.json["members"].([]any) {
			x := m.(map[string]any)
			out[x["id"].(string)] = x["status"].(string)
		}
		return out
	}
	r := p.must("GET", "/v1/cluster", "")
	if diff := cmp.Diff(map[string]string{"n1": "live", "n2": "live"}, status(r)); diff != "" {
		t.Error(diff)
	}
	if r.json["leader"] != "n1" || r.json["id"] != "test" || r.json["node"] != "n1" {
		t.Errorf("cluster: %s", r.body)
	}
	p.apply(fsm.DeadNode{Node: 2})
	r = p.must("GET", "/v1/cluster", "")
	doubt, _ := r.json["members"].([]any)[1].(map[string]any)["in_doubt"].(map[string]any)
	held := p.must("GET", "/v1/accounts/acme/balances?entity=team-a", "").json["items"].([]any)[0].(map[string]any)["in_doubt"]
	scoped := p.must("GET", "/v1/accounts/acme/balances?entity=team-b", "").json["items"].([]any)[0].(map[string]any)["in_doubt"]
	if doubt["tokens"] != held.(float64)+scoped.(float64) || status(r)["n2"] != "dead" {
		t.Errorf("in_doubt %v, want tokens %v + %v: %s", doubt, held, scoped, r.body)
	}
	p.must("POST", "/v1/cluster/nodes/n2/forfeit", `{"charge":false}`)
	if got := p.must("GET", "/v1/accounts/acme/balances?entity=team-a", "").json["items"].([]any)[0].(map[string]any)["in_doubt"]; got != 0.0 {
		t.Errorf("in_doubt after forfeit = %v, want 0", got)
	}
	p.must("POST", "/v1/cluster/nodes/n2/remove", "")
	p.must("POST", "/v1/cluster/transfer-leadership", `{"to":"n2"}`)
	p.must("POST", "/v1/cluster/nodes/n2/remove?accept_loss=true", "")
	if !slices.Equal(p.cluster.removed, []string{"n2", "n2 with its segments"}) || p.cluster.leader != "n2" {
		t.Errorf("removed %v, leader %q", p.cluster.removed, p.cluster.leader)
	}
}

func TestReadyzFollowsTheNode(t *testing.T) {
	p := newPlane(t)
	if r := p.call("", "GET", "/readyz", ""); r.status != 200 {
		t.Errorf("ready: %d %s", r.status, r.body)
	}
	p.mu.Lock()
	p.ready = errors.New("no leader heard for 11s")
	p.mu.Unlock()
	if r := p.call("", "GET", "/readyz", ""); r.status != 503 || !strings.Contains(string(r.body), "no leader heard") {
		t.Errorf("not ready: %d %s, want 503 and why", r.status, r.body)
	}
	if r := p.call("", "GET", "/healthz", ""); r.status != 200 {
		t.Errorf("healthz: %d", r.status)
	}
}

func TestMetricsShowRaftAndMembers(t *testing.T) {
	p := newPlane(t)
	p.apply(fsm.DeadNode{Node: 2})
	reg := prometheus.NewPedanticRegistry()
	Metrics(reg, p.machine, p.cluster)
	rec := httptest.NewRecorder()
	New(Config{Machine: p.machine, Cluster: p.cluster, Gatherer: reg}).ServeHTTP(rec, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	for _, want := range []string{
		`bursar_cluster_members{status="dead"} 1`, `bursar_cluster_members{status="live"} 1`, `bursar_cluster_members{status="removed"} 0`,
		"bursar_raft_leader 1", "bursar_raft_has_leader 1", "bursar_raft_term 1", `bursar_node_boot{node="n1"} 1`, `bursar_node_session{node="n1"} 1`,
	} {
		if !strings.Contains(rec.Body.String(), want+"\n") {
			t.Errorf("/metrics has no %s:\n%s", want, rec.Body)
		}
	}
}

func TestHealthCountsVotersAndNeedsALeader(t *testing.T) {
	node := func(status string) client.ClusterNode { return client.ClusterNode{Voter: true, Status: status} }
	for _, c := range []struct {
		nodes         []client.ClusterNode
		leader, ready bool
		want          string
	}{
		{[]client.ClusterNode{node("live"), node("removed"), {Status: "dead"}}, true, true, "ok 1/1"},
		{[]client.ClusterNode{node("live"), node("live"), node("dead")}, true, true, "degraded 2/3"},
		{[]client.ClusterNode{node("live"), node("live"), node("drained")}, true, true, "degraded 2/3"},
		{[]client.ClusterNode{node("live"), node("dead"), node("dead")}, false, false, "unavailable 1/3"},
		{[]client.ClusterNode{node("live")}, true, false, "unavailable 1/1"},
	} {
		if h := healthOf(c.nodes, c.leader, c.ready); fmt.Sprintf("%s %d/%d", h.Status, h.Live, h.Nodes) != c.want {
			t.Errorf("%+v, want %s", h, c.want)
		}
	}
}
