package client

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"time"
)

// The seam to the gateway. The gateway is package enforcer/gateway, and reaches nodes only through
// this one. It identifies callers, chooses providers and serves HTTP. Whatever decides what a call reserves and is
// charged stays here, so that a call costs the same through the gateway and through a Transport:
//
//	its own questions   Client.AskForGateway with a GatewayRequest; package nodeapi of the gateway has their types
//	admitting a call    Transport.AdmitTo, Unreserved and FactsAt; Governed.RerouteWith, CountsOnCache, OutputLimit; MayPassSoon
//	running it          Governed.Send, Describe, BeforeCut, Forget, Stopped and RequestWasRejected; ErrNothingDone
//	ending it           Governed.Release and ReleaseNow; Transport.Watch and ResumeAt, for a response that its provider stores
//	a second copy       Client.OfferThrough, for a gateway inside a node
//	a tool call         Transport.AdmitTool; Governed.SendTool and ChargeTool
//	a batch             Transport.BatchNeeds, OpenBatchHold and BatchEvent

// GatewayRequest says where and how AskForGateway posts. It is for the gateway alone.
type GatewayRequest struct {
	Path string
	// Token is sent in place of the client's, unless it is empty.
	Token string
	// Once says that the request must not take effect twice, so it is repeated only if no node has got it.
	Once bool
	// TryTimeout bounds each try. Default: Options.TryTimeout.
	TryTimeout time.Duration
	// Timeout bounds all tries. Default: Options.Timeout, and the request's own TryTimeout on top.
	Timeout time.Duration
}

// AskForGateway posts in as JSON, and decodes the response into out, unless that is nil. It is for the gateway alone.
func (c *Client) AskForGateway(ctx context.Context, how GatewayRequest, in, out any) error {
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	r := &request{
		method: http.MethodPost, path: how.Path, token: how.Token, body: body, contentType: typeJSON, accept: JSON.accept(),
		safety:     repeatable,
		tryTimeout: cmp.Or(how.TryTimeout, c.opts.TryTimeout),
		timeout:    cmp.Or(how.Timeout, how.TryTimeout+c.opts.Timeout),
	}
	if how.Once {
		r.safety = once
	}
	if out != nil {
		r.read = func(a *answer) error { return json.Unmarshal(a.body, out) }
	}
	return c.caller.do(ctx, r)
}

// OfferThrough gives a client with a LocalTransport its way to another node, for the events that only its own node has
// acknowledged. other has one endpoint, and the same encoding. It is for the gateway alone.
func (c *Client) OfferThrough(other *Client) {
	c.offers.mu.Lock()
	defer c.offers.mu.Unlock()
	c.offers.through = other
}
