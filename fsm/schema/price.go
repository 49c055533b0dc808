package schema

import (
	"encoding/hex"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/price"
)

// The price book has three layers: overrides, imported prices and the built-in catalog. Each import is a numbered
// PriceVersion. Each change of the other two layers is a numbered PriceRevision, so that such a change neither copies
// the imported prices nor shifts the version numbers. A ledger line stores one version and one revision, which together
// with the line's time identify the prices that the line was charged at.

// PriceVersion describes one import of model prices. Versions are numbered from 1.
type PriceVersion struct {
	Version uint64 `msgpack:"v"`
	// EffectiveAt is the earliest event time to which these prices apply. Zero means that the prices apply to all
	// earlier events too, as the first import does unless the import names a time.
	EffectiveAt int64 `msgpack:"e"`
	CreatedAt   int64 `msgpack:"c"`
	// Digest is the SHA-256 of the encoded price map, so equal price maps have equal digests.
	Digest [32]byte `msgpack:"d"`
	Models int      `msgpack:"m"`

	// Own counts the models whose prices are known to come from the operator. Refreshed counts the models whose prices
	// are known to come from the automatic refresh.
	Own       int `msgpack:"o,omitempty"`
	Refreshed int `msgpack:"r,omitempty"`

	// Announces is true if this import schedules a price change that the previous import did not schedule.
	Announces bool `msgpack:"a,omitempty"`
}

// Document returns the price import as the audit trail records it.
func (v *PriceVersion) Document() *PricesDocument {
	d := &PricesDocument{Version: v.Version, Digest: hex.EncodeToString(v.Digest[:]), Models: v.Models}
	if v.EffectiveAt != 0 {
		at := Timestamp(v.EffectiveAt)
		d.EffectiveAt = &at
	}
	return d
}

// PricesDocument is the JSON form of a price import in the audit trail. The document identifies the import and
// summarizes the changes, but omits the prices. A null EffectiveAt means that the prices apply from the beginning of
// time.
type PricesDocument struct {
	Version     uint64  `json:"version"`
	EffectiveAt *string `json:"effective_at"`
	Digest      string  `json:"digest"`
	Models      int     `json:"models"`
	// Changes lists how this import differs from the imported prices that were in force at EffectiveAt.
	Changes *PricesChanges `json:"changes,omitempty"`
}

// Compare sets Changes to the differences between two price lists. Both lists must be sorted by model name.
func (d *PricesDocument) Compare(old, new []price.Entry) {
	c := &PricesChanges{}
	c.Added.First, c.Changed.First, c.Removed.First = []string{}, []string{}, []string{}
	for len(old) > 0 || len(new) > 0 {
		switch {
		case len(new) == 0 || len(old) > 0 && old[0].Name < new[0].Name:
			c.Removed.add(old[0].Name)
			old = old[1:]
		case len(old) == 0 || new[0].Name < old[0].Name:
			c.Added.add(new[0].Name)
			new = new[1:]
		default:
			if !old[0].Equal(&new[0]) {
				c.Changed.add(new[0].Name)
			}
			old, new = old[1:], new[1:]
		}
	}
	d.Changes = c
}

// PricesChanges summarizes which models a price import added, changed and removed.
type PricesChanges struct {
	Added   ChangedModels `json:"added"`
	Changed ChangedModels `json:"changed"`
	Removed ChangedModels `json:"removed"`
}

// MaxChangedNames limits how many added, changed or removed models the audit entry of a price import lists by name.
const MaxChangedNames = 20

// ChangedModels counts the models that a price import added, changed or removed, and names the first few. Each of the
// three groups has its own ChangedModels.
type ChangedModels struct {
	Count int `json:"count"`
	// First lists the first model names in sorted order, up to MaxChangedNames.
	First []string `json:"first"`
}

func (c *ChangedModels) add(name string) {
	if c.Count++; len(c.First) < MaxChangedNames {
		c.First = append(c.First, name)
	}
}

// PriceEdition identifies the prices that are in force during a span of time, by one import and one revision.
type PriceEdition struct {
	// Version is the number of the price import in force. Zero means that no import is in force.
	Version uint64
	// Revision is the number of the latest price revision. It is zero while old log entries are replayed, from a
	// cluster version that had only imported prices (replay.NoPriceRevisions).
	Revision uint64
	// From and Until bound the span [From, Until) in which these prices are in force, in Unix milliseconds. A price
	// revision is included if it has taken effect by From.
	From, Until int64
}

// FirstRevision is the number of the price book's initial revision, which has no overrides and no catalog.
const FirstRevision = 1

// PriceRevision is one change of the price book: a new built-in catalog, a change of one model's override, or a
// setting. Stored revisions are numbered from 2, and are never modified.
type PriceRevision struct {
	Revision uint64 `msgpack:"r"`
	// EffectiveAt is the earliest event time to which the change applies. Zero means the beginning of time.
	EffectiveAt int64 `msgpack:"e"`
	CreatedAt   int64 `msgpack:"c"`
	// Digest is a hash over this price revision and all earlier revisions.
	Digest [32]byte `msgpack:"d"`

	// Catalog is non-nil if the revision installs a new built-in catalog.
	Catalog *PriceCatalog `msgpack:"k,omitempty"`
	// Model names the model whose price override the revision changes. A nil Override ends the model's override.
	Model    string       `msgpack:"m,omitempty"`
	Override *price.Entry `msgpack:"o,omitempty"`

	// Setting is non-nil if the revision changes a setting. Catalog, Model and Override are then unset.
	Setting *PriceSetting `msgpack:"s,omitempty"`

	// ExactNames is true if a built-in price wins over an imported price when the built-in price matches an earlier
	// name in the call's list of model names; see price.Book.ExactNamesFirst. Only the latest revision's value counts.
	// It is false only in revisions from older releases.
	ExactNames bool `msgpack:"x,omitempty"`
	// VendorRules is true if the pricing rules of AI vendors that are written in code apply; see
	// price.Book.WithVendorRules. Only the latest revision's value counts, and the rules also need a built-in catalog.
	VendorRules bool `msgpack:"v,omitempty"`
	// AllVendorRules is true if all the AI vendors' pricing rules that are written in code apply. It is false in price
	// revisions from cluster version 12, which apply only the smaller set of price.Book.WithFewerVendorRules.
	AllVendorRules bool `msgpack:"w,omitempty"`
	// CompletedEntries is true if the vendors' rules also complete each model's entry; see
	// price.Book.WithCompletedEntries. It is false in price revisions from before cluster version 14.
	CompletedEntries bool `msgpack:"y,omitempty"`
}

// revisionDocument is the JSON form of a price override or a catalog in the audit trail. A null EffectiveAt means that
// the change applies from the beginning of time.
type revisionDocument struct {
	Revision    uint64          `json:"revision"`
	EffectiveAt *string         `json:"effective_at"`
	Prices      json.RawMessage `json:"prices,omitempty"`
	Serial      uint64          `json:"serial,omitempty"`
	Source      string          `json:"source,omitempty"`
	Digest      string          `json:"digest,omitempty"`
	Models      int             `json:"models,omitempty"`
}

// Document returns the price revision as the audit trail records it. It returns nil if the revision is nil, or if the
// revision removes a model's price override, the built-in catalog or a price setting.
func (r *PriceRevision) Document() any {
	if r != nil && r.Setting != nil {
		return r.Setting.document()
	}
	if r == nil || r.Override == nil && (r.Catalog == nil || r.Catalog.Models == 0) {
		return nil
	}
	d := &revisionDocument{Revision: r.Revision}
	if r.EffectiveAt != 0 {
		d.EffectiveAt = new(Timestamp(r.EffectiveAt))
	}
	if c := r.Catalog; c != nil {
		d.Serial, d.Source, d.Digest, d.Models = c.Serial, c.Source, hex.EncodeToString(c.Digest[:]), c.Models
	} else {
		d.Prices = r.Override.AppendJSON(nil)
	}
	return d
}

// PriceCatalog describes a catalog of built-in prices. The catalog's text is stored separately and stays on disk.
type PriceCatalog struct {
	// Serial orders the built-in catalogs: a newer catalog has a higher serial number.
	Serial uint64 `msgpack:"s"`
	Source string `msgpack:"o"`
	// Digest is the SHA-256 of the catalog's text.
	Digest [32]byte `msgpack:"d"`
	// Models is the number of models in the catalog. Zero means that the cluster uses no built-in prices.
	Models int `msgpack:"m"`
}

// PriceSetting is one setting of the price book: either a discount, or the URL from which prices are refreshed.
type PriceSetting struct {
	Discount *price.Discount `msgpack:"d,omitempty"`
	// RefreshURL points to the URL of a price map that the leader merges daily. An empty URL turns the refresh off.
	RefreshURL *string `msgpack:"u,omitempty"`

	// Now requests an immediate refresh of the prices, by forcing a new price revision even if RefreshURL is unchanged.
	Now bool `msgpack:"n,omitempty"`
}

// document returns the price setting as the audit trail records it, or nil if the setting is turned off.
func (s *PriceSetting) document() any {
	switch {
	case s.Discount != nil && s.Discount.Percent.Coef != 0:
		return map[string]string{"percent": s.Discount.Percent.String()}
	case s.RefreshURL != nil && *s.RefreshURL != "":
		return map[string]any{"url": SecretURL{URL: *s.RefreshURL}}
	}
	return nil
}

// RevisionList holds the price revisions after FirstRevision, in ascending order. The list is append-only, so a copy of
// the slice may be read without a lock.
type RevisionList []PriceRevision

// Span returns the longest interval [from, until) around the given time in which no further price revision takes
// effect.
func (l RevisionList) Span(at int64) (from, until int64) {
	from, until = math.MinInt64, Forever
	for i := range l {
		switch e := l[i].EffectiveAt; {
		case e == 0:
		case e <= at:
			from = max(from, e)
		default:
			until = min(until, e)
		}
	}
	return from, until
}

// At returns the price revisions in force at the given time: the catalog's revision, which may be nil, and each model's
// override. If two revisions change the catalog or the same model, the later revision wins.
func (l RevisionList) At(at int64) (catalog *PriceRevision, overrides map[string]*PriceRevision) {
	overrides = map[string]*PriceRevision{}
	for i := range l {
		switch r := &l[i]; {
		case r.EffectiveAt != 0 && r.EffectiveAt > at, r.Setting != nil:
		case r.Catalog != nil:
			catalog = r
		case r.Override != nil:
			overrides[r.Model] = r
		default:
			delete(overrides, r.Model)
		}
	}
	return catalog, overrides
}

// LatestOverride returns the last revision that sets or ends a model's price override, or nil if there is none.
func (l RevisionList) LatestOverride(model string) *PriceRevision {
	for i := range slices.Backward(l) {
		if l[i].Catalog == nil && l[i].Setting == nil && l[i].Model == model {
			return &l[i]
		}
	}
	return nil
}

// LatestCatalog returns the last revision that installs a built-in catalog, or nil if there is none. No earlier catalog
// has a higher serial number.
func (l RevisionList) LatestCatalog() *PriceRevision {
	for i := range slices.Backward(l) {
		if l[i].Catalog != nil {
			return &l[i]
		}
	}
	return nil
}

// LatestSetting returns the last revision that changes the same setting as the argument: the refresh URL, or the
// discount with the same name. It returns nil if there is no such revision.
func (l RevisionList) LatestSetting(like PriceSetting) *PriceRevision {
	for i := range slices.Backward(l) {
		switch s := l[i].Setting; {
		case s == nil:
		case s.RefreshURL != nil && like.RefreshURL != nil, s.Discount != nil && like.Discount != nil && s.Discount.Name == like.Discount.Name:
			return &l[i]
		}
	}
	return nil
}

// Discounts returns the discounts in force at the given time, sorted by name.
func (l RevisionList) Discounts(at int64) []price.Discount {
	all := map[string]price.Discount{}
	for i := range l {
		if s := l[i].Setting; s != nil && s.Discount != nil && l[i].EffectiveAt <= at {
			all[s.Discount.Name] = *s.Discount
		}
	}
	maps.DeleteFunc(all, func(_ string, d price.Discount) bool { return d.Percent.Coef == 0 })
	return slices.SortedFunc(maps.Values(all), func(a, b price.Discount) int { return strings.Compare(a.Name, b.Name) })
}

// RefreshURL returns the URL from which prices are refreshed, or "" if the refresh is off.
func (l RevisionList) RefreshURL() string {
	if r := l.LatestSetting(PriceSetting{RefreshURL: new(string)}); r != nil {
		return *r.Setting.RefreshURL
	}
	return ""
}
