package resend

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Event returns the event of a call's line that has passed Net.
func (all *Corrections) Event(l *client.LedgerLine) client.Event {
	e := client.Event{
		ID:            all.sentID(l),
		Account:       l.Account,
		Entities:      l.Entities,
		Key:           text(l.Key),
		Member:        nameOf(l, text(l.Member)),
		Usage:         l.Usage,
		Model:         text(l.Model),
		ServiceTier:   l.ServiceTier,
		Conditions:    l.Conditions,
		Basis:         l.Basis,
		At:            l.At,
		Reservation:   text(l.Reservation), // the backup may still hold it
		CostStated:    l.CostStated,
		Uncertain:     l.Uncertain[:min(len(l.Uncertain), client.MaxUncertain)],
		ProviderUsage: l.ProviderUsage,
		Subjects:      client.Subjects{},
		Metadata:      map[string]string{},
	}
	if e.Key == "" && len(e.Entities) > 0 && isKey(e.Entities[0]) { // as an entity, an unknown key would pass for a label
		e.Key = e.Entities[0]
	}
	if e.Key == "" && len(e.Entities) == 0 {
		e.Entities = []string{l.Account}
	}
	for subject, stored := range l.Subjects {
		if name := nameOf(l, stored); name != "" && subject != schema.SubjectWouldRefuse {
			e.Subjects[subject] = name
		}
	}
	for name, value := range l.Metadata {
		if !strings.HasPrefix(name, schema.MetadataRate) && name != fsm.MetadataResent {
			e.Metadata[name] = value
		}
	}
	splitParts(&e, l.Parts)

	// The restored cluster may have charged the reservation, which has expired there.
	wasReported := e.Reservation != "" && e.Basis != client.BasisHeld
	if wasReported || e.ID != l.EventID {
		mark(&e, fsm.MetadataSupersedes, client.BasisHeld)
	}
	// If the ledger has a corrected call, the sender has to hear of it: the correction may be missing there.
	if isCorrected := all.byLine[lineID{l.Account, l.Seq}] != nil; !isCorrected {
		mark(&e, fsm.MetadataResent, "ledger")
	}
	return e
}

// nameOf returns the name behind a stored value, or "" if that was erased.
func nameOf(l *client.LedgerLine, stored string) string {
	if fsm.IsPseudonym(stored) {
		return l.Names[stored]
	}
	return stored
}

// mark adds a pair to an event's metadata, unless the event would be rejected for it.
func mark(e *client.Event, name, value string) {
	size := len(name) + len(value)
	for name, value := range e.Metadata {
		size += len(name) + len(value)
	}
	if len(e.Metadata) < schema.MaxMetadataPairs && size <= schema.MaxMetadataBytes {
		e.Metadata[name] = value
	}
}

// splitParts takes the usage of further models out of an event's own, since parts are sent on top of that.
// If a correction of the whole call has left less than they have, the call stays in one piece.
func splitParts(e *client.Event, stored []client.LedgerPart) {
	if len(stored) > 0 && stored[0].Model == e.Model { // the sender's own usage
		e.ServiceTier = stored[0].ServiceTier
		e.Conditions = stored[0].Conditions
		stored = stored[1:]
	}
	own := Sum(e.Usage, nil)
	var parts []client.Part
	for _, p := range stored {
		usage := client.Usage{}
		for capability, amount := range p.Usage {
			if isRefunded := e.Usage[capability] == 0; isRefunded {
				amount = 0
			}
			if amount < 0 || amount > own[capability] {
				return
			}
			usage[capability] = amount
			own[capability] -= amount
		}
		parts = append(parts, client.Part{Model: p.Model, ServiceTier: p.ServiceTier, Conditions: p.Conditions, Usage: usage})
	}
	// A part without an amount of its own would be priced or derived on top of the call's.
	for _, p := range parts {
		for capability := range own {
			isOfWholeCall := capability == schema.CapUSD && e.CostStated
			if _, has := p.Usage[capability]; !has && !isOfWholeCall && capability != schema.CapRequests {
				p.Usage[capability] = 0
			}
		}
	}
	e.Usage = own
	e.Parts = parts
}

func isKey(entity string) bool { return strings.HasPrefix(entity, access.IDPrefix) }

// KeyPath returns the keys with which a line's chain begins, and the entity that holds them.
func KeyPath(l *client.LedgerLine) []string {
	return l.Chain[:1+slices.IndexFunc(l.Chain, func(id string) bool { return !isKey(id) })]
}

// WithoutKey returns an event whose key was made after the backup. It names the KeyPath instead, so the same budgets pay.
func WithoutKey(e client.Event, keyPath []string) client.Event {
	others := slices.DeleteFunc(slices.Clone(e.Entities), func(id string) bool { return id == e.Key || slices.Contains(keyPath, id) })
	e.Key = ""
	e.Entities = slices.Concat(keyPath, others)
	return e
}

// Payers returns the entities of which one has existed for a line, other than keys.
func Payers(l *client.LedgerLine) []string {
	if l.Unattributed {
		return nil
	}
	return slices.Compact(slices.DeleteFunc(slices.Concat(KeyPath(l), l.Entities), isKey))
}
