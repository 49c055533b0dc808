package node

import (
	"context"
	"time"

	"github.com/bursar-dev/bursar/admin/trusted"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/jwt"
	"github.com/bursar-dev/bursar/internal/outbound"
)

// trustedWriteWait bounds the writes of a verifier, for which a call may be waiting.
const trustedWriteWait = 10 * time.Second

// newVerifier returns what verifies trusted tokens on this node.
func (n *Node) newVerifier(e *enforcer.Enforcer) *trusted.Verifier {
	return trusted.New(trusted.Config{
		Machine: n.Machine, Round: e.TokenRound, Refused: e.ListTokenRefusal, Logger: n.log,
		Now:     func() time.Time { return time.UnixMilli(e.Wall(time.Now())) },
		Fetcher: jwt.Fetcher{HTTPS: outbound.Client(n.C.Outside.Allow), HTTP: outbound.PlainClient(n.C.Outside.Allow)},
		Propose: func(ctx context.Context, actor schema.Actor, body fsm.Body) error {
			ctx, cancel := context.WithTimeout(ctx, trustedWriteWait)
			defer cancel()
			index, err := n.cluster.Propose(ctx, actor, body)
			if err != nil {
				return err
			}
			return n.Machine.WaitApplied(ctx, index)
		},
	})
}
