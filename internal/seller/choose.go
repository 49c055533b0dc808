package seller

import (
	"slices"

	"github.com/bursar-dev/bursar/internal/preset"
)

// Offer is a provider whose own settings do not rule out a name.
type Offer struct {
	Identity
	Model   string // the name, as this provider spells it
	ByName  bool   // the operator has listed this very name, made it an alias, or hosts it under a pattern
	Speaks  bool   // it can take the call's API
	Blocked bool   // a policy keeps the caller from it

	Own              bool // it is the account's own, and so comes before the cluster's
	Priority, Weight int

	fit   fit
	makes bool // the name is of a closed model's next version, and this is its maker

	hasPredecessor bool // the name is the plain next version of a closed model that this seller lists
}

// isOperators reports whether the operator has said that the provider has the model.
func (o *Offer) isOperators() bool { return o.ByName || o.Scope == OwnModels }

// precedes reports whether the operator has put a provider before another, or shares the calls between them.
func (o *Offer) precedes(other *Offer) bool {
	switch {
	case o.Own != other.Own:
		return o.Own
	case o.Priority != other.Priority:
		return o.Priority < other.Priority
	}
	return o.Weight > 0
}

// choice is what is known of one name among an account's providers.
type choice struct {
	offers    []Offer
	name      name
	best      fit  // among the vendors
	least     fit  // that a vendor needs
	exclusive bool // the model is a vendor's, and nobody else can host it

	ofClosedFamily bool // it begins like a closed model's name, as gpt-4o-local does
	fitsAzure      bool // a deployment may have this name
}

// Choose returns the indexes of the offers that a name may reach, in the order that counts at equal priority.
//
//  1. A provider gets what the operator has listed for it, and what the price book lists for its seller.
//  2. A name that no configured seller lists stays with the providers where the operator chooses the names, if one of
//     them may have it. But the plain next version of a closed model goes where that model goes.
//  3. Otherwise it goes to the sellers that it fits best.
//
// Only presets and known sellers need a directory. With a nil one, a name reaches every offer that is not blocked.
func (d *Directory) Choose(offers []Offer) (chosen []int) {
	if len(offers) == 0 {
		return nil
	}
	reaches := func(*Offer) bool { return true }
	if d != nil {
		reaches = d.newChoice(offers).reaches
	}
	var presets []int
	hasCloser := false
	for i := range offers {
		switch o := &offers[i]; {
		case o.Blocked || !reaches(o):
		case o.Scope == SellersModels && !o.ByName && !o.maySelfHost():
			presets = append(presets, i)
		default:
			chosen = append(chosen, i)
			isSelfHosted := o.Seller != nil && o.Seller.SelfHosted && o.Scope != AnyModel
			hasCloser = hasCloser || o.ByName || isSelfHosted
		}
	}
	chosen = append(chosen, presets...)
	if !hasCloser {
		slices.Sort(chosen)
	}
	return chosen
}

func (d *Directory) newChoice(offers []Offer) *choice {
	c := &choice{offers: offers, least: possible}
	text := offers[0].Model
	c.name = d.parsed(text, offers)
	for i := range offers {
		o := &offers[i]
		switch {
		case o.Blocked: // the name may well be its model, so others need more than a resemblance
			c.least = sameLine
			continue
		case o.isOperators():
			c.least = max(c.least, sameFamily)
		}
		if o.Seller == nil {
			continue
		}
		spelled, exclusive := c.name, false
		if o.Model != text {
			spelled = parse(o.Model)
		}
		o.fit, exclusive = d.fitOf(o.Seller, o.Model, &spelled)
		if o.Scope == Narrowed { // it has served the name so far
			o.fit = max(o.fit, possible)
		}
		if !o.Seller.SelfHosted {
			c.best = max(c.best, o.fit)
			c.exclusive = c.exclusive || exclusive
		}
		o.makes = exclusive && o.fit != listed && d.isMakersLatest(o.Seller, &spelled)
	}
	family := d.families[c.name.family()]
	c.ofClosedFamily = !c.name.looksOpen() && slices.ContainsFunc(family, func(m *model) bool { return m.closed })
	isUnknownAtAzure := c.exclusive && !slices.ContainsFunc(family, func(m *model) bool { return m.Seller == "azure" })
	c.fitsAzure = c.name.mayBeDeployment() && !isUnknownAtAzure
	if c.exclusive && c.best != listed {
		d.markSellersOf(d.plainPredecessor(text, &c.name), offers)
	}
	return c
}

// markSellersOf notes which offers' sellers list a name's predecessor, which may be nil.
func (d *Directory) markSellersOf(predecessor *model, offers []Offer) {
	for i := range offers {
		o := &offers[i]
		o.hasPredecessor = predecessor != nil && o.Seller != nil && d.Lists(o.Seller.ID, predecessor.Name)
	}
}

// parsed is parse, without its work for a listed name.
func (d *Directory) parsed(text string, offers []Offer) name {
	for i := range offers {
		if offers[i].Seller == nil {
			continue
		}
		if m := d.find(offers[i].Seller.ID, text); m != nil {
			return m.name
		}
	}
	return parse(text)
}

// any reports whether a provider that the caller may use passes a test.
func (c *choice) any(test func(*Offer) bool) bool {
	for i := range c.offers {
		if !c.offers[i].Blocked && test(&c.offers[i]) {
			return true
		}
	}
	return false
}

func (c *choice) reaches(o *Offer) bool {
	switch {
	case o.isOperators():
		return true
	case o.Scope == AnyModel:
		return !o.isAzure() || o.fit == listed || !c.isSelfHosted()
	case o.fit == listed:
		return !c.isKeptFrom(o)
	case o.isPrivate():
		return c.reachesPrivate(o)
	case c.best == listed: // a price list may have a cloud's entry before the maker's
		return o.makes && !c.any(func(other *Offer) bool { return other.fit == listed && !o.precedes(other) })
	case c.staysPrivate(o):
		return false
	case o.Seller.Sells == preset.AllModels && o.fit >= sameFamily: // it has what the hosts of open models have, too
		return true
	}
	return o.fit == c.best && o.fit >= c.least
}

// reachesPrivate is reaches for a preset of Azure or of a self-hosted server, and a name that it does not list.
func (c *choice) reachesPrivate(o *Offer) bool {
	claims := func(other *Offer) bool {
		sells := other.fit == listed && !other.maySelfHost()
		return sells || other.ByName
	}
	if o.isAzure() {
		inherits := func(other *Offer) bool { return other.hasPredecessor && !other.isPrivate() && c.reaches(other) }
		if !o.hasPredecessor && c.any(inherits) {
			return false
		}
		return c.fitsAzure && !c.any(claims) && !c.isSelfHosted()
	}
	return !c.exclusive && !c.any(func(other *Offer) bool { return claims(other) && !o.precedes(other) })
}

// staysPrivate reports whether an unlisted name is kept from a vendor, because the operator may have chosen it elsewhere.
func (c *choice) staysPrivate(vendor *Offer) bool {
	return slices.ContainsFunc(c.offers, func(o Offer) bool {
		isSpare := vendor.precedes(&o)
		switch {
		case !o.isPrivate():
			return false
		case o.ByName:
			return o.isAzure() || !c.exclusive
		case o.Blocked: // the policy chooses the vendor, but not for a model that the operator has listed here
			return o.isOperators() && !c.exclusive
		case c.ofClosedFamily && !o.Speaks: // the client has chosen the vendor's API
			return false
		case o.isAzure():
			goesToMakerFirst := c.exclusive && isSpare
			return c.fitsAzure && !goesToMakerFirst && !vendor.hasPredecessor
		}
		resells := o.Seller == nil && o.isOperators() && isSpare && c.ofClosedFamily // as a second server for gpt-*
		return !c.exclusive && !resells
	})
}

// isSelfHosted reports whether a name is rather a self-hosted server's than one of Azure's deployments.
func (c *choice) isSelfHosted() bool {
	return slices.ContainsFunc(c.offers, func(o Offer) bool {
		if o.Seller == nil || !o.Seller.SelfHosted {
			return false
		}
		return o.isOperators() || o.fit == listed || c.name.looksOpen() || !c.name.mayBeDeployment()
	})
}

// isKeptFrom reports whether the operator hosts this very model, and no priority or weight makes a vendor its spare.
func (c *choice) isKeptFrom(vendor *Offer) bool {
	if vendor.Scope != SellersModels || vendor.Seller.SelfHosted {
		return false
	}
	return c.any(func(o *Offer) bool {
		hostsIt := o.ByName && o.Seller != nil && o.Seller.SelfHosted
		return hostsIt && !o.precedes(vendor) && !vendor.precedes(o)
	})
}
