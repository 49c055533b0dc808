package server

import (
	"bytes"
	"slices"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Proxies ask here whether a request may pass: nginx's auth_request, Envoy's ext_authz, Traefik's forwardAuth. They
// differ in the method and in what they append to the path, so any is taken, and nothing of it is looked at.
//
// The request's own Authorization is the end user's, so the proxy's token has a header to itself. What
// the call is about comes in headers, too. The proxy has to set all of them, which overwrites what the
// end user has sent.

// The headers of an authorization.
const (
	headerToken    = "X-Bursar-Token"
	headerModel    = "X-Bursar-Model"
	headerUsage    = "X-Bursar-Usage"
	headerIP       = "X-Bursar-IP"
	headerMember   = "X-Bursar-Member"
	headerSubjects = "X-Bursar-Subjects"
	headerAPIKey   = "X-Api-Key"

	headerCode      = "X-Bursar-Code"
	headerStatus    = "X-Bursar-Status"
	headerAccount   = "X-Bursar-Account"
	headerEntity    = "X-Bursar-Entity"
	headerKey       = "X-Bursar-Key"
	headerRemaining = "X-Bursar-Remaining"
)

// authorizeStatus is how a refusal is answered: 401 show another key, 402 there is no money, 403 you
// may not, 429 not now.
var authorizeStatus = map[enforcer.Code]int{
	enforcer.CodeKeyUnknown: fasthttp.StatusUnauthorized, enforcer.CodeKeyRevoked: fasthttp.StatusUnauthorized,
	enforcer.CodeKeyExpired: fasthttp.StatusUnauthorized, enforcer.CodeKeyDisabled: fasthttp.StatusUnauthorized,
	enforcer.CodeBudgetExhausted: fasthttp.StatusPaymentRequired, enforcer.CodeExceedsLimit: fasthttp.StatusPaymentRequired,
	enforcer.CodeRateLimited: fasthttp.StatusTooManyRequests,
}

// isAuthorize reports whether a path, as it was sent, is the one for proxies or below it.
func isAuthorize(path []byte) bool {
	rest, ok := bytes.CutPrefix(path, []byte(pathAuthorize))
	return ok && (len(rest) == 0 || rest[0] == '/')
}

// authorize answers a proxy. Every answer bears its code and its status in headers.
func (s *server) authorize(ctx *fasthttp.RequestCtx, at time.Time) {
	r := requestPool.Get().(*request)
	r.ctx, r.at, r.parser = ctx, at, acquireParser()
	r.answer.reset(false)
	defer r.release()
	status, code := fasthttp.StatusOK, ""
	if p := s.authorized(r); p != nil {
		status, code = p.status, p.code
		s.metrics.problem(p.code)
		p.write(ctx)
	} else {
		d := &r.decision
		if code = string(d.Code); !d.Allowed {
			status = fasthttp.StatusForbidden
			if other := authorizeStatus[d.Code]; other != 0 {
				status = other
			}
		}
		r.answer.decision(d, false)
		r.send(status)
		r.tell()
	}
	query := ctx.QueryArgs()
	ctx.SetStatusCode(ForProxy(status, code, query.Peek("deny"), query.Peek("unavailable"), ctx.Response.Header.Set))
}

// ForProxy sets the headers of every answer to a proxy, and returns the status to send. With ?deny=403 that of
// every refusal is 403, because nginx makes a 500 of the others. With &unavailable=503 too, a 503 stays one, so
// that the proxy can ask another node.
func ForProxy(status int, code string, deny, unavailable []byte, set func(name, value string)) int {
	set(headerCode, code)
	set(headerStatus, strconv.Itoa(status))
	if status == fasthttp.StatusOK || string(deny) != "403" || status == fasthttp.StatusServiceUnavailable && string(unavailable) == "503" {
		return status
	}
	return fasthttp.StatusForbidden
}

// authorized decides the call that the headers describe.
func (s *server) authorized(r *request) *problem {
	h := &r.ctx.Request.Header
	secret := h.Peek(headerToken)
	if len(secret) == 0 {
		return newProblem(codeNoToken, "The proxy must send a service token in the header "+headerToken+".")
	}
	token, p := s.authenticateSecret(secret, s.e.Wall(r.at))
	if p != nil {
		return p
	}
	c := enforcer.Call{
		Within:             token.account,
		ReadsOnlyCustomers: token.readsOnlyCustomers,
		Usage:              r.parser.usageHeader(h.Peek(headerUsage)),
		Model:              r.parser.header(h, headerModel, maxModelBytes),
		Member:             r.parser.header(h, headerMember, maxMemberBytes),
	}
	c.DefaultUsage()
	c.Subjects = r.parser.subjectsHeader(h.Peek(headerSubjects))
	if text := h.Peek(headerIP); len(text) > 0 {
		var ok bool
		if c.IP, ok = parseIP(text); !ok || len(text) > maxIPBytes {
			r.parser.problem(headerIP, "The header %s must be an IPv4 or IPv6 address.")
		}
	}
	event := r.parser.chargeHeader(h.Peek(headerCharge))
	if event != "" {
		c.ReserveTTL = chargeTTL
	}
	if p := r.wrong(nil); p != nil {
		return p
	}
	c.Key = h.Peek(headerAPIKey)
	if header := h.Peek(fasthttp.HeaderAuthorization); len(header) > len(bearer) && bytes.EqualFold(header[:len(bearer)], bearer) {
		c.Key = header[len(bearer):]
	}
	r.decision.Reset()
	if len(c.Key) == 0 {
		r.decision.Code, r.decision.Detail = enforcer.CodeKeyUnknown, "the request has no key. Send a Bursar key in the header x-api-key, or as Authorization: Bearer bk_…"
		r.decision.Index = s.e.Index()
		return nil
	}
	if err := s.decide(&c, &r.decision, r.at); err != nil {
		return s.problem(err, "")
	}
	if event != "" && r.decision.Allowed {
		return s.charge(r, &c, event)
	}
	return nil
}

// tell puts into headers what a proxy may hand on.
func (r *request) tell() {
	h, d := &r.ctx.Response.Header, &r.decision
	if len(d.Key) > 0 {
		h.SetBytesV(headerAccount, d.Account)
		h.Set(headerEntity, d.KeyOf)
		h.SetBytesV(headerKey, d.Key)
	}
	if d.RetryAfter > 0 && d.Code == enforcer.CodeRateLimited {
		h.Set(fasthttp.HeaderRetryAfter, strconv.FormatInt((d.RetryAfter+999)/1000, 10))
	}
	if d.Allowed {
		var b []byte
		for i, left := range d.Remaining {
			if i > 0 {
				b = append(b, ',')
			}
			b = strconv.AppendInt(append(append(b, left.Capability...), '='), left.Amount, 10)
		}
		h.SetBytesV(headerRemaining, b)
	}
}

// header reads a text of a header; nil: there is none.
func (p *requestParser) header(h *fasthttp.RequestHeader, name string, limit int) []byte {
	text := h.Peek(name)
	if len(text) == 0 {
		return nil
	}
	if wrong := textProblem(text, limit); wrong != "" {
		p.problem(name, wrong)
	}
	return text
}

// usageHeader reads amounts as a proxy writes them, into ascending order.
func (p *requestParser) usageHeader(text []byte) []enforcer.Usage {
	if len(text) == 0 {
		return nil
	}
	p.amounts = p.amounts[:0]
	for more := true; more; {
		var item []byte
		item, text, more = bytes.Cut(text, []byte(","))
		name, amount, ok := bytes.Cut(bytes.TrimSpace(item), []byte("="))
		n, err := strconv.ParseInt(string(amount), 10, 64)
		if !ok || err != nil || n < 0 || n > schema.MaxAmount || textProblem(name, schema.MaxIDBytes) != "" || len(p.amounts) == schema.MaxCallUsage {
			p.problem(headerUsage, "The header %s must list amounts by metric, such as requests=1,tokens=1200.")
			return nil
		}
		u := enforcer.Usage{Capability: name, Amount: n}
		at, again := slices.BinarySearchFunc(p.amounts, u, enforcer.CompareUsage)
		if again {
			p.problem(headerUsage, "The header %s has the metric %q twice. Keep only one.", printable(name))
			return nil
		}
		p.amounts = slices.Insert(p.amounts, at, u)
	}
	return p.amounts
}
