package cluster

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/hashicorp/raft"
)

// The hazard: raft's main loop reads a snapshot from its connection without a deadline. If the
// leader falls silent halfway, the node cannot vote for another one.

// snapshotStall is how long the sender of a snapshot may be silent.
const snapshotStall = 2 * raftIOTimeout

var errSnapshotStalled = errors.New("the leader has stopped sending its snapshot")

// impatient returns the request with a body that fails when its sender is silent for snapshotStall.
func impatient(ctx context.Context, rpc raft.RPC) raft.RPC {
	r, w := io.Pipe()
	answer := make(chan raft.RPCResponse, 1)
	go func() {
		stop := context.AfterFunc(ctx, func() { r.Close() })
		defer stop()
		_, err := io.Copy(w, rpc.Reader)
		w.CloseWithError(err)
		// After the answer the connection is read again. The rest must not be taken for a request.
		io.Copy(io.Discard, rpc.Reader)
		select {
		case a := <-answer:
			rpc.Respond(a.Response, a.Error)
		case <-ctx.Done():
		}
	}()
	return raft.RPC{Command: rpc.Command, Reader: impatientReader{r, w}, RespChan: answer}
}

type impatientReader struct {
	r *io.PipeReader
	w *io.PipeWriter
}

func (p impatientReader) Read(b []byte) (int, error) {
	silence := time.AfterFunc(snapshotStall, func() { p.w.CloseWithError(errSnapshotStalled) })
	defer silence.Stop()
	return p.r.Read(b)
}
