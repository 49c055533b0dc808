package server

import (
	"net/http"
	"slices"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/valyala/fasthttp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A node's own gateway hands over its checks and quotes as Go values, and gets the usual responses as Go values. They pass
// the same handler as any request, with its token, limits and metrics; only the JSON is left out.
//
// Invariant: a typed request is read as its JSON would be. One that may be wrong is not taken: it comes again as JSON,
// and the parser says what is wrong. The tests set every field of the types to see that.

// typedRequest is a request without a body. It is pooled, and refers to nothing of its sender's.
type typedRequest struct {
	requestParser
	call     enforcer.Call
	texts    []byte // of call
	declined bool
	response any // nil: it is in the body
}

var typedRequests = sync.Pool{New: func() any { return new(typedRequest) }}

type typedKey struct{}

// typed returns the Go value that stands for the request's body, or nil.
func (r *request) typed() *typedRequest {
	t, _ := r.ctx.UserValue(typedKey{}).(*typedRequest)
	return t
}

// Prepare copies a *client.CheckRequest or a *client.QuoteRequest, or returns nil if that must go to Post. post sends the
// copy, and may be called once. Its results are those of Post, unless value is a *client.CheckResponse or a *client.Quote.
func (l *Local) Prepare(token string, request any) (post func() (status int, responseType, retryAfter string, response []byte, value any)) {
	t := typedRequests.Get().(*typedRequest)
	path := t.read(request)
	if path == "" {
		t.release()
		return nil
	}
	return func() (status int, responseType, retryAfter string, response []byte, value any) {
		defer t.release()
		ctx := l.begin(http.MethodPost, path)
		defer l.end(ctx)
		ctx.Request.Header.Set(fasthttp.HeaderAuthorization, "Bearer "+token)
		ctx.SetUserValue(typedKey{}, t)
		defer ctx.RemoveUserValue(typedKey{})
		if l.server.Handler(ctx); t.response != nil {
			return ctx.Response.StatusCode(), "", "", nil, t.response
		}
		status, responseType, retryAfter, response = responseOf(ctx)
		return status, responseType, retryAfter, response, nil
	}
}

func (t *typedRequest) release() {
	t.reset()
	t.call, t.texts, t.declined, t.response = enforcer.Call{}, t.texts[:0], false, nil
	typedRequests.Put(t)
}

// read fills call, and returns the request's path; "": the request is not taken.
func (t *typedRequest) read(request any) (path string) {
	switch r := request.(type) {
	case *client.CheckRequest:
		t.readCheck(r)
		path = pathCheck
	case *client.QuoteRequest:
		t.readPriced(client.Part{Model: r.Model, ServiceTier: r.ServiceTier, Conditions: r.Conditions, Usage: r.Usage}, r.Parts, r.Alternatives)
		t.require(r.Model != "")
		path = pathQuote
	}
	if t.declined || len(t.problems) > 0 {
		return ""
	}
	return path
}

func (t *typedRequest) require(valid bool) { t.declined = t.declined || !valid }

func (t *typedRequest) readCheck(r *client.CheckRequest) {
	c := &t.call
	t.readPriced(client.Part{Model: r.Model, ServiceTier: r.ServiceTier, Conditions: r.Conditions, Usage: r.Usage}, r.Parts, r.Alternatives)
	c.Account, c.Key = t.optional(r.Account, schema.MaxIDBytes), t.optional(r.Key, maxCredentialBytes)
	c.Alias, c.Tool = t.optional(r.Alias, maxModelBytes), t.optional(r.Tool, maxModelBytes)
	c.Provider = t.optional(r.Provider, schema.MaxIDBytes)
	c.Member, c.ReserveTTL, c.Explain, c.Repeated = t.optional(r.Member, maxMemberBytes), r.ReserveTTLMS, r.Explain, r.Repeated
	c.Entities = t.list(r.Entities, schema.MaxCallEntities, schema.MaxIDBytes)
	for _, id := range c.Entities {
		_, secret := access.Digest(id)
		t.require(!secret)
	}
	t.require(!isTooLong(c.Key))
	t.require(r.Key != "" || r.Account != "" && len(r.Entities) > 0)
	t.require(c.ReserveTTL == 0 || c.ReserveTTL >= schema.MinReserveTTL.Milliseconds() && c.ReserveTTL <= schema.MaxReserveTTL.Milliseconds())
	var ok bool
	if r.IP != "" {
		c.IP, c.Forwarded, ok = parseIPList(t.required(r.IP, maxIPListBytes))
		t.require(ok)
	}
	if r.WaitMS != nil {
		c.Wait, ok = waitOf(*r.WaitMS)
		t.require(ok)
	}
	if r.OnExpiry != nil {
		c.OnExpiry = t.required(r.OnExpiry.EventID, schema.MaxIDBytes)
		t.require(c.ReserveTTL != 0)
		c.Estimate = t.optional(r.OnExpiry.Estimate, schema.MaxEstimateBytes)
		t.require(r.OnExpiry.Estimate == "" || schema.ValidEstimate(r.OnExpiry.Estimate))
	}
	c.Standing = t.optional(r.Standing, schema.MaxIDBytes)
	t.require(r.Standing == "" || c.ReserveTTL != 0)
	c.RequestID = t.optional(r.RequestID, schema.MaxIDBytes)
	c.Quiet = r.Quiet
	t.require(!c.Quiet || c.ReserveTTL == 0)
	c.OutputLimit = r.OutputLimit
	if c.OutputLimit != 0 {
		t.require(c.OutputLimit > 0 && c.OutputLimit <= enforcer.MaxOutputLimit)
		t.require(c.EstimatesOutput())
	}
	t.subject = t.subject[:0]
	for name, value := range r.Subjects {
		var err error
		t.subject, err = t.subject.With(t.required(name, schema.MaxSubjectNameBytes), t.required(value, schema.MaxSubjectValueBytes))
		t.require(err == nil)
	}
	c.Subjects = t.keepSubjects()
}

// readPriced reads what checks and quotes have in common.
func (t *typedRequest) readPriced(main client.Part, parts, alternatives []client.Part) {
	c, p := &t.call, t.part(&main, true)
	c.Model, c.Tier, c.Conditions, c.Usage = p.Model, p.Tier, p.Conditions, p.Usage
	c.Parts, c.Alternatives = t.partList(parts, true), t.partList(alternatives, false)
	t.modelOfCall(c)
}

func (t *typedRequest) partList(parts []client.Part, withUsage bool) []enforcer.CallPart {
	if t.require(len(parts) <= client.MaxParts); t.declined || len(parts) == 0 {
		return nil
	}
	start := len(t.parts)
	for i := range parts {
		t.parts = append(t.parts, t.part(&parts[i], withUsage))
	}
	return slices.Clip(t.parts[start:])
}

func (t *typedRequest) part(p *client.Part, withUsage bool) (part enforcer.CallPart) {
	const maxBytes = client.MaxConditionBytes
	part.Model = t.optional(p.Model, maxModelBytes)
	part.Conditions = enforcer.Conditions{
		PriceAs: t.list(p.PriceAs, client.MaxPriceNames, maxModelBytes),
		Speed:   t.optional(p.Speed, maxBytes), Region: t.optional(p.Region, maxBytes), Size: t.optional(p.Size, maxBytes), Quality: t.optional(p.Quality, maxBytes),
	}
	if p.ServiceTier != "" {
		var known bool
		part.Tier, known = price.TierOf(t.required(p.ServiceTier, maxBytes))
		t.require(known)
	}
	if p.PriceFactor != "" {
		var err error
		part.Conditions.Factor, err = price.ParseFactor(t.required(p.PriceFactor, client.MaxNumberBytes))
		t.require(err == nil)
	}
	hasUsage := len(p.Usage) > 0
	if t.require(hasUsage == withUsage && len(p.Usage) <= schema.MaxCallUsage); t.declined || !hasUsage {
		return part
	}
	start := len(t.amounts)
	for capability, amount := range p.Usage {
		t.require(amount >= 0 && amount <= schema.MaxAmount)
		t.amounts = append(t.amounts, enforcer.Usage{Capability: t.required(capability, schema.MaxIDBytes), Amount: amount})
	}
	part.Usage = slices.Clip(t.amounts[start:])
	slices.SortFunc(part.Usage, enforcer.CompareUsage)
	return part
}

func (t *typedRequest) list(all []string, maxItems, maxBytes int) [][]byte {
	if t.require(len(all) <= maxItems); t.declined || len(all) == 0 {
		return nil
	}
	start := len(t.ids)
	for _, s := range all {
		t.ids = append(t.ids, t.required(s, maxBytes))
	}
	return slices.Clip(t.ids[start:])
}

func (t *typedRequest) optional(s string, limit int) []byte {
	if s == "" {
		return nil
	}
	return t.required(s, limit)
}

func (t *typedRequest) required(s string, limit int) []byte {
	if t.require(len(s) <= limit); t.declined {
		return nil
	}
	start := len(t.texts)
	t.texts = append(t.texts, s...)
	text := slices.Clip(t.texts[start:])
	t.require(textProblem(text, limit) == "" && utf8.Valid(text))
	return text
}

// allowed makes the response of a decision, and reports whether it has. Refusals, warnings and explanations are rare,
// and left to the encoder. t may be nil.
func (t *typedRequest) allowed(d *enforcer.Decision) bool {
	warnings := len(d.Warnings) + len(d.UnknownEntities) + len(d.ForeignEntities)
	if t == nil || !d.Allowed || t.call.Explain || warnings > 0 || d.WouldRefuse != nil || len(d.ToolLists) > 0 {
		return false
	}
	r := &client.CheckResponse{
		Allowed: true, Code: client.Code(d.Code), Index: d.Index, Remaining: make(client.Usage, len(d.Remaining)), Warnings: []client.Warning{},
		Priced: d.Priced, CostlyReasoning: d.CostlyReasoning, AllowUnpriced: d.AllowUnpriced, RefuseUnpricedTools: d.RefuseUnpricedTools,
		ListsProviders: d.ListsProviders, LimitsProviders: d.LimitsProviders,
		Headroom: d.Headroom, OutputLimitReserved: d.Padded, OtherCredits: d.OtherCredits,
		Strict: d.Strict, Ample: d.Ample, Guardrails: append([]string(nil), d.Guardrails...), ObservedGuardrails: append([]string(nil), d.ObservedGuardrails...),
	}
	if d.ReservationN > 0 {
		r.Reservation, r.ExpiresAt = string(d.Reservation[:d.ReservationN]), new(time.UnixMilli(d.ExpiresAt).UTC())
	}
	if d.FullHold {
		r.Holds = client.HoldsFull
	}
	for _, left := range d.Remaining {
		r.Remaining[left.Capability] = left.Amount
	}
	if len(d.Derived) > 0 {
		r.Derived = make(map[string]int, len(d.Derived))
	}
	for _, derived := range d.Derived {
		r.Derived[derived.Capability] = int(derived.Decimals)
	}
	t.response = r
	return true
}

// typedQuote answers a quote.
func (s *server) typedQuote(t *typedRequest) *problem {
	q, err := s.e.Quote(&t.call)
	if err != nil {
		return s.problem(err, "")
	}
	t.response = &client.Quote{
		USD: q.Nano, Priced: q.Complete, CostlyReasoning: q.CostlyReasoning, PriceVersion: uint64(q.Version), PriceModel: q.Model,
		Unpriced: q.Missing.What, UnpricedModel: q.Missing.Model, UnpricedName: q.Missing.Name,
	}
	return nil
}
