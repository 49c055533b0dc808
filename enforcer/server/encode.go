package server

import (
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// encoder writes an answer in JSON or msgpack, by the same calls. It is pooled with its buffer. The
// two forms are in encode_json.go and encode_msgpack.go.
type encoder struct {
	b       []byte
	msgpack bool
	frames  [maxAnswerDepth]frame
	depth   int
}

// maxAnswerDepth is one more than the deepest answer: items, chain, cadence.
const maxAnswerDepth = 7

// frame is an object or array under construction.
type frame struct {
	at    int // offset of its head in b
	count int // fields or items so far
}

func (w *encoder) reset(msgpack bool) { w.b, w.msgpack, w.depth = w.b[:0], msgpack, 0 }

func (w *encoder) begin(object bool) {
	w.frames[w.depth] = frame{at: len(w.b)}
	w.depth++
	if w.msgpack {
		w.b = appendMsgpackHead(w.b, object)
	} else {
		w.b = appendJSONOpen(w.b, object)
	}
}

func (w *encoder) end(object bool) {
	w.depth--
	if w.msgpack {
		setMsgpackCount(w.b[w.frames[w.depth].at:], w.frames[w.depth].count)
	} else {
		w.b = appendJSONClose(w.b, object)
	}
}

// item begins the next item of an array. key calls it, too.
func (w *encoder) item() {
	f := &w.frames[w.depth-1]
	if f.count++; f.count > 1 && !w.msgpack {
		w.b = append(w.b, ',')
	}
}

// key begins the next field of an object.
func (w *encoder) key(name string) {
	w.item()
	w.string(name)
	if !w.msgpack {
		w.b = append(w.b, ':')
	}
}

func (w *encoder) string(s string) {
	if w.msgpack {
		w.b = appendMsgpackString(w.b, s)
	} else {
		w.b = appendJSONString(w.b, s)
	}
}

func (w *encoder) int(n int64) {
	if w.msgpack {
		w.b = appendMsgpackInt(w.b, n)
	} else {
		w.b = appendJSONInt(w.b, n)
	}
}

func (w *encoder) bool(v bool) {
	if w.msgpack {
		w.b = appendMsgpackBool(w.b, v)
	} else {
		w.b = appendJSONBool(w.b, v)
	}
}

func (w *encoder) null() {
	if w.msgpack {
		w.b = append(w.b, msgpackNil)
	} else {
		w.b = append(w.b, "null"...)
	}
}

// time writes Unix milliseconds as RFC 3339 in UTC, in both encodings.
func (w *encoder) time(ms int64) {
	var text [len(time.RFC3339Nano)]byte
	w.bytes(time.UnixMilli(ms).UTC().AppendFormat(text[:0], time.RFC3339Nano))
}

// bytes writes ASCII text that needs no escapes.
func (w *encoder) bytes(s []byte) {
	if w.msgpack {
		w.b = append(appendMsgpackStringHead(w.b, len(s)), s...)
		return
	}
	w.b = append(w.b, '"')
	w.b = append(w.b, s...)
	w.b = append(w.b, '"')
}

func (w *encoder) stringField(name, s string) {
	w.key(name)
	w.string(s)
}

// optional writes a field unless its text is empty.
func (w *encoder) optional(name, s string) {
	if s != "" {
		w.stringField(name, s)
	}
}

// names writes a list of texts unless it is empty.
func (w *encoder) names(name string, all []string) {
	if len(all) == 0 {
		return
	}
	w.key(name)
	w.begin(false)
	for _, s := range all {
		w.item()
		w.string(s)
	}
	w.end(false)
}

func (w *encoder) intField(name string, n int64) {
	w.key(name)
	w.int(n)
}

func (w *encoder) boolField(name string, v bool) {
	w.key(name)
	w.bool(v)
}

// decision writes the answer of a check.
func (w *encoder) decision(d *enforcer.Decision, explain bool) {
	w.begin(true)
	w.boolField("allowed", d.Allowed)
	w.stringField("code", string(d.Code))
	if explain && len(d.Key) > 0 {
		w.key("account")
		w.bytes(d.Account)
		w.key("key")
		w.bytes(d.Key)
		w.optional("owner", string(d.Owner))
	}
	if len(d.Derived) > 0 {
		w.key("derived")
		w.begin(true)
		for _, c := range d.Derived {
			w.intField(c.Capability, int64(c.Decimals))
		}
		w.end(true)
	}
	if d.OtherCredits {
		w.boolField("other_credits", true)
	}
	w.names("guardrails", d.Guardrails)
	w.names("observed_guardrails", d.ObservedGuardrails)
	if len(d.ToolLists) > 0 {
		w.key("tool_lists")
		w.begin(false)
		for _, l := range d.ToolLists {
			w.item()
			w.begin(true)
			w.names("allow", l.Allow)
			w.names("block", l.Block)
			w.end(true)
		}
		w.end(false)
	}
	if d.Strict {
		w.boolField("strict", true)
	}
	if d.FullHold {
		w.stringField("holds", "full")
	}
	if d.Allowed {
		w.granted(d)
	} else {
		w.refused(d)
	}
	if explain {
		w.key("chain")
		w.begin(false)
		for i := range d.Chain {
			w.item()
			w.chainRow(&d.Chain[i])
		}
		w.end(false)
	}
	w.intField("index", int64(d.Index))
	w.end(true)
}

func (w *encoder) granted(d *enforcer.Decision) {
	if d.ReservationN > 0 {
		w.key("reservation")
		w.bytes(d.Reservation[:d.ReservationN])
		w.key("expires_at")
		w.time(d.ExpiresAt)
	}
	if d.WouldRefuse != nil {
		w.wouldRefuse(d.WouldRefuse)
	}
	if d.AllowUnpriced {
		w.boolField("allow_unpriced", true)
	}
	if d.ListsProviders {
		w.boolField("lists_providers", true)
	}
	if d.LimitsProviders {
		w.boolField("limits_providers", true)
	}
	if d.RefuseUnpricedTools {
		w.boolField("refuse_unpriced_tools", true)
	}
	w.key("remaining")
	w.begin(true)
	for _, r := range d.Remaining {
		w.intField(r.Capability, r.Amount)
	}
	w.end(true)
	w.key("warnings")
	w.begin(false)
	for i := range d.Warnings {
		r := &d.Warnings[i]
		w.item()
		w.begin(true)
		if r.Unpriced {
			w.stringField("code", string(enforcer.CodeModelUnpriced))
		} else {
			w.stringField("code", "soft_limit_exceeded")
		}
		w.stringField("entity", r.Assignment.Entity)
		w.stringField("capability", r.Assignment.Capability)
		w.intField("limit", r.Limit)
		w.intField("used", r.Used)
		w.end(true)
	}
	w.nameWarnings(d)
	w.end(false)
	if d.CostlyReasoning {
		w.boolField("costly_reasoning", true)
	}
	if d.Headroom > 0 {
		w.intField("headroom", d.Headroom)
	}
	if d.Ample {
		w.boolField("ample", true)
	}
	if d.Padded {
		w.boolField("output_limit_reserved", true)
	}
	if d.Priced || d.UsageUnpriced { // released programs find the field whenever the model has a price
		w.boolField("priced", d.Priced)
	}
}

// nameWarnings writes the warnings about a call's names.
func (w *encoder) nameWarnings(d *enforcer.Decision) {
	for _, id := range d.UnknownEntities {
		w.nameWarning(string(enforcer.CodeEntityUnknown), id)
	}
	for _, id := range d.ForeignEntities {
		w.nameWarning(client.WarningEntityForeign, id)
	}
}

// nameWarning writes a warning that is about no budget. Released programs expect every field.
func (w *encoder) nameWarning(code, id string) {
	w.item()
	w.begin(true)
	w.stringField("code", code)
	w.stringField("entity", id)
	w.stringField("capability", "")
	w.intField("limit", 0)
	w.intField("used", 0)
	w.end(true)
}

func (w *encoder) refused(d *enforcer.Decision) {
	if len(d.UnknownEntities)+len(d.ForeignEntities) > 0 {
		w.key("warnings")
		w.begin(false)
		w.nameWarnings(d)
		w.end(false)
	}
	if d.RetryAfter > 0 {
		w.intField("retry_after_ms", d.RetryAfter)
	}
	if d.EstimateLimited {
		w.boolField("estimate_limited", true)
	}
	if d.ConcurrencyLimited {
		w.boolField("concurrency_limited", true)
	}
	w.optional("request_url", d.RequestURL)
	w.optional("help", d.Help)
	w.optional("fallback", d.Fallback)
	w.cause(d)
}

func (w *encoder) wouldRefuse(refusal *enforcer.Decision) {
	w.key("would_refuse")
	w.begin(true)
	w.stringField("code", string(refusal.Code))
	w.cause(refusal)
	w.end(true)
}

// cause writes what has refused a call, or would have.
func (w *encoder) cause(d *enforcer.Decision) {
	if d.Foreign {
		w.boolField("foreign", true)
	}
	if d.AboveCustomer {
		w.boolField("above_customer", true)
	}
	if d.Policy != "" {
		w.stringField("policy", d.Policy)
		w.stringField("bound_to", d.BoundTo)
	}
	w.stringField("message", wire.Verdict(d).Message)
	w.optional("detail", d.Detail)
	a := d.Denied.Assignment
	if a == nil {
		return
	}
	w.key("denied_by")
	w.begin(true)
	w.stringField("entity", a.Entity)
	w.optional("name", d.DeniedName)
	w.stringField("type", d.Denied.EntityType)
	w.stringField("capability", a.Capability)
	w.scope(a.Scope)
	w.origin(a)
	w.cadence(a.Cadence)
	w.intField("limit", d.Denied.Limit)
	w.part("raised", d.Denied.Raised)
	w.intField("used", d.Denied.Used)
	w.intField("reserved", d.Denied.Reserved)
	if d.Denied.HasBookings {
		w.boolField("has_bookings", true)
	}
	w.part("standing", d.Standing)
	w.part("output_limits", d.OutputLimits)
	w.intField("requested", d.Requested)
	w.resetsAt(d.Denied.End)
	w.part("own", d.Own)
	w.part("decimals", int64(d.Decimals))
	if c := d.Denied.Credits; c != nil {
		w.intField("credit_remaining", c.Remaining)
		w.intField("overdraft", c.Overdraft)
		w.creditEvent("next_expiry", c.ExpiresAt, c.Expiring, c.ExpiryZone)
		w.creditEvent("next_renewal", c.RenewsAt, c.Renewing, c.RenewalZone)
		if c.PlanPaused {
			w.boolField("plan_paused", true)
		}
	}
	w.end(true)
}

func (w *encoder) creditEvent(key string, at, amount int64, zone string) {
	if amount == 0 {
		return
	}
	w.key(key)
	w.begin(true)
	w.key("at")
	w.time(at)
	w.intField("amount", amount)
	w.optional("timezone", zone)
	w.end(true)
}

func (w *encoder) chainRow(r *enforcer.Row) {
	a := r.Assignment
	w.begin(true)
	w.stringField("entity", a.Entity)
	w.stringField("type", r.EntityType)
	w.key("parent")
	if r.Parent == "" {
		w.null()
	} else {
		w.string(r.Parent)
	}
	w.stringField("capability", a.Capability)
	w.scope(a.Scope)
	w.origin(a)
	w.cadence(a.Cadence)
	w.stringField("enforcement", string(a.Enforcement))
	w.limited("limit", r.Limit, a.Unlimited)
	w.part("raised", r.Raised)
	w.intField("used", r.Used)
	w.intField("reserved", r.Reserved)
	w.limited("remaining", r.Remaining, a.Unlimited)
	w.key("period_start")
	w.time(r.Start)
	w.resetsAt(r.End)
	w.boolField("allowed", r.Allowed)
	w.end(true)
}

// part writes a part of another amount, unless there is none.
func (w *encoder) part(key string, amount int64) {
	if amount != 0 {
		w.intField(key, amount)
	}
}

// origin writes the fields that only some budgets have.
func (w *encoder) origin(a *schema.Assignment) {
	if a.Subject != "" {
		w.stringField("subject", a.Subject)
	}
	if a.RestOf != 0 {
		w.boolField("unallocated", true)
	}
	if a.Default != "" {
		w.stringField("default", a.Default)
	}
	if len(a.Models) > 0 {
		w.key("models")
		w.begin(false)
		for _, pattern := range a.Models {
			w.item()
			w.string(pattern)
		}
		w.end(false)
	}
}

func (w *encoder) scope(ids []string) {
	w.key("scope")
	w.begin(false)
	for _, id := range ids {
		w.item()
		w.string(id)
	}
	w.end(false)
}

func (w *encoder) cadence(c schema.Cadence) {
	w.key("cadence")
	w.begin(true)
	w.stringField("every", string(c.Every))
	if c.Count > 1 {
		w.intField("count", int64(c.Count))
	}
	w.stringField("timezone", c.Timezone)
	if c.Anchored {
		w.key("anchor")
		w.time(c.Anchor)
	}
	w.end(true)
}

// limited writes an amount, or null where the assignment is unlimited.
func (w *encoder) limited(name string, n int64, unlimited bool) {
	w.key(name)
	if unlimited {
		w.null()
	} else {
		w.int(n)
	}
}

func (w *encoder) resetsAt(end int64) {
	w.key("resets_at")
	if end == schema.Forever {
		w.null()
	} else {
		w.time(end)
	}
}

// ingested writes the answer of an ingest.
func (w *encoder) ingested(items []enforcer.IngestItem) (quorum bool) {
	var accepted, duplicates int64
	quorum = true
	for i := range items {
		switch it := &items[i]; {
		case it.Code != "":
			continue
		case it.Outcome == schema.Duplicate:
			duplicates++
		default:
			accepted++
		}
		quorum = quorum && items[i].Quorum
	}
	w.begin(true)
	w.intField("accepted", accepted)
	w.intField("duplicates", duplicates)
	w.key("rejected")
	w.begin(false)
	for i := range items {
		if it := &items[i]; it.Code != "" {
			w.item()
			w.begin(true)
			w.intField("index", int64(i))
			w.stringField("id", it.SentID)
			w.stringField("code", it.Code)
			w.stringField("detail", it.Detail)
			w.end(true)
		}
	}
	w.end(false)
	w.eventWarnings(items)
	w.stringField("durability", durability(quorum))
	w.end(true)
	return quorum
}

// eventWarnings lists the new events that have a foreign name, if there are any.
func (w *encoder) eventWarnings(items []enforcer.IngestItem) {
	hasBegun := false
	for i := range items {
		it := &items[i]
		if it.Foreign == "" || it.Code != "" || it.Outcome == schema.Duplicate {
			continue
		}
		if !hasBegun {
			hasBegun = true
			w.key("warnings")
			w.begin(false)
		}
		w.item()
		w.begin(true)
		w.stringField("id", it.SentID)
		w.stringField("code", client.WarningEntityForeign)
		w.stringField("entity", it.Foreign)
		w.end(true)
	}
	if hasBegun {
		w.end(false)
	}
}

func durability(quorum bool) string {
	if quorum {
		return "quorum"
	}
	return "node"
}

// released writes the answer of a release.
func (w *encoder) released(amounts []schema.Quantity) {
	w.begin(true)
	w.key("released")
	w.begin(true)
	for _, q := range amounts {
		w.intField(q.Capability, q.Amount)
	}
	w.end(true)
	w.end(true)
}

// extended writes the answer of an extend. grown: the hold was to grow, and has.
func (w *encoder) extended(expires, headroom int64, grown, ample bool, remaining []enforcer.Remaining) {
	w.begin(true)
	if headroom > 0 {
		w.intField("headroom", headroom)
	}
	if ample {
		w.boolField("ample", true)
	}
	if grown {
		w.boolField("allowed", true)
	}
	if len(remaining) > 0 {
		w.key("remaining")
		w.begin(true)
		for _, r := range remaining {
			w.intField(r.Capability, r.Amount)
		}
		w.end(true)
	}
	w.key("expires_at")
	w.time(expires)
	w.end(true)
}
