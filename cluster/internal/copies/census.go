package copies

// ID identifies a segment by the first bytes of its hash, as its file's name does.
type ID uint64

// Archived is what is known of a segment's copy in the archive.
type Archived uint8

// The values of Archived.
const (
	NotArchived Archived = iota // there is no archive, the file was not put there, or it was found missing or damaged
	Unverified                  // the file was in an archive, and is probably in this one: the archive has moved, or the cluster was restored
	Verified                    // the file was read from this cluster's archive, and had its hash
)

// Segment is a listed segment.
type Segment struct {
	ID      ID
	Bytes   int64
	Archive Archived
}

// Answer is how much a node has said about its copies.
type Answer uint8

// The values of Answer.
const (
	Silent   Answer = iota // it is not known to be down, and has not answered
	Down                   // it is dead or stopped, so nobody waits for it
	Partial                // it has files that it has not hashed yet
	Complete               // it has no sound copies but those that it has named
)

// Node is a node with its verified copies.
type Node struct {
	Name   string
	Voter  bool
	Answer Answer
	Sound  map[ID]bool
}

// MayHave reports whether the node's disk has a sound copy, for all that is known.
func (n *Node) MayHave(id ID) bool { return n.Sound[id] || n.Answer != Complete }

// Census has every node of a cluster.
type Census []Node

// State says how well a segment is kept.
type State uint8

// The values of State, from the best to the worst.
const (
	Safe        State = iota // the invariant holds
	Short                    // it does not, but a copy is known, or may still turn up
	Unavailable              // neither the archive nor a running node has a sound copy
)

// tally counts the verified copies of one segment.
type tally struct {
	voters    int
	onVoters  int
	onNodes   int  // with or without a vote
	undecided bool // a running node has not said whether it has a copy
}

// count leaves out the node named without.
func (c Census) count(id ID, without string) (t tally) {
	for i := range c {
		n := &c[i]
		if n.Name == without {
			continue
		}
		if n.Voter {
			t.voters++
		}
		switch {
		case n.Sound[id] && n.Voter:
			t.onVoters++
			t.onNodes++
		case n.Sound[id]:
			t.onNodes++
		case n.Answer == Silent, n.Answer == Partial:
			t.undecided = true
		}
	}
	return t
}

func (t tally) onMajority() bool { return t.onVoters > t.voters/2 }

func (c Census) named(name string) *Node {
	for i := range c {
		if c[i].Name == name {
			return &c[i]
		}
	}
	return &Node{Name: name}
}

// State returns how well a segment is kept now.
func (c Census) State(s Segment) State {
	switch t := c.count(s.ID, ""); {
	case s.Archive == Verified, t.onMajority():
		return Safe
	case s.Archive == Unverified, t.onNodes > 0, t.undecided:
		return Short
	}
	return Unavailable
}

// OnSomeNode reports whether any node has a verified copy.
func (c Census) OnSomeNode(s Segment) bool { return c.count(s.ID, "").onNodes > 0 }
