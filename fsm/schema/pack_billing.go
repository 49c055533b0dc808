package schema

import (
	"encoding/binary"

	"github.com/bursar-dev/bursar/fsm/price"
)

// This file packs and unpacks the Billing of an event. The package comment draws the layout.

// The flags in the first byte of a packed Billing. An unset flag means that the field is empty and is not written.
const (
	billingNames byte = 1 << iota
	billingConditions
	billingParts
	billingStated
	billingUncertain
	billingReported
	billingRequested
)

// The flags in the first byte of packed Conditions, which say which fields are written. The five string fields use the
// bit conditionTexts and the four bits above it.
const (
	conditionNames byte = 1 << iota
	conditionFactor
	conditionTexts
)

// The flags in the first byte of a packed CallPart, which is a separately priced portion of a call. The flags say
// whether the part's Conditions and Pricing are written.
const (
	callPartConditions byte = 1 << iota
	callPartPricing
)

// The smallest packed sizes of the elements of a Billing's lists. A reader uses them to reject impossible list lengths.
const (
	minCallPartBytes = 4
	minReportedBytes = 2
)

func (c *Conditions) texts() [5]*string {
	return [...]*string{&c.Served, &c.Speed, &c.Region, &c.Size, &c.Quality}
}

func (c *Conditions) flags() byte {
	flags := flagIf(conditionNames, len(c.PriceAs) > 0) | flagIf(conditionFactor, c.Factor != price.Decimal{})
	for i, s := range c.texts() {
		flags |= flagIf(conditionTexts<<i, *s != "")
	}
	return flags
}

func (b *Billing) flags() byte {
	conditions := b.Conditions.flags()
	return flagIf(billingNames, conditions == conditionNames) | flagIf(billingConditions, conditions > conditionNames) |
		flagIf(billingParts, len(b.Parts) > 0) | flagIf(billingStated, b.Stated) | flagIf(billingUncertain, len(b.Uncertain) > 0) |
		flagIf(billingReported, len(b.Reported) > 0) | flagIf(billingRequested, b.Requested != "")
}

func (p *EventPacker) billing(b []byte, x *Billing) []byte {
	flags := x.flags()
	b = append(b, flags)
	if flags&billingNames != 0 {
		b = p.texts(b, x.Conditions.PriceAs)
	}
	if flags&billingConditions != 0 {
		b = p.conditions(b, &x.Conditions)
	}
	if flags&billingParts != 0 {
		b = binary.AppendUvarint(b, uint64(len(x.Parts)))
		for i := range x.Parts {
			b = p.callPart(b, &x.Parts[i])
		}
	}
	if flags&billingUncertain != 0 {
		b = p.texts(b, x.Uncertain)
	}
	if flags&billingReported != 0 {
		b = binary.AppendUvarint(b, uint64(len(x.Reported)))
		for _, n := range x.Reported {
			b = AppendString(p.text(b, n.Name), n.Value)
		}
	}
	if flags&billingRequested != 0 {
		b = p.text(b, x.Requested)
	}
	return b
}

func (p *EventPacker) conditions(b []byte, c *Conditions) []byte {
	flags := c.flags()
	b = append(b, flags)
	if flags&conditionNames != 0 {
		b = p.texts(b, c.PriceAs)
	}
	for _, s := range c.texts() {
		if *s != "" {
			b = p.text(b, *s)
		}
	}
	if flags&conditionFactor != 0 {
		b = append(binary.AppendUvarint(b, c.Factor.Coef), c.Factor.Scale)
	}
	return b
}

func (p *EventPacker) callPart(b []byte, x *CallPart) []byte {
	flags := flagIf(callPartConditions, !x.Conditions.empty()) | flagIf(callPartPricing, x.Pricing != nil)
	b = append(p.text(append(b, flags), x.Model), byte(x.Tier))
	if flags&callPartConditions != 0 {
		b = p.conditions(b, &x.Conditions)
	}
	b = p.usage(b, x.Usage)
	if flags&callPartPricing != 0 {
		b = p.pricing(b, x.Pricing)
	}
	return b
}

func (x *eventUnpacker) billing() *Billing {
	b := &Take(&x.mem.billings, 1)[0]
	*b = Billing{}
	flags := x.byte()
	if flags&billingNames != 0 {
		b.Conditions.PriceAs = x.list()
	}
	if flags&billingConditions != 0 {
		x.conditions(&b.Conditions)
	}
	if flags&billingParts != 0 {
		b.Parts = Take(&x.mem.callParts, x.Count(minCallPartBytes))
		for i := range b.Parts {
			x.callPart(&b.Parts[i])
		}
	}
	b.Stated = flags&billingStated != 0
	if flags&billingUncertain != 0 {
		b.Uncertain = x.list()
	}
	if flags&billingReported != 0 {
		b.Reported = Take(&x.mem.reported, x.Count(minReportedBytes))
		for i := range b.Reported {
			b.Reported[i] = ReportedNumber{Name: x.repeated(), Value: x.String()}
		}
	}
	b.Requested = x.present(flags&billingRequested != 0)
	x.Require(flags != 0 && flags == b.flags())
	return b
}

func (x *eventUnpacker) conditions(c *Conditions) {
	*c = Conditions{}
	flags := x.byte()
	if flags&conditionNames != 0 {
		c.PriceAs = x.list()
	}
	for i, s := range c.texts() {
		*s = x.present(flags&(conditionTexts<<i) != 0)
	}
	if flags&conditionFactor != 0 {
		c.Factor = price.Decimal{Coef: x.uvarint(), Scale: x.byte()}
	}
	x.Require(flags != 0 && flags == c.flags())
}

func (x *eventUnpacker) callPart(p *CallPart) {
	flags := x.flags(callPartConditions | callPartPricing)
	*p = CallPart{Model: x.repeated(), Tier: price.Tier(x.byte())}
	if flags&callPartConditions != 0 {
		x.conditions(&p.Conditions)
	}
	p.Usage = x.usage()
	if flags&callPartPricing != 0 {
		p.Pricing = x.pricing()
	}
}
