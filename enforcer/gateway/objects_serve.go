package gateway

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// This file has what the objectRoutes do. Each function answers the client, or returns a refusal.

const (
	// settleWait is how long a deletion waits for a response's usage to be recorded. The gateway that made
	// the call asks for it every ten seconds.
	settleWait = 12 * time.Second
	settleLook = 200 * time.Millisecond
	// changeTimeout bounds a request that changes what a provider stores. It goes on if the client
	// disconnects, so that the object has an owner.
	changeTimeout = 10 * time.Minute
)

// pass forwards a request to the provider that has the object.
func (g *Gateway) pass(c *objectCall) error { return g.passThen(c.r.Context(), c, nil) }

// passThen is pass. then sees a successful response before the client does, and can peek at one that is no stream.
func (g *Gateway) passThen(ctx context.Context, c *objectCall, then func(*http.Response)) error {
	resp, err := g.exchange(ctx, c.r, c.to[0], c.objectRequest)
	if err != nil {
		g.notReached(c, c.to[0], err)
		return nil
	}
	c.hideBatchCosts(resp)
	if then != nil && resp.StatusCode/100 == 2 {
		if c.kind != provider.ObjectResponse || !isEventStream(resp) {
			if err := c.readWhole(resp); err != nil {
				return g.notRead(c, c.to[0], err)
			}
		}
		then(resp)
	}
	if err := c.screenStored(resp); err != nil {
		return err
	}
	g.relayFrom(c.to[0], c.w, c.r, resp)
	return nil
}

// wholeBody is a body in memory.
type wholeBody struct{ *bytes.Buffer }

func (wholeBody) Close() error { return nil }

func isEventStream(resp *http.Response) bool {
	return strings.HasPrefix(resp.Header.Get("Content-Type"), "text/event-stream")
}

// readWhole moves the body of a response into the account's share of memory.
func (c *objectCall) readWhole(resp *http.Response) error {
	defer resp.Body.Close()
	body, err := c.responseMemory.ReadAll(resp.Body, resp.ContentLength, c.responseMemory.ResponseLimit())
	resp.Body, resp.ContentLength = wholeBody{bytes.NewBuffer(body)}, int64(len(body))
	return err
}

// notRead returns the refusal for an error of readWhole, or answers the client.
func (g *Gateway) notRead(c *objectCall, at route, err error) error {
	switch {
	case errors.Is(err, bodies.ErrFull):
		return err
	case errors.Is(err, bodies.ErrTooLarge):
		return errLargeResponse
	}
	g.notReached(c, at, err)
	return nil
}

func (g *Gateway) notReached(c *objectCall, at route, err error) {
	g.log.Warn("a provider cannot be reached", "provider", at.ID, "error", err)
	g.refuse(c.w, c.r, dialectOf(c.r), provider.BadProvider, "", at.worded(whyUnreached(at, err), nil))
}

// readResponse passes on a provider's copy of a response, whole or as a resumed stream. That costs nothing. If
// the call is still waiting for its usage and the copy shows it, the call is settled with it.
func (g *Gateway) readResponse(c *objectCall) error {
	return g.passThen(c.r.Context(), c, func(resp *http.Response) {
		g.newMaker(ownerOf(c.who), c.to[0], true, nil).watch(resp, isEventStream(resp))
		resp.Body = g.transport.Watch(c.who.Account, c.object.ID, resp.Body)
		if paysInCredits(c.decision) {
			hideStoredCost(resp)
		}
	})
}

// deleteResponse deletes a response once its usage is known, which would be lost with it.
func (g *Gateway) deleteResponse(c *objectCall) error {
	ctx := c.r.Context()
	if !c.object.Unsettled {
		return g.pass(c)
	}
	resp, err := g.exchange(ctx, c.r, c.to[0], objectRequest{method: http.MethodGet, path: c.path})
	if err != nil {
		g.notReached(c, c.to[0], err)
		return nil
	}
	if resp.StatusCode != http.StatusOK {
		g.relayFrom(c.to[0], c.w, c.r, resp)
		return nil
	}
	resp.Body = g.transport.Watch(c.who.Account, c.object.ID, resp.Body)
	if err := c.readWhole(resp); err != nil {
		return g.notRead(c, c.to[0], err)
	}
	var state struct{ Status string }
	_ = json.Unmarshal(peek(resp), &state) // without a status it is waited for
	resp.Body.Close()
	if state.Status == "queued" || state.Status == "in_progress" {
		return badBody("You cannot delete this response while it is running, because its cost is not recorded yet. Cancel it or wait for it to finish, then retry.")
	}
	for end := time.Now().Add(settleWait); c.object != nil && c.object.Unsettled && time.Now().Before(end) && ctx.Err() == nil; {
		time.Sleep(settleLook)
		if c.object, err = g.responses.of(ctx, ownerOf(c.who), provider.Reference{ID: c.object.ID}); err != nil {
			return err
		}
	}
	return g.pass(c)
}

func (c *objectCall) changing() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(c.r.Context()), changeTimeout)
}

// create has the first provider that stores such objects make one.
func (g *Gateway) create(c *objectCall) error {
	ctx, cancel := c.changing()
	defer cancel()
	for i, at := range c.to {
		resp, err := g.exchange(ctx, c.r, at, c.objectRequest)
		if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" && i < len(c.to)-1 {
			continue
		}
		if err != nil {
			g.notReached(c, at, err)
			return nil
		}
		if (resp.StatusCode == http.StatusNotFound || resp.StatusCode == http.StatusMethodNotAllowed) && i < len(c.to)-1 {
			resp.Body.Close()
			continue
		}
		if err := c.readWhole(resp); err != nil {
			return g.notRead(c, at, err)
		}
		var made struct{ ID string }
		if resp.StatusCode/100 == 2 && json.Unmarshal(peek(resp), &made) == nil {
			object := ownerOf(c.who).object(c.kind, made.ID, at)
			if c.kind == provider.ObjectConversation {
				object.Tokens = provider.Estimate(c.body)
			}
			g.keep(ctx, object)
		}
		g.relayFrom(at, c.w, c.r, resp)
		return nil
	}
	return &noProviderError{"", "No provider is configured that stores " + string(c.kind) + "s. Ask an admin to add one."}
}

// keep tells the cluster of an object at once, so that the client's next list has it.
func (g *Gateway) keep(ctx context.Context, object nodeapi.StoredResponse) {
	g.responses.made(object)
	g.responses.flush(ctx, object)
}

// addItems adds to a conversation, whose next response is billed for those tokens, too.
func (g *Gateway) addItems(c *objectCall) error {
	ctx, cancel := c.changing()
	defer cancel()
	return g.passThen(ctx, c, func(resp *http.Response) {
		g.newMaker(ownerOf(c.who), c.to[0], true, c.named).watch(resp, false)
		c.object.Tokens += provider.Estimate(c.body)
		g.responses.made(*c.object)
	})
}

// remove deletes an object, and has the cluster forget it.
func (g *Gateway) remove(c *objectCall) error {
	ctx, cancel := c.changing()
	defer cancel()
	return g.passThen(ctx, c, func(*http.Response) {
		c.object.Deleted = true
		g.keep(ctx, *c.object)
	})
}
