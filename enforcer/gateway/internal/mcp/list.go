package mcp

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"mime"
	"net/http"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/jsonbound"
)

// The revisions in which a Lister asks.
const (
	statelessRevision = "2026-07-28"
	sessionRevision   = "2025-11-25" // the server may choose an earlier one
)

// Bounds of a list of tools.
const (
	MaxListed      = 1000
	maxListPages   = 100
	maxListMessage = 8 << 20 // bytes; each tool comes with its schemas
	maxListValues  = 500_000
)

var (
	errRefused  = errors.New("the server has refused the request")
	errNoMethod = errors.New("the server does not have the method")
)

// Tool is a tool as its server lists it.
type Tool struct{ Name, Description string }

// Lister asks one server for its tools, once. It calls none of them.
type Lister struct {
	Transport http.RoundTripper
	URL       string
	Header    http.Header // the server's credential

	revision, session string
	requests          int
}

// Tools returns the first MaxListed tools. It asks in the stateless revision, and begins a session if the server does not
// understand that. Errors: the transport's, ErrMalformed, and others for a refusal.
func (l *Lister) Tools(ctx context.Context) ([]Tool, error) {
	l.revision = statelessRevision
	tools, err := l.list(ctx)
	if !errors.Is(err, errRefused) && !errors.Is(err, errNoMethod) && !errors.Is(err, ErrMalformed) {
		return tools, err
	}
	stateless := errors.Is(err, errNoMethod)
	defer l.endSession(ctx)
	err = l.beginSession(ctx)
	if stateless && errors.Is(err, errNoMethod) { // it has neither tools nor sessions
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if tools, err = l.list(ctx); errors.Is(err, errNoMethod) { // it has only resources or prompts
		return nil, nil
	}
	return tools, err
}

type object = map[string]any

var clientInfo = object{"name": "bursar", "version": "1"}

func (l *Lister) beginSession(ctx context.Context) error {
	l.revision = ""
	var agreed struct{ ProtocolVersion string }
	if err := l.ask(ctx, "initialize", object{"protocolVersion": sessionRevision, "capabilities": object{}, "clientInfo": clientInfo}, &agreed); err != nil {
		return err
	}
	if l.revision = agreed.ProtocolVersion; !isName(l.revision) {
		return ErrMalformed
	}
	resp, err := l.send(ctx, http.MethodPost, object{"jsonrpc": "2.0", "method": "notifications/initialized"})
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

func (l *Lister) endSession(ctx context.Context) {
	if l.session == "" {
		return
	}
	if resp, err := l.send(ctx, http.MethodDelete, nil); err == nil { // otherwise the session expires
		resp.Body.Close()
	}
}

func (l *Lister) list(ctx context.Context) (tools []Tool, _ error) {
	seen, params := map[string]bool{}, object{}
	if l.revision == statelessRevision {
		params["_meta"] = object{
			"io.modelcontextprotocol/protocolVersion": l.revision, "io.modelcontextprotocol/clientCapabilities": object{}, "io.modelcontextprotocol/clientInfo": clientInfo,
		}
	}
	for range maxListPages {
		var page struct {
			Tools      *[]Tool
			NextCursor string
		}
		if err := l.ask(ctx, methodList, params, &page); err != nil {
			return nil, err
		}
		if page.Tools == nil {
			return nil, ErrMalformed
		}
		for _, t := range *page.Tools {
			if isName(t.Name) && !seen[t.Name] && len(tools) < MaxListed { // no call could name another
				tools, seen[t.Name] = append(tools, t), true
			}
		}
		if page.NextCursor == "" || len(tools) == MaxListed {
			break
		}
		params["cursor"] = page.NextCursor
	}
	return tools, nil
}

// ask sends a request, and decodes its result.
func (l *Lister) ask(ctx context.Context, method string, params object, result any) error {
	l.requests++
	id, _ := json.Marshal(l.requests) // a number does not fail
	resp, err := l.send(ctx, http.MethodPost, object{"jsonrpc": "2.0", "id": l.requests, "method": method, "params": params})
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if method == "initialize" {
		l.session = resp.Header.Get(HeaderSession)
	}
	message, err := (&Request{ID: id}).replyFrom(resp)
	if err != nil {
		return err
	}
	var reply struct {
		Result json.RawMessage
		Error  struct{ Code int }
	}
	switch err := jsonbound.Unmarshal(message, &reply, maxListValues); {
	case err != nil:
		return ErrMalformed
	case reply.Error.Code == codeNoMethod:
		return errNoMethod
	case reply.Error.Code != 0 || resp.StatusCode/100 != 2:
		return errRefused
	case json.Unmarshal(reply.Result, result) != nil:
		return ErrMalformed
	}
	return nil
}

func (l *Lister) send(ctx context.Context, verb string, message object) (*http.Response, error) {
	var body []byte
	if message != nil {
		body, _ = json.Marshal(message) // it has only strings and numbers
	}
	out, err := http.NewRequestWithContext(ctx, verb, l.URL, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	out.Header.Set("Accept", "application/json, text/event-stream")
	out.Header.Set("Content-Type", "application/json")
	if l.revision != "" {
		out.Header.Set(HeaderVersion, l.revision)
	}
	if method, ok := message["method"].(string); ok {
		out.Header.Set(headerMethod, method)
	}
	if l.session != "" {
		out.Header.Set(HeaderSession, l.session)
	}
	maps.Copy(out.Header, l.Header)
	return l.Transport.RoundTrip(out)
}

// replyFrom returns the message that ends the request, from a response in one piece or from its events.
func (r *Request) replyFrom(resp *http.Response) ([]byte, error) {
	if media, _, _ := mime.ParseMediaType(resp.Header.Get("Content-Type")); media != "text/event-stream" {
		body, err := io.ReadAll(io.LimitReader(resp.Body, maxListMessage))
		body = r.Unwrap(body)
		if reply, _ := r.ReplyIn(body); err != nil || !reply.Ends() {
			return nil, cmp.Or(err, ErrMalformed)
		}
		return body, nil
	}
	events := &Events{From: resp.Body, Limit: maxListMessage}
	for {
		e, err := events.Next()
		if err == io.EOF || errors.Is(err, bodies.ErrTooLarge) {
			return nil, ErrMalformed
		} else if err != nil {
			return nil, err
		}
		message := r.Unwrap(e.Data)
		if reply, _ := r.ReplyIn(message); e.IsMessage() && reply.Ends() {
			return message, nil
		}
	}
}
