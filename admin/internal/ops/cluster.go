package ops

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (h *Handlers) clusterRoutes() {
	const node = "/v1/cluster/nodes/{id}"
	// Local, because it is needed most when the cluster is in trouble. The answer names the node
	// that gives it.
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/cluster", ID: "get-cluster", Tag: "cluster",
		Summary: "The cluster as this node sees it", Reach: api.OfAll, Local: true}, h.getCluster)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: node + "/remove", ID: "remove-node", Tag: "cluster",
		Summary: "Remove a node; one that runs loses its vote, lets its calls end, and stays a member until then", Reach: api.OfAll}, h.removeNode)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: node + "/forfeit", ID: "forfeit-node", Tag: "cluster",
		Summary: "Forfeit the leases of a dead or removed node whose disk is gone; charge says whether they count as used or are released, but prepaid credits are always released", Reach: api.OfAll}, h.forfeitNode)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/cluster/transfer-leadership", ID: "transfer-leadership", Tag: "cluster",
		Summary: "Transfer leadership to another node", Reach: api.OfAll}, h.transferLeadership)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/cluster/reset-time", ID: "reset-time", Tag: "cluster",
		Summary: "Set the cluster's time back to its nodes' clocks, after a wrong clock has moved it ahead", Reach: api.OfAll}, h.resetTime)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/cluster/resume-periods", ID: "resume-periods", Tag: "cluster",
		Summary: "Let plans' periods close, after a restore and the resending of events; safe to repeat", Reach: api.OfAll}, h.resumePeriods)
}

func (h *Handlers) getCluster(context.Context, *api.Nothing) (*api.Response[client.Cluster], error) {
	return h.readCluster()
}

type removeNodeInput struct {
	ID         string `path:"id"`
	AcceptLoss bool   `query:"accept_loss" doc:"remove the node even if it may have the last copies of sealed ledger lines; without this, a 409 names them"`
}

func (h *Handlers) removeNode(ctx context.Context, in *removeNodeInput) (*api.Response[client.Cluster], error) {
	if err := h.mustHaveNode(in.ID); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, api.WriteWait)
	defer cancel()
	remove := h.Cluster().Remove
	if in.AcceptLoss {
		remove = h.Cluster().RemoveAcceptingLoss
	}
	if err := remove(ctx, api.Caller(ctx).Actor(), in.ID); err != nil {
		return nil, api.Unconfirmed(ctx, err)
	}
	return h.readCluster()
}

type forfeitInput struct {
	ID   string `path:"id"`
	Body client.ForfeitNode
}

func (h *Handlers) forfeitNode(ctx context.Context, in *forfeitInput) (*api.Response[client.Cluster], error) {
	if err := h.mustHaveNode(in.ID); err != nil {
		return nil, err
	}
	if err := h.Propose(ctx, fsm.Forfeit{Name: in.ID, Charge: in.Body.Charge}); err != nil {
		return nil, err
	}
	return h.readCluster()
}

type transferInput struct{ Body client.TransferLeadership }

func (h *Handlers) transferLeadership(ctx context.Context, in *transferInput) (*api.Response[client.Cluster], error) {
	to := in.Body.To
	if to != "" {
		known := slices.ContainsFunc(h.nodeStates(), func(m client.ClusterNode) bool { return m.ID == to && m.Voter })
		if !known {
			return nil, api.InvalidField("to", "There is no voting node %q. Choose one of the cluster's voters.", to)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, api.WriteWait)
	defer cancel()
	if err := h.Cluster().TransferLeadership(ctx, to); err != nil {
		return nil, err
	}
	return h.readCluster()
}

type resetTimeInput struct{ Body client.ResetTime }

// resetTime asks for the caller's clock as a witness: the nodes' own may all be behind.
func (h *Handlers) resetTime(ctx context.Context, in *resetTimeInput) (*api.Response[client.Cluster], error) {
	if here := time.UnixMilli(api.Now()); here.Sub(in.Body.Now).Abs() > time.Minute {
		return nil, api.InvalidField("now", "Your clock says %s, but this node's says %s. They must agree within a minute. Use NTP to correct the clock that is wrong.",
			in.Body.Now.UTC().Format(time.RFC3339), here.UTC().Format(time.RFC3339))
	}
	if err := h.Propose(ctx, fsm.ResetTime{}); err != nil {
		return nil, err
	}
	return h.readCluster()
}

func (h *Handlers) resumePeriods(ctx context.Context, _ *api.Nothing) (*api.Response[client.Cluster], error) {
	if err := h.Propose(ctx, fsm.ResumePeriods{}); err != nil {
		return nil, err
	}
	return h.readCluster()
}

func (h *Handlers) mustHaveNode(name string) error {
	_, err := h.View(func(v *fsm.View) error {
		if !slices.ContainsFunc(v.Nodes(), func(n *schema.Node) bool { return n.Name == name }) {
			return api.NotFound("There is no node %q.", name)
		}
		return nil
	})
	return err
}

func (h *Handlers) readCluster() (*api.Response[client.Cluster], error) {
	index := h.Applied()
	s := h.Cluster().Status()
	members := h.nodeStates()
	if err := h.addInDoubt(members); err != nil {
		return nil, err
	}
	out := &api.Response[client.Cluster]{Index: index, Body: client.Cluster{
		ID: s.ClusterID, Node: s.Name, Leader: api.OrNull(s.Leader), State: s.State,
		Term: s.Term, Commit: s.Commit, Applied: s.Applied, Members: members, Version: int(s.Version),
		Segments: segmentCopies(s.Segments.Copies),
	}}
	zones := h.Machine().ZoneRules()
	out.Body.TimeZones = &client.TimeZones{Release: zones.Release(), PublishedAt: zones.Published()}
	h.Machine().View(func(v *fsm.View) {
		addRestore(&out.Body, v)
		for _, l := range v.Losses(time.Now()) {
			out.Body.Lost = append(out.Body.Lost, client.LostNode{Node: l.Node, From: l.From, To: l.To, RemovedAt: l.RemovedAt})
		}
	})
	return out, nil
}

// maxLeftByRestore bounds each list of what a restore has left to do.
const maxLeftByRestore = 1000

func addRestore(c *client.Cluster, v *fsm.View) {
	paused, secrets := v.PausedRetentions(), v.DiscardedSecrets()
	c.Drill, c.PausedRetentions = v.IsDrill(), paused[:min(len(paused), maxLeftByRestore)]
	c.PeriodsHeldUntil = api.MomentOrNull(v.PeriodsHeldUntil(api.Now()))
	for _, name := range secrets[:min(len(secrets), maxLeftByRestore)] {
		c.DiscardedSecrets = append(c.DiscardedSecrets, name.String())
	}
}

func segmentCopies(c *cluster.CopyStatus) *client.SegmentCopies {
	if c == nil {
		return nil
	}
	out := &client.SegmentCopies{Total: c.Segments, Short: c.Short, Unavailable: c.Unavailable}
	if !c.Checked.IsZero() {
		out.CheckedAt = new(c.Checked.UTC().Truncate(time.Second))
	}
	return out
}

// nodeStates joins what raft and the replica know about the nodes. Only the replica has removed
// nodes.
func (h *Handlers) nodeStates() []client.ClusterNode {
	s := h.Cluster().Status()
	out := []client.ClusterNode{}
	for i := range s.Nodes {
		m := &s.Nodes[i]
		w := client.ClusterNode{InDoubt: map[string]int64{}, ID: m.Name, Address: m.Addr, Voter: m.Voter, Leader: m.Leader, Status: "live", Boot: m.Boot, Applied: m.Applied}
		w.Removing = m.Removing
		if m.Write != 0 {
			w.DiskWriteMS = new(m.Write.Milliseconds())
		}
		if m.Version != 0 {
			w.Version = new(int(m.Version))
		}
		if m.ClockAhead != nil {
			w.ClockOffsetMS = new(m.ClockAhead.Milliseconds())
		}
		if !m.LastHeard.IsZero() {
			t := m.LastHeard.UTC()
			w.LastHeard = &t
		}
		out = append(out, w)
	}
	h.Machine().View(func(v *fsm.View) {
		for _, n := range v.Nodes() {
			i := slices.IndexFunc(out, func(m client.ClusterNode) bool { return m.ID == n.Name })
			if i < 0 {
				out = append(out, client.ClusterNode{InDoubt: map[string]int64{}, ID: n.Name, Address: n.Addr, Boot: n.Boot})
				i = len(out) - 1
			}
			out[i].Status = nodeStatus(n, &s)
		}
	})
	return out
}

// nodeStatus goes by the replica, and without a leader by who answers this node.
func nodeStatus(n *schema.Node, s *cluster.Status) string {
	var seen cluster.NodeStatus
	if i := slices.IndexFunc(s.Nodes, func(x cluster.NodeStatus) bool { return x.Num == n.Num }); i >= 0 {
		seen = s.Nodes[i]
	}
	switch {
	case n.RemovedAt != 0:
		return "removed"
	case n.Dead && !seen.AwaitsUpgrade, seen.Silent:
		return "dead"
	case n.Drained:
		return "drained"
	}
	return "live"
}

// addInDoubt adds what nodes that are not live have leased.
func (h *Handlers) addInDoubt(list []client.ClusterNode) error {
	byNode, err := readDoubts(h.Machine())
	for i := range list {
		if d := byNode[list[i].ID]; d != nil {
			list[i].InDoubt, list[i].InDoubtLasting, list[i].InDoubtChargeable = d.all, d.lasting, d.chargeable
		}
	}
	return err
}

func (h *Handlers) vaultRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/keyset/rotate", ID: "rotate-keyset", Tag: "providers",
		Summary: "Rotate the data encryption key; stored secrets stay readable", Reach: api.OfAll}, h.rotateKeyset)
}

func (h *Handlers) rotateKeyset(ctx context.Context, _ *struct{}) (*api.Done, error) {
	if err := h.RotateKeyset(ctx); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}
