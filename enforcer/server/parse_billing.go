package server

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"math"
	"slices"
	"strconv"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// sentBilling is what an event says about its bill, while it is being read.
type sentBilling struct {
	schema.Billing
	conditions enforcer.Conditions
	parts      []enforcer.CallPart
	served     []byte
	raw        *rawUsage    // may be nil
	charged    *usageReport // likewise
}

// rejecting runs a reader of checks for an event: what it finds wrong rejects the event, not the body.
func (p *requestParser) rejecting(it *enforcer.IngestItem, code string, read func()) {
	problems, at := p.problems, p.place
	p.problems, p.place = nil, place{}
	read()
	if len(p.problems) > 0 {
		it.Reject(code, "%s", p.problems[0].Message)
	}
	p.problems, p.place = problems, at
}

func (p *requestParser) billingField(it *enforcer.IngestItem, b *sentBilling, bit fieldSet, f value) {
	if bit == eventParts {
		p.rejecting(it, enforcer.RejectParts, func() { b.parts = p.callParts("parts", f, true) })
		return
	}
	if bit == eventRawUsage {
		p.rejecting(it, enforcer.RejectRawUsage, func() { b.raw = p.rawUsage(fieldRawUsage, f) })
		return
	}
	p.rejecting(it, enforcer.RejectBilling, func() {
		switch bit {
		case eventCharged:
			b.charged = p.alreadyCharged(f)
		case eventServed:
			b.served = p.text("served_model", f, maxModelBytes)
		case eventStated:
			if f.kind() != kindBool {
				p.problem("cost_stated", "The field %s must be true or false.")
			} else {
				b.Stated = f.bool()
			}
		case eventUncertain:
			b.Uncertain = p.uncertain(f)
		case eventReported:
			b.Reported = p.reported(f)
		default:
			p.condition(&b.conditions, bit, f)
		}
	})
}

// join gives an event its billing, once all its fields are read.
func (p *requestParser) join(it *enforcer.IngestItem, b *sentBilling) {
	ev, billing := it.Event, b.Billing
	billing.Conditions = enforcer.CallPart{Conditions: b.conditions}.Stored().Conditions
	billing.Conditions.Served = string(b.served)
	ev.Model = cmp.Or(ev.Model, string(b.served))
	p.rejecting(it, enforcer.RejectModel, func() { p.needModel([]byte(ev.Model), &b.conditions, b.parts) })
	hasUSD := func(usage []schema.Quantity) bool {
		return slices.ContainsFunc(usage, func(q schema.Quantity) bool { return q.Capability == schema.CapUSD })
	}
	if b.Stated && !hasUSD(ev.Usage) {
		it.Reject(enforcer.RejectBilling, "The field cost_stated needs usage.usd. Set usage.usd to the cost that the provider reported, or leave cost_stated out.")
	}
	for i := range b.parts {
		billing.Parts = append(billing.Parts, b.parts[i].Stored())
		if b.Stated && hasUSD(billing.Parts[i].Usage) {
			it.Reject(enforcer.RejectParts, "The field parts[%d].usage.usd cannot be combined with cost_stated, because a stated cost covers the whole call. Remove one of the two fields.", i)
		}
	}
	ev.Billing = &billing
	if err := ev.JoinParts(); err != nil {
		it.Reject(enforcer.RejectAmount, "%v", err)
	}
}

// uncertain reads the reasons why a cost may be wrong, and sorts them.
func (p *requestParser) uncertain(f value) (reasons []string) {
	if f.kind() != kindArray || f.len() > client.MaxUncertain {
		p.problem("uncertain", "The field %s must be a list of at most %d reasons.", client.MaxUncertain)
		return nil
	}
	f.items(func(i int, item value) {
		reasons = append(reasons, string(p.text(indexed("uncertain", i), item, client.MaxProviderNameBytes)))
	})
	sorting.Strings(reasons)
	return slices.Compact(reasons)
}

// reported reads a provider's usage object, and sorts it.
func (p *requestParser) reported(f value) (numbers []schema.ReportedNumber) {
	if f.kind() != kindObject || f.len() > client.MaxProviderUsage {
		p.problem("provider_usage", "The field %s must be an object of at most %d numbers.", client.MaxProviderUsage)
		return nil
	}
	numbers = make([]schema.ReportedNumber, 0, f.len())
	f.fields(func(name []byte, v value) {
		text := v.numberText()
		if textProblem(name, client.MaxProviderNameBytes) != "" {
			p.problem("provider_usage."+printable(name), "The field %s has an invalid name. Use 1 to %d bytes, without control characters.", client.MaxProviderNameBytes)
		} else if text == "" {
			p.problem("provider_usage."+printable(name), "The field %s must be a number, at most %d characters long. If you sent an object, send each of its numbers as a separate field, such as \"details.cached_tokens\": 120.", client.MaxNumberBytes)
		}
		numbers = append(numbers, schema.ReportedNumber{Name: string(name), Value: text})
	})
	slices.SortFunc(numbers, func(a, b schema.ReportedNumber) int { return cmp.Compare(a.Name, b.Name) })
	for i := 1; i < len(numbers); i++ {
		if numbers[i].Name == numbers[i-1].Name {
			p.problem("provider_usage."+printable([]byte(numbers[i].Name)), "The field %s is given twice. Send it only once.")
		}
	}
	return numbers
}

// numberText returns a number as JSON writes it, or "" for anything else. A string may hold the number,
// because msgpack has no exact decimals.
func (v value) numberText() string {
	var text []byte
	switch kind := v.kind(); {
	case kind == kindString:
		text = v.bytes()
	case kind != kindNumber:
	case v.json != nil:
		text = v.json.MarshalTo(nil)
	case v.msgpack[0] == msgpackFloat32:
		text = strconv.AppendFloat(nil, float64(math.Float32frombits(binary.BigEndian.Uint32(v.msgpack[1:]))), 'g', -1, 32)
	case v.msgpack[0] == msgpackFloat64:
		text = strconv.AppendFloat(nil, math.Float64frombits(binary.BigEndian.Uint64(v.msgpack[1:])), 'g', -1, 64)
	default:
		if n, whole := msgpackInteger(v.msgpack); whole {
			text = strconv.AppendInt(nil, n, 10)
		}
	}
	digit := func(c byte) bool { return c-'0' < 10 }
	if n := len(text); n == 0 || n > client.MaxNumberBytes || text[0] != '-' && !digit(text[0]) || !digit(text[n-1]) || !json.Valid(text) {
		return ""
	}
	return string(text)
}

// countsRequests reports whether the parts say how many requests the call was. Otherwise an event
// without usage of its own is one request.
func (b *sentBilling) countsRequests() bool {
	return slices.ContainsFunc(b.parts, func(p enforcer.CallPart) bool {
		return slices.ContainsFunc(p.Usage, func(u enforcer.Usage) bool { return string(u.Capability) == schema.CapRequests })
	})
}
