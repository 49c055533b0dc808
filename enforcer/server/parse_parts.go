package server

import (
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/price"
)

// Conditions and parts are read alike in checks, quotes, extends and events, and without allocation.

// The fields of conditions. They come after the fields of whatever has them.
const (
	conditionPriceAs fieldSet = 1 << (iota + 24)
	conditionSpeed
	conditionRegion
	conditionSize
	conditionQuality
	conditionFactor

	conditionFields = conditionFactor<<1 - conditionPriceAs
)

const tierNames = "standard, batch, flex, priority or ultrafast"

func conditionField(name []byte) fieldSet {
	switch string(name) {
	case "price_as":
		return conditionPriceAs
	case "speed":
		return conditionSpeed
	case "region":
		return conditionRegion
	case "size":
		return conditionSize
	case "quality":
		return conditionQuality
	case "price_factor":
		return conditionFactor
	}
	return 0
}

func (p *requestParser) condition(c *enforcer.Conditions, bit fieldSet, f value) {
	switch bit {
	case conditionPriceAs:
		c.PriceAs = p.priceNames(f)
	case conditionSpeed:
		c.Speed = p.text("speed", f, client.MaxConditionBytes)
	case conditionRegion:
		c.Region = p.text("region", f, client.MaxConditionBytes)
	case conditionSize:
		c.Size = p.text("size", f, client.MaxConditionBytes)
	case conditionQuality:
		c.Quality = p.text("quality", f, client.MaxConditionBytes)
	case conditionFactor:
		s, wrong := f.text(client.MaxNumberBytes)
		var err error
		if c.Factor, err = price.ParseFactor(s); wrong != "" {
			p.problem("price_factor", `The field %s must be a decimal number in a string, such as "0.85".`)
		} else if err != nil {
			p.problem("price_factor", `The field %s must be above 0 and at most 1000, with at most 9 decimal places, such as "0.85".`)
		}
	}
}

func (p *requestParser) priceNames(f value) [][]byte {
	if f.kind() != kindArray || f.len() > client.MaxPriceNames {
		p.problem("price_as", "The field %s must be a list of at most %d names.", client.MaxPriceNames)
		return nil
	}
	start := len(p.ids)
	f.items(func(i int, item value) {
		if name, wrong := item.text(maxModelBytes); wrong != "" {
			p.problem(indexed("price_as", i), wrong)
		} else {
			p.ids = append(p.ids, name)
		}
	})
	return p.ids[start:len(p.ids):len(p.ids)]
}

// tier reads the service tier of a model. A quote takes any, and says that it has no price.
func (p *requestParser) tier(f value) price.Tier {
	s, wrong := f.text(client.MaxConditionBytes)
	tier, ok := price.TierOf(s)
	switch {
	case wrong == "" && !ok && p.quoting:
		p.oddTier = s
	case wrong != "" || !ok:
		p.problem("service_tier", "The field %s must be %s.", tierNames)
	}
	return tier
}

// callParts reads a list of parts. Alternatives have no usage.
func (p *requestParser) callParts(list string, f value, usage bool) []enforcer.CallPart {
	if f.kind() != kindArray || f.len() > client.MaxParts {
		p.problem(list, "The field %s must be a list of at most %d objects.", client.MaxParts)
		return nil
	}
	start := len(p.parts)
	f.items(func(i int, item value) {
		p.inner = place{list: list, index: i}
		p.parts = append(p.parts, p.callPart(item, usage))
	})
	p.inner = place{}
	return p.parts[start:len(p.parts):len(p.parts)]
}

// callPart reads the part at p.inner.
func (p *requestParser) callPart(v value, usage bool) (part enforcer.CallPart) {
	if v.kind() != kindObject {
		p.problem("", "The value of %s must be an object.")
		return part
	}
	known, before := checkModel|checkTier|conditionFields, len(p.problems)
	if usage {
		known |= checkUsage
	}
	var seen fieldSet
	outer := p.oddTier
	p.oddTier = nil
	v.fields(func(name []byte, f value) {
		switch bit := checkField(name); {
		case bit&known == 0:
			p.unknown(name)
		case !p.once(&seen, bit, name) || f.kind() == kindNull:
		case bit == checkModel:
			part.Model = p.text("model", f, maxModelBytes)
		case bit == checkTier:
			part.Tier = p.tier(f)
		case bit == checkUsage:
			part.Usage = p.usage("usage", f)
		default:
			p.condition(&part.Conditions, bit, f)
		}
	})
	if usage && len(part.Usage) == 0 && len(p.problems) == before {
		p.problem("usage", "The field %s is required. Include at least one metric and its amount, such as {\"input_tokens\":1200}.")
	}
	p.noteOddTier(part.Model)
	p.oddTier = outer
	return part
}

// noteOddTier notes the unknown tier that the object just read has, if it is a quote's first.
func (p *requestParser) noteOddTier(model []byte) {
	if p.oddTier != nil && p.missing.What == "" {
		p.missing = enforcer.Missing{What: enforcer.MissingTier, Model: string(model), Name: string(p.oddTier)}
	}
}

// modelOfCall gives a call that is nothing but parts the model of the first, as its event will have.
func (p *requestParser) modelOfCall(c *enforcer.Call) {
	if p.needModel(c.Model, &c.Conditions, c.Parts); len(c.Model)+len(c.Usage) == 0 && len(c.Parts) > 0 {
		c.Model = c.Parts[0].Model
	}
}

// needModel notes a problem if something of a call is to be priced and has no model.
func (p *requestParser) needModel(model []byte, c *enforcer.Conditions, parts []enforcer.CallPart) {
	if len(model) > 0 {
		return
	}
	if len(c.PriceAs) > 0 {
		p.problem("model", "The field %s is required with price_as.")
	}
	for i := range parts {
		if len(parts[i].Model) == 0 {
			p.problem(indexed("parts", i)+".model", "The field %s is missing. Set a model on this part, or on the call as a whole.")
		}
	}
}
