package gateway

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/guardrail"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/journal"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/mcp"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/secreturl"
)

const (
	defaultMCPSilence = 2 * time.Minute
	maxMCPRequest     = time.Hour        // however busy its server looks
	questionSilence   = 10 * time.Minute // after a server has asked the client, whose user may have to answer
	afterResponse     = time.Second      // for a stream to end, so that its connection is kept
	listenerPoll      = time.Second      // between two looks at whether the gateway is stopping
	listenerCheck     = 30 * time.Second // between two checks of a listener's key and policies
	maxListeners      = 20_000           // streams without an end, of all accounts
	eventStream       = "text/event-stream"
)

var (
	errSilent    = errors.New("it sent nothing for longer than its timeout")
	errUnending  = errors.New("it did not finish within an hour")
	errNoReply   = errors.New("its response ended without a reply to the request")
	errListeners = &gatewayError{message: "Your account has too many open MCP streams at this gateway. Close some, and retry the request."}

	errStoppedListening = &gatewayError{message: "This gateway is stopping. Retry the request."}
)

// mcpRelay is the way of a server's response to the client.
type mcpRelay struct {
	*mcpExchange
	ctx      context.Context // of the request to the server; its cause says why the gateway has ended it
	timer    *time.Timer     // ends it after silence; nil: the client listens, and the server may have nothing to say
	silence  time.Duration
	response io.Reader
	copies   *bodies.Lease // of the message that is being passed on
	health   mcpHealth
}

// Read implements io.Reader for the server's response.
func (y *mcpRelay) Read(p []byte) (int, error) {
	if y.timer == nil {
		return y.response.Read(p)
	}
	y.timer.Reset(y.silence)
	defer y.timer.Stop() // a slow client or guardrail is not the server's silence
	return y.response.Read(p)
}

// forward sends the message, and passes the response on. After an error the client has got nothing yet.
func (x *mcpExchange) forward() error {
	ctx, stop := context.WithTimeoutCause(x.r.Context(), maxMCPRequest, errUnending)
	defer stop()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	y := &mcpRelay{mcpExchange: x, ctx: ctx, silence: cmp.Or(time.Duration(x.server.TimeoutMS)*time.Millisecond, defaultMCPSilence)}
	if x.r.Method == http.MethodGet || x.message.Listens() {
		if !x.g.listeners.Take(x.who.Account, 1, maxListeners) {
			return errListeners
		}
		defer x.g.listeners.Give(x.who.Account, 1)
		check := x.check()
		go func() { cancel(x.g.watchListener(ctx, check)) }()
	} else {
		defer x.g.running.Begin().End()
		y.timer = time.AfterFunc(y.silence, func() { cancel(errSilent) })
		defer y.timer.Stop()
	}
	defer y.reportHealth()
	began := time.Now()
	resp, err := x.send(ctx)
	if errors.Is(err, client.ErrNothingDone) {
		x.end(toolNotSent)
	}
	if err == nil {
		defer resp.Body.Close()
		y.response, y.health.status, y.health.latency = resp.Body, resp.StatusCode, time.Since(began)
		err = y.relay(resp)
	}
	return y.failure(err)
}

// watchListener returns why a stream without an end must end: the gateway stops, or the caller is refused by now.
func (g *Gateway) watchListener(ctx context.Context, check client.CheckRequest) error {
	for checked := time.Now(); g.pause(ctx, listenerPoll) == nil; {
		if time.Since(checked) < listenerCheck {
			continue
		}
		if d, err := g.opts.Client.Check(ctx, check); err == nil && !d.Allowed { // an election must not end it
			return &client.DeniedError{Decision: d}
		}
		checked = time.Now()
	}
	return errStoppedListening
}

// send sends the message with the server's own credential.
func (x *mcpExchange) send(ctx context.Context) (*http.Response, error) {
	out, err := http.NewRequestWithContext(ctx, x.r.Method, x.server.URL, bytes.NewReader(x.body))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", client.ErrNothingDone, err)
	}
	for name, values := range x.r.Header {
		if mcp.Forwarded(name) || name == mcp.HeaderLastEvent && x.session != "" { // without a session, the event may be anybody's
			out.Header[name] = values
		}
	}
	set := func(name, value string, given bool) {
		if given {
			out.Header.Set(name, value)
		}
	}
	set("Content-Type", "application/json", x.body != nil)
	set(mcp.HeaderSession, x.session, x.session != "")
	set(mcp.HeaderName, mcp.Encoded(x.message.Task), x.message.Task != "" && out.Header.Get(mcp.HeaderName) != "")
	set("Authorization", "Bearer "+x.server.Credential, x.server.Credential != "")
	for name, value := range x.server.Headers {
		out.Header.Set(name, value)
	}
	over := x.g.shared
	if x.server.Own {
		over = x.g.outbound
	}
	if x.tool != nil {
		return x.tool.SendTool(over, out, x.body)
	}
	if x.message.Discovers() {
		out.Header["Idempotency-Key"] = nil // not sent; net/http then repeats it if a kept connection was closed
	}
	return over.RoundTrip(out)
}

// failure ends a tool call that err has cut short, and returns the error as the client gets it.
func (y *mcpRelay) failure(err error) error {
	if err == nil {
		return nil
	}
	result := toolUnknown
	if cannotHold := errors.Is(err, bodies.ErrTooLarge) || errors.Is(err, bodies.ErrFull); cannotHold {
		result = toolDiscarded // without the gateway, the client would have got it
	}
	charged := y.end(result)
	if y.ctx.Err() != nil {
		err = context.Cause(y.ctx)
	}
	_, own := errors.AsType[*gatewayError](err)
	_, refused := errors.AsType[*guardrail.Error](err)
	status, cause := http.StatusBadGateway, ""
	switch {
	case own, refused, errors.Is(err, client.ErrDenied), errors.Is(err, client.ErrUnavailable), errors.Is(err, bodies.ErrFull), y.r.Context().Err() != nil:
		return err
	case errors.Is(err, journal.ErrUnwritable):
		return journalError(err)
	case lacksSockets(err):
		return errSockets
	case err == errSilent, err == errUnending:
		status, cause = http.StatusGatewayTimeout, err.Error()
	case errors.Is(err, bodies.ErrTooLarge):
		cause = fmt.Sprintf("its message is over %d MiB", maxMCPMessage>>20)
	case err == mcp.ErrMalformed:
		cause = "its response is not a JSON-RPC message"
	case err == errNoReply:
		cause = err.Error()
	case err == statusError(http.StatusUnauthorized), err == statusError(http.StatusForbidden):
		cause = err.Error() + ": it has rejected the credential that Bursar stores for it"
	default:
		cause = causeWith(err, remedies{
			redirect: "Check the URL",
			address:  "Check the URL, or allow its network with --provider-allow (--outbound-allow for an account's own server)",
			unknown:  "The gateway's log has the error",
		})
	}
	y.health.cause = cause
	y.g.log.Warn("an MCP server has failed", "account", y.who.Account, "server", y.server.ID, "cause", cause, "error", string(y.withoutSecrets([]byte(err.Error()), minSecret)))
	message := fmt.Sprintf("The MCP server %q has failed: %s.", y.server.ID, cause)
	if charged {
		message += " The tool may have run, so the call is charged."
	}
	return &mcp.Error{Status: status, Code: mcp.CodeInternal, Message: message}
}

// minHeaderInResult is the length from which a header's value is hidden in a result. A shorter one, such as a region, may
// be ordinary content.
const minHeaderInResult = 16

// withoutSecrets returns a text without the server's credential and its headers of minHeader bytes or more, which some
// servers quote.
func (x *mcpExchange) withoutSecrets(text []byte, minHeader int) []byte {
	hide := func(secret string, shortest int) {
		if secret = lastWord(secret); len(secret) >= shortest && bytes.Contains(text, []byte(secret)) {
			text = bytes.ReplaceAll(text, []byte(secret), []byte("…"))
		}
	}
	hide(x.server.Credential, minSecret)
	for _, value := range x.server.Headers {
		hide(value, minHeader)
	}
	_, query, _ := strings.Cut(x.server.URL, "?")
	hide(query, minHeader)
	return text
}

// withoutURL hides the server's path and query in an error. Elsewhere a path may be content, such as a repository's name.
func (x *mcpExchange) withoutURL(text []byte) []byte {
	return []byte(secreturl.Scrub(string(text), x.server.URL))
}

// relay passes a response on. After an error the client has got nothing yet.
func (y *mcpRelay) relay(resp *http.Response) error {
	const timeoutAtCloudflare = 524
	status, h := resp.StatusCode, y.w.Header()
	if status/100 != 2 && status != http.StatusGatewayTimeout && status != timeoutAtCloudflare { // a proxy's timeout leaves the tool running
		y.end(toolRejected)
	}
	switch {
	case status/100 == 3:
		return errRedirect
	case status == http.StatusUnauthorized, status == http.StatusForbidden: // the client would try to sign in
		return statusError(status)
	}
	for _, name := range []string{mcp.HeaderVersion, "Retry-After", "Allow"} {
		if values := resp.Header[name]; values != nil {
			h[name] = values
		}
	}
	if id := resp.Header.Get(mcp.HeaderSession); id != "" {
		h.Set(mcp.HeaderSession, y.sessions().Bind(id))
	}
	memory := y.g.bodies.Lease(y.who.Account, responsePatience)
	defer memory.Release()
	y.copies = memory.Another()
	defer y.copies.Release()
	if status/100 == 2 && mediaType(resp.Header) == eventStream {
		y.relayEvents(status, &mcp.Events{From: y, Limit: maxMCPMessage, Memory: memory})
		return nil
	}
	body, err := memory.ReadAll(y, resp.ContentLength, maxMCPMessage)
	if err != nil {
		return err
	}
	body, contentType := y.message.Unwrap(body), "application/json"
	reply, err := y.message.ReplyIn(body)
	switch {
	case status/100 == 2 && y.message.ID != nil && status != http.StatusAccepted && !reply.Ends():
		return cmp.Or(err, errNoReply)
	case err == nil:
		if body, err = y.pass(body, reply, status); err != nil {
			return err
		}
	case status >= http.StatusInternalServerError:
		return statusError(status)
	case status/100 == 2, y.screen.Scans(guardrail.Response): // it is no message, and nobody has looked at it
		body = nil
	default:
		body, contentType = y.withoutSecrets(y.withoutURL(body), minSecret), "text/plain; charset=utf-8"
	}
	y.end(toolUnknown)
	y.respond(status, contentType, body)
	return nil
}

// pass ends the tool call by a message of the server, and returns the message as the client gets it.
func (y *mcpRelay) pass(message []byte, reply mcp.Reply, status int) ([]byte, error) {
	if err := y.copies.Resize(2 * int64(len(message))); err != nil { // each edit makes a copy of the one before
		return nil, err
	}
	if reply.Ends() {
		y.health.replied = true
		y.end(toolResults[reply])
	}
	if y.message.MayGetTools() {
		message = mcp.FilterTools(message, y.server.ID, y.decision.ToolLists)
	}
	minHeader := minSecret
	if reply == mcp.Result && status/100 == 2 {
		minHeader = minHeaderInResult
	}
	scan := func(text []byte) ([]byte, error) {
		return y.screen.Body(y.r.Context(), guardrail.Response, "", y.withoutSecrets(text, minHeader))
	}
	var masked []byte
	var err error
	if y.message.Discovers() { // a mask in a version or a schema would break the client
		masked, err = mcp.EditInstructions(mcp.WithoutTaskList(message), scan)
	} else {
		masked, err = scan(message)
	}
	if masked != nil {
		message, err = masked, y.copies.Resize(2*int64(len(masked)))
	}
	if err == nil { // after the scan, whose masks could break a bound id
		message, err = y.sessions().Tasks().Bind(message, reply)
	}
	isErrorReply := reply == mcp.ToolError || reply == mcp.ProtocolError
	if isErrorReply || status/100 != 2 {
		message = y.withoutURL(message)
	}
	return y.withoutSecrets(message, minHeader), err // last, because the edits need valid JSON
}

// withheld returns what a listener gets in place of a message that a guardrail has refused: an error for the request
// that it answers, or nothing. The stream goes on, since the client would resume it with the same message.
func (y *mcpRelay) withheld(message []byte, why error) []byte {
	request := mcp.Answered(message)
	if request.ID == nil {
		return nil
	}
	_, text := refusalText(y.r, why)
	return request.Failure(&mcp.Error{Code: mcp.CodeRefused, Message: text})
}

// noteGuardrails tells the client of the scans so far that have not simply passed.
func (x *mcpExchange) noteGuardrails() {
	if notes := x.screen.Notes(); notes != "" {
		x.w.Header().Set(headerGuardrails, notes)
	}
}

// relayEvents passes a stream on. If it ends without the reply that is due, the client gets an error in its place.
func (y *mcpRelay) relayEvents(status int, events *mcp.Events) {
	h := y.w.Header()
	h.Set("Content-Type", eventStream)
	h.Set("X-Accel-Buffering", "no") // nginx would hold events back
	if y.tool != nil {
		h.Set(client.HeaderEvent, y.tool.Event().ID)
		h.Set(client.HeaderRequestID, y.tool.Event().ID)
	}
	y.noteGuardrails()
	y.w.WriteHeader(status)
	to := pieces{y.w, true}
	if y.timer == nil {
		_, _ = to.Write(nil) // the first event may take hours
	}
	resumable := false
	for {
		e, err := events.Next()
		reply := mcp.Unrelated
		if err == nil && e.IsMessage() {
			reply, err = y.passEvent(&e, status)
		}
		if err != nil {
			y.endEvents(to, err, resumable)
			return
		}
		resumable = resumable || e.HasID && y.session != ""
		if _, err := to.Write(e.AppendTo(nil)); err != nil {
			y.end(toolUnknown)
			return
		}
		y.copies.Release()
		switch {
		case reply.Ends():
			y.drain()
			return
		case reply == mcp.Question:
			y.silence = max(y.silence, questionSilence)
		}
	}
}

// passEvent gives an event the data that the client gets.
func (y *mcpRelay) passEvent(e *mcp.Event, status int) (mcp.Reply, error) {
	sent := y.message.Unwrap(e.Data)
	reply, err := y.message.ReplyIn(sent)
	if err != nil { // such as a heartbeat. Clients read on, and the result may follow
		e.Data, e.HasData = nil, false
		return mcp.Unrelated, nil
	}
	if e.Data, err = y.pass(sent, reply, status); err != nil && y.timer == nil && !reply.Ends() {
		e.Data, err = y.withheld(sent, err), nil
	}
	return reply, err
}

// drain reads the little that follows a reply.
func (y *mcpRelay) drain() {
	const maxRest = 4 << 10
	if y.timer != nil {
		y.timer.Reset(afterResponse)
		_, _ = io.CopyN(io.Discard, y.response, maxRest) // otherwise the connection is closed
	}
}

// endEvents ends a stream that has had no reply. In a session, a server may end it for the client to resume.
func (y *mcpRelay) endEvents(to io.Writer, err error, resumable bool) {
	ended := err == io.EOF || y.timer == nil && y.ctx.Err() != nil
	if ended && (resumable || y.timer == nil || y.message.ID == nil) {
		y.end(toolUnknown)
		return
	}
	if ended {
		err = errNoReply
	}
	if message, _ := y.refusal(y.failure(err)); y.message.ID != nil {
		_, _ = to.Write((&mcp.Event{Data: message, HasData: true}).AppendTo(nil)) // the client may have left
	}
}

// respond sends a response in one piece.
func (x *mcpExchange) respond(status int, contentType string, body []byte) {
	if h := x.w.Header(); len(body) > 0 {
		h.Set("Content-Type", contentType)
		h.Set("Content-Length", strconv.Itoa(len(body)))
	}
	x.noteGuardrails()
	x.w.WriteHeader(status)
	_, _ = pieces{x.w, false}.Write(body) // the client may have left
}

// refusalText returns the refusal that a call of a model would get for an error, and its message.
func refusalText(r *http.Request, err error) (*http.Response, string) {
	resp := refusalOf(r, provider.OpenAI, err)
	var body struct{ Error struct{ Message string } }
	_ = json.NewDecoder(resp.Body).Decode(&body) // it is the gateway's own
	return resp, body.Error.Message
}
