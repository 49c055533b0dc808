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

// asKnownVoter gives a candidate's request the id of a voter that this node knows, so that the
// library's rule lets it pass.
func (t *heartbeatTransport) asKnownVoter(from *raft.RPCHeader) {
	r := t.raft.Load()
	if r == nil {
		return
	}
	for _, s := range r.GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter {
			from.ID = []byte(s.ID)
			return
		}
	}
}
