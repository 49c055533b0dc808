package gateway

import (
	"context"
	"net/http"
	"slices"
	"sync"

	"github.com/bursar-dev/bursar/client/internal/mcp"
)

// The hazard: an MCP client gives up on a call by another message, and may leave the call's own request open. A server
// ignores the cancellation of a call that it has not seen. So until a call is sent, the gateway must heed it.

var errCancelled = mcpError(http.StatusOK, "The call was cancelled before it was sent, so it has not run and is not charged.")

// toolCallID names a tool call as its cancellation does. No caller can name another key's.
type toolCallID struct{ account, key, server, session, request string }

// unsentCall is a tool call that is being checked or scanned, or that waits for approval.
type unsentCall struct {
	id     toolCallID
	cancel context.CancelCauseFunc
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
	case x.message.Tool != "" && x.unsent == nil:
		id.request = mcp.Canonical(x.message.ID)
		ctx, cancel := context.WithCancelCause(x.r.Context())
		x.r, x.unsent = x.r.WithContext(ctx), &unsentCall{id, cancel}
		x.g.unsent.add(x.unsent)
	}
}
