package cluster

import (
	"time"

	"github.com/hashicorp/raft"
)

// The hazard: raft puts hundreds of entries into one request whatever their size, and repeats all of it after a timeout. Over
// a slow link, a follower never gets them. Fewer entries would also mean smaller group commits.
//
// So the transport sends a large request in pieces. To the follower, each is raft's own message.
//
// Invariant: a request commits nothing beyond its own last entry. A follower commits up to the end of its log, and what lies
// beyond the request may be the tail of an earlier leader.

const (
	// maxAppendBytes bounds the entries of one request, unless it has only one.
	maxAppendBytes = 1 << 20
	// piecesFor is how long the pieces of one request are sent before raft hears of the progress.
	piecesFor = time.Second
)

// piece returns the request that carries req's entries from an offset on, as far as they fit. It is req if all do.
func piece(req *raft.AppendEntriesRequest, from int) *raft.AppendEntriesRequest {
	end, bytes := from, 0
	for ; end < len(req.Entries); end++ {
		bytes += len(req.Entries[end].Data) + entryOverheadBytes
		if bytes > maxAppendBytes && end > from {
			break
		}
	}
	if from == 0 && end == len(req.Entries) {
		return req
	}
	p := *req
	p.Entries = req.Entries[from:end]
	p.LeaderCommitIndex = min(req.LeaderCommitIndex, req.Entries[end-1].Index)
	if from > 0 {
		p.PrevLogEntry, p.PrevLogTerm = req.Entries[from-1].Index, req.Entries[from-1].Term
	}
	return &p
}

// AppendEntries implements raft.Transport. It shortens req to the entries that the follower has accepted, and raft goes on from there.
func (t *noticeTransport) AppendEntries(id raft.ServerID, at raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	first, began := piece(req, 0), time.Now()
	if err := t.appendOnce(id, at, first, resp); err != nil || !resp.Success || first == req {
		return err
	}
	accepted := len(first.Entries)
	for accepted < len(req.Entries) && time.Since(began) < piecesFor {
		next, answer := piece(req, accepted), new(raft.AppendEntriesResponse)
		if t.appendOnce(id, at, next, answer) != nil || !answer.Success {
			break // raft's next request meets the same
		}
		accepted += len(next.Entries)
	}
	req.Entries = req.Entries[:accepted]
	return nil
}

// sendPieces passes a request on to a pipeline. raft gets the answer to each piece. The caller holds turn.
func (p *noticePipeline) sendPieces(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	for sent := 0; ; {
		next := piece(req, sent)
		sent += len(next.Entries)
		if sent == len(req.Entries) {
			return p.send(next, resp)
		}
		if p.over.Load() {
			return nil, raft.ErrPipelineShutdown
		}
		if _, err := p.send(next, new(raft.AppendEntriesResponse)); err != nil {
			return nil, err
		}
	}
}
