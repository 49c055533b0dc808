package server

import (
	"cmp"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
)

// pathQuotes is for gateways, which quote every call that ends and send those of a moment together.
const pathQuotes = "/v1/gateway/quotes"

// pathCosts is for gateways, whose log exports have each call's cost.
const pathCosts = "/v1/gateway/costs"

// quote answers POST /v1/quote: what usage of a model costs at the present prices. It decides
// nothing and charges nothing.
func (s *server) quote(r *request) *problem {
	if typed := r.typed(); typed != nil {
		return s.typedQuote(typed)
	}
	c, err := r.parser.quote(r.ctx.Request.Body(), r.msgpack)
	if p := r.wrong(err); p != nil {
		return p
	}
	if p := s.writeQuote(r, c); p != nil {
		return p
	}
	r.send(fasthttp.StatusOK)
	return nil
}

// quotes answers {"items":[…]} with the quotes in their order, or with the first problem.
func (s *server) quotes(r *request) (failed *problem) {
	p, w := r.parser, &r.answer
	v, err := p.parseList(r.ctx.Request.Body(), r.msgpack, quoteList)
	if err != nil {
		return r.wrong(err)
	}
	w.begin(true)
	w.key("items")
	w.begin(false)
	p.list(v, quoteList, func(item value) {
		if item.kind() != kindObject {
			p.problem("", "The value of %s must be an object.")
		} else if c := p.quoted(item); failed == nil && len(p.problems) == 0 {
			w.item()
			failed = s.writeQuote(r, c)
		}
	})
	if failed = cmp.Or(failed, r.wrong(nil)); failed == nil {
		w.end(false)
		w.end(true)
		r.send(fasthttp.StatusOK)
	}
	return failed
}

// costs reads events as ingest does, and answers with the usd of each. It records nothing.
func (s *server) costs(r *request) *problem {
	items, err := r.parser.events(r.ctx.Request.Body(), r.msgpack, s.e.Wall(time.Now()))
	if p := r.wrong(err); p != nil {
		return p
	}
	out := client.List[*int64]{Items: make([]*int64, len(items))}
	for i := range items {
		if items[i].Code != "" {
			continue
		}
		out.Items[i], err = s.e.Cost(*items[i].Event)
		if err != nil {
			return s.problem(err, "")
		}
	}
	return r.sendJSON(out)
}

// writeQuote prices the call that the parser has read last.
func (s *server) writeQuote(r *request, c *enforcer.Call) *problem {
	q, err := s.e.Quote(c)
	if err != nil {
		return s.problem(err, "")
	}
	if m := r.parser.missing; m.What != "" {
		m.Model = cmp.Or(m.Model, string(c.Model))
		q.Lacks(m)
	}
	if cost := r.parser.statedCost; cost != nil { // which an event of that usage is charged
		q = enforcer.Quotation{Nano: *cost, Complete: true, Version: q.Version}
	}
	w := &r.answer
	w.begin(true)
	w.intField("usd", q.Nano)
	w.boolField("priced", q.Complete)
	if q.CostlyReasoning {
		w.boolField("costly_reasoning", true)
	}
	w.intField("price_version", int64(q.Version))
	for _, f := range [...][2]string{{"price_model", q.Model}, {"unpriced", q.Missing.What}, {"unpriced_model", q.Missing.Model}, {"unpriced_name", q.Missing.Name}} {
		if f[1] != "" {
			w.stringField(f[0], f[1])
		}
	}
	w.end(true)
	return nil
}

// quote reads the body of a quote.
func (p *requestParser) quote(body []byte, msgpack bool) (*enforcer.Call, error) {
	v, err := p.parse(body, msgpack)
	if err != nil {
		return nil, err
	}
	return p.quoted(v), nil
}

// quoted reads an object with the fields of a check that matter for the price. The call is valid until the next.
func (p *requestParser) quoted(v value) *enforcer.Call {
	p.calls, p.oddTier, p.missing = append(p.calls[:0], enforcer.Call{}), nil, enforcer.Missing{}
	c := &p.calls[0]
	var seen, seenRaw fieldSet
	var raw *rawUsage
	p.quoting = true
	p.statedCost = nil
	v.fields(func(name []byte, f value) {
		if string(name) == fieldRawUsage {
			if p.once(&seenRaw, eventRawUsage, name) && f.kind() != kindNull {
				raw = p.rawUsage(fieldRawUsage, f)
			}
			return
		}
		bit := checkField(name)
		if bit&(checkModel|checkTier|checkUsage|checkParts|checkAlternatives|conditionFields) == 0 {
			p.unknown(name)
		} else if p.once(&seen, bit, name) && f.kind() != kindNull {
			p.callField(c, bit, f)
		}
	})
	if raw != nil {
		p.quoteRawUsage(c, raw)
	}
	if p.noteOddTier(c.Model); len(p.problems) == 0 {
		p.modelOfCall(c)
	}
	for _, needed := range []struct {
		field  string
		absent bool
	}{{"model", len(c.Model) == 0}, {"usage", len(c.Usage)+len(c.Parts) == 0}} {
		if needed.absent && len(p.problems) == 0 {
			p.problem(needed.field, "The field %s is required.")
		}
	}
	return c
}
