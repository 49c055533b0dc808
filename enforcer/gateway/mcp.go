package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"mime"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/guardrail"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/mcp"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/secretscan"
)

// The path of a message to an MCP server: identify, read, judge or reserve, scan, send, relay.
//
// Invariants:
//   - A server reads a message only if a check has allowed it, and a tool call once at most.
//   - A tool call is charged unless the server certainly has not completed it, or the gateway cannot hold its response.
//   - The gateway keeps nothing of a message that has been answered.

const (
	mcpPrefix     = "/mcp/"
	maxMCPMessage = 32 << 20 // bytes, in either direction

	// The metadata by which the ledger line of a tool call names its server.
	metadataMCPServer = "mcp_server"
	metadataMCPScope  = "mcp_server_scope"
)

// MCPServer is a server of tools, with its secrets.
type MCPServer struct {
	client.MCPServer
	Own        bool   // it is the account's, and not the cluster's
	SessionKey []byte // binds its sessions and tasks to API keys; all gateways must have the same
	Discarded  bool   // a restore has discarded its secrets, so its messages are refused
}

// MCPServers is implemented by Providers that also know MCP servers.
type MCPServers interface {
	// MCPServers returns the account's own servers, then the cluster's. It is called for every message, so it must
	// answer from memory. The result must not change afterwards.
	MCPServers(account string) []MCPServer
}

// mcpExchange is one request of an MCP client, and its response.
type mcpExchange struct {
	call    // who asks, and the memory of the body
	g       *Gateway
	server  *MCPServer
	message mcp.Request
	body    []byte
	session string // the server's id of it; empty: there is none

	decision *client.CheckResponse
	tool     *client.Governed // nil: the message calls no tool, or the call has ended
	unsent   *unsentCall      // nil: the message calls no tool
}

func (g *Gateway) serveMCP(w http.ResponseWriter, r *http.Request) {
	x := &mcpExchange{w: w, r: r, g: g}
	defer func() {
		x.memory.Release()
		x.end(toolNotSent)
	}()
	err := x.prepare()
	if err == nil {
		err = x.forward()
	}
	if err != nil {
		x.refuse(err)
	}
}

// prepare returns nil if the message is to be sent.
func (x *mcpExchange) prepare() error {
	defer func() { x.g.unsent.remove(x.unsent) }()
	err := x.g.withApproval(&x.call, maxToolWait, x.try)
	if err == nil {
		err = x.cancelledElsewhere()
	}
	if err == nil {
		x.g.unsent.remove(x.unsent) // from here on, a cancellation is for the server
		err = x.givenUp()
	}
	if err != nil && context.Cause(x.r.Context()) == errCancelled {
		return errCancelled
	}
	return err
}

// try takes a message from its start until it can be sent.
func (x *mcpExchange) try() error {
	if err := x.read(); err != nil {
		return err
	}
	x.heedCancellation()
	if err := x.admit(); err != nil {
		return err
	}
	if err := x.confirmServer(); err != nil {
		return err
	}
	return x.screenMessage()
}

// read finds the caller, the server, the message, its session and its tasks.
func (x *mcpExchange) read() (err error) {
	g, r := x.g, x.r
	if err := g.checkMCPRequest(r); err != nil {
		return err
	}
	if x.who, err = g.identify(r); err != nil {
		return err
	}
	id := strings.TrimSuffix(strings.TrimPrefix(r.URL.Path, mcpPrefix), "/")
	known, ok := g.opts.Providers.(MCPServers)
	if !ok {
		return mcpError(http.StatusNotFound, "This gateway cannot load MCP servers. Its operator must start it with --master-key-file.")
	}
	if x.server = findMCPServer(known.MCPServers(x.who.Account), id); x.server == nil {
		return mcpError(http.StatusNotFound, "There is no MCP server %.64q for this account. Check the URL, or ask an admin "+
			"to add the server. An operator can open a shared server with `bursar mcp-server set ID --open-to ACCOUNT`.", id)
	}
	if x.server.Discarded {
		return discardedError("MCP server", id)
	}
	if r.Method == http.MethodPost {
		if err := g.receive(&x.call, maxMCPMessage); err != nil {
			return err
		}
		x.body = x.sent
		var bad *mcp.Error
		if x.message, bad = mcp.Read(x.body, r.Header); bad != nil {
			return bad
		}
	}
	if bound := r.Header.Get(mcp.HeaderSession); bound != "" {
		if x.session, ok = x.sessions().Open(bound); !ok { // 404 makes a client begin another
			return mcpError(http.StatusNotFound, "This API key has no such session at this server. Send initialize again.")
		}
	}
	return x.openTasks()
}

// confirmServer refuses an admitted message whose server has been deleted since read found it, as while a slow body
// arrived. Nodes guard only the servers that they store, so they would allow that message to any key.
func (x *mcpExchange) confirmServer() error {
	providers := x.g.opts.Providers
	if refresher, ok := providers.(Refresher); ok {
		if err := refresher.Refresh(x.r.Context(), x.who.Account); err != nil {
			return err
		}
	}
	present := findMCPServer(providers.(MCPServers).MCPServers(x.who.Account), x.server.ID)
	if present == nil || !slices.Equal(present.SessionKey, x.server.SessionKey) {
		return mcpError(http.StatusNotFound, "The MCP server %.64q has just been deleted or replaced. Connect again.", x.server.ID)
	}
	return nil
}

// openTasks gives the message the server's own ids of the tasks that it names.
func (x *mcpExchange) openTasks() error {
	opened, bad := x.sessions().Tasks().Open(&x.message, x.body, x.r.Header)
	if bad != nil {
		return bad
	}
	if opened == nil {
		return nil
	}
	x.body = opened
	return x.memory.Grow(int64(len(opened)))
}

// checkMCPRequest refuses what its method and headers rule out.
func (g *Gateway) checkMCPRequest(r *http.Request) error {
	if r.Method != http.MethodPost && r.Method != http.MethodGet && r.Method != http.MethodDelete {
		return mcpError(http.StatusMethodNotAllowed, "An MCP server accepts only POST, GET and DELETE requests.")
	}
	// The protocol requires this against DNS rebinding. crossOrigin has judged the origins that are listed.
	if origin := r.Header.Get("Origin"); origin != "" && len(g.opts.Origins) == 0 && !isLoopbackOrigin(origin) {
		return mcpError(http.StatusForbidden, "This gateway does not accept MCP requests from this origin. Its operator can add it with --gateway-origins.")
	}
	key := keyOf(r)
	for name, values := range r.Header {
		if mcp.Forwarded(name) && slices.ContainsFunc(values, func(value string) bool {
			value = mcp.Decoded(value)
			return secretscan.Contains([]byte(value)) || (secretscan.MayBeImported(key) || isToken(key)) && strings.Contains(value, key)
		}) {
			return mcpError(http.StatusBadRequest, "%s", secretInHeader)
		}
	}
	if r.Method == http.MethodPost && mediaType(r.Header) != "application/json" {
		return mcpError(http.StatusUnsupportedMediaType, "Send the message with Content-Type: application/json.")
	}
	return nil
}

func isLoopbackOrigin(origin string) bool {
	u, err := url.Parse(origin)
	if err != nil {
		return false
	}
	address, _ := netip.ParseAddr(u.Hostname())
	return u.Hostname() == "localhost" || address.IsLoopback()
}

func mediaType(h http.Header) string {
	text := h.Get("Content-Type")
	if strings.ContainsRune(text, ';') {
		text, _, _ = mime.ParseMediaType(text)
	}
	return strings.ToLower(text)
}

func mcpError(status int, format string, a ...any) *mcp.Error {
	return &mcp.Error{Status: status, Code: mcp.CodeRefused, Message: fmt.Sprintf(format, a...)}
}

// findMCPServer returns the first server with an id, or nil.
func findMCPServer(all []MCPServer, id string) *MCPServer {
	for i := range all {
		if all[i].ID == id {
			return &all[i]
		}
	}
	return nil
}

func (x *mcpExchange) sessions() mcp.Sessions {
	return mcp.Sessions{Secret: x.server.SessionKey, Account: x.who.Account, Key: x.who.KeyID}
}

// admit asks the nodes about the message.
func (x *mcpExchange) admit() (err error) {
	if x.message.Tool != "" {
		return x.reserveTool(x.message.Permission(x.server.ID))
	}
	if x.decision, err = x.g.opts.Client.Check(x.r.Context(), x.check()); err != nil {
		return err
	}
	if !x.decision.Allowed {
		return &client.DeniedError{Decision: x.decision}
	}
	return nil
}

// check returns the check of a message that calls no tool.
func (x *mcpExchange) check() client.CheckRequest {
	c := x.who
	c.Tool, c.Model, c.Usage = x.message.Permission(x.server.ID), x.ledgerName(), client.Usage{"requests": 0}
	return c
}

func (x *mcpExchange) reserveTool(tool string) error {
	g := x.g
	noted, err := metadata(x.r)
	if err == nil {
		x.who.Subjects, err = g.subjectsWith(x.r, new(provider.Request), &x.who)
	}
	if err != nil {
		return err
	}
	if err := g.journal.Err(); err != nil {
		return journalError(err)
	}
	for _, name := range [...]string{metadataProvider, metadataScope, metadataGuardrails} { // only the gateway says these
		delete(noted, name)
	}
	noted[metadataMCPServer], noted[metadataMCPScope] = x.server.ID, (&Provider{Own: x.server.Own}).scope()
	admitted, err := g.transport.AdmitTool(x.r.Context(), x.who, tool, mcp.Price(x.server.Prices, x.message.Tool), noted)
	if err != nil {
		g.reportUnseen(&x.who, x.ledgerName(), err)
		return err
	}
	x.tool, x.decision = admitted, admitted.Decision()
	return nil
}

// ledgerName returns the name under which the ledger and refusals have the message.
func (x *mcpExchange) ledgerName() string { return "mcp/" + x.message.Permission(x.server.ID) }

// screenMessage has the guardrails scan a message. Those by which a client finds out what a server has carry no content.
func (x *mcpExchange) screenMessage() (err error) {
	callID := ""
	if x.tool != nil {
		callID = x.tool.Event().ID
	}
	if x.screen, err = x.g.screenFor(x.decision, x.who, x.ledgerName(), callID); x.screen == nil || x.body == nil || x.message.Discovers() {
		return err
	}
	masked, err := x.screen.Body(x.r.Context(), guardrail.Request, "", x.body)
	if err == nil {
		err = x.screenMirrors()
	}
	if masked == nil || err != nil {
		return err
	}
	if again, bad := mcp.Read(masked, x.r.Header); bad != nil || again.Permission("") != x.message.Permission("") || !slices.Equal(again.ID, x.message.ID) {
		return cmp.Or(x.screen.Unsupported(guardrail.Request, "masking it would change which tool, method or resource it asks for"), badBody("After a guardrail masked sensitive text, this message is no longer valid. Send it without that text."))
	}
	x.body = masked
	return x.memory.Grow(int64(len(masked)))
}

// screenMirrors scans the headers that mirror arguments. No mask can go there: the server compares them with the body.
func (x *mcpExchange) screenMirrors() error {
	mirrors := mcp.MirroredArguments(x.r.Header)
	if mirrors == nil {
		return nil
	}
	masked, err := x.screen.Body(x.r.Context(), guardrail.Request, "", mirrors)
	if masked != nil {
		return x.screen.Unsupported(guardrail.Request, "an argument that must be masked is also sent in a header")
	}
	return err
}

// toolResult is how a tool call has ended, as metrics name it.
type toolResult string

const (
	toolCompleted     toolResult = "completed"
	toolFailed        toolResult = "tool_error" // with isError
	toolInputRequired toolResult = "input_required"
	toolRejected      toolResult = "rejected" // by a JSON-RPC error or an HTTP status
	toolNotSent       toolResult = "not_sent"
	toolDiscarded     toolResult = "discarded" // the gateway cannot hold the response
	toolUnknown       toolResult = "unknown"   // the server may have completed it
)

var toolResults = map[mcp.Reply]toolResult{
	mcp.Result: toolCompleted, mcp.ToolError: toolFailed, mcp.InputRequired: toolInputRequired, mcp.ProtocolError: toolRejected,
}

// doubtNoResult marks the line of a tool call whose result the gateway has not seen.
const doubtNoResult = "mcp.no_result"

// end charges or releases the tool call, if there is one that has not ended. It reports whether it has charged it.
func (x *mcpExchange) end(result toolResult) (charged bool) {
	tool := x.tool
	if tool == nil {
		return false
	}
	x.tool = nil
	x.g.metrics.toolCalls.WithLabelValues(providerLabel(x.server.ID, x.server.Own), string(result)).Inc()
	if notes := x.screen.Notes(); notes != "" {
		tool.Note(map[string]string{metadataGuardrails: oneLine(notes, maxGuardrailNotes)})
	}
	switch {
	case result == toolUnknown:
		tool.ChargeTool(doubtNoResult)
	case result == toolCompleted, result == toolFailed && !x.server.FreeErrors:
		tool.ChargeTool("")
	default:
		tool.Release()
		return false
	}
	e := tool.Event()
	x.w.Header().Set(client.HeaderEvent, e.ID)
	x.w.Header().Set(client.HeaderRequestID, e.ID)
	if !x.decision.PaysInCredits() && len(e.Uncertain) == 0 { // who pays in credits does not learn the cost
		x.w.Header().Set(client.HeaderCost, client.Dollars(e.Usage["usd"]))
	}
	return true
}

// refusal returns the message and the status that stand for an error, and the headers that go with them.
func (x *mcpExchange) refusal(err error) (message []byte, _ *http.Response) {
	if e, ok := errors.AsType[*mcp.Error](err); ok {
		return x.message.Failure(e), &http.Response{StatusCode: e.Status}
	}
	if errors.Is(err, bodies.ErrFull) {
		err = errMemory
	}
	if own, ok := errors.AsType[*gatewayError](err); ok && own.lacks != "" {
		x.g.lacked(own)
	}
	resp, text := refusalText(x.r, err)
	code := client.Code(resp.Header.Get(client.HeaderCode))
	switch {
	case code == client.CodeToolBlocked:
		if x.message.ID != nil {
			resp.StatusCode = http.StatusOK // 403 would make a client ask its user to sign in
		}
		return x.message.Failure(&mcp.Error{Code: mcp.CodeInvalidParams, Message: text}), resp
	case resp.StatusCode == http.StatusUnauthorized:
		resp.Header.Set("WWW-Authenticate", `Bearer realm="Bursar"`)
	case x.message.Tool != "" && code != "":
		resp.StatusCode = http.StatusOK
		return x.message.ToolFailure(text), resp
	}
	return x.message.Failure(&mcp.Error{Code: mcp.CodeRefused, Message: text}), resp
}

// refuse responds in the server's place.
func (x *mcpExchange) refuse(err error) {
	message, resp := x.refusal(err)
	if !errors.Is(err, context.Canceled) {
		x.g.metrics.refusal(resp)
		x.g.reportResponse(x.w, x.r, resp, spenderOf(&x.who), "", err)
	}
	maps.Copy(x.w.Header(), resp.Header)
	respond := func() { x.respond(resp.StatusCode, "application/json", message) }
	if resp.StatusCode == http.StatusRequestEntityTooLarge || errors.Is(err, bodies.ErrFull) {
		respondEarly(x.w, x.r, respond)
	} else {
		respond()
	}
}
