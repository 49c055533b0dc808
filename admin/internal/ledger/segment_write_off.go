package ledger

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

const (
	// headerWrittenOff has the lines that a list or an export of the ledger may lack, as 1-128,300-420.
	headerWrittenOff = "Bursar-Written-Off"
	maxHeaderRanges  = 64 // more end in ",..."
)

func (h *Handlers) writeOffRoutes() {
	const path = "/v1/accounts/{account}/ledger/write-offs"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "list-write-offs", Tag: "ledger",
		Summary: "The account's lost ledger lines that were written off, oldest first", Reach: api.OfAccount, Needs: "ledger:read"}, h.listWriteOffs)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: path, ID: "write-off-segment", Tag: "ledger",
		Summary: "Accept that a segment is permanently lost; needs an owner's permissions", Reach: api.OfAccount, Needs: "ledger:write"}, h.writeOffSegment)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/cluster/write-offs", ID: "write-off-cluster-segment", Tag: "cluster",
		Summary: "Accept that a file of old sums or audit entries is permanently lost", Reach: api.OfAll},
		func(ctx context.Context, in *struct{ Body client.WriteOffRequest }) (*api.Done, error) {
			return h.writeOff(ctx, segment.Rows, &in.Body)
		})
}

type listWriteOffsInput struct {
	Account string `path:"account"`
}

func (h *Handlers) listWriteOffs(_ context.Context, in *listWriteOffsInput) (*api.Response[client.List[client.WriteOff]], error) {
	list := client.List[client.WriteOff]{Items: []client.WriteOff{}}
	index, err := h.View(func(v *fsm.View) error {
		list.Items = append(list.Items, wireWriteOffs(v.WriteOffs(in.Account, &ledger.Filter{}))...)
		return api.MustHaveAccount(v, in.Account)
	})
	return &api.Response[client.List[client.WriteOff]]{Index: index, Body: list}, err
}

type writeOffInput struct {
	Account string `path:"account"`
	Body    client.WriteOffRequest
}

func (h *Handlers) writeOffSegment(ctx context.Context, in *writeOffInput) (*api.Done, error) {
	_, err := h.View(func(v *fsm.View) error {
		if who := api.Caller(ctx); who.Token() == nil && !people.Of(v).Rules(v, who.In(in.Account)) { // the guard has judged a token's role
			return api.Forbidden("Only an owner can write off lost ledger lines, because a write-off is permanent. Ask an owner to do it.")
		}
		return api.MustHaveAccount(v, in.Account)
	})
	if err != nil {
		return nil, err
	}
	return h.writeOff(ctx, in.Account, &in.Body)
}

// writeOff first asks every node and the archive for the file, so that no line that exists is written off.
func (h *Handlers) writeOff(ctx context.Context, account string, r *client.WriteOffRequest) (*api.Done, error) {
	s, err := h.Machine().SegmentNamed(account, r.Segment)
	if err == nil && !s.WrittenOff {
		err = h.confirmLost(ctx, &s.File)
	}
	if err == nil {
		err = h.Propose(ctx, fsm.WriteOffSegment{File: s.File, Reason: r.Reason})
	}
	if err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

func (h *Handlers) confirmLost(ctx context.Context, f *segment.File) error {
	if err := h.Machine().ConfirmLost(ctx, f); err != nil {
		return err
	}
	_, err := h.View(func(v *fsm.View) error {
		for _, n := range v.Nodes() {
			if n.RemovedAt == 0 && (n.Dead || n.Drained) {
				return schema.Refusal(schema.CodeConflict, "These ledger lines cannot be written off yet, because a node that is down may still have a copy of them. Ask an operator to start or remove that node first.")
			}
		}
		return nil
	})
	return err
}

func wireWriteOffs(all []schema.WriteOff) (out []client.WriteOff) {
	for _, w := range all {
		out = append(out, client.WriteOff{FromSeq: w.From, ThroughSeq: w.Through, FirstAt: api.Moment(w.FirstAt), LastAt: api.Moment(w.LastAt)})
	}
	return out
}

// statingWriteOffs adds headerWrittenOff to a response.
func statingWriteOffs(s *api.Stream, all []schema.WriteOff) *api.Stream {
	if s == nil || len(all) == 0 {
		return s
	}
	var ranges []string
	for _, w := range all[:min(len(all), maxHeaderRanges)] {
		ranges = append(ranges, fmt.Sprintf("%d-%d", w.From, w.Through))
	}
	if len(all) > maxHeaderRanges {
		ranges = append(ranges, "...")
	}
	return api.NewStream(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(headerWrittenOff, strings.Join(ranges, ","))
		s.ServeHTTP(w, r)
	})
}
