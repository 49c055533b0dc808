package ops

import (
	"cmp"
	"context"
	"net/http"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/capacity"
	"github.com/bursar-dev/bursar/internal/sorting"
)

func (h *Handlers) capacityRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/cluster/capacity", ID: "get-capacity", Tag: "cluster",
		Summary: "The limits of the cluster and its accounts that are at least 80% reached, such as a default's subjects", Reach: api.OfAll}, h.getCapacity)
}

func (h *Handlers) getCapacity(context.Context, *api.Nothing) (*api.Response[client.Capacity], error) {
	out := &api.Response[client.Capacity]{Index: h.Applied(), Body: client.Capacity{Limits: []client.CapacityLimit{}}}
	near, err := capacity.Near(h.Machine(), true)
	sorting.StablyBy(near, func(a, b capacity.Use) int {
		return cmp.Compare(int64(b.Used)*int64(a.Max), int64(a.Used)*int64(b.Max))
	})
	for _, use := range near[:min(len(near), api.PageMax)] {
		out.Body.Limits = append(out.Body.Limits, client.CapacityLimit(use))
	}
	return out, err
}
