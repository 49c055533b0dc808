package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/cluster/internal/copies"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// surveyWait is how long a node has for one page of its inventory.
const surveyWait = rehashWait + 2*time.Second

// SegmentStatus is the state of sealed lines as one node sees it.
type SegmentStatus struct {
	Counted    bool   // the next three numbers are known
	Segments   int    // in the list
	Missing    int    // that the archive is not known to have, and of which this node has no verified copy
	Unarchived int    // that the archive is not known to have; 0 without an archive
	Mark       string // the schema.Segment.Archive of those that it has; empty without an archive

	Copies *CopyStatus // nil: unknown

	SealingError, ArchiveError error // why the latest attempt failed; nil unless this node leads
}

// CopyStatus says how well the whole cluster keeps its segments.
type CopyStatus struct {
	Segments    int
	Short       int       // with a verified copy neither in the archive nor on a majority of the voters
	Unavailable int       // those of them of which neither the archive nor a running node has a sound copy
	Checked     time.Time // since then, each running node has hashed all its copies, and the archive was compared with the list; zero: unknown
}

// survey is the list of segments, and who had verified copies of them, at one time. It is not changed once it is published.
type survey struct {
	listed   []schema.Segment // the newest first
	segments []copies.Segment // in the same order
	census   copies.Census
	status   CopyStatus
}

func (n *Node) segmentStatus() (s SegmentStatus) {
	n.segments.mu.Lock()
	s = n.segments.own
	n.segments.mu.Unlock()
	s.Mark = n.archiveMark()
	if latest := n.segments.survey.Load(); latest != nil {
		s.Copies = new(latest.status)
	}
	if l := n.lead.Load(); l != nil {
		if failures := l.sealing.Load(); failures != nil {
			s.SealingError, s.ArchiveError = failures.sealing, failures.archive
		}
	}
	return s
}

// CountSegments returns once Status counts every segment that was sealed before the call. A node calls it before it
// reports that it is ready, so that nobody takes its history for complete too early.
func (n *Node) CountSegments(ctx context.Context) error {
	if _, err := n.Admitted(ctx); err != nil {
		return err
	}
	index, err := n.Barrier(ctx)
	if err != nil {
		return err
	}
	listed, err := n.listSegments()
	if err == nil {
		n.publishOwn(listed, index)
		n.wakeSegments()
	}
	return err
}

func (n *Node) countOwn(listed []schema.Segment) SegmentStatus {
	status, mark := SegmentStatus{Counted: true, Segments: len(listed)}, n.archiveMark()
	for i := range listed {
		if n.archiveCopy(&listed[i], mark) == copies.Verified {
			continue
		}
		if hashed, _ := n.segments.holdings.local(&listed[i].File); hashed.IsZero() {
			status.Missing++
		}
		if mark != "" && !n.nodes.Load().settings.Drill { // a drill uploads nothing
			status.Unarchived++
		}
	}
	return status
}

// publishOwn publishes this node's counts of a list that was read after index was applied, unless newer ones are known.
func (n *Node) publishOwn(listed []schema.Segment, index uint64) {
	status := n.countOwn(listed)
	n.segments.mu.Lock()
	defer n.segments.mu.Unlock()
	if index >= n.segments.ownIndex {
		n.segments.own, n.segments.ownIndex = status, index
	}
}

// takeSurvey asks every node for its verified copies. With rehash the nodes first read them again.
func (n *Node) takeSurvey(ctx context.Context, listed []schema.Segment, rehash bool) *survey {
	began, s := time.Now(), &survey{listed: listed}
	if len(listed) == 0 {
		s.status.Checked = began
		return s
	}
	names, voters, mark := n.members(), n.voters(), n.archiveMark()
	inventories := make([]*inventory, len(names))
	var calls sync.WaitGroup
	for i, name := range names {
		if name == n.cfg.Name || !n.isDown(name) {
			calls.Go(func() { inventories[i] = n.inventoryOf(ctx, name, listed, rehash) })
		}
	}
	calls.Wait()

	checked, allChecked, refuted := began, true, map[copies.ID]bool{}
	for i, name := range names {
		node := copies.Node{Name: name, Voter: slices.Contains(voters, name), Sound: map[copies.ID]bool{}}
		switch told := inventories[i]; {
		case told == nil && n.isDown(name):
			node.Answer = copies.Down
		case told == nil:
			allChecked = false
		default:
			if node.Answer = copies.Complete; !told.Complete {
				node.Answer = copies.Partial
			}
			allChecked = allChecked && told.Complete
			for _, id := range told.Sound {
				node.Sound[id] = true
			}
			checked = earlier(checked, began.Add(-time.Duration(told.AgeMS)*time.Millisecond))
			if told.Mark == mark {
				n.segments.holdings.noteCompared(told.Compared)
				for _, id := range told.Refuted {
					refuted[id] = true
				}
			}
		}
		s.census = append(s.census, node)
	}
	if mark != "" {
		compared := n.segments.holdings.noteCompared(0)
		checked, allChecked = earlier(checked, time.UnixMilli(compared)), allChecked && compared != 0
	}
	if allChecked {
		s.status.Checked = checked
	}
	s.judge(func(x *schema.Segment) copies.Archived {
		if refuted[idOf(&x.File)] {
			return copies.NotArchived
		}
		return n.archiveCopy(x, mark)
	})
	return s
}

// judge fills in the segments, and counts those that are short of copies.
func (s *survey) judge(inArchive func(*schema.Segment) copies.Archived) {
	s.status.Segments, s.segments = len(s.listed), make([]copies.Segment, len(s.listed))
	for i := range s.listed {
		x := &s.listed[i]
		s.segments[i] = copies.Segment{ID: idOf(&x.File), Bytes: x.File.Bytes, Archive: inArchive(x)}
		state := s.census.State(s.segments[i])
		if state != copies.Safe {
			s.status.Short++
		}
		if state == copies.Unavailable {
			s.status.Unavailable++
		}
	}
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// isDown reports whether the state says that a node is dead or has stopped.
func (n *Node) isDown(name string) bool {
	m := n.nodes.Load().named(name)
	return m != nil && (m.Dead || m.Drained)
}

// inventoryOf returns all pages of a node's inventory as one, or nil if the node does not answer.
func (n *Node) inventoryOf(ctx context.Context, name string, listed []schema.Segment, rehash bool) *inventory {
	var sound []copies.ID
	for request := (inventoryRequest{Rehash: rehash}); ; {
		page := &inventory{}
		if name == n.cfg.Name {
			page = n.inventory(&request)
		} else {
			ctx, cancel := context.WithTimeout(ctx, surveyWait)
			err := n.rpc.Call(ctx, n.target(name), methodInventory, &request, page)
			if cancel(); err != nil {
				return nil
			}
		}
		sound = append(sound, page.Sound...)
		if !page.More || len(page.Sound) == 0 {
			page.Sound = sound
			return page
		}
		request = inventoryRequest{From: sound[len(sound)-1] + 1}
	}
}
