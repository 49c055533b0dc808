package server

import (
	"context"

	"github.com/valyala/fasthttp"

	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
)

// pathHolder takes what the holder of an API key asks of a gateway: its balance and its child keys.
const pathHolder = "/v1/gateway/holder"

// Holders serves such a request. It is a read or a write of the control plane, to which a gateway has no
// way of its own. within is the account that the gateway's token covers; empty: all.
type Holders func(ctx context.Context, within string, r nodeapi.HolderRequest) nodeapi.HolderResponse

// WithHolders has a server take the requests of keys' holders.
func WithHolders(h Holders) Option { return func(s *server) { s.holders = h } }

func (s *server) holder(r *request) *problem {
	if s.holders == nil {
		return unknownPath()
	}
	var in nodeapi.HolderRequest
	if p := r.readJSON(&in); p != nil {
		return p
	}
	if err := s.e.Ready(); err != nil { // this node may not have heard of the key
		return s.problem(err, "")
	}
	out := s.holders(context.Background(), r.account, in)
	if out.Status == fasthttp.StatusServiceUnavailable && in.Method != fasthttp.MethodPost { // the gateway tries another node
		return newProblem(codeUnavailable, "This node cannot reach the cluster. Retry on another node.")
	}
	return r.sendJSON(out)
}
