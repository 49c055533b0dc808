package server

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/valyala/fasthttp"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// problem is an answer that reports an error (RFC 9457). It is always JSON, whatever the encoding
// of the request.
type problem struct {
	status int
	code   string
	detail string
	reason string // tells problems of one code apart; see enforcer.UnavailableReason
	fields []schema.FieldError
}

func (p *problem) Error() string { return p.code + ": " + p.detail }

// The problems of the data plane. After the last two, a caller may wait and retry.
const (
	codeInvalid     = "invalid_request"
	codeNoToken     = "unauthorized"
	codeForbidden   = "forbidden"
	codeNotFound    = "not_found"
	codeMethod      = "method_not_allowed"
	codeTimeout     = "request_timeout"
	codeTooLarge    = "too_large"
	codeInternal    = "internal"
	codeOverloaded  = "overloaded"
	codeUnavailable = "unavailable"
)

// retryAfter is how many seconds a caller should wait after it was refused for lack of capacity.
const retryAfter = 1

var problemStatus = map[string]int{
	codeInvalid:                     fasthttp.StatusBadRequest,
	codeNoToken:                     fasthttp.StatusUnauthorized,
	codeForbidden:                   fasthttp.StatusForbidden,
	codeNotFound:                    fasthttp.StatusNotFound,
	enforcer.CodeReservationUnknown: fasthttp.StatusNotFound,
	codeMethod:                      fasthttp.StatusMethodNotAllowed,
	codeTimeout:                     fasthttp.StatusRequestTimeout,
	enforcer.CodeReservationExpired: fasthttp.StatusGone,
	codeTooLarge:                    fasthttp.StatusRequestEntityTooLarge,
	codeOverloaded:                  fasthttp.StatusTooManyRequests,
	codeInternal:                    fasthttp.StatusInternalServerError,
	codeUnavailable:                 fasthttp.StatusServiceUnavailable,
}

func newProblem(code, detail string, fields ...schema.FieldError) *problem {
	return &problem{status: problemStatus[code], code: code, detail: detail, fields: fields}
}

// invalidFields is the problem of a request with wrong fields. There is at least one.
func invalidFields(fields []schema.FieldError) *problem {
	return newProblem(codeInvalid, fields[0].Message, fields...)
}

// invalidBody is the problem of a body that cannot be parsed.
func invalidBody(err error) *problem {
	if !errors.Is(err, errMalformed) {
		err = fmt.Errorf("%w: %w", errMalformed, err)
	}
	return invalidFields([]schema.FieldError{{Field: "body", Message: sentence(err)}})
}

// sentence returns an error of Go's style as a detail.
func sentence(err error) string {
	text := strings.TrimSuffix(err.Error(), ".")
	first, size := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(first)) + text[size:] + "."
}

// Details that several endpoints give.
const (
	unexpectedError = "An unexpected error occurred. The node's log has the cause."
	noSuchPath      = "There is no such path."
)

// problemOf maps an error of the enforcer to its problem. If the error names a field, field is put
// in front of that. An error that is not one of the known ones becomes an internal error, whose
// text is not shown.
func problemOf(err error, field string) *problem {
	var p *problem
	var bad *enforcer.RequestError
	switch {
	case errors.As(err, &p):
		return p
	case errors.As(err, &bad):
		wrong := schema.FieldError{Field: field + bad.Field, Message: bad.Message}
		if field != "" { // the message does not say which item of the list it is about
			wrong.Message += " See " + wrong.Field + "."
		}
		return invalidFields([]schema.FieldError{wrong})
	case errors.Is(err, enforcer.ErrAccountNotFound):
		return noSuchAccount()
	case errors.Is(err, enforcer.ErrOverloaded):
		return newProblem(codeOverloaded, "This node is overloaded. Retry, or use another node.")
	case errors.Is(err, enforcer.ErrUnavailable):
		p = newProblem(codeUnavailable, sentence(err))
		p.reason = enforcer.UnavailableReason(err)
		return p
	default:
		return newProblem(codeInternal, unexpectedError)
	}
}

// write makes p the answer.
func (p *problem) write(ctx *fasthttp.RequestCtx) {
	ctx.SetStatusCode(p.status)
	ctx.SetContentType("application/problem+json")
	h := &ctx.Response.Header
	switch p.code {
	case codeNoToken:
		h.Set("WWW-Authenticate", "Bearer")
	case codeOverloaded, codeUnavailable:
		h.Set("Retry-After", strconv.Itoa(retryAfter))
	}
	var w encoder
	w.begin(true)
	w.stringField("type", "about:blank")
	w.stringField("title", fasthttp.StatusMessage(p.status))
	w.intField("status", int64(p.status))
	w.stringField("code", p.code)
	w.stringField("detail", p.detail)
	if p.reason != "" {
		w.stringField("reason", p.reason)
	}
	if len(p.fields) > 0 {
		w.key("errors")
		w.begin(false)
		for _, f := range p.fields {
			w.item()
			w.begin(true)
			w.stringField("field", f.Field)
			w.stringField("message", f.Message)
			w.end(true)
		}
		w.end(false)
	}
	w.end(true)
	ctx.Response.SetBody(w.b)
}

// noSuchAccount is also the problem of an account that the token does not cover.
func noSuchAccount() *problem {
	p := newProblem(codeNotFound, "There is no such account.")
	p.reason = "account_unknown"
	return p
}

func unknownPath() *problem {
	p := newProblem(codeNotFound, noSuchPath)
	p.reason = "path_unknown"
	return p
}
