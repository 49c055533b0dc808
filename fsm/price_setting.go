package fsm

import (
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/price"
)

// Bounds of the price book's settings.
const (
	MaxDiscounts       = 64 // each call is compared with all of them
	MaxRefreshURLBytes = 1024
)

// PutPriceSetting changes a setting of the price book from now on. It is kept as a revision, so the revision and the
// time of a ledger line say which discounts it had.
type PutPriceSetting PriceSetting

// PriceSetting is one setting of the price book: a discount, or the address from which prices are refreshed.
type PriceSetting struct {
	Discount   *price.Discount `msgpack:"d,omitempty"`
	RefreshURL *string         `msgpack:"u,omitempty"` // of a price map that the leader merges daily; empty: none

	// Now makes a revision even if RefreshURL stays, which starts a refresh.
	Now bool `msgpack:"n,omitempty"`
}

func (PutPriceSetting) kind() kind { return kindPutPriceSetting }

// latestSetting returns the last revision that sets the same thing as c, or nil.
func (l revisionList) latestSetting(c PriceSetting) *PriceRevision {
	for i := range slices.Backward(l) {
		switch s := l[i].Setting; {
		case s == nil:
		case s.RefreshURL != nil && c.RefreshURL != nil, s.Discount != nil && c.Discount != nil && s.Discount.Name == c.Discount.Name:
			return &l[i]
		}
	}
	return nil
}

// discounts returns those that count at a time, by name.
func (l revisionList) discounts(at int64) []price.Discount {
	all := map[string]price.Discount{}
	for i := range l {
		if s := l[i].Setting; s != nil && s.Discount != nil && l[i].EffectiveAt <= at {
			all[s.Discount.Name] = *s.Discount
		}
	}
	maps.DeleteFunc(all, func(_ string, d price.Discount) bool { return d.Percent.Coef == 0 })
	return slices.SortedFunc(maps.Values(all), func(a, b price.Discount) int { return strings.Compare(a.Name, b.Name) })
}

// PriceDiscounts returns the present discounts, by name.
func (v *View) PriceDiscounts() []price.Discount { return v.s.revisions.discounts(Forever) }

// PriceRefreshURL returns the address of the price map that is merged daily, or "".
func (v *View) PriceRefreshURL() string { return v.s.revisions.refreshURL() }

// PriceRefreshRequest returns a number that changes whenever somebody asks for a refresh.
func (v *View) PriceRefreshRequest() uint64 {
	if r := v.s.revisions.latestSetting(PriceSetting{RefreshURL: new(string)}); r != nil {
		return r.Revision
	}
	return 0
}

func (l revisionList) refreshURL() string {
	if r := l.latestSetting(PriceSetting{RefreshURL: new(string)}); r != nil {
		return *r.Setting.RefreshURL
	}
	return ""
}

func (t *txn) applyPutPriceSetting(put PutPriceSetting) *Error {
	c := PriceSetting(put)
	revisions, r := t.s.revisions, PriceRevision{EffectiveAt: t.s.now, Setting: &c}
	switch {
	case (c.Discount == nil) == (c.RefreshURL == nil):
		return Invalid("setting", "The request must set either a discount or the URL from which prices are refreshed. Send exactly one of the two.")
	case c.Discount != nil:
		return t.putDiscount(&r)
	case len(*c.RefreshURL) > MaxRefreshURLBytes:
		return Invalid("url", "The URL is too long. Shorten it to at most %d bytes.", MaxRefreshURLBytes)
	case *c.RefreshURL == revisions.refreshURL() && !c.Now:
		return nil
	}
	return t.revise(&r, actionRefreshPut, "imported", revisions.latestSetting(c))
}

func (t *txn) putDiscount(r *PriceRevision) *Error {
	d, all := *r.Setting.Discount, t.s.revisions.discounts(Forever)
	if err := d.Check(); err != nil {
		return Invalid("name", "%v", err)
	}
	action, exists := actionDiscountPut, slices.ContainsFunc(all, func(o price.Discount) bool { return o.Name == d.Name })
	switch ends := d.Percent.Coef == 0; {
	case ends && !exists:
		return notFound("There is no discount %q.", d.Name)
	case ends:
		action = actionDiscountDelete
	case slices.Contains(all, d):
		return nil
	case !exists && len(all) >= MaxDiscounts:
		return conflict("There are %d discounts, which is the limit. Combine some with a pattern such as anthropic/claude-opus-*.", MaxDiscounts)
	}
	return t.revise(r, action, d.Name, t.s.revisions.latestSetting(*r.Setting))
}

// document returns the setting for the audit trail; nil if it is off.
func (c *PriceSetting) document() any {
	switch {
	case c.Discount != nil && c.Discount.Percent.Coef != 0:
		return map[string]string{"percent": c.Discount.Percent.String()}
	case c.RefreshURL != nil && *c.RefreshURL != "":
		return map[string]any{"url": SecretURL{URL: *c.RefreshURL}}
	}
	return nil
}
