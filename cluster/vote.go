package cluster

import "github.com/hashicorp/raft"

// The hazard: the raft library votes only for a candidate that is a voter in its own configuration.
// A node that was away while another one joined therefore refuses the new one. If the new one has
// the longest log, it refuses everybody else, and a live majority elects nobody.
//
// Raft needs no such rule: a server answers a candidate whatever its own configuration says (Raft
// thesis, 4.1). The candidate counts the votes by its configuration. The library reads the id of a
// request only for that rule, and records a vote under the candidate's address. So terms, logs, one
// vote a term, and loyalty to a live leader decide as before.

// voteTransport asks for votes so that a node with an old configuration can give them.
type voteTransport struct{ *noticeTransport }

// RequestVote implements raft.Transport. The library skips its rule for a request without an id.
func (t voteTransport) RequestVote(id raft.ServerID, at raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	unnamed := *req
	unnamed.ID = nil
	return t.noticeTransport.RequestVote(id, at, &unnamed, resp)
}

// RequestPreVote implements raft.WithPreVote. A pre-vote needs the id of a voter that the other node
// knows, and binds nobody. So one that is refused is asked for again under each of the other ids.
func (t voteTransport) RequestPreVote(id raft.ServerID, at raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	err := t.noticeTransport.RequestPreVote(id, at, req, resp)
	r := t.raft.Load()
	if r == nil {
		return err
	}
	for _, s := range r.GetConfiguration().Configuration().Servers {
		if err != nil || resp.Granted || resp.Term > req.Term {
			break
		}
		if s.Suffrage == raft.Voter && string(s.ID) != string(req.ID) {
			again := *req
			again.ID = []byte(s.ID)
			err = t.noticeTransport.RequestPreVote(id, at, &again, resp)
		}
	}
	return err
}
