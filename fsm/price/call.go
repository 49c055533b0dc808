package price

import (
	"cmp"
	"slices"
)

// Call is what the price of a call, or of one part of it, depends on besides its usage.
type Call[T Text] struct {
	Model   T
	PriceAs []T // names to try before Model
	Tier    Tier
	Speed   T       // empty or "standard", "fast", "completion_window_2h"
	Region  T       // empty or "global", "us", "eu", "fedramp", or a cloud's region
	Size    T       // of generated images: "1792x1024"
	Quality T       // of generated images: "hd"; of web searches: "web_search_preview"
	Factor  Decimal // multiplies every price; zero means 1
	At      int64   // Unix milliseconds, for prices by date and hour; zero: the peak prices of the book's time

	// Former leaves out the rules of fallback.go, as clusters before version 11 do.
	Former bool
}

func (c *Call[T]) names() int { return len(c.PriceAs) + 1 }

func (c *Call[T]) name(i int) T {
	if i < len(c.PriceAs) {
		return c.PriceAs[i]
	}
	return c.Model
}

// Cost is what a call costs.
type Cost struct {
	Nano  int64  // nano-dollars
	Model string // the entry that priced it; empty: the book has none
	Layer Layer  // of that entry
	Name  int    // the name that found the entry: an index into PriceAs, or its length for Model

	Free    bool // no usage of the model costs anything
	StandIn bool // the model has no price, and the entry is that of the relative which the call names

	MakersPrice bool // a cloud sells the call and has no price, and the entry is that of the model's maker
	Guessed     bool // it is a StandIn, or a MakersPrice to which no published rule of the cloud applies

	Complete bool  // all usage has a price; what has none costs nothing
	NoUsage  Usage // the first usage without a price, if there is one
	OnlyFees bool  // it is not complete, but only fees of tools have no price

	// The model has no price for the call's tier, speed or region. The standard price was charged.
	NoTier, NoSpeed, NoRegion bool

	CostlyReasoning bool // some output is text, and would cost more as reasoning
	OffPeak         bool // it has the model's off-peak prices
}

// Detail explains a cost.
type Detail struct {
	Terms     []Term   // their prices include all multipliers, so that Sum returns the cost
	Uncertain []string // why the provider may bill something else, such as "price.speed.fast"
}

// Marks in Detail.Uncertain.
const (
	MarkStandIn     = "price.stand_in"    // of a cost with StandIn
	MarkApproximate = "price.approximate" // of one with MakersPrice, or that another less exact name has priced
)

// maxMarks bounds Detail.Uncertain.
const maxMarks = 16

// mark notes what is uncertain. d may be nil.
func mark[T Text](d *Detail, kind string, what T) {
	if d == nil || len(d.Uncertain) >= maxMarks {
		return
	}
	if m := "price." + markText(kind+string(what)); !slices.Contains(d.Uncertain, m) {
		d.Uncertain = append(d.Uncertain, m)
	}
}

// Of computes what a call costs. Unless d is nil it appends to d; otherwise it allocates nothing.
// The error is ErrTooLarge.
func Of[T Text](b *Book, c *Call[T], q Quantities, d *Detail) (Cost, error) {
	var at sale
	if b.HasVendorRules() {
		at = saleOf(c)
	}
	m, name := lookupAtCloud(b, c, &at)
	var sizes []sized
	if q.amounts[OutputImages] > 0 || m == nil {
		var by int
		if sizes, by = findSized(b, m, c, name); m == nil && sizes != nil {
			m, name = sizes[0].model, by
		}
	}
	borrows := m == nil
	if borrows {
		m, name = standIn(b, c)
	}
	if m == nil {
		return Cost{}, nil
	}
	m = b.dated(m, c.At)
	t := tally{Model: m.Name, Layer: m.layer, Name: name, Complete: q.odd == 0, factor: c.Factor}
	t.Free = m.free()
	if borrows {
		t.StandIn = true
		mark(d, "stand_in", "")
	}
	t.MakersPrice = at.makersPrice
	t.Guessed = borrows || at.makersPrice && at.premium == nil
	seller := m.entry.Provider
	if at.makersPrice {
		seller = at.cloud
	}
	if discount := b.discountAt(seller, m); discount.Name != "" {
		t.factor = t.times(discount.factor(), cmp.Or(c.Factor, Decimal{Coef: 1}))
	}
	if t.OffPeak = m.offPeak != nil && m.entry.OffPeak.has(c.At); t.OffPeak {
		m = m.offPeak
	}
	tier := c.Tier
	if !c.Former {
		tier = m.billedTier(tier)
	}
	conditions(&t, b, m, c, &at, tier, d)
	if d != nil && (at.makersPrice || approximate(m, c, name)) {
		mark(d, "approximate", "")
	}
	input, used := m.prepare(&q, tier)
	for u := InputTokens; u < usages; u++ {
		n := q.amounts[u]
		switch {
		case n == 0:
		case u == OutputImages:
			p, sure := chooseImage(b, m, sizes, c)
			t.addImages(p, sure, n, d)
		default:
			as := u
			if !c.Former {
				as = m.billedAs(u, input, d)
			}
			p := m.rate(as, tier, input, d)
			if b.HasVendorRules() && u.webSearch() {
				p = searchFee(b, m, c, &at, u, p)
			}
			if p == nil && u.fee() {
				p = toolFee(b, m, c, u)
			}
			t.add(u, p, n, q.decimals[u], d)
			if u == OutputTokens && p != nil {
				r := m.rate(ReasoningTokens, tier, input, nil) // it falls back to p
				t.CostlyReasoning = p.isBelow(r)
			}
		}
	}
	for i, applies := range m.gaps {
		if applies&used != 0 {
			mark(d, "", m.entry.Gaps[i])
		}
	}
	return t.total()
}

// Approximate is an entry of Call.PriceAs that names no model. The names after it are less exact.
const Approximate = "~"

// approximate reports whether a less exact name has found m. The operator's own price is never approximate: an
// override, or an entry without provider and prefix.
func approximate[T Text](m *Model, c *Call[T], name int) bool {
	own := m.layer == Override || m.entry.Provider == "" && len(before(m.Name, '/')) == 0
	return !own && slices.ContainsFunc(c.PriceAs[:min(name+1, len(c.PriceAs))], func(n T) bool { return equal(n, Approximate) })
}

// prepare turns reported amounts into charged ones. It returns the call's input and its usages.
func (m *Model) prepare(q *Quantities, tier Tier) (input int64, used usageSet) {
	a := &q.amounts
	for u, n := range a {
		if n > 0 {
			used |= 1 << u
		}
	}
	if a[OutputImageTokens] > 0 && m.findBase(baseOutputImageToken, tier, 0) != nil {
		a[OutputImages] = 0 // the same images, counted twice
	}
	if m.entry.SearchUnit == perPrompt {
		for _, u := range [...]Usage{SearchQueries, SearchQueriesLow, SearchQueriesHigh, MapsQueries} {
			a[u] = min(a[u], 1)
		}
	}
	q.findOverlap()
	return q.split(), used
}

// rate returns the price of a usage, or nil, and marks a price that stands in for another.
func (m *Model) rate(u Usage, tier Tier, input int64, d *Detail) *fixedPrice {
	p := m.find(u, tier, input)
	if p == nil || p.value.Coef == 0 {
		return p
	}
	bases := usageTable[u].bases
	if (u == CacheCreation1hTokens || u == CacheCreation12hTokens) && p.field.base() != bases[0] {
		mark(d, u.String(), "")
	}
	if p.field.tier() == tier || u.fee() {
		return p
	}
	// A kind of token that costs the same as plain ones does so in every tier.
	plain := bases[len(bases)-1]
	if standard := m.findBase(plain, Standard, input); standard != nil && standard.value == p.value {
		p = m.findBase(plain, tier, input)
	}
	if p.field.tier() != tier {
		mark(d, "service_tier.", tier.String())
	}
	return p
}

// conditions finds the multipliers of a call's speed and region, and notes what has no price. What
// is free is free under all conditions.
func conditions[T Text](t *tally, b *Book, m *Model, c *Call[T], at *sale, tier Tier, d *Detail) {
	if m.free() {
		return
	}
	if tier != Standard && !m.hasTier(tier) {
		t.NoTier = true
		mark(d, "service_tier.", tier.String())
	}
	if equal(c.Speed, "fast") {
		t.speed = m.first(baseFast)
	}
	switch {
	case b.HasVendorRules() && IsCompletionWindow(c.Speed):
		t.speed = windowDiscount(b, m, c, at)
		if t.speed == nil && d != nil {
			d.Uncertain = append(d.Uncertain, MarkWindow)
		}
	case t.speed == nil && len(c.Speed) > 0 && !equal(c.Speed, "standard"):
		t.NoSpeed = true
		mark(d, "speed.", c.Speed)
	}
	switch {
	case at.premium != nil: // the maker's own regional prices are for its own API
		if at.regional {
			t.region = b.multiplier(at.premium, c.At)
		}
		return
	case !isRegion(c.Region):
		return
	case equal(c.Region, "us"):
		t.region = m.first(baseGeoUS, baseHostUS, baseRegional)
	case equal(c.Region, "eu"):
		t.region = m.first(baseGeoEU, baseHostEU, baseRegional)
	case equal(c.Region, "fedramp"):
		t.region = m.first(baseFedRAMP)
	default:
		t.region = m.first(baseRegional)
	}
	if b.HasVendorRules() {
		t.region = cmp.Or(regionalPremium(b, m, c, at, t.region), t.region)
	}
	// A model without any regional price costs the same everywhere.
	if t.region == nil && m.first(baseGeoUS, baseGeoEU, baseHostUS, baseHostEU) != nil {
		t.NoRegion = true
		mark(d, "region.", c.Region)
	}
}

func (m *Model) hasTier(tier Tier) bool {
	return slices.ContainsFunc(m.prices, func(p fixedPrice) bool { return p.field.tier() == tier })
}

func (m *Model) free() bool {
	return len(m.prices) > 0 && !slices.ContainsFunc(m.prices, func(p fixedPrice) bool { return p.value.Coef != 0 })
}

// first returns the first of some multipliers that the model has, or nil.
func (m *Model) first(bases ...base) *fixedPrice {
	for _, b := range bases {
		if p := m.findBase(b, Standard, 0); p != nil {
			return p
		}
	}
	return nil
}

// tally adds up the terms of a cost.
type tally struct {
	Cost
	speed, region *fixedPrice // multipliers; nil: 1
	factor        Decimal
	sum           sum
	terms         int
	tooLarge      bool
}

// add charges quantity / 10^decimals units of a usage at p, which may be nil.
func (t *tally) add(u Usage, p *fixedPrice, quantity int64, decimals uint8, d *Detail) {
	if p == nil {
		t.OnlyFees = u.fee() && (t.Complete || t.OnlyFees)
		if t.Complete = false; t.NoUsage == 0 {
			t.NoUsage = u
		}
		mark(d, u.String(), "")
		return
	}
	if p.field.base() == baseFileSearch {
		decimals = 3 // its price is for a thousand
	}
	value, hi, lo := p.value, p.hi, p.lo
	for _, by := range [...]*fixedPrice{t.speed, t.region} {
		if by != nil && !u.fee() {
			value = t.times(value, by.value)
		}
	}
	if t.factor.Coef != 0 {
		value = t.times(value, t.factor)
	}
	if value != p.value {
		hi, lo = value.fixed()
	}
	t.sum.add(hi, lo, quantity, decimals)
	t.terms++
	if d != nil {
		d.Terms = append(d.Terms, Term{Usage: u, Field: p.field, Quantity: quantity, Decimals: decimals, Price: value})
	}
}

// addImages charges n generated images.
func (t *tally) addImages(p imagePrice, sure bool, n int64, d *Detail) {
	switch {
	case p.price == nil:
		t.add(OutputImages, nil, n, 0, d)
		return
	case n > MaxCost/p.units:
		t.tooLarge = true
		return
	case !sure:
		mark(d, "image_size", "")
	}
	if t.terms == 0 {
		t.Model, t.Layer = p.model.Name, p.model.layer
	}
	t.add(p.usage, p.price, n*p.units, 0, d)
}

func (t *tally) times(a, b Decimal) Decimal {
	product, ok := a.times(b)
	if !ok {
		t.tooLarge = true
		return Decimal{}
	}
	return product
}

func (t *tally) total() (_ Cost, err error) {
	if t.Nano, err = t.sum.nano(); t.tooLarge {
		err = ErrTooLarge
	}
	return t.Cost, err
}
