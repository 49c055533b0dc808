package enforcer

import (
	"encoding/binary"
	"math"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// chain is where in the tree a reservation was granted. Its growths and its event concern these entities,
// wherever they have moved since.
//
//	newest    u64: the highest number of an assignment that the call has met
//	entities  flags u8 | id u8+bytes, for each; all its ancestors follow each entity that the call names
//
// Assignments are numbered as they are made. So one with a higher number than newest came after the call, and
// has no room set aside for it. Only the successor of one that the call has met is charged.
type chain []byte

const (
	chainNamed byte = 1 << iota // the call names the entity
	chainChild                  // it is a child key

	// chainExempt marks the first entity of a call that has reserved none of its tags' credits. Its event must not
	// overdraw them if the policy ends, or the key is handed over, while it runs.
	chainExempt

	// chainConfined and chainUnconfined mark the first entity of a call within a customer. Its event must charge the
	// budgets of its tags that it has reserved, even if a policy begins or ends while it runs.
	chainConfined
	chainUnconfined
)

var flagOfConfinement = [...]byte{confined: chainConfined, unconfined: chainUnconfined}

const chainHeadBytes = 8

// pinChain returns the chain of the call that was matched. It points into sc.
func (sc *scratch) pinChain(e *Enforcer) chain {
	var newest uint64
	for _, levels := range [...][]*compiled{sc.values, sc.path} {
		for _, at := range levels {
			for i := range at.items {
				newest = max(newest, at.items[i].meter.num)
			}
		}
	}
	b, named := caller(binary.LittleEndian.AppendUint64(sc.pinned[:0], newest)), sc.named
	for i, at := range sc.path {
		var flags byte
		if len(named) > 0 && named[0] == i {
			flags, named = chainNamed, named[1:]
		}
		if at.isChild() {
			flags |= chainChild
		}
		if i == 0 && len(sc.values) > 0 && sc.sparesCredits() {
			flags |= chainExempt
		}
		if i == 0 {
			flags |= flagOfConfinement[sc.confinement]
		}
		b = append(append(b, flags, byte(len(at.id))), at.id...)
	}
	sc.pinned = chain(b)
	return sc.pinned
}

// chainOfLine returns the chain that a ledger line has charged. A line leaves out child keys, which never move, and
// does not say which assignments came later. Errors: ErrAccountNotFound, and those of addKey.
func (e *Enforcer) chainOfLine(ev *schema.Event) (chain, error) {
	sc, cat := getScratch(), e.catalog.Load()
	defer putScratch(sc)
	ap := e.account(cat, []byte(ev.Account))
	if ap == nil {
		return nil, ErrAccountNotFound
	}
	named := append([]string{ev.Key}, ev.Entities...)
	for _, id := range named {
		if !strings.HasPrefix(id, access.IDPrefix) {
			continue
		}
		if err := sc.addKey(e, cat, ap, id); err != nil {
			return nil, err
		}
	}
	c := chain(binary.LittleEndian.AppendUint64(nil, math.MaxUint64))
	add := func(id string, flags byte) {
		if len(c) == chainHeadBytes || slices.Contains(named, id) {
			flags |= chainNamed
		}
		c = append(append(c, flags, byte(len(id))), id...)
	}
	for _, at := range sc.path {
		if at.isChild() {
			add(at.id, chainChild)
		}
	}
	parentOf := func(id string) string { return e.level(cat, ap, []byte(id)).parent }
	for _, id := range wholeChains(ev.Chain, named, ap.id, parentOf) {
		add(id, 0)
	}
	return c, nil
}

// wholeChains repeats the ancestors that a line lists only once, so that each named entity is followed by all of its
// own. A line does not say where a further chain meets an earlier one, so the tree as it stands decides that.
func wholeChains(listed, named []string, root string, parentOf func(id string) string) (all []string) {
	for i, id := range listed {
		all = append(all, id)
		meetsEarlier := slices.Contains(listed[:i], root) && (i+1 == len(listed) || slices.Contains(named, listed[i+1]) && listed[i+1] != parentOf(id))
		if !meetsEarlier {
			continue
		}
		above := []string{root}
		if from := slices.Index(all, parentOf(id)); from >= 0 && slices.Contains(all[from:], root) {
			above = all[from : from+slices.Index(all[from:], root)+1]
		}
		all = append(all, above...)
	}
	return all
}

// newest returns the highest number of an assignment that the reservation has met.
func (c chain) newest() uint64 { return binary.LittleEndian.Uint64(c) }

// names reports whether the call has named an entity. A gateway names a running call's key that way.
func (c chain) names(id string) bool {
	for rest := c[chainHeadBytes:]; len(rest) > 0; {
		flags, end := rest[0], 2+int(rest[1])
		if flags&chainNamed != 0 && string(rest[2:end]) == id {
			return true
		}
		rest = rest[end:]
	}
	return false
}

// addChain adds the entities of a reservation to the path. It leaves out child keys that have been removed, and
// reports whether there were any.
func (sc *scratch) addChain(e *Enforcer, cat *catalog, ap *accountPlans, c chain) (keyGone bool) {
	named := false
	for rest := c[chainHeadBytes:]; len(rest) > 0; {
		flags, end := rest[0], 2+int(rest[1])
		at := e.level(cat, ap, rest[2:end])
		rest, named = rest[end:], named || flags&chainNamed != 0
		sc.exempt = sc.exempt || flags&chainExempt != 0
		switch {
		case flags&chainConfined != 0:
			sc.confinement = confined
		case flags&chainUnconfined != 0:
			sc.confinement = unconfined
		}
		if flags&chainChild != 0 && at.key() == nil {
			keyGone = true
			continue
		}
		if named {
			sc.named, named = append(sc.named, len(sc.path)), false
		}
		sc.path = append(sc.path, at)
	}
	return keyGone
}

// chain returns a copy of the chain of a reservation's call, or nil.
func (b caller) chain() chain {
	if len(b) == 0 {
		return nil
	}
	var c Call
	b.read(&c)
	return slices.Clone(c.chain)
}
