package fsm

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"slices"
	"strconv"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The imported layer of the price book is a list of versions.
// Each is a whole price map with the time from which it
// counts. A version never changes and is never deleted, because ledger lines refer to it by number.
// The state has the list; the maps stay on disk.

// MaxPriceVersions bounds the versions of a cluster's price book.
const MaxPriceVersions = 10_000

// PutPrices adds a version to the price book. It adds nothing if the map that is in force at that
// time is equal.
type PutPrices struct {
	EffectiveAt int64         `msgpack:"e,omitempty"` // zero: from now on, or from the beginning of time for the first version
	Entries     []price.Entry `msgpack:"p"`           // as price.ParseMap returns them
	Merge       bool          `msgpack:"m,omitempty"` // the models of the version in force at that time stay, unless Entries has them
}

func (PutPrices) kind() kind { return kindPutPrices }

// HandOverPrices lets the refresh replace the imported prices of unknown origin, or all, from now on.
type HandOverPrices struct {
	All bool `msgpack:"a,omitempty"`
}

func (HandOverPrices) kind() kind { return kindHandOverPrices }

// priceList has all versions of the price book, ascending by (EffectiveAt, Version).
type priceList []schema.PriceVersion

// add adds a version in its place.
func (l *priceList) add(v schema.PriceVersion) {
	i, _ := slices.BinarySearchFunc(*l, v, func(a, b schema.PriceVersion) int {
		return cmp.Or(cmp.Compare(a.EffectiveAt, b.EffectiveAt), cmp.Compare(a.Version, b.Version))
	})
	*l = slices.Insert(*l, i, v)
}

// at returns the index of the version that is in force at a time, or -1. That is the one that came
// into force last; if there are several, the youngest of them.
func (l priceList) at(at int64) int {
	n, _ := slices.BinarySearchFunc(l, at, func(v schema.PriceVersion, at int64) int {
		if v.EffectiveAt <= at {
			return -1
		}
		return 1
	})
	return n - 1
}

// PricesAt returns the version of the price book that is in force at a time, and until when
// (exclusive); Forever if no other follows. ok is false before the first version.
func (v *View) PricesAt(at int64) (version schema.PriceVersion, until int64, ok bool) {
	i := v.s.prices.at(at)
	until = schema.Forever
	if i+1 < len(v.s.prices) {
		until = v.s.prices[i+1].EffectiveAt
	}
	if i < 0 {
		return schema.PriceVersion{}, until, false
	}
	return v.s.prices[i], until, true
}

// PriceVersions returns all versions of the price book, ascending by number.
func (v *View) PriceVersions() []schema.PriceVersion {
	all := slices.Clone(v.s.prices)
	slices.SortFunc(all, func(a, b schema.PriceVersion) int { return cmp.Compare(a.Version, b.Version) })
	return all
}

// PriceDigest returns the digest that a version with these entries has, whatever their origin.
func PriceDigest(entries []price.Entry) ([32]byte, error) {
	entries = slices.Clone(entries)
	for i := range entries {
		entries[i].Origin = price.UnknownOrigin
	}
	value, err := schema.EncodeValue(entries)
	return sha256.Sum256(value), err
}

// PriceMap returns the map of a version, ascending by name, or ErrNotFound. It reads the store.
func (m *Machine) PriceMap(version uint64) (entries []price.Entry, err error) {
	ok, err := m.get(schema.PriceMapKey(version), &entries)
	if err == nil && !ok {
		return nil, schema.NotFound("There is no version %d of the prices.", version)
	}
	return entries, err
}

// PriceBook returns the imported prices of a version alone, or ErrNotFound. Book has all layers.
func (m *Machine) PriceBook(version schema.PriceVersion) (*price.Book, error) {
	return m.books.Imported(m.get, version)
}

func (t *txn) applyHandOverPrices(c HandOverPrices) *schema.Error {
	i := t.s.prices.at(t.s.now)
	if i < 0 {
		return nil
	}
	var entries []price.Entry
	if _, err := t.Get(schema.PriceMapKey(t.s.prices[i].Version), &entries); err != nil {
		return nil // the whole Apply call fails
	}
	return t.applyPutPrices(PutPrices{Entries: price.HandOver(entries, c.All)})
}

func (t *txn) applyPutPrices(c PutPrices) *schema.Error {
	if err := t.checkPrices(&c); err != nil {
		return err
	}
	if !t.old(replay.PricesHaveNoOrigin) {
		c.Entries = slices.Clone(c.Entries)
		for i := range c.Entries {
			c.Entries[i].Origin = cmp.Or(c.Entries[i].Origin, price.FromOperator)
		}
	}
	v := schema.PriceVersion{Version: uint64(len(t.s.prices)) + 1, EffectiveAt: c.EffectiveAt, CreatedAt: t.s.now}
	if v.EffectiveAt == 0 && len(t.s.prices) > 0 {
		v.EffectiveAt = t.s.now
	}
	var before *schema.PriceVersion
	var old []price.Entry
	if i := t.s.prices.at(v.EffectiveAt); i >= 0 {
		before = &t.s.prices[i]
		if _, err := t.Get(schema.PriceMapKey(before.Version), &old); err != nil {
			return nil // the whole Apply call fails
		}
	}
	if c.Merge {
		c.Entries = price.Merge(old, c.Entries)
		if err := t.checkPrices(&c); err != nil {
			return err
		}
	}
	var err error
	if v.Digest, err = PriceDigest(c.Entries); err != nil {
		t.fail(err)
		return nil
	}
	v.Models = len(c.Entries)
	v.Announces = price.Announces(old, c.Entries)
	v.Own = price.CountOrigin(c.Entries, price.FromOperator)
	v.Refreshed = price.CountOrigin(c.Entries, price.FromRefresh)
	sameOrigins := slices.EqualFunc(old, c.Entries, func(a, b price.Entry) bool { return a.Origin == b.Origin })
	if before != nil && before.Digest == v.Digest && sameOrigins {
		return nil
	}
	doc := v.Document()
	doc.Compare(old, c.Entries)
	var from any
	if before != nil {
		from = before.Document()
	}
	t.s.prices.add(v)
	t.put(schema.PriceVersionKey(v.Version), &v)
	t.put(schema.PriceMapKey(v.Version), c.Entries)
	t.changes.c.Prices = true
	t.audit(schema.ActionPricesPut, "", strconv.FormatUint(v.Version, 10), from, doc)
	return nil
}

func (t *txn) checkEffective(at int64) *schema.Error {
	if reach := schema.MaxPast.Milliseconds(); at != 0 && (at < t.s.now-reach || at > t.s.now+reach) {
		return schema.Invalid("effective_at", "The prices must take effect within %d days before or after today. Choose a nearer date.", int(schema.MaxPast.Hours()/24))
	}
	return nil
}

// checkPrices returns why no version can be made of c, or nil.
func (t *txn) checkPrices(c *PutPrices) *schema.Error {
	if err := t.checkEffective(c.EffectiveAt); err != nil {
		return err
	}
	if len(c.Entries) == 0 {
		return schema.Invalid("prices", "The price file has no models. Add at least one.")
	}
	if _, err := price.NewBook(c.Entries); err != nil {
		return priceError(err)
	}
	if !slices.IsSortedFunc(c.Entries, func(a, b price.Entry) int { return cmp.Compare(a.Name, b.Name) }) {
		return schema.Invalid("prices", "The price file's models are out of order. Sort them by name.")
	}
	if len(t.s.prices) >= MaxPriceVersions {
		err := schema.Conflict("No more price files can be imported. Prices have been imported %d times, and the limit is %d. Use price overrides to change the prices of individual models instead.", len(t.s.prices), MaxPriceVersions)
		err.Numbers = map[string]int64{"limit": MaxPriceVersions, "have": int64(len(t.s.prices))}
		return err
	}
	return nil
}

// priceError turns the error of a malformed price map into a rejection. Its fields are called
// "model.field".
func priceError(err error) *schema.Error {
	faults, ok := errors.AsType[price.Faults](err)
	if !ok {
		return schema.Invalid("prices", "The built-in prices that come with this version of Bursar could not be read (%v). To use your own prices, import a price file.", err)
	}
	all := faults.Text()
	e := &schema.Error{Code: schema.CodeInvalid, Message: all.Error(), Text: all}
	for _, f := range faults {
		text := f.Text()
		field := schema.FieldError{Field: f.Model, Message: text.Error(), Text: text}
		switch {
		case f.Syntax:
			field.Field = "body"
		case f.Model == "":
			field.Field = "prices"
		case f.Field != "":
			field.Field += "." + f.Field
		}
		e.Fields = append(e.Fields, field)
	}
	return e
}

// ParsePrices reads a price map for PutPrices. The error is an *Error with CodeInvalid that names
// models and fields.
func ParsePrices(data []byte) (*price.Map, error) {
	m, err := price.ParseMap(data)
	if err != nil {
		return nil, priceError(err)
	}
	return m, nil
}

// StorablePrices returns entries without what some node of the cluster would not store. Call it before proposing them.
func (m *Machine) StorablePrices(entries ...price.Entry) []price.Entry {
	if m.Version().Old(replay.ModelsNeverRetire) {
		entries = slices.Clone(entries)
		price.DropRetirements(entries)
	}
	return entries
}

// ParsePriceOverride reads one model's entry for PutPriceOverride. The error is as that of ParsePrices.
func ParsePriceOverride(model string, data []byte) (price.Entry, error) {
	e, err := price.ParseEntry(model, data)
	if err != nil {
		return e, priceError(err)
	}
	return e, nil
}

// PriceEditionAt returns what prices an event of a time.
func (v *View) PriceEditionAt(at int64) schema.PriceEdition {
	var e schema.PriceEdition
	e.From, e.Until = v.s.revisions.Span(at)
	version, until, ok := v.PricesAt(at)
	if e.Version, e.Until = version.Version, min(e.Until, until); ok {
		e.From = max(e.From, version.EffectiveAt)
	}
	if !v.Old(replay.NoPriceRevisions) {
		e.Revision = schema.FirstRevision + uint64(len(v.s.revisions))
	}
	return e
}

// Book returns all layers of an edition, ready to compute with, or ErrNotFound. The latest ones used
// are kept in memory. It must not be called within View.
func (m *Machine) Book(e schema.PriceEdition) (*price.Book, error) {
	var version schema.PriceVersion
	var revisions schema.RevisionList
	m.View(func(v *View) {
		if i := slices.IndexFunc(v.s.prices,
			func(p schema.PriceVersion) bool { return p.Version == e.Version }); i >= 0 {
			version = v.s.prices[i]
		}
		revisions = v.s.revisions
	})
	n := max(e.Revision, schema.FirstRevision) - schema.FirstRevision
	switch {
	case version.Version != e.Version:
		return nil, schema.NotFound("There is no version %d of the prices.", e.Version)
	case n > uint64(len(revisions)):
		return nil, schema.NotFound("There is no revision %d of the prices.", e.Revision)
	}
	return m.books.Edition(m.getFixed, version, revisions[:n], e.From)
}
