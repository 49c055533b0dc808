package gateway

import (
	"errors"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/export"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/guardrail"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/routing"
)

// MCP servers, guardrails and sinks have their health reported as providers do. A request counts only if it shows something
// about the service, and it is an error only if the service is to blame.

// reportScan reports a scan that has asked the guardrail's service. A finding is no error.
func (g *Gateway) reportScan(account string, o guardrail.Outcome) {
	if o.Asked {
		g.health.RecordService(routing.ServiceOutcome{
			Account: account, Service: client.ServiceGuardrail, ID: o.Guardrail, Own: true, Latency: o.Took, Cause: oneLine(o.Cause, maxCause),
		})
	}
}

// reportDelivery reports a request to a sink.
func (g *Gateway) reportDelivery(d export.Delivery) {
	o := routing.ServiceOutcome{
		Account: d.Sink.Account, Service: client.ServiceSink, ID: d.Sink.ID, Own: d.Sink.Account != "",
		Latency: d.Took, Dropped: d.Dropped,
	}
	if refusal, responded := errors.AsType[*export.Refusal](d.Err); responded {
		o.Cause = refusal.Error()
	} else if d.Err != nil {
		o.Cause = causeOf(d.Err)
	}
	g.health.RecordService(o)
}

// mcpHealth is what one exchange has shown about its server.
type mcpHealth struct {
	status  int // of the response; 0: there was none
	latency time.Duration
	replied bool   // with a result or a JSON-RPC error
	cause   string // of a failure that the client was told
}

// reportHealth reports a request that has ended. Notifications and streams without an end need no reply, so they show nothing.
func (y *mcpRelay) reportHealth() {
	h := y.health
	nothingAtURL := h.status == http.StatusNotFound || h.status == http.StatusMethodNotAllowed
	switch {
	case y.message.ID == nil || y.message.Listens():
		return
	case h.cause != "":
	case statusError(h.status).isProviders():
		h.cause = statusError(h.status).Error()
	case h.replied:
	case nothingAtURL && y.session == "": // in a session, 404 says that the session has ended
		h.cause = statusError(h.status).Error() + ": check its URL"
	default: // the client has left, or the gateway has ended the request
		return
	}
	y.g.health.RecordService(routing.ServiceOutcome{
		Account: y.who.Account, Service: client.ServiceMCPServer, ID: y.server.ID, Own: y.server.Own, Latency: h.latency, Cause: oneLine(h.cause, maxCause),
	})
}
