package fsm

import (
	"cmp"
	"slices"
)

// An entity's part of a final statement has the statement's lines that are charged to the entity, on the
// statement's terms. So it never changes either. Anybody can compute it from the lines, but retention drops those.
// A statement therefore keeps the parts of the entities that are billed: orgs, and those with a Buyer.

// The limits of an account's billed entities.
const (
	MaxBuyers         = 1_000
	MaxStatementParts = 2_000 // that one statement keeps; together they also have at most MaxStatementBytes
)

// typeOrg is the entity type whose admins read their part of each statement.
const typeOrg = "org"

// StatementPart is what a statement keeps of one entity's part.
type StatementPart struct {
	Entity      string         `msgpack:"e"`
	Name        string         `msgpack:"n,omitempty"` // of the entity, when the statement was made
	Lines       uint64         `msgpack:"l,omitempty"`
	Late        uint64         `msgpack:"t,omitempty"` // as in StatementLines
	Usage       []StatementRow `msgpack:"u,omitempty"`
	Adjustments []StatementRow `msgpack:"a,omitempty"`
}

// Buyer is whom an entity's part of a statement is addressed to.
type Buyer struct {
	Entity string `msgpack:"e"`
	Party  Party  `msgpack:"p"`
}

// Buyers are ascending by entity.
type Buyers []Buyer

func (all Buyers) find(entity string) (at int, found bool) {
	return slices.BinarySearchFunc(all, entity, func(b Buyer, id string) int { return cmp.Compare(b.Entity, id) })
}

// Of returns the buyer of an entity. ok is false if it has none of its own.
func (all Buyers) Of(entity string) (p Party, ok bool) {
	at, ok := all.find(entity)
	if ok {
		p = all[at].Party
	}
	return p, ok
}

// BilledEntities returns the entities whose parts a new statement keeps, those with a buyer first.
func (v *View) BilledEntities(account string, buyers Buyers) (ids []string) {
	tn := v.s.accounts[account]
	if tn == nil {
		return nil
	}
	for id, e := range tn.entities {
		if e.Type != typeOrg {
			continue
		}
		if _, listed := buyers.find(id); !listed {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	for _, b := range slices.Backward(buyers) {
		ids = slices.Insert(ids, 0, b.Entity)
	}
	return ids[:min(len(ids), MaxStatementParts)]
}

// FitParts leaves out the parts that would exceed MaxStatementBytes. An account must be able to close its month
// however large they are, and a part that is left out is computed from the lines.
func FitParts(parts []StatementPart) (kept []StatementPart, err error) {
	room := MaxStatementBytes
	for i := range parts {
		data, err := encodeValue(&parts[i])
		if err != nil {
			return nil, err
		}
		if len(data) <= room {
			kept, room = append(kept, parts[i]), room-len(data)
		}
	}
	return kept, nil
}

// PutBuyer sets whom an entity's part of the next statements is addressed to. An empty Party stands for the account's buyer.
type PutBuyer struct {
	Account string `msgpack:"a"`
	Buyer   Buyer  `msgpack:"b"`
}

func (PutBuyer) kind() kind { return kindPutBuyer }

const actionBuyerPut = "buyer.put"

func (t *txn) applyPutBuyer(c PutBuyer) *Error {
	tn, err := t.account(c.Account)
	if err != nil {
		return err
	}
	id, party := c.Buyer.Entity, c.Buyer.Party
	var f Faults
	switch e := tn.entities[id]; {
	case e == nil:
		return notFound("There is no team or customer with the ID %[2]q. Check the ID.", tn.ID, id)
	case id == tn.ID:
		f.Add("id", "The account's own billing details are in its invoice settings. Change them there, or choose a team or customer.")
	case e.Type == TypeKey:
		f.Add("id", "A key is not billed, so it cannot have billing details. Choose its team or customer.")
	}
	if checkParty(&f, "", &party); f.Err() != nil {
		return f.Err()
	}
	settings, _ := invoiceSettingsOf(t, tn.ID) // a failed store fails the whole Apply call
	var before, after any
	at, found := settings.Buyers.find(id)
	if found {
		before = settings.Buyers[at].Party
		settings.Buyers = slices.Delete(settings.Buyers, at, at+1)
	}
	if party.Name != "" || party.TaxID != "" || party.Contact != "" || len(party.Address) > 0 {
		after = party
		settings.Buyers = slices.Insert(settings.Buyers, at, c.Buyer)
	}
	switch {
	case before == nil && after == nil:
		return nil
	case len(settings.Buyers) > MaxBuyers:
		return conflict("%d teams or customers have their own billing details, which is the limit. Remove the billing details of another team or customer first.", MaxBuyers)
	}
	t.put(invoiceKey(tn.ID), &settings)
	t.audit(actionBuyerPut, tn.ID, id, before, after)
	return nil
}
