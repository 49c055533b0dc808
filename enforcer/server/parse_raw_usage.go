package server

import (
	"bytes"
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// An event or a quote may carry a library's usage object in raw_usage. The gateway's reader turns that object into
// amounts here, so the rest of the node and the ledger see an ordinary event.
//
// The hazard: a later release may read the same object differently. A retry must still be a duplicate, so the event's
// hash covers the object and not what was read from it.

const (
	fieldRawUsage       = "raw_usage"
	fieldAlreadyCharged = "already_charged"

	unknownUsage = "The field %s is not a usage object that Bursar can read. Send the usage of a response from OpenAI, " +
		"Anthropic, Google, Bedrock's Converse, LangChain or the AI SDK, or state the amounts in usage under Bursar's names."
)

// rawUsage is a usage object and what the reader has made of it.
type rawUsage struct {
	provider.LibraryUsage
	canonical []byte
}

// rawUsage reads a usage object. It returns nil after a problem.
func (p *requestParser) rawUsage(field string, f value) *rawUsage {
	canonical, isValid := appendCanonical(nil, f)
	usage, isKnown := provider.ReadLibraryUsage(canonical)
	if !isValid || !isKnown {
		p.problem(field, unknownUsage)
		return nil
	}
	return &rawUsage{LibraryUsage: usage, canonical: canonical}
}

// appendCanonical appends a value as JSON that does not depend on the body's encoding, on the order of fields or on how a
// number is written. The hashes in the ledger cover it, so its form never changes. ok is false for a field that is given
// twice, and for a number that is not finite.
func appendCanonical(b []byte, v value) (_ []byte, ok bool) {
	switch v.kind() {
	case kindNull:
		return append(b, "null"...), true
	case kindBool:
		return appendJSONBool(b, v.bool()), true
	case kindString:
		return appendJSONString(b, string(v.bytes())), true
	case kindNumber:
		n, err := strconv.ParseFloat(v.numberText(), 64)
		if isWhole := n == math.Trunc(n) && math.Abs(n) <= 1<<53; isWhole {
			return appendJSONInt(b, int64(n)), err == nil
		}
		return strconv.AppendFloat(b, n, 'g', -1, 64), err == nil
	}
	ok = true
	var items [][]byte
	add := func(prefix []byte, item value) {
		text, isValid := appendCanonical(prefix, item)
		items = append(items, text)
		ok = ok && isValid
	}
	isObject := v.kind() == kindObject
	if isObject {
		names := map[string]bool{}
		v.fields(func(name []byte, field value) {
			names[string(name)] = true
			add(append(appendJSONString(nil, string(name)), ':'), field)
		})
		ok = ok && len(names) == len(items)
		slices.SortFunc(items, bytes.Compare)
	} else {
		v.items(func(_ int, item value) { add(nil, item) })
	}
	b = append(appendJSONOpen(b, isObject), bytes.Join(items, []byte(","))...)
	return appendJSONClose(b, isObject), ok
}

// usageReport is what a caller says that a call has used.
type usageReport struct {
	usage []enforcer.Usage
	parts []enforcer.CallPart
	raw   *rawUsage // may be nil
}

// alreadyCharged reads an earlier report of the same call.
func (p *requestParser) alreadyCharged(f value) *usageReport {
	if f.kind() != kindObject {
		p.problem(fieldAlreadyCharged, "The field %s must be an object with usage, raw_usage or parts.")
		return nil
	}
	earlier := new(usageReport)
	var seen fieldSet
	p.place = place{list: fieldAlreadyCharged, index: -1}
	f.fields(func(name []byte, content value) {
		switch bit := eventField(name); {
		case bit&(eventUsage|eventRawUsage|eventParts) == 0:
			p.unknown(name)
		case !p.once(&seen, bit, name) || content.kind() == kindNull:
		case bit == eventUsage:
			earlier.usage = p.usage("usage", content)
		case bit == eventParts:
			earlier.parts = p.callParts("parts", content, true)
		default:
			earlier.raw = p.rawUsage(fieldRawUsage, content)
		}
	})
	p.place = place{}
	return earlier
}

// amounts returns the main model's amounts. An amount that the caller states wins over the usage object's.
func (r *usageReport) amounts() map[string]int64 {
	amounts := map[string]int64{}
	if r.raw != nil {
		amounts = r.raw.Parts[0].Usage.Amounts()
		amounts[schema.CapRequests] = max(1, r.raw.Requests)
		if r.raw.CostStated {
			amounts[schema.CapUSD] = r.raw.Cost
		}
	}
	for _, u := range r.usage {
		amounts[string(u.Capability)] = u.Amount
	}
	return amounts
}

// allParts returns the caller's parts, or else those of the usage object.
func (r *usageReport) allParts() (parts []enforcer.CallPart) {
	if len(r.parts) > 0 || r.raw == nil {
		return r.parts
	}
	for _, read := range r.raw.Parts[1:] {
		amounts := read.Usage.Amounts()
		delete(amounts, schema.CapRequests)
		for _, u := range r.usage {
			if metric := string(u.Capability); isOwnMetric(metric) {
				amounts[metric] = 0 // or the part's cost would be added to a fixed price
			}
		}
		part := enforcer.CallPart{Model: validName(read.Model, maxModelBytes), Usage: usageOf(amounts)}
		takeTerms(read, &part.Tier, &part.Conditions)
		parts = append(parts, part)
	}
	return parts
}

// isOwnMetric reports whether only the caller can know a metric's amount.
func isOwnMetric(metric string) bool {
	return !provider.Measures(metric) && metric != schema.CapRequests && metric != schema.CapTokens && metric != schema.CapUSD
}

func usageOf(amounts map[string]int64) (usage []enforcer.Usage) {
	for _, metric := range slices.Sorted(maps.Keys(amounts)) {
		usage = append(usage, enforcer.Usage{Capability: []byte(metric), Amount: amounts[metric]})
	}
	return usage
}

// takeTerms sets the tier, the speed and the region that a usage object reports, unless they are the standard ones.
func takeTerms(read provider.Part, tier *price.Tier, c *enforcer.Conditions) {
	if reported, isKnown := price.TierOf([]byte(read.Tier)); isKnown && reported != price.Standard {
		*tier = reported
	}
	if speed := validName(read.Speed, client.MaxConditionBytes); speed != nil {
		c.Speed = speed
	}
	if region := validName(read.Region, client.MaxConditionBytes); region != nil {
		c.Region = region
	}
}

// validName returns a name that a usage object reports, or nil if no event could have it.
func validName(name string, limit int) []byte {
	if textProblem([]byte(name), limit) != "" {
		return nil
	}
	return []byte(name)
}

// subtract leaves in amounts what an earlier report has not charged. A stated price stays as 0, or the rest of the usage
// would be priced on top of it.
func subtract(amounts, charged map[string]int64) {
	for metric, amount := range amounts {
		amounts[metric] = max(0, amount-charged[metric])
		isPrice := isOwnMetric(metric) || metric == schema.CapUSD
		if amounts[metric] == 0 && !isPrice {
			delete(amounts, metric)
		}
	}
	if len(amounts) == 0 {
		amounts[schema.CapRequests] = 0 // an event without usage is one request
	}
}

// applyRawUsage gives an event the amounts and terms of its usage object, less those that are charged already.
func applyRawUsage(it *enforcer.IngestItem, b *sentBilling) {
	ev := it.Event
	it.Sent = b.asSent(ev)
	report := usageReport{parts: b.parts, raw: b.raw}
	for _, q := range ev.Usage {
		report.usage = append(report.usage, enforcer.Usage{Capability: []byte(q.Capability), Amount: q.Amount})
	}
	amounts := report.amounts()
	b.parts = report.allParts()
	costIsReported := b.raw != nil && b.raw.CostStated && !schema.HasCapability(ev.Usage, schema.CapUSD)
	if b.raw != nil {
		takeTerms(b.raw.Parts[0], &ev.Tier, &b.conditions)
		b.takeMarks(b.raw)
	}
	if b.charged != nil {
		charged := b.charged.amounts()
		if _, hadCost := charged[schema.CapUSD]; costIsReported && !hadCost { // the earlier tokens were priced, so the rest is too
			delete(amounts, schema.CapUSD)
			costIsReported = false
		}
		subtract(amounts, charged)
		b.parts = b.parts[min(len(b.charged.allParts()), len(b.parts)):]
	}
	b.Stated = b.Stated || costIsReported
	ev.Usage = enforcer.CallPart{Usage: usageOf(amounts)}.Stored().Usage

	hasTooMany := func(part enforcer.CallPart) bool { return len(part.Usage) > schema.MaxCallUsage }
	if len(ev.Usage) > schema.MaxCallUsage || slices.ContainsFunc(b.parts, hasTooMany) {
		it.Reject(enforcer.RejectUsage, "The fields usage and raw_usage have more than %d metrics together. Send fewer in usage.", schema.MaxCallUsage)
	}
}

// takeMarks adds what the reader has not understood, and the model that has served in place of one that declined.
func (b *sentBilling) takeMarks(raw *rawUsage) {
	if b.served == nil {
		b.served = validName(raw.Parts[0].Model, maxModelBytes)
	}
	reasons := slices.Compact(slices.Sorted(slices.Values(slices.Concat(b.Uncertain, raw.Uncertain))))
	b.Uncertain = reasons[:min(len(reasons), client.MaxUncertain)]
	if len(b.Reported) == 0 {
		for _, name := range slices.Sorted(maps.Keys(raw.Reported)) {
			b.Reported = append(b.Reported, schema.ReportedNumber{Name: name, Value: raw.Reported[name].String()})
		}
	}
}

// asSent returns the fields that applyRawUsage changes, for the event's hash. The usage objects count as reported
// numbers, under names that no caller can send.
func (b *sentBilling) asSent(ev *schema.Event) *enforcer.SentUsage {
	billing := b.Billing
	billing.Conditions = enforcer.CallPart{Conditions: b.conditions}.Stored().Conditions
	billing.Conditions.Served = string(b.served)
	billing.Reported = slices.Clone(billing.Reported)
	add := func(field string, report usageReport) {
		billing.Parts = append(billing.Parts, schema.CallPart{Model: field, Usage: enforcer.CallPart{Usage: report.usage}.Stored().Usage})
		for _, part := range report.parts {
			billing.Parts = append(billing.Parts, part.Stored())
		}
		raw := cmp.Or(report.raw, &rawUsage{})
		billing.Reported = append(billing.Reported, schema.ReportedNumber{Name: field, Value: string(raw.canonical)})
	}
	add("\x00"+fieldRawUsage, usageReport{parts: b.parts, raw: b.raw})
	if b.charged != nil {
		add("\x00"+fieldAlreadyCharged, *b.charged)
	}
	return &enforcer.SentUsage{Model: ev.Model, Tier: ev.Tier, Usage: ev.Usage, Billing: &billing}
}

// quoteRawUsage gives a quote the amounts and terms of a usage object.
func (p *requestParser) quoteRawUsage(c *enforcer.Call, raw *rawUsage) {
	report := usageReport{usage: c.Usage, parts: c.Parts, raw: raw}
	c.Usage = usageOf(report.amounts())
	c.Parts = report.allParts()
	takeTerms(raw.Parts[0], &c.Tier, &c.Conditions)
	if served := validName(raw.Parts[0].Model, maxModelBytes); served != nil {
		c.Conditions.PriceAs = append(slices.Clip(c.Conditions.PriceAs), served)
	}
	if raw.CostStated {
		p.statedCost = &raw.Cost
	}
}
