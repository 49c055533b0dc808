package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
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

// BilledEntities returns the entities whose parts a new statement keeps, those with a buyer first.
func (v *View) BilledEntities(account string, buyers schema.Buyers) (ids []string) {
	tn := v.s.accounts[account]
	if tn == nil {
		return nil
	}
	for id, e := range tn.entities {
		if e.Type != typeOrg {
			continue
		}
		if _, listed := buyers.Find(id); !listed {
			ids = append(ids, id)
		}
	}
	sorting.Strings(ids)
	for _, b := range slices.Backward(buyers) {
		ids = slices.Insert(ids, 0, b.Entity)
	}
	return ids[:min(len(ids), MaxStatementParts)]
}

// FitParts leaves out the parts that would exceed MaxStatementBytes. An account must be able to close its month
// however large they are, and a part that is left out is computed from the lines.
func FitParts(parts []schema.StatementPart) (kept []schema.StatementPart, err error) {
	room := schema.MaxStatementBytes
	for i := range parts {
		data, err := schema.EncodeValue(&parts[i])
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
	Account string       `msgpack:"a"`
	Buyer   schema.Buyer `msgpack:"b"`
}

func (PutBuyer) kind() kind { return kindPutBuyer }

const actionBuyerPut = "buyer.put"

func (t *txn) applyPutBuyer(c PutBuyer) *schema.Error {
	tn, err := t.account(c.Account)
	if err != nil {
		return err
	}
	id, party := c.Buyer.Entity, c.Buyer.Party
	var f schema.Faults
	switch e := tn.entities[id]; {
	case e == nil:
		return schema.NotFound("There is no team or customer with the ID %[2]q. Check the ID.", tn.ID, id)
	case id == tn.ID:
		f.Add("id", "The account's own billing details are in its invoice settings. Change them there, or choose a team or customer.")
	case e.Type == schema.TypeKey:
		f.Add("id", "A key is not billed, so it cannot have billing details. Choose its team or customer.")
	}
	if schema.CheckParty(&f, "", &party); f.Err() != nil {
		return f.Err()
	}
	settings, _ := schema.InvoiceSettingsOf(t, tn.ID) // a failed store fails the whole Apply call
	var before, after any
	at, found := settings.Buyers.Find(id)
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
		return schema.Conflict("%d teams or customers have their own billing details, which is the limit. Remove the billing details of another team or customer first.", MaxBuyers)
	}
	t.put(schema.InvoiceKey(tn.ID), &settings)
	t.audit(actionBuyerPut, tn.ID, id, before, after)
	return nil
}
