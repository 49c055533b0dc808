package server

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The fields of an event.
const (
	eventID fieldSet = 1 << iota
	eventAccount
	eventEntities
	eventKeyField
	eventUsage
	eventModel
	eventMember
	eventAt
	eventReservation
	eventMetadata
	eventTier
	eventBasis
	eventParts
	eventServed
	eventStated
	eventUncertain
	eventReported
	eventSubjects
	eventRawUsage
	eventCharged

	billingFields = eventParts | eventServed | eventStated | eventUncertain | eventReported | eventRawUsage | eventCharged | conditionFields
)

func eventField(name []byte) fieldSet {
	switch string(name) {
	case "id":
		return eventID
	case "account":
		return eventAccount
	case "entities":
		return eventEntities
	case "key":
		return eventKeyField
	case "usage":
		return eventUsage
	case "model":
		return eventModel
	case "member":
		return eventMember
	case fieldSubjects:
		return eventSubjects
	case "at":
		return eventAt
	case "reservation":
		return eventReservation
	case "metadata":
		return eventMetadata
	case "service_tier":
		return eventTier
	case "basis":
		return eventBasis
	case "parts":
		return eventParts
	case "served_model":
		return eventServed
	case "cost_stated":
		return eventStated
	case "uncertain":
		return eventUncertain
	case "provider_usage":
		return eventReported
	case fieldRawUsage:
		return eventRawUsage
	case fieldAlreadyCharged:
		return eventCharged
	}
	return conditionField(name)
}

// maySettle reports, without parsing it, whether the body of an ingest may name a reservation. It is never false for a
// body that does, because a settlement would lose its precedence. A wrong true only costs the parsing.
func maySettle(body []byte, msgpack bool) bool {
	const msgpackNil, space = "\xc0", " \t\r\n"
	if msgpack {
		return bytes.Count(body, []byte("reservation")) > bytes.Count(body, []byte("reservation"+msgpackNil))
	}
	escapesLetter := bytes.Contains(body, []byte(`\u006`)) || bytes.Contains(body, []byte(`\u007`))
	if escapesLetter { // JSON allows that in a field's name
		return true
	}
	for {
		_, rest, found := bytes.Cut(body, []byte(`reservation"`))
		if !found {
			return false
		}
		value, isField := bytes.CutPrefix(bytes.TrimLeft(rest, space), []byte(":"))
		if isField && !bytes.HasPrefix(bytes.TrimLeft(value, space), []byte("null")) {
			return true
		}
		body = rest
	}
}

// events reads the body of POST /v1/ingest, received at now (Unix milliseconds). A body is refused
// as a whole if it is not a list of 1 to MaxIngestEvents objects, or if any of them has an unknown
// or repeated field; p.problems says what is wrong. Any other error rejects only its event. The
// results do not point into the body.
func (p *requestParser) events(body []byte, msgpack bool, now int64) ([]enforcer.IngestItem, error) {
	defer p.dropTree() // so that it takes no memory while the events wait for the cluster
	v, err := p.parseList(body, msgpack, eventList)
	if err != nil {
		return nil, err
	}
	const usualEventBytes = 200
	items := make([]enforcer.IngestItem, 0, min(1+len(body)/usualEventBytes, enforcer.MaxIngestEvents))
	p.list(v, eventList, func(item value) {
		items = append(items, p.event(item, now))
	})
	return items, nil
}

func (p *requestParser) event(v value, now int64) enforcer.IngestItem {
	ev := &schema.Event{ReceivedAt: now}
	it := enforcer.IngestItem{Event: ev}
	if v.kind() != kindObject {
		p.problem("", "The value of %s must be an object.")
		return it
	}
	var seen fieldSet
	var billing sentBilling
	v.fields(func(name []byte, f value) {
		switch bit := eventField(name); {
		case bit == 0:
			p.unknown(name)
		case !p.once(&seen, bit, name) || f.kind() == kindNull:
		case bit&billingFields != 0:
			p.billingField(&it, &billing, bit, f)
		default:
			p.eventField(&it, bit, f)
		}
	})
	if ev.Account == "" && !it.Keyed { // before the hash, so that a repeat may name the account
		ev.Account = p.account
	}
	switch {
	case ev.ID == "":
		it.Reject(enforcer.RejectID, "The field id is required. Send a string of 1 to %d bytes.", schema.MaxIDBytes)
	case it.Keyed: // a key has an account and an entity
	case ev.Account == "":
		it.Reject(enforcer.RejectAccount, "The field account is required, unless key is set or the token is of one account.")
	case len(ev.Entities) == 0 && ev.Key == "":
		it.Reject(enforcer.RejectEntities, "The field entities is required, unless key is set. Name 1 to %d entities.", schema.MaxCallEntities)
	}
	if billing.raw != nil || billing.charged != nil {
		applyRawUsage(&it, &billing)
	}
	if len(ev.Usage) == 0 && !billing.countsRequests() {
		ev.Usage = []schema.Quantity{{Capability: schema.CapRequests, Amount: 1}}
	}
	if seen&billingFields != 0 {
		p.join(&it, &billing)
	}
	it.Timed = ev.At != 0
	ev.Hash = it.Hash()
	if !it.Timed {
		ev.At = now
	}
	return it
}

func (p *requestParser) eventField(it *enforcer.IngestItem, bit fieldSet, f value) {
	ev := it.Event
	switch bit {
	case eventID:
		ev.ID = readText(it, enforcer.RejectID, "id", f, schema.MaxIDBytes)
		if it.SentID = ev.ID; f.kind() == kindString && ev.ID == "" {
			it.SentID = printable(f.bytes())
		}
	case eventAccount:
		ev.Account = readText(it, enforcer.RejectAccount, "account", f, schema.MaxIDBytes)
	case eventEntities:
		readEntities(it, f)
	case eventKeyField:
		text, _ := f.text(maxKeyBytes)
		if it.Digest, it.Keyed = access.KeyDigest(text); it.Keyed {
			return
		}
		if !bytes.HasPrefix(text, []byte(access.IDPrefix)) {
			it.Reject(enforcer.RejectKeyUnknown, "The field key must be an API key (bk_ and 49 letters and digits) or a key's ID.")
			return
		}
		ev.Key = string(text)
	case eventUsage:
		p.eventUsage(it, f)
	case eventModel:
		ev.Model = readText(it, enforcer.RejectModel, "model", f, maxModelBytes)
	case eventMember:
		ev.Member = readText(it, enforcer.RejectMember, "member", f, maxMemberBytes)
	case eventSubjects:
		p.eventSubjects(it, f)
	case eventAt:
		readTime(it, f)
	case eventReservation:
		ev.Reservation = readText(it, enforcer.RejectReservation, "reservation", f, schema.MaxIDBytes)
	case eventMetadata:
		p.eventMetadata(it, f)
	case eventBasis:
		var ok bool
		s, wrong := f.text(maxTierBytes)
		if it.Event.Basis, ok = schema.BasisOf(string(s)); !ok || wrong != "" {
			it.Reject(enforcer.RejectBasis, "The field basis must be \"told\" (the provider reported the usage), \"counted\" (the usage is estimated) or \"held\" (the reserved amount was used).")
		}
	case eventTier:
		readTier(it, f)
	}
}

// readText reads a string field, or rejects the event.
func readText(it *enforcer.IngestItem, code, field string, f value, limit int) string {
	s, wrong := f.text(limit)
	if wrong != "" {
		it.Reject(code, wrong, field)
		return ""
	}
	return string(s)
}

func readEntities(it *enforcer.IngestItem, f value) {
	if f.kind() != kindArray {
		it.Reject(enforcer.RejectEntities, "The field entities must be a list of IDs.")
		return
	}
	if n := f.len(); n == 0 || n > schema.MaxCallEntities {
		it.Reject(enforcer.RejectEntities, "The field entities has %d IDs. Name 1 to %d entities.", n, schema.MaxCallEntities)
		return
	}
	f.items(func(i int, item value) {
		id := readText(it, enforcer.RejectEntities, indexed("entities", i), item, schema.MaxIDBytes)
		if _, secret := access.Digest([]byte(id)); secret {
			it.Reject(enforcer.RejectEntities, secretAsEntity, indexed("entities", i))
		} else if id != "" {
			it.Event.Entities = append(it.Event.Entities, id)
		}
	})
}

// eventUsage reads the amounts, ascending by capability.
func (p *requestParser) eventUsage(it *enforcer.IngestItem, f value) {
	if f.kind() != kindObject {
		it.Reject(enforcer.RejectUsage, "The field usage must be an object that maps each metric to an amount, such as {\"input_tokens\":1200}.")
		return
	}
	if n := f.len(); n > schema.MaxCallUsage {
		it.Reject(enforcer.RejectUsage, "The field usage has %d metrics. Send at most %d.", n, schema.MaxCallUsage)
		return
	}
	it.Event.Usage = slices.Grow(it.Event.Usage, f.len())
	f.fields(func(name []byte, amount value) {
		if textProblem(name, schema.MaxIDBytes) != "" {
			it.Reject(enforcer.RejectUsage, "Each metric's ID in usage must have 1 to %d bytes, without control characters.", schema.MaxIDBytes)
			return
		}
		n, wrong := amount.amount(&p.number)
		if wrong != "" {
			it.Reject(enforcer.RejectAmount, wrong, "usage."+printable(name))
			return
		}
		i := 0
		for i < len(it.Event.Usage) && it.Event.Usage[i].Capability < string(name) {
			i++
		}
		if i < len(it.Event.Usage) && it.Event.Usage[i].Capability == string(name) {
			p.problem("usage."+printable(name), "The field %s is given twice. Send it only once.")
			return
		}
		it.Event.Usage = append(it.Event.Usage, schema.Quantity{})
		copy(it.Event.Usage[i+1:], it.Event.Usage[i:])
		it.Event.Usage[i] = schema.Quantity{Capability: string(name), Amount: n}
	})
}

// readTime reads the event's time.
func readTime(it *enforcer.IngestItem, f value) {
	s, wrong := f.text(maxTimeBytes)
	var t time.Time
	if wrong == "" && t.UnmarshalText(s) != nil {
		wrong = "The field %s must be an RFC 3339 time, such as 2026-11-22T10:00:00Z."
	}
	ms := t.UnixMilli()
	now := it.Event.ReceivedAt
	switch {
	case wrong != "":
	case ms > now+schema.MaxFuture.Milliseconds():
		wrong = fmt.Sprintf("The time in the field %%s is more than %v ahead of this node's clock. Check the sender's clock.", schema.MaxFuture)
	case ms < now-schema.MaxPast.Milliseconds():
		wrong = fmt.Sprintf("The time in the field %%s is more than %d days in the past, which is too old to record.", int(schema.MaxPast.Hours()/24))
	}
	if wrong != "" {
		it.Reject(enforcer.RejectTime, wrong, "at")
		return
	}
	it.Event.At = ms
}

// readTier reads the model's service tier.
func readTier(it *enforcer.IngestItem, f value) {
	var ok bool
	s, wrong := f.text(maxTierBytes)
	if it.Event.Tier, ok = price.TierOf(s); !ok || wrong != "" {
		it.Reject(enforcer.RejectTier, "The field service_tier must be %s.", tierNames)
	}
}

// maxTimeBytes is longer than any RFC 3339 text of a time.
const maxTimeBytes = 64

func (p *requestParser) eventMetadata(it *enforcer.IngestItem, f value) {
	if f.kind() != kindObject {
		it.Reject(enforcer.RejectMetadata, "The field metadata must be an object of strings.")
		return
	}
	if n := f.len(); n > schema.MaxMetadataPairs {
		it.Reject(enforcer.RejectMetadata, "The field metadata has %d pairs. Send at most %d.", n, schema.MaxMetadataPairs)
		return
	}
	size := 0
	m := make(map[string]string, f.len())
	f.fields(func(name []byte, v value) {
		if textProblem(name, schema.MaxIDBytes) != "" {
			it.Reject(enforcer.RejectMetadata, "Each key in metadata must have 1 to %d bytes, without control characters.", schema.MaxIDBytes)
			return
		}
		if v.kind() != kindString {
			it.Reject(enforcer.RejectMetadata, "The value of metadata.%s must be a string.", printable(name))
			return
		}
		if _, twice := m[string(name)]; twice {
			p.problem("metadata."+printable(name), "The field %s is given twice. Send it only once.")
			return
		}
		if bytes.HasPrefix(name, []byte(schema.MetadataRate)) {
			return // only a node writes rates; to reject the event instead would leave its call unbilled
		}
		m[string(name)] = string(v.bytes())
		size += len(name) + len(v.bytes())
	})
	if size > schema.MaxMetadataBytes {
		it.Reject(enforcer.RejectMetadata, "The field metadata has %d bytes. Send at most %d.", size, schema.MaxMetadataBytes)
	}
	it.Event.Metadata = m
}
