package admin

import (
	"context"
	"net/http"

	"github.com/bursar-dev/bursar/client"
)

func (a *api) healthRoutes() {
	// For every caller, because every caller's calls fail with the cluster. It names no node.
	handle(a, route{method: http.MethodGet, path: "/v1/cluster/health", id: "get-health", tag: "cluster",
		summary: "Whether a node is down or the quorum is lost, as this node sees it; it needs no leader", reach: ofAny, needs: anyMember, local: true}, a.getHealth)
}

func (a *api) getHealth(context.Context, *nothing) (*answer[client.Health], error) {
	return &answer[client.Health]{Index: a.applied(), Body: healthOf(a.nodeStates(), a.cluster.Status().Leader != "", a.ready() == nil)}, nil
}

func healthOf(nodes []client.ClusterNode, leader, ready bool) client.Health {
	h := client.Health{Status: client.Healthy, Leader: leader, Ready: ready}
	for i := range nodes {
		if n := &nodes[i]; n.Voter && n.Status != "removed" {
			h.Nodes++
			if n.Status == "live" {
				h.Live++
			}
		}
	}
	switch {
	case !leader || !ready:
		h.Status = client.Unavailable
	case h.Live < h.Nodes:
		h.Status = client.Degraded
	}
	return h
}
