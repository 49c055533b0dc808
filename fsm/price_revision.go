package fsm

import (
	"crypto/sha256"
	"slices"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// MaxPriceRevisions bounds the changes of overrides and of the catalog. All are kept in memory.
const MaxPriceRevisions = 20_000

// PutPriceOverride gives a model prices that win over the imported and the built-in ones. It takes
// the place of all earlier overrides of that name from its time on, scheduled ones included.
type PutPriceOverride struct {
	Entry       price.Entry `msgpack:"p"`
	EffectiveAt int64       `msgpack:"e,omitempty"` // zero: from now on
	// First says that the model has no price so far. If it never had an override either, a zero
	// EffectiveAt is the beginning of time, so that its unpriced calls can be repriced.
	First bool `msgpack:"f,omitempty"`
}

// DeletePriceOverride ends a model's override now, and cancels a scheduled one.
type DeletePriceOverride struct {
	Model string `msgpack:"m"`
}

// PutPriceCatalog sets the built-in catalog. It changes nothing if the cluster has this catalog, or
// has had a newer one.
type PutPriceCatalog struct {
	Serial uint64 `msgpack:"s,omitempty"`
	Source string `msgpack:"o,omitempty"`
	Text   string `msgpack:"t,omitempty"` // in the compact form; empty: the cluster does without a catalog
}

func (PutPriceOverride) kind() kind    { return kindPutPriceOverride }
func (DeletePriceOverride) kind() kind { return kindDeletePriceOverride }
func (PutPriceCatalog) kind() kind     { return kindPutPriceCatalog }

// revisionsChangedBy reports whether c would change the catalog.
func revisionsChangedBy(l schema.RevisionList, c *PutPriceCatalog) bool {
	var have schema.PriceCatalog
	if r := l.LatestCatalog(); r != nil {
		have = *r.Catalog
	}
	if c.Text == "" {
		return have.Models > 0
	}
	return c.Serial > have.Serial || c.Serial == have.Serial && have.Models == 0
}

// CatalogChangedBy reports whether proposing c would change anything.
func (v *View) CatalogChangedBy(c *PutPriceCatalog) bool { return revisionsChangedBy(v.s.revisions, c) }

// PriceLayersAt returns the revisions that count at a time: that of the catalog or nil, and those of
// the overrides by model. The caller must not change them.
func (v *View) PriceLayersAt(at int64) (catalog *schema.PriceRevision, overrides map[string]*schema.PriceRevision) {
	return v.s.revisions.At(at)
}

// LatestPriceOverride returns the last revision that sets or ends a model's override, or nil. The
// caller must not change it.
func (v *View) LatestPriceOverride(model string) *schema.PriceRevision {
	return v.s.revisions.LatestOverride(model)
}

func (t *txn) applyPutPriceOverride(c PutPriceOverride) *schema.Error {
	if err := t.checkEffective(c.EffectiveAt); err != nil {
		return err
	}
	r := schema.PriceRevision{EffectiveAt: c.EffectiveAt, Model: c.Entry.Name, Override: &c.Entry}
	before := t.s.revisions.LatestOverride(r.Model)
	if r.EffectiveAt == 0 && (!c.First || before != nil) {
		r.EffectiveAt = t.s.now
	}
	if before != nil && before.Override != nil && before.Override.Equal(r.Override) && before.EffectiveAt <= r.EffectiveAt {
		return nil
	}
	if err := t.checkOverrides(&r); err != nil {
		return err
	}
	return t.revise(&r, schema.ActionOverridePut, r.Model, before)
}

// checkOverrides refuses an override that does not compile together with the others. That must hold
// at every time, or calls of that time could not be priced.
func (t *txn) checkOverrides(r *schema.PriceRevision) *schema.Error {
	if _, err := price.NewBook([]price.Entry{*r.Override}); err != nil {
		return priceError(err)
	}
	if len(r.Override.Aliases) > 0 { // two overrides could claim one
		return schema.Invalid("aliases", "A price override cannot list aliases (other names for the model). Add a separate override for each name instead.")
	}
	globs := map[string]bool{}
	for _, other := range append(slices.Clip(t.s.revisions), *r) {
		if other.Override != nil && other.Override.Glob() {
			globs[other.Model] = true
		}
	}
	if len(globs) > price.MaxGlobs {
		return schema.Conflict("You cannot add another price override with a wildcard (*) in the model name. The limit is %d such names, including deleted overrides. Import this price in a price file instead.", price.MaxGlobs)
	}
	return nil
}

func (t *txn) applyDeletePriceOverride(c DeletePriceOverride) *schema.Error {
	before := t.s.revisions.LatestOverride(c.Model)
	if before == nil || before.Override == nil {
		return schema.NotFound("The model %q has no price override.", c.Model)
	}
	return t.revise(&schema.PriceRevision{EffectiveAt: t.s.now, Model: c.Model}, schema.ActionOverrideDelete,
		c.Model, before)
}

func (t *txn) applyPutPriceCatalog(c PutPriceCatalog) *schema.Error {
	if !revisionsChangedBy(t.s.revisions, &c) {
		return nil
	}
	r := schema.PriceRevision{Catalog: &schema.PriceCatalog{
		Serial: c.Serial, Source: c.Source, Digest: sha256.Sum256([]byte(c.Text)),
	}}
	before := t.s.revisions.LatestCatalog()
	if before != nil {
		r.EffectiveAt, r.Catalog.Serial = t.s.now, max(c.Serial, before.Catalog.Serial)
	}
	if c.Text != "" {
		entries, err := price.ParseCompact(c.Text)
		if err == nil {
			_, err = price.NewBook(entries)
		}
		if err != nil {
			return priceError(err)
		}
		if r.Catalog.Models = len(entries); len(entries) == 0 {
			return schema.Invalid("catalog", "The built-in prices were not updated, because the price list that comes with this version of Bursar is empty. To add prices yourself, import a price file.")
		}
	}
	if err := t.revise(&r, schema.ActionCatalogPut, "builtin", before); err != nil {
		return err
	}
	t.put(schema.PriceCatalogKey(r.Revision), c.Text)
	return nil
}

// revise completes a revision and adds it to the price book and to the audit trail.
func (t *txn) revise(r *schema.PriceRevision, action, target string, before *schema.PriceRevision) *schema.Error {
	n := len(t.s.revisions)
	if n >= MaxPriceRevisions {
		err := schema.Conflict("This change cannot be saved, because you have reached the limit of %d changes to price overrides, price settings and built-in prices. To change a model's prices, import a price file instead.", n)
		err.Numbers = map[string]int64{"limit": MaxPriceRevisions, "have": int64(n)}
		return err
	}
	t.addRevision(r)
	t.audit(action, "", target, before.Document(), r.Document())
	return nil
}

// putPricingRules adds a revision that changes only the rules of pricing, so that each ledger line says which rules
// priced it. A book without revisions has no list prices, and its first revision brings the rules.
func (t *txn) putPricingRules() {
	if len(t.s.revisions) > 0 {
		t.addRevision(&schema.PriceRevision{Setting: &schema.PriceSetting{}})
	}
}

func (t *txn) addRevision(r *schema.PriceRevision) {
	n := len(t.s.revisions)
	r.Revision, r.CreatedAt = schema.FirstRevision+uint64(n)+1, t.s.now
	r.ExactNames = !t.old(replay.ImportsHideListPrices)
	r.VendorRules = !t.old(replay.NoVendorRules)
	r.AllVendorRules = !t.old(replay.FewerVendorRules)
	r.CompletedEntries = !t.old(replay.OnlyTheCatalogIsCompleted)
	if n > 0 {
		r.Digest = t.s.revisions[n-1].Digest
	}
	value, err := schema.EncodeValue(r)
	if err != nil {
		t.fail(err)
		return
	}
	r.Digest = sha256.Sum256(value)
	t.s.revisions = append(t.s.revisions, *r)
	t.put(schema.PriceRevisionKey(r.Revision), r)
	t.changes.c.Prices = true
}
