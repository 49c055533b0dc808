package server

import (
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// maxStep bounds the number that a caller gives a growth.
const maxStep = 1_000_000_000

// The fields of an extend.
const (
	extendTTL fieldSet = 1 << iota
	extendAdd
	extendStep
	extendAs
	extendParts
	extendRemove
	extendBegun
	extendWait
	extendEstimate
)

// extend reads the body of an extend.
func (p *requestParser) extend(body []byte, msgpack bool) (*enforcer.ExtendRequest, error) {
	v, err := p.parse(body, msgpack)
	if err != nil {
		return nil, err
	}
	req := &enforcer.ExtendRequest{}
	var seen fieldSet
	fields := map[string]fieldSet{
		"ttl_ms": extendTTL, "add": extendAdd, "step": extendStep, "as": extendAs, "parts": extendParts,
		"remove": extendRemove, "begun": extendBegun, "wait_ms": extendWait, "estimate": extendEstimate,
	}
	v.fields(func(name []byte, f value) {
		bit := fields[string(name)]
		if bit == 0 {
			p.unknown(name)
			return
		}
		if f.kind() == kindNull || !p.once(&seen, bit, name) {
			return
		}
		switch bit {
		case extendTTL:
			req.TTLMS = p.ttl("ttl_ms", f, false)
		case extendAdd:
			for _, u := range p.usage("add", f) {
				req.Add = append(req.Add, schema.Quantity{Capability: string(u.Capability), Amount: u.Amount})
			}
		case extendRemove:
			for _, u := range p.usage("remove", f) {
				req.Remove = append(req.Remove, schema.Quantity{Capability: string(u.Capability), Amount: u.Amount})
			}
		case extendAs:
			p.inner = place{list: "as", index: -1}
			as := p.callPart(f, false)
			req.As, p.inner = &as, place{}
		case extendParts:
			req.Parts = p.callParts("parts", f, true)
		case extendBegun:
			req.Begun = p.flag("begun", f)
		case extendEstimate:
			req.Estimate = string(p.estimate("estimate", f))
		case extendWait:
			req.Wait = p.wait(f)
		case extendStep:
			n, whole := f.integer(&p.number)
			if !whole || n < 1 || n > maxStep {
				p.problem("step", "The field %s must be an integer from 1 to %d.", maxStep)
			}
			req.Step = uint32(n)
		}
	})
	switch {
	case len(p.problems) > 0:
	case seen&extendTTL == 0:
		p.problem("ttl_ms", "The field %s is required.")
	case seen&extendAdd != 0 && len(req.Add) == 0:
		p.problem("add", "The field %s is empty. Include at least one metric and its amount, such as {\"output_tokens\":300}.")
	case seen&extendRemove != 0 && len(req.Remove) == 0:
		p.problem("remove", "The field %s is empty. Include at least one metric and its amount, such as {\"output_tokens\":300}.")
	case seen&extendRemove != 0 && req.Grows():
		p.problem("remove", "The field %s cannot be combined with the fields \"add\", \"as\", \"parts\" or \"begun\". Send it in a separate request.")
	case seen&extendRemove != 0 && seen&extendStep == 0:
		p.problem("step", "The field %s is required with \"remove\", so that a retry does not remove the amount twice. Start at 1, and use a higher number for each new change to this reservation.")
	case seen&extendEstimate != 0 && !req.Grows():
		p.problem("estimate", "The field %s is allowed only together with one of the fields \"add\", \"as\" or \"parts\".")
	case seen&extendStep != 0 && seen&extendRemove == 0 && !req.Grows():
		p.problem("step", "The field %s is allowed only together with a field that changes the reservation, such as \"add\" or \"remove\".")
	}
	return req, nil
}
