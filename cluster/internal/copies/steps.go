package copies

// Evictable reports whether a node may delete its copy. The node must have verified the archive's copy itself, just
// now: the file may have been damaged since it was uploaded, and the nodes may not see the same archive.
func (s Segment) Evictable() bool { return s.Archive == Verified }

// Fetches reports whether a node should copy a segment from another node. cacheFree is what is left of its cache.
//
// What only the archive has is never fetched, and what the archive probably has only as far as the cache goes. So
// neither a restore nor a move of the archive brings the whole history to a disk that was sized for the cache.
func (c Census) Fetches(name string, s Segment, cacheFree int64) bool {
	switch {
	case s.Archive == Verified, c.named(name).Sound[s.ID], !c.OnSomeNode(s):
		return false
	case s.Archive == Unverified:
		return s.Bytes <= cacheFree
	}
	return true
}

// BlocksVote reports whether a node must wait for its vote because of a segment. A voter without a copy would make the
// majority larger and the copies no more. A segment that no running node can supply blocks nothing: the wait would not end.
func (c Census) BlocksVote(name string, s Segment) bool {
	if s.Archive == Verified || c.named(name).Sound[s.ID] {
		return false
	}
	others := c.count(s.ID, name)
	return others.onNodes > 0 || others.undecided
}

// Removal is what the removal of a node does to a segment.
type Removal uint8

// The values of Removal.
const (
	Harmless Removal = iota // the segment stays safe, or nothing is gained by keeping the node
	Weakens                 // the node is running, and its copy is needed until the others have theirs
	Loses                   // no verified copy would be left
)

// AfterRemoval judges the removal of a node by the nodes that stay.
func (c Census) AfterRemoval(name string, s Segment) Removal {
	leaving, staying := c.named(name), c.count(s.ID, name)
	switch {
	case s.Archive == Verified, staying.onMajority(), !leaving.MayHave(s.ID):
		return Harmless
	case staying.onNodes == 0:
		return Loses
	case leaving.Answer == Down, leaving.Answer == Silent:
		return Harmless // its copy does not count now either, and the others repair from the one that is left
	}
	return Weakens
}
