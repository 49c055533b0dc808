package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/mcp"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
)

// The hazard: an MCP client gives up on a call by another message, and may leave the call's own request open. A server
// ignores the cancellation of a call that it has not seen. So until a call is sent, the gateway must heed it.
// The cancellation may reach another gateway than the call, so the nodes hear of it, too.

// cancelReportTimeout bounds how long a cancellation is held up by its report to the nodes.
const cancelReportTimeout = 2 * time.Second

var errCancelled = mcpError(http.StatusOK, "The call was cancelled before it was sent, so it has not run and is not charged.")

// toolCallID names a tool call as its cancellation does. No caller can name another key's.
type toolCallID struct{ account, key, server, session, request string }

func (id toolCallID) query() nodeapi.CancellationQuery {
	return nodeapi.CancellationQuery{Account: id.account, Key: id.key, Call: fmt.Sprintf("%q %q %q", id.server, id.session, id.request)}
}

// unsentCall is a tool call that is being checked or scanned, or that waits for approval.
type unsentCall struct {
	id      toolCallID
	cancel  context.CancelCauseFunc
	arrived time.Time
}

// unsentCalls has a gateway's unsent calls. Without a session, several clients of one key may use the same id, and a
// cancellation ends all of those calls: it is safe to send one again, and not to run one that was given up.
type unsentCalls struct {
	mu   sync.Mutex
	byID map[toolCallID][]*unsentCall
}

func (u *unsentCalls) add(c *unsentCall) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.byID == nil {
		u.byID = map[toolCallID][]*unsentCall{}
	}
	u.byID[c.id] = append(u.byID[c.id], c)
}

// remove takes a call off the list, if it is on it. No later cancellation reaches it.
func (u *unsentCalls) remove(c *unsentCall) {
	if c == nil {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if rest := slices.DeleteFunc(u.byID[c.id], func(other *unsentCall) bool { return other == c }); len(rest) > 0 {
		u.byID[c.id] = rest
	} else {
		delete(u.byID, c.id)
	}
}

func (u *unsentCalls) cancel(id toolCallID) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, c := range u.byID[id] {
		c.cancel(errCancelled)
	}
}

// heedCancellation lists a tool call as unsent, or cancels the unsent call that a notification names.
func (x *mcpExchange) heedCancellation() {
	id := toolCallID{account: x.who.Account, key: x.who.KeyID, server: x.server.ID, session: x.session}
	switch {
	case x.message.Cancels != nil:
		id.request = mcp.Canonical(x.message.Cancels)
		x.g.unsent.cancel(id)
		x.reportCancellation(id)
	case x.message.Tool != "" && x.unsent == nil:
		id.request = mcp.Canonical(x.message.ID)
		ctx, cancel := context.WithCancelCause(x.r.Context())
		x.r, x.unsent = x.r.WithContext(ctx), &unsentCall{id, cancel, time.Now()}
		x.g.unsent.add(x.unsent)
	}
}

// reportCancellation goes on after the client has left, which does not wait for the answer to a notification.
func (x *mcpExchange) reportCancellation(id toolCallID) {
	ctx, stop := context.WithTimeout(context.WithoutCancel(x.r.Context()), cancelReportTimeout)
	defer stop()
	q := id.query()
	q.Cancel = true
	_, _ = x.g.cluster.Cancellation(ctx, q) // the server must get the cancellation all the same
}

// cancelledElsewhere returns an error unless a tool call that has waited is known to be still wanted.
func (x *mcpExchange) cancelledElsewhere() error {
	if x.unsent == nil || x.waitsUntil.IsZero() {
		return nil
	}
	q := x.unsent.id.query()
	q.AgeMS = time.Since(x.unsent.arrived).Milliseconds()
	cancelled, err := x.g.cluster.Cancellation(x.r.Context(), q)
	switch {
	case cancelled:
		return errCancelled
	case errors.Is(err, client.ErrNotFound): // the node is behind, and does not know the account yet
		return nil
	}
	return err
}
