package admin

import (
	"context"
	"encoding/hex"
	"math"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/fsm"
)

func (a *api) segmentRoutes() {
	handle(a, route{method: http.MethodGet, path: "/v1/accounts/{account}/ledger/segments", id: "list-ledger-segments", tag: "ledger",
		summary: "The files that hold the account's sealed ledger lines, oldest first", reach: ofAccount, needs: "ledger:read"}, a.listSegments)
}

type listSegmentsInput struct {
	Account string `path:"account"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"1000"`
	After   string `query:"after" doc:"the next cursor of the previous page"`
}

func (a *api) listSegments(_ context.Context, in *listSegmentsInput) (*answer[client.List[client.LedgerSegment]], error) {
	after, err := seqAfter(in.After)
	if err != nil {
		return nil, err
	}
	index, err := a.view(func(v *fsm.View) error { return mustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	segments, next, err := a.machine.ListSegments(in.Account, after, in.Limit)
	list := client.List[client.LedgerSegment]{Items: []client.LedgerSegment{}, Next: orNull(seqCursor(next))}
	mark := a.cluster.Status().Segments.Mark
	for i := range segments {
		s := &segments[i]
		list.Items = append(list.Items, client.LedgerSegment{
			From: s.File.From, Through: s.File.Through, Bytes: s.File.Bytes, Hash: hex.EncodeToString(s.File.Hash[:]), Archived: s.Archive != "" && s.Archive == mark,
			Name: s.File.Name(), LastLineHash: hex.EncodeToString(s.LastHash[:]), FirstAt: moment(s.FirstAt), LastAt: moment(s.LastAt), WrittenOff: s.WrittenOff,
		})
	}
	return &answer[client.List[client.LedgerSegment]]{Index: index, Body: list}, err
}

// segmentMetrics registers gauges that are NaN while they are unknown, because 0 would say that all is well.
func segmentMetrics(reg prometheus.Registerer, c Cluster) {
	own := func(count func(*cluster.SegmentStatus) int) func() float64 {
		return func() float64 {
			if s := c.Status().Segments; s.Counted {
				return float64(count(&s))
			}
			return math.NaN()
		}
	}
	all := func(value func(*cluster.CopyStatus) float64) func() float64 {
		return func() float64 {
			if copies := c.Status().Segments.Copies; copies != nil {
				return value(copies)
			}
			return math.NaN()
		}
	}
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bursar_ledger_segments", Help: "Files of sealed ledger lines, in the whole cluster. NaN until the node has counted them."},
		own(func(s *cluster.SegmentStatus) int { return s.Segments })))
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bursar_ledger_segments_missing", Help: "Segments of which this node has no verified copy, and that the archive is not known to have. NaN until the node has counted them."},
		own(func(s *cluster.SegmentStatus) int { return s.Missing })))
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bursar_ledger_segments_unarchived", Help: "Segments that the archive is not known to have; 0 without an archive. NaN until the node has counted them."},
		own(func(s *cluster.SegmentStatus) int { return s.Unarchived })))
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bursar_ledger_segments_short", Help: "Segments with a verified copy neither in the archive nor on a majority of the voters, as this node sees it. NaN while unknown."},
		all(func(s *cluster.CopyStatus) float64 { return float64(s.Short) })))
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bursar_ledger_segments_unavailable", Help: "Segments of which neither the archive nor a running node has a sound copy, as this node sees it. NaN while unknown."},
		all(func(s *cluster.CopyStatus) float64 { return float64(s.Unavailable) })))
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bursar_ledger_segments_checked_timestamp_seconds", Help: "Unix time since which every running node has hashed all its segments, and the archive was compared with the list. NaN while unknown."},
		all(func(s *cluster.CopyStatus) float64 {
			if s.Checked.IsZero() {
				return math.NaN()
			}
			return float64(s.Checked.Unix())
		})))
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bursar_ledger_sealing_failing", Help: "1 if this node leads and its latest attempt to seal ledger lines failed."},
		func() float64 { return flag(c.Status().Segments.SealingError != nil) }))
	reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bursar_ledger_archive_failing", Help: "1 if this node leads and cannot use the archive, or finds that it is not this cluster's."},
		func() float64 { return flag(c.Status().Segments.ArchiveError != nil) }))
}
