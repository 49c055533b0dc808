package ops

import (
	"context"
	"net/http"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
)

func (h *Handlers) healthRoutes() {
	// For every caller, because every caller's calls fail with the cluster. It names no node.
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/cluster/health", ID: "get-health", Tag: "cluster",
		Summary: "Whether a node is down or the quorum is lost, as this node sees it; it needs no leader", Reach: api.OfAny, Needs: api.AnyMember, Local: true}, h.getHealth)
}

func (h *Handlers) getHealth(context.Context, *api.Nothing) (*api.Response[client.Health], error) {
	health := healthOf(h.nodeStates(), h.Cluster().Status().Leader != "", h.Ready() == nil)
	if notice := h.Outside().Notice; notice != nil {
		health.Notice = notice()
	}
	return &api.Response[client.Health]{Index: h.Applied(), Body: health}, nil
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
