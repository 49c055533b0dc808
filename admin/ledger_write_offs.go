package admin

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/segment"
)

const (
	// headerWrittenOff has the lines that a list or an export of the ledger may lack, as 1-128,300-420.
	headerWrittenOff = "Bursar-Written-Off"
	maxHeaderRanges  = 64 // more end in ",..."
)

func (a *api) writeOffRoutes() {
	const path = "/v1/accounts/{account}/ledger/write-offs"
	handle(a, route{method: http.MethodGet, path: path, id: "list-write-offs", tag: "ledger",
		summary: "The account's lost ledger lines that were written off, oldest first", reach: ofAccount, needs: "ledger:read"}, a.listWriteOffs)
	handle(a, route{method: http.MethodPost, path: path, id: "write-off-segment", tag: "ledger",
		summary: "Accept that a segment is permanently lost; needs an owner's permissions", reach: ofAccount, needs: "ledger:write"}, a.writeOffSegment)
	handle(a, route{method: http.MethodPost, path: "/v1/cluster/write-offs", id: "write-off-cluster-segment", tag: "cluster",
		summary: "Accept that a file of old sums or audit entries is permanently lost", reach: ofAll},
		func(ctx context.Context, in *struct{ Body client.WriteOffRequest }) (*done, error) {
			return a.writeOff(ctx, segment.Rows, &in.Body)
		})
}

type listWriteOffsInput struct {
	Account string `path:"account"`
}

func (a *api) listWriteOffs(_ context.Context, in *listWriteOffsInput) (*answer[client.List[client.WriteOff]], error) {
	list := client.List[client.WriteOff]{Items: []client.WriteOff{}}
	index, err := a.view(func(v *fsm.View) error {
		list.Items = append(list.Items, wireWriteOffs(v.WriteOffs(in.Account, &fsm.LedgerFilter{}))...)
		return mustHaveAccount(v, in.Account)
	})
	return &answer[client.List[client.WriteOff]]{Index: index, Body: list}, err
}

type writeOffInput struct {
	Account string `path:"account"`
	Body    client.WriteOffRequest
}

func (a *api) writeOffSegment(ctx context.Context, in *writeOffInput) (*done, error) {
	_, err := a.view(func(v *fsm.View) error {
		if who := whoAsks(ctx); who.token == nil && !people.Of(v).Rules(v, who.in(in.Account)) { // the guard has judged a token's role
			return forbidden("a write-off cannot be undone, so it needs an owner's permissions")
		}
		return mustHaveAccount(v, in.Account)
	})
	if err != nil {
		return nil, err
	}
	return a.writeOff(ctx, in.Account, &in.Body)
}

// writeOff first asks every node and the archive for the file, so that no line that exists is written off.
func (a *api) writeOff(ctx context.Context, account string, r *client.WriteOffRequest) (*done, error) {
	s, err := a.machine.SegmentNamed(account, r.Segment)
	if err == nil && !s.WrittenOff {
		err = a.confirmLost(ctx, &s.File)
	}
	if err == nil {
		err = a.propose(ctx, fsm.WriteOffSegment{File: s.File, Reason: r.Reason})
	}
	if err != nil {
		return nil, err
	}
	return &done{Index: a.applied()}, nil
}

func (a *api) confirmLost(ctx context.Context, f *segment.File) error {
	if err := a.machine.ConfirmLost(ctx, f); err != nil {
		return err
	}
	_, err := a.view(func(v *fsm.View) error {
		for _, n := range v.Nodes() {
			if n.RemovedAt == 0 && (n.Dead || n.Drained) {
				return &fsm.Error{Code: fsm.CodeConflict, Message: "a node is down, and may have the segment: an operator must start it or remove it first"}
			}
		}
		return nil
	})
	return err
}

func wireWriteOffs(all []fsm.WriteOff) (out []client.WriteOff) {
	for _, w := range all {
		out = append(out, client.WriteOff{FromSeq: w.From, ThroughSeq: w.Through, FirstAt: moment(w.FirstAt), LastAt: moment(w.LastAt)})
	}
	return out
}

// statingWriteOffs adds headerWrittenOff to a response.
func statingWriteOffs(s *stream, all []fsm.WriteOff) *stream {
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
	return newStream(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(headerWrittenOff, strings.Join(ranges, ","))
		s.ServeHTTP(w, r)
	})
}
