package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Bounds of the price book's settings.
const (
	MaxDiscounts       = 64 // each call is compared with all of them
	MaxRefreshURLBytes = 1024
)

// PutPriceSetting changes a setting of the price book from now on. It is kept as a revision, so the revision and the
// time of a ledger line say which discounts it had.
type PutPriceSetting schema.PriceSetting

func (PutPriceSetting) kind() kind { return kindPutPriceSetting }

// PriceDiscounts returns the present discounts, by name.
func (v *View) PriceDiscounts() []price.Discount { return v.s.revisions.Discounts(schema.Forever) }

// PriceRefreshURL returns the address of the price map that is merged daily, or "".
func (v *View) PriceRefreshURL() string { return v.s.revisions.RefreshURL() }

// PriceRefreshRequest returns a number that changes whenever somebody asks for a refresh.
func (v *View) PriceRefreshRequest() uint64 {
	if r := v.s.revisions.LatestSetting(schema.PriceSetting{RefreshURL: new(string)}); r != nil {
		return r.Revision
	}
	return 0
}

func (t *txn) applyPutPriceSetting(put PutPriceSetting) *schema.Error {
	c := schema.PriceSetting(put)
	revisions, r := t.s.revisions, schema.PriceRevision{EffectiveAt: t.s.now, Setting: &c}
	switch {
	case (c.Discount == nil) == (c.RefreshURL == nil):
		return schema.Invalid("setting", "The request must set either a discount or the URL from which prices are refreshed. Send exactly one of the two.")
	case c.Discount != nil:
		return t.putDiscount(&r)
	case len(*c.RefreshURL) > MaxRefreshURLBytes:
		return schema.Invalid("url", "The URL is too long. Shorten it to at most %d bytes.", MaxRefreshURLBytes)
	case *c.RefreshURL == revisions.RefreshURL() && !c.Now:
		return nil
	}
	return t.revise(&r, schema.ActionRefreshPut, "imported", revisions.LatestSetting(c))
}

func (t *txn) putDiscount(r *schema.PriceRevision) *schema.Error {
	d, all := *r.Setting.Discount, t.s.revisions.Discounts(schema.Forever)
	if err := d.Check(); err != nil {
		return schema.Invalid("name", "%v", err)
	}
	action, exists := schema.ActionDiscountPut, slices.ContainsFunc(all,
		func(o price.Discount) bool { return o.Name == d.Name })
	switch ends := d.Percent.Coef == 0; {
	case ends && !exists:
		return schema.NotFound("There is no discount %q.", d.Name)
	case ends:
		action = schema.ActionDiscountDelete
	case slices.Contains(all, d):
		return nil
	case !exists && len(all) >= MaxDiscounts:
		return schema.Conflict("There are %d discounts, which is the limit. Combine some with a pattern such as anthropic/claude-opus-*.", MaxDiscounts)
	}
	return t.revise(r, action, d.Name, t.s.revisions.LatestSetting(*r.Setting))
}
