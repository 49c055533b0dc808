package cluster

// The hazard: the raft library stores a vote in two writes, the term and then the candidate. A crash
// between them leaves a vote in the new term for the candidate of an old one. That candidate is then
// given the vote "again", however short its log is, and may overwrite committed entries.
//
// The invariant: a stored vote in the current term is one that this node has given.
//
// So the candidate is written first. A crash then leaves a false vote in an old term. Nobody can
// claim it, because raft has stored the new term before it votes, and ignores older ones.

// The library's keys for a vote.
const (
	keyVoteTerm      = "LastVoteTerm"
	keyVoteCandidate = "LastVoteCand"
)

// voteStore writes the term of a vote after its candidate. Only raft's main loop votes, and it
// answers after both calls.
type voteStore struct {
	RaftStores
	term uint64 // of the vote that is being stored
}

// SetUint64 implements raft.StableStore.
func (s *voteStore) SetUint64(key []byte, n uint64) error {
	if string(key) == keyVoteTerm {
		s.term = n
		return nil
	}
	return s.RaftStores.SetUint64(key, n)
}

// Set implements raft.StableStore.
func (s *voteStore) Set(key, value []byte) error {
	if err := s.RaftStores.Set(key, value); err != nil || string(key) != keyVoteCandidate {
		return err
	}
	return s.RaftStores.SetUint64([]byte(keyVoteTerm), s.term)
}
