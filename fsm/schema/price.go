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

// PriceVersion is one version of the price book.
type PriceVersion struct {
	Version uint64 `msgpack:"v"` // 1, 2, 3 …
	// EffectiveAt is the earliest time of an event that the version prices. Zero: it counts from
	// the beginning of time, as the first version does unless the import says otherwise.
	EffectiveAt int64    `msgpack:"e"`
	CreatedAt   int64    `msgpack:"c"`
	Digest      [32]byte `msgpack:"d"` // SHA-256 of the encoded map, so equal maps have equal digests
	Models      int      `msgpack:"m"`

	// How many of the models are known to be from the operator, and from the refresh.
	Own       int `msgpack:"o,omitempty"`
	Refreshed int `msgpack:"r,omitempty"`

	// Announces says that it has a schedule that the version before lacks.
	Announces bool `msgpack:"a,omitempty"`
}

func (v *PriceVersion) Document() *PricesDocument {
	d := &PricesDocument{Version: v.Version, Digest: hex.EncodeToString(v.Digest[:]), Models: v.Models}
	if v.EffectiveAt != 0 {
		at := Timestamp(v.EffectiveAt)
		d.EffectiveAt = &at
	}
	return d
}

// PricesDocument is a version of the price book in the audit trail: which version it is and what it
// changed, without the map.
type PricesDocument struct {
	Version     uint64         `json:"version"`
	EffectiveAt *string        `json:"effective_at"` // null: from the beginning of time
	Digest      string         `json:"digest"`
	Models      int            `json:"models"`
	Changes     *PricesChanges `json:"changes,omitempty"` // compared with the version that was in force at that time
}

// PricesChanges counts the models whose prices differ, and names some of them.
type PricesChanges struct {
	Added   ChangedModels `json:"added"`
	Changed ChangedModels `json:"changed"`
	Removed ChangedModels `json:"removed"`
}

type ChangedModels struct {
	Count int      `json:"count"`
	First []string `json:"first"` // by name, at most MaxChangedNames of them
}

// MaxChangedNames bounds the names in an audit entry.
const MaxChangedNames = 20

func (c *ChangedModels) add(name string) {
	if c.Count++; len(c.First) < MaxChangedNames {
		c.First = append(c.First, name)
	}
}

// Compare notes the differences between two maps. Both are sorted by name.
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

// PriceEdition says what the price book has during a time.
type PriceEdition struct {
	Version  uint64 // of the imported layer; 0: there is none
	Revision uint64 // the latest one; 0 under replay.NoPriceRevisions
	// Unix milliseconds, [From, Until). A revision counts if it is effective at From.
	From, Until int64
}

// FirstRevision is the revision in which there is no override and no catalog.
const FirstRevision = 1

// PriceRevision is one change of the overrides, of the catalog or of a setting. It never changes.
type PriceRevision struct {
	Revision    uint64 `msgpack:"r"` // 2, 3, 4 …
	EffectiveAt int64  `msgpack:"e"` // zero: from the beginning of time
	CreatedAt   int64  `msgpack:"c"`
	// Digest covers this revision and all before it.
	Digest [32]byte `msgpack:"d"`

	Catalog  *PriceCatalog `msgpack:"k,omitempty"` // a new catalog, or else:
	Model    string        `msgpack:"m,omitempty"`
	Override *price.Entry  `msgpack:"o,omitempty"` // nil: the model's override ends

	Setting *PriceSetting `msgpack:"s,omitempty"` // in place of the others

	// ExactNames: the editions that end with this revision follow price.Book.ExactNamesFirst. Only older ones do not.
	ExactNames bool `msgpack:"x,omitempty"`
	// VendorRules is the same for price.Book.WithVendorRules. The rules count as part of the catalog.
	VendorRules bool `msgpack:"v,omitempty"`
	// AllVendorRules is false in the revisions of cluster version 12, which follow price.Book.WithFewerVendorRules.
	AllVendorRules bool `msgpack:"w,omitempty"`
}

// PriceCatalog describes a built-in catalog. Its text stays on disk.
type PriceCatalog struct {
	Serial uint64   `msgpack:"s"` // a newer catalog has a higher one
	Source string   `msgpack:"o"`
	Digest [32]byte `msgpack:"d"` // SHA-256 of the text
	Models int      `msgpack:"m"` // 0: the cluster does without the catalog
}

// RevisionList has the revisions after the first, ascending. It only grows, so a copy of the slice
// may be read without a lock.
type RevisionList []PriceRevision

// Span returns the time around at in which the same revisions are effective.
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

// At returns the revisions that count at a time: that of the catalog or nil, and those of the
// overrides by model. Of two for the same thing the later revision counts.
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

// LatestOverride returns the last revision that sets or ends a model's override, or nil.
func (l RevisionList) LatestOverride(model string) *PriceRevision {
	for i := range slices.Backward(l) {
		if l[i].Catalog == nil && l[i].Setting == nil && l[i].Model == model {
			return &l[i]
		}
	}
	return nil
}

// LatestCatalog returns the last revision of the catalog, or nil. No earlier one has a higher serial.
func (l RevisionList) LatestCatalog() *PriceRevision {
	for i := range slices.Backward(l) {
		if l[i].Catalog != nil {
			return &l[i]
		}
	}
	return nil
}

// revisionDocument is an override or a catalog in the audit trail.
type revisionDocument struct {
	Revision    uint64          `json:"revision"`
	EffectiveAt *string         `json:"effective_at"` // null: from the beginning of time
	Prices      json.RawMessage `json:"prices,omitempty"`
	Serial      uint64          `json:"serial,omitempty"`
	Source      string          `json:"source,omitempty"`
	Digest      string          `json:"digest,omitempty"`
	Models      int             `json:"models,omitempty"`
}

// Document returns nil if r is nil, or takes something away.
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

// PriceSetting is one setting of the price book: a discount, or the address from which prices are refreshed.
type PriceSetting struct {
	Discount   *price.Discount `msgpack:"d,omitempty"`
	RefreshURL *string         `msgpack:"u,omitempty"` // of a price map that the leader merges daily; empty: none

	// Now makes a revision even if RefreshURL stays, which starts a refresh.
	Now bool `msgpack:"n,omitempty"`
}

// LatestSetting returns the last revision that sets the same thing as c, or nil.
func (l RevisionList) LatestSetting(c PriceSetting) *PriceRevision {
	for i := range slices.Backward(l) {
		switch s := l[i].Setting; {
		case s == nil:
		case s.RefreshURL != nil && c.RefreshURL != nil, s.Discount != nil && c.Discount != nil && s.Discount.Name == c.Discount.Name:
			return &l[i]
		}
	}
	return nil
}

// Discounts returns those that count at a time, by name.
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

func (l RevisionList) RefreshURL() string {
	if r := l.LatestSetting(PriceSetting{RefreshURL: new(string)}); r != nil {
		return *r.Setting.RefreshURL
	}
	return ""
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
