package gateway

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"syscall"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/guardrail"
	"github.com/bursar-dev/bursar/internal/modelcall/bidi"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// gatewayError refuses a request because the gateway itself lacks something. Its client tries again.
type gatewayError struct {
	lacks   string // as metrics name it; empty: it is no fault
	message string
}

func (e *gatewayError) Error() string { return e.message }

var (
	errJournal = &gatewayError{"journal", "This gateway cannot write its journal of calls, so it cannot send calls to providers. Retry the request. Its operator should check the disk of its data directory."}
	errSockets = &gatewayError{"sockets", "This gateway cannot open another connection. Retry the request. If this continues, ask the gateway's operator to raise its limit of open files."}
	errMemory  = &gatewayError{"memory", "Your account's share of this gateway's memory is in use, because too many large requests and responses are in progress. Retry the request. If it also fails with no other requests running, the gateway's operator should raise its memory limit."}
)

func lacksSockets(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) || errors.Is(err, syscall.ENOBUFS)
}

// journalError returns the refusal for a journal that cannot be written. A lack of descriptors is not the disk's fault.
func journalError(why error) *gatewayError {
	if lacksSockets(why) {
		return errSockets
	}
	return errJournal
}

// badProviderError refuses a call whose provider gave no response that can be passed on.
type badProviderError struct {
	message string
	final   bool        // a retry would end alike
	code    client.Code // may be empty
}

func (e *badProviderError) Error() string { return e.message }

var errLargeResponse = &badProviderError{final: true, message: "The provider's response is larger than this gateway can read in one piece. Ask for less in one request."}

// credentialRejected is the refusal for a provider that does not accept the operator's credential.
func credentialRejected(at route, d *client.CheckResponse) error {
	message := "The provider " + at.ID + " has rejected the credential that Bursar has for it. Your own key is valid. Ask an admin to replace the provider's credential."
	return &badProviderError{final: true, code: client.CodeProviderFailed, message: at.worded(message, d)}
}

// Bounds of a refused body that is read and thrown away.
const (
	discardFor   = 10 * time.Second
	maxDiscarded = 256 << 20
)

// deny answers with the refusal that an error stands for.
func (g *Gateway) deny(w http.ResponseWriter, r *http.Request, d provider.Dialect, err error) {
	g.denyModel(w, r, d, spender{}, "", err)
}

// denyModel is deny for a call whose caller and model are known.
func (g *Gateway) denyModel(w http.ResponseWriter, r *http.Request, d provider.Dialect, who spender, model string, err error) {
	if errors.Is(err, bodies.ErrFull) {
		err = errMemory
	}
	if own, ok := errors.AsType[*gatewayError](err); ok && own.lacks != "" {
		g.lacked(own)
	}
	resp := refusalOf(r, d, g.withHelp(r, err))
	g.reportResponse(w, r, resp, who, model, err)
	if err != errMemory && resp.StatusCode != http.StatusRequestEntityTooLarge {
		g.answer(w, resp)
		return
	}
	respondEarly(w, r, func() { g.answer(w, resp) })
}

// withHelp adds the account's help text to a refusal that the gateway has decided. A node's refusal has it already.
func (g *Gateway) withHelp(r *http.Request, refusal error) error {
	switch e := refusal.(type) {
	case *noProviderError:
		helped := *e
		helped.message = strings.TrimSpace(bidi.Strip(e.message) + " " + g.helpFor(r))
		return &helped
	case *guardrail.Error:
		helped := *e
		helped.Message = strings.TrimSpace(e.Message + " " + g.helpFor(r))
		return &helped
	}
	if d := *decisionOf(refusal); d.Code == client.CodeModelUnpriced && d.Help == "" {
		d.Help = g.helpFor(r)
		return &client.DeniedError{Decision: &d}
	}
	return refusal
}

// helpFor returns the help text of the caller's account, or "".
func (g *Gateway) helpFor(r *http.Request) string {
	account, _ := g.knownCaller(r)
	if account == "" {
		return ""
	}
	ctx, cancel := context.WithTimeout(r.Context(), settingsWait)
	defer cancel()
	settings, _ := g.settings.of(ctx, g.opts.Client, account) // the refusal stands without it
	return settings.Help
}

// respondEarly responds while the body may still be coming. Many clients read nothing until they have sent it all, and
// would see only a reset.
func respondEarly(w http.ResponseWriter, r *http.Request, respond func()) {
	conn := http.NewResponseController(w)
	_ = conn.EnableFullDuplex() // HTTP/2 always is
	if r.ProtoMajor == 1 {
		w.Header().Set("Connection", "close")
	}
	respond()
	if conn.Flush() == nil && r.ProtoMajor == 1 && conn.SetReadDeadline(time.Now().Add(discardFor)) == nil {
		_, _ = io.CopyN(io.Discard, r.Body, maxDiscarded) // the client has its refusal
	}
}

func refusalOf(r *http.Request, d provider.Dialect, err error) *http.Response {
	switch e := err.(type) {
	case *noObjectError:
		return client.Refusal(r, d, provider.NotFound, e.param, e.message)
	case *noProviderError:
		return client.Refusal(r, d, provider.NotFound, e.param, e.message)
	case *unhonoredError:
		resp := client.Refusal(r, d, provider.NotAllowed, "", e.message)
		if e.code != "" {
			resp.Header.Set(client.HeaderCode, string(e.code))
		}
		return resp
	case *gatewayError:
		return unavailable(r, d, e.message)
	case *guardrail.Error:
		return guardrailRefusal(r, d, e)
	case *badProviderError:
		resp := client.Refusal(r, d, provider.BadProvider, "", e.message)
		if e.final {
			resp.Header.Set("X-Should-Retry", "false")
		}
		if e.code != "" {
			resp.Header.Set(client.HeaderCode, string(e.code))
		}
		return resp
	}
	if errors.Is(err, context.Canceled) && r.Context().Err() != nil {
		return unavailable(r, d, "The client closed its side of the connection, so the request was canceled. Keep the connection open until the response has come.")
	}
	return client.Refused(r, d, err)
}

func unavailable(r *http.Request, d provider.Dialect, message string) *http.Response {
	resp := client.Refusal(r, d, provider.NoDecision, "", message)
	resp.Header.Set(client.HeaderCode, string(client.CodeUnavailable))
	resp.Header.Set("Retry-After", "1")
	resp.Header.Set("Retry-After-Ms", "1000")
	return resp
}
