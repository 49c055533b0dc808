package server

import (
	"bytes"
	"net/netip"
	"slices"
	"unsafe"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/origin"
)

// The fields of a check.
const (
	checkAccount fieldSet = 1 << iota
	checkEntities
	checkKey
	checkUsage
	checkModel
	checkIP
	checkMember
	checkReserve
	checkExplain
	checkTier
	checkWait
	checkOnExpiry
	checkParts
	checkAlternatives
	checkSubjects
	checkAlias
	checkTool
	checkRepeated
	checkProvider
	checkStanding
	checkOutputLimit
	checkRequestID
	checkQuiet
)

func checkField(name []byte) fieldSet {
	switch string(name) {
	case "account":
		return checkAccount
	case "entities":
		return checkEntities
	case "key":
		return checkKey
	case "usage":
		return checkUsage
	case "model":
		return checkModel
	case "alias":
		return checkAlias
	case "provider":
		return checkProvider
	case "tool":
		return checkTool
	case "ip":
		return checkIP
	case "member":
		return checkMember
	case fieldSubjects:
		return checkSubjects
	case "reserve_ttl_ms":
		return checkReserve
	case "explain":
		return checkExplain
	case "repeated":
		return checkRepeated
	case "request_id":
		return checkRequestID
	case "quiet":
		return checkQuiet
	case "standing":
		return checkStanding
	case "output_limit":
		return checkOutputLimit
	case "service_tier":
		return checkTier
	case "wait_ms":
		return checkWait
	case "on_expiry":
		return checkOnExpiry
	case "parts":
		return checkParts
	case "alternatives":
		return checkAlternatives
	}
	return conditionField(name)
}

// call reads a check into c. Problems are noted in p.problems.
func (p *requestParser) call(v value, c *enforcer.Call) {
	*c = enforcer.Call{}
	if v.kind() != kindObject {
		p.problem("", "The value of %s must be an object.")
		return
	}
	var seen fieldSet
	before := len(p.problems)
	v.fields(func(name []byte, f value) {
		bit := checkField(name)
		if bit == 0 {
			p.unknown(name)
		} else if p.once(&seen, bit, name) && f.kind() != kindNull {
			p.callField(c, bit, f)
		}
	})
	if len(p.problems) == before {
		p.modelOfCall(c)
	}
	c.DefaultUsage()
	if len(p.problems) > before {
		return
	}
	if len(c.OnExpiry) > 0 && c.ReserveTTL == 0 {
		p.problem("on_expiry", "The field %s needs reserve_ttl_ms, because only a reservation can expire.")
	}
	if len(c.Standing) > 0 && c.ReserveTTL == 0 {
		p.problem("standing", "The field %s needs reserve_ttl_ms, because it applies only to a reservation.")
	}
	if c.Quiet && c.ReserveTTL != 0 {
		p.problem("quiet", "The field %s cannot be combined with reserve_ttl_ms, because a quiet check reserves nothing. Remove one of the two fields.")
	}
	if c.OutputLimit > 0 && !c.EstimatesOutput() {
		p.problem("output_limit", "To use the field %s, set usage.output_tokens to an estimate above 0, and leave out both usage.usd and usage.tokens.")
	}
	p.implyAccount(c)
	switch {
	case len(c.Key) > 0: // a key has an account and an entity
	case len(c.Account) == 0:
		p.problem("account", "The field %s is required, unless key is set or the token is of one account.")
	case len(c.Entities) == 0:
		p.problem("entities", "The field %s is required, unless key is set. Name 1 to %d entities.", schema.MaxCallEntities)
	}
}

// implyAccount gives the token's account to a call that has neither an account nor a key.
func (p *requestParser) implyAccount(c *enforcer.Call) {
	if len(c.Account) > 0 || len(c.Key) > 0 || p.account == "" {
		return
	}
	p.implied = append(p.implied[:0], p.account...) // the earlier calls of a list share these bytes, which stay the same
	c.Account = p.implied
}

func (p *requestParser) callField(c *enforcer.Call, bit fieldSet, f value) {
	switch bit {
	case checkAccount:
		c.Account = p.text("account", f, schema.MaxIDBytes)
	case checkEntities:
		c.Entities = p.entities(f)
	case checkKey:
		if c.Key = p.text("key", f, maxCredentialBytes); isTooLong(c.Key) {
			c.Key = p.text("key", f, maxKeyBytes)
		}
	case checkUsage:
		c.Usage = p.usage("usage", f)
	case checkModel:
		c.Model = p.text("model", f, maxModelBytes)
	case checkAlias:
		c.Alias = p.text("alias", f, maxModelBytes)
	case checkProvider:
		c.Provider = p.text("provider", f, schema.MaxIDBytes)
	case checkTool:
		c.Tool = p.text("tool", f, maxModelBytes)
	case checkIP:
		c.IP, c.Forwarded = p.ip(f)
	case checkMember:
		c.Member = p.text("member", f, maxMemberBytes)
	case checkSubjects:
		c.Subjects = p.callSubjects(f)
	case checkReserve:
		c.ReserveTTL = p.ttl("reserve_ttl_ms", f, true)
	case checkTier:
		c.Tier = p.tier(f)
	case checkParts:
		c.Parts = p.callParts("parts", f, true)
	case checkAlternatives:
		c.Alternatives = p.callParts("alternatives", f, false)
	case checkWait:
		c.Wait = p.wait(f)
	case checkOnExpiry:
		c.OnExpiry, c.Estimate = p.onExpiry(f)
	case checkExplain:
		c.Explain = p.flag("explain", f)
	case checkRepeated:
		c.Repeated = p.flag("repeated", f)
	case checkRequestID:
		c.RequestID = p.text("request_id", f, schema.MaxIDBytes)
	case checkQuiet:
		c.Quiet = p.flag("quiet", f)
	case checkStanding:
		c.Standing = p.text("standing", f, schema.MaxIDBytes)
	case checkOutputLimit:
		c.OutputLimit = p.outputLimit(f)
	default:
		p.condition(&c.Conditions, bit, f)
	}
}

func (p *requestParser) flag(field string, f value) bool {
	if f.kind() != kindBool {
		p.problem(field, "The field %s must be true or false.")
		return false
	}
	return f.bool()
}

// onExpiry reads what is to be recorded when a reservation expires, and returns the event's id.
func (p *requestParser) onExpiry(f value) (event, probable []byte) {
	if f.kind() != kindObject {
		p.problem("on_expiry", "The field %s must be an object with an event_id.")
		return nil, nil
	}
	f.fields(func(name []byte, id value) {
		if string(name) == "estimate" && probable == nil {
			probable = p.estimate("on_expiry.estimate", id)
			return
		}
		if string(name) != "event_id" || event != nil {
			p.problem("on_expiry."+printable(name), "The name %s is not a known field, or is given twice. Send only event_id and, optionally, estimate, once each.")
			return
		}
		event = p.text("on_expiry.event_id", id, schema.MaxIDBytes)
	})
	if event == nil && len(p.problems) == 0 {
		p.problem("on_expiry.event_id", "The field %s is required.")
	}
	return event, probable
}

// estimate reads what a call probably uses.
func (p *requestParser) estimate(field string, f value) []byte {
	text := p.text(field, f, schema.MaxEstimateBytes)
	if text != nil && !schema.ValidEstimate(unsafe.String(unsafe.SliceData(text), len(text))) {
		p.problem(field, "The field %s must be a string with at least two metric=amount pairs, such as input_tokens=1200,output_tokens=300.")
	}
	return text
}

// outputLimit reads output_limit.
func (p *requestParser) outputLimit(f value) int64 {
	n, whole := f.integer(&p.number)
	if !whole || n < 0 || n > enforcer.MaxOutputLimit {
		p.problem("output_limit", "The field %s must be an integer from 0 to %d.", enforcer.MaxOutputLimit)
	}
	return n
}

// wait reads wait_ms.
func (p *requestParser) wait(f value) int64 {
	n, whole := f.integer(&p.number)
	wait, ok := waitOf(n)
	if !ok || !whole {
		p.problem("wait_ms", "The field %s must be an integer from 0 to %d.", enforcer.MaxWait.Milliseconds())
	}
	return wait
}

// waitOf is Call.Wait of a call that says wait_ms.
func waitOf(ms int64) (wait int64, ok bool) {
	if ms == 0 {
		return enforcer.NoWait, true
	}
	return ms, ms > 0 && ms <= enforcer.MaxWait.Milliseconds()
}

// text reads a string field.
func (p *requestParser) text(field string, f value, limit int) []byte {
	s, wrong := f.text(limit)
	if wrong != "" {
		p.problem(field, wrong)
		return nil
	}
	return s
}

// ip reads the caller's address, and those that it forwards for.
func (p *requestParser) ip(f value) (a netip.Addr, forwarded []byte) {
	s, wrong := f.text(maxIPListBytes)
	if wrong == "" {
		var ok bool
		if a, forwarded, ok = parseIPList(s); !ok {
			wrong = "The field %s must be an IPv4 or IPv6 address."
		}
	}
	if wrong != "" {
		p.problem("ip", wrong)
	}
	return a, forwarded
}

const (
	maxIPBytes     = 45 // the longest text of an address: IPv6 with an embedded IPv4
	maxIPListBytes = origin.MaxAddresses * (maxIPBytes + 1)
)

// parseIPList reads addresses with commas between them. It returns the first, and the text of the others.
func parseIPList(s []byte) (first netip.Addr, others []byte, ok bool) {
	text, others, hasMore := bytes.Cut(s, []byte(","))
	first, ok = parseIP(text)
	for rest := others; hasMore && ok; {
		text, rest, hasMore = bytes.Cut(rest, []byte(","))
		_, ok = parseIP(text)
	}
	return first, others, ok
}

// parseIP reads an address. One of IPv4 that is written as IPv6 is the same address, for policies too.
func parseIP(s []byte) (a netip.Addr, ok bool) {
	// A zone ("%eth0") means something on one machine only.
	if bytes.IndexByte(s, '%') >= 0 {
		return a, false
	}
	a, err := netip.ParseAddr(unsafe.String(unsafe.SliceData(s), len(s))) // the text is kept by an error only, and that is dropped
	return a.Unmap(), err == nil
}

// ttl reads a reservation's life in milliseconds.
func (p *requestParser) ttl(field string, f value, zero bool) int64 {
	lowest, highest := schema.MinReserveTTL.Milliseconds(), schema.MaxReserveTTL.Milliseconds()
	n, whole := f.integer(&p.number)
	switch {
	case whole && (n >= lowest && n <= highest || zero && n == 0):
		return n
	case zero:
		p.problem(field, "The field %s must be an integer from %d to %d, or 0 to reserve nothing.", lowest, highest)
	default:
		p.problem(field, "The field %s must be an integer from %d to %d.", lowest, highest)
	}
	return 0
}

// entities reads the list of 1 to schema.MaxCallEntities ids.
func (p *requestParser) entities(f value) [][]byte {
	if f.kind() != kindArray {
		p.problem("entities", "The field %s must be a list of IDs.")
		return nil
	}
	if n := f.len(); n == 0 || n > schema.MaxCallEntities {
		p.problem("entities", "The field %s has %d IDs. Name 1 to %d entities.", n, schema.MaxCallEntities)
		return nil
	}
	start := len(p.ids)
	f.items(func(i int, item value) {
		id, wrong := item.text(schema.MaxIDBytes)
		if _, secret := access.Digest(id); secret {
			wrong = secretAsEntity
		}
		if wrong != "" {
			p.problem(indexed("entities", i), wrong)
			return
		}
		p.ids = append(p.ids, id)
	})
	return p.ids[start:len(p.ids):len(p.ids)]
}

// secretAsEntity refuses the secret of an API key among the ids of entities. Otherwise the call would
// pass without the key's budgets, and the secret would be kept as a name.
const secretAsEntity = "The value of %s is the secret of an API key. Send it in the field key instead."

// usage reads a field that is an object of amounts by capability, and sorts them.
func (p *requestParser) usage(field string, f value) []enforcer.Usage {
	if f.kind() != kindObject {
		p.problem(field, "The field %s must be an object that maps each metric to an amount, such as {\"input_tokens\":1200}.")
		return nil
	}
	if n := f.len(); n > schema.MaxCallUsage {
		p.problem(field, "The field %s has %d metrics. Send at most %d.", n, schema.MaxCallUsage)
		return nil
	}
	start := len(p.amounts)
	f.fields(func(name []byte, amount value) {
		if textProblem(name, schema.MaxIDBytes) != "" {
			p.problem(field+"."+printable(name), "The field %s has an invalid name. Use a metric ID of 1 to %d bytes, without control characters.",
				schema.MaxIDBytes)
			return
		}
		n, wrong := amount.amount(&p.number)
		if wrong != "" {
			p.problem(field+"."+printable(name), wrong)
			return
		}
		p.amounts = append(p.amounts, enforcer.Usage{Capability: name, Amount: n})
	})
	us := p.amounts[start:len(p.amounts):len(p.amounts)]
	slices.SortFunc(us, enforcer.CompareUsage)
	for i := 1; i < len(us); i++ {
		if bytes.Equal(us[i].Capability, us[i-1].Capability) {
			p.problem(field+"."+printable(us[i].Capability), "The field %s is given twice. Send it only once.")
			return nil
		}
	}
	return us
}

// check reads the body of POST /v1/check. It changes the body. The call is valid until p is
// released.
func (p *requestParser) check(body []byte, msgpack bool) (*enforcer.Call, error) {
	p.calls = append(p.calls, enforcer.Call{})
	c := &p.calls[0]
	if !msgpack && p.plainCheck(body, c) {
		return c, nil
	}
	p.ids, p.amounts = p.ids[:0], p.amounts[:0]
	return c, p.anyCheck(body, msgpack, c)
}

// anyCheck reads the body of a check in any valid form.
func (p *requestParser) anyCheck(body []byte, msgpack bool, c *enforcer.Call) error {
	v, err := p.parse(body, msgpack)
	if err == nil {
		p.call(v, c)
	}
	return err
}

// list reads a body that is an object with one list. It calls f for each item,
// with p.place set to that item.
func (p *requestParser) list(v value, of itemList, f func(item value)) {
	var seen fieldSet
	var list *value
	v.fields(func(field []byte, content value) {
		if string(field) != of.name {
			p.unknown(field)
		} else if p.once(&seen, 1, field) {
			list = &content
		}
	})
	p.listItems(list, of, f)
}

// listItems is list for the list itself, which is nil if the body lacks it.
func (p *requestParser) listItems(list *value, of itemList, f func(item value)) {
	name := of.name
	switch {
	case list == nil || list.kind() == kindNull:
		p.problem(name, "The field %s is required.")
		return
	case list.kind() != kindArray:
		p.problem(name, "The field %s must be a list.")
		return
	case list.len() == 0 || list.len() > of.limit:
		p.problem(name, wrongLength, list.len(), of.limit)
		return
	}
	list.items(func(i int, item value) {
		p.place = place{list: name, index: i}
		f(item)
	})
	p.place = place{}
}

// emptyBody checks the body of a release: nothing, or an object without fields.
func (p *requestParser) emptyBody(body []byte, msgpack bool) error {
	if len(body) == 0 {
		return nil
	}
	v, err := p.parse(body, msgpack)
	if err == nil {
		v.fields(func(name []byte, _ value) { p.unknown(name) })
	}
	return err
}
