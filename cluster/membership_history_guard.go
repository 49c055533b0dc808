package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/cluster/internal/copies"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// The hazard: raft keeps the log through any series of replaced nodes, and knows nothing of segments. Nodes could be
// replaced faster than the history is copied. So a change of the voters waits for what package copies asks of it.

const (
	// voteSurveyRest is the least time between two surveys for votes that have to wait.
	voteSurveyRest = 250 * time.Millisecond
	// maxRangesNamed bounds the text that says what is lost.
	maxRangesNamed = 10
)

// historyWait is the state of hasHistory, which only watchMembership calls.
type historyWait struct {
	lacks map[string]int // by node: the segments that it waits for
	until time.Time      // these counts are used
	said  repeated
}

// hasHistory reports whether a node has the segments that a voter must have.
func (l *leadership) hasHistory(name string) bool {
	w := &l.history
	if began := time.Now(); began.After(w.until) {
		listed, err := l.n.listSegments()
		if err != nil {
			return false // watchSegments reports the error
		}
		s := l.n.takeSurvey(l.ctx, listed, false)
		w.lacks, w.until = map[string]int{}, time.Now().Add(max(voteSurveyRest, time.Since(began)))
		for _, member := range l.n.members() {
			w.lacks[member] = s.blocking(member)
		}
	}
	lacks, surveyed := w.lacks[name]
	if lacks > 0 && w.said.say() {
		l.n.log.Info("a node gets its vote once it or the archive has all ledger segments", "peer", name, "missing", lacks)
	}
	return surveyed && lacks == 0
}

// blocking counts the segments that keep a node from voting.
func (s *survey) blocking(name string) (segments int) {
	for _, x := range s.segments {
		if s.census.BlocksVote(name, x) {
			segments++
		}
	}
	return segments
}

// historyStays refuses a removal that the sealed history is not ready for, unless the request accepts a loss. It returns
// how many segments would be left without a verified copy.
func (l *leadership) historyStays(ctx context.Context, r *removeRequest) (lost int, err error) {
	listed, err := l.n.listSegments()
	if err != nil {
		return 0, err
	}
	s := l.n.takeSurvey(ctx, listed, true)
	l.n.rehashArchive(ctx, s, r.Name)
	var loses, weakens []*schema.Segment
	for i := range s.segments {
		switch s.census.AfterRemoval(r.Name, s.segments[i]) {
		case copies.Loses:
			loses = append(loses, &s.listed[i])
		case copies.Weakens:
			weakens = append(weakens, &s.listed[i])
		}
	}
	switch {
	case ctx.Err() != nil:
		return 0, ErrNotLeader
	case r.AcceptLoss && len(loses) > 0:
		l.n.log.Error("a node is removed although it may have the last copies of ledger segments", "peer", r.Name, "segments", len(loses), "with", describeSegments(loses))
		return len(loses), nil
	case r.AcceptLoss, len(loses)+len(weakens) == 0:
		return 0, nil
	}
	numbers := map[string]int64{"segments_lost": int64(len(loses)), "segments_short": int64(len(loses) + len(weakens))}
	const wait = "Keep the node running until the metric bursar_ledger_segments_missing is 0 on the other nodes, then retry."
	if len(loses) == 0 {
		return 0, schema.Refusal(schema.CodeConflict, "Without the node %q, too few voting nodes have a verified copy of %s. %s", r.Name,
			countSegments(weakens), wait).WithNumbers(numbers)
	}
	return 0, schema.Refusal(schema.CodeConflict,
		"Without the node %q, no verified copy is left of %s, with %s. %s If its disk is gone, remove it with --accept-loss (accept_loss=true).",
		r.Name, countSegments(loses), describeSegments(loses), wait).WithNumbers(numbers)
}

// rehashArchive reads the archive's copies of what a leaving node may have cached, the newest first, for rehashWait.
// It corrects the survey.
func (n *Node) rehashArchive(ctx context.Context, s *survey, leaving string) {
	at := slices.IndexFunc(s.census, func(x copies.Node) bool { return x.Name == leaving })
	ctx, cancel := context.WithTimeout(ctx, rehashWait)
	defer cancel()
	for i := 0; at >= 0 && i < len(s.segments) && ctx.Err() == nil; i++ {
		x := &s.segments[i]
		if x.Archive == copies.Verified && s.census[at].MayHave(x.ID) && isFault(n.hashArchiveCopy(ctx, &s.listed[i].File)) {
			x.Archive = copies.NotArchived
		}
	}
}

func countSegments(all []*schema.Segment) string {
	if len(all) == 1 {
		return "1 ledger segment"
	}
	return fmt.Sprintf("%d ledger segments", len(all))
}

// describeSegments says what segments have, such as: lines 1 to 5000 of account "acme" (2026-11-01 to 2026-11-30).
func describeSegments(all []*schema.Segment) string {
	slices.SortFunc(all, func(a, b *schema.Segment) int {
		return cmp.Or(cmp.Compare(a.File.Account, b.File.Account), cmp.Compare(a.File.From, b.File.From))
	})
	var ranges []schema.Segment
	for _, s := range all {
		if n := len(ranges); n > 0 && ranges[n-1].File.Account == s.File.Account && ranges[n-1].File.Through+1 == s.File.From {
			last := &ranges[n-1]
			last.File.Through, last.FirstAt, last.LastAt = s.File.Through, min(last.FirstAt, s.FirstAt), max(last.LastAt, s.LastAt)
		} else {
			ranges = append(ranges, *s)
		}
	}
	day := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.DateOnly) }
	var parts []string
	for _, s := range ranges[:min(len(ranges), maxRangesNamed)] {
		if f := &s.File; f.Account == segment.Rows {
			parts = append(parts, f.Content())
		} else {
			parts = append(parts, fmt.Sprintf("lines %d to %d of account %q (%s to %s)", f.From, f.Through, f.Account, day(s.FirstAt), day(s.LastAt)))
		}
	}
	if more := len(ranges) - maxRangesNamed; more > 0 {
		parts = append(parts, fmt.Sprintf("and %d more ranges", more))
	}
	return strings.Join(slices.Compact(parts), ", ")
}
