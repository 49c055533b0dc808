package gateway

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/guardrail"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/quiet"
)

// A node that refuses a check does not know the id of the gateway's response. So the gateway reports each refusal that
// it sends, in the background, and a person finds it by that id. A report has nothing of the request's content.

// Bounds of these reports. Keys share the places fairly, so one that is refused in a loop loses only its own reports.
const (
	maxResponsesQueued  = 512
	maxResponsesSending = 4
)

// spender is whom a call counts for, beside its key. A refusal is found by that, and erased with it.
type spender struct {
	member   string
	subjects client.Subjects
}

func spenderOf(who *client.CheckRequest) spender { return spender{who.Member, who.Subjects} }

// reportResponse reports a refusal that is about to be sent. why is its cause, or nil. who and model may be empty.
func (g *Gateway) reportResponse(w http.ResponseWriter, r *http.Request, resp *http.Response, who spender, model string, why error) {
	d := decisionOf(why)
	account, key := g.knownCaller(r)
	x := nodeapi.Refusal{
		Response:  true,
		RequestID: w.Header().Get(client.HeaderRequestID),
		Account:   cmp.Or(account, d.Account), // a key that is refused at its first call is not known yet
		Key:       cmp.Or(key, d.Key),
		Model:     model,
		DeniedBy:  d.DeniedBy,
		Policy:    d.Policy,
		BoundTo:   d.BoundTo,
	}
	x.Code, x.Detail = describeRefusal(resp, why)
	if resp.StatusCode == http.StatusUnauthorized {
		address, _, _ := net.SplitHostPort(r.RemoteAddr) // the listener has written it
		g.unauthenticated.Log(g.opts.Logger, quiet.Unauthenticated, address, "port", "gateway", "code", x.Code)
	}

	// A provider's failure has its own report, and a cluster that cannot decide needs no more requests.
	isFailure := x.Code == client.CodeProviderFailed || x.Code == client.CodeUnavailable
	if isFailure || x.RequestID == "" || x.Key == "" {
		return
	}
	g.sendRefusal(who, x)
}

// sendRefusal sends a report to a node, in the background.
func (g *Gateway) sendRefusal(who spender, x nodeapi.Refusal) {
	if !g.refusalsQueued.Take(x.Key, 1, maxResponsesQueued) {
		return
	}
	x.Model = oneLine(x.Model, maxModelBytes)
	x.Detail = oneLine(x.Detail, nodeapi.MaxRefusalDetailBytes)
	x.Member = who.member
	x.Subjects = maps.Clone(who.subjects)
	go func() {
		defer g.refusalsQueued.Give(x.Key, 1)
		ctx, cancel := context.WithTimeout(context.Background(), reportTimeout)
		defer cancel()
		select {
		case g.refusalsSending <- struct{}{}:
			_ = g.cluster.ReportRefusal(ctx, x) // the caller has been told
			<-g.refusalsSending
		case <-ctx.Done():
		}
	}()
}

// knownCaller returns the account and the key of a request's credential if they are remembered. It asks nobody.
func (g *Gateway) knownCaller(r *http.Request) (account, key string) {
	credential := keyOf(r)
	if id, ok := g.known.of(credential); ok {
		return id.account, id.key
	}
	g.tokens.mu.RLock()
	defer g.tokens.mu.RUnlock()
	if id, ok := g.tokens.known[sha256.Sum256([]byte(credential))]; ok {
		return id.Account, id.Key
	}
	return "", ""
}

// describeRefusal returns the code and the detail under which a refusal is found.
func describeRefusal(resp *http.Response, why error) (client.Code, string) {
	if d := decisionOf(why); d.Code != "" {
		return d.Code, d.Detail
	}
	if p, ok := errors.AsType[*client.Problem](why); ok && p.Reason == string(client.CodeLeaseUnreachable) {
		return client.CodeLeaseUnreachable, "" // the cluster works, so it can take the report
	}
	code := client.Code(cmp.Or(resp.Header.Get(client.HeaderCode), "invalid_request"))
	switch e := why.(type) {
	case *noProviderError:
		return client.CodeNoProvider, e.message
	case *badProviderError:
		return client.CodeProviderFailed, e.message
	case *guardrail.Error:
		return e.Code, e.Message
	case *unhonoredError:
		return code, e.message
	}
	// Other messages may quote the request.
	detail := fmt.Sprintf("The gateway responded with HTTP %d", resp.StatusCode)
	if bad, ok := errors.AsType[*provider.BodyError](why); ok && bad.Param != "" {
		detail += fmt.Sprintf(", because of the parameter %.64q", bad.Param)
	}
	return code, detail + ". The full reason is in the response that the client received, and is not stored here."
}
