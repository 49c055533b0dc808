package providers

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/input"
)

func (h *Handlers) priceRoutes() {
	const path = "/v1/prices"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "get-prices", Tag: "prices",
		Summary: "The imported prices: the version effective now, or another, and a list of all", Reach: api.OfAny, Needs: api.AnyMember}, h.getPrices)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: path, ID: "put-prices", Tag: "prices", MaxBody: price.MaxMapBytes,
		Summary: "Replace the imported prices with a price map in LiteLLM's format, of at most 32 MiB", Reach: api.OfAll}, h.putPrices)
	api.Handle(h.API, api.Route{Method: http.MethodPatch, Path: path, ID: "merge-prices", Tag: "prices", MaxBody: price.MaxMapBytes,
		Summary: "Merge a price map into the imported prices; the models that it does not name stay", Reach: api.OfAll}, h.mergePrices)
	h.priceLayerRoutes()
	h.priceSettingRoutes()
}

// priceMap is a price map exactly as it was sent, and priceEntry one model of it. No number in them
// becomes a float.
type (
	priceMap   []byte
	priceEntry []byte
)

// Schema allows any object of objects. price.ParseMap finds the errors.
func (priceMap) Schema(r huma.Registry) *huma.Schema {
	return &huma.Schema{
		Type:                 huma.TypeObject,
		Description:          "models by name, each with its prices in USD per unit; a name may have stars, and a model a list of aliases",
		AdditionalProperties: priceEntry{}.Schema(r),
	}
}

// Schema allows any object. price.ParseEntry finds the errors.
func (priceEntry) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{
		Type: huma.TypeObject, AdditionalProperties: true,
		Description: "prices in USD per unit by the keys of LiteLLM's format, such as input_cost_per_token",
	}
}

type putPricesInput struct {
	EffectiveAt time.Time `query:"effective_at" doc:"time of the first event it prices; if omitted: now, or for the first version the beginning of time"`
	Body        priceMap  `verbatim:"true"`
}

// effectiveAt converts the parameter of that name. Zero means that the caller gave no time. A time
// that early is refused as out of range.
func effectiveAt(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return max(1, t.UnixMilli())
}

func (h *Handlers) putPrices(ctx context.Context, in *putPricesInput) (*api.Response[client.StoredPrices], error) {
	return h.importPrices(ctx, in, false)
}

func (h *Handlers) mergePrices(ctx context.Context, in *putPricesInput) (*api.Response[client.StoredPrices], error) {
	return h.importPrices(ctx, in, true)
}

// priceText returns the text of a body, which may be a file as a person has saved it.
func priceText(body []byte) ([]byte, error) {
	text, err := input.ReadAll(bytes.NewReader(body), price.MaxMapBytes)
	if err != nil {
		return nil, api.InvalidField("body", "The price file cannot be read: %v.", err)
	}
	return text, nil
}

func (h *Handlers) importPrices(ctx context.Context, in *putPricesInput, merge bool) (*api.Response[client.StoredPrices], error) {
	text, err := priceText(in.Body)
	if err != nil {
		return nil, err
	}
	m, err := fsm.ParsePrices(text)
	if err != nil {
		return nil, err
	}
	put := fsm.PutPrices{EffectiveAt: effectiveAt(in.EffectiveAt), Entries: h.Machine().StorablePrices(m.Entries...), Merge: merge}
	present, old, err := h.importedAt(put.EffectiveAt)
	if err != nil {
		return nil, err
	}
	api.Exists(ctx, len(old) > 0, strconv.FormatUint(present.Version+1, 10))
	before, err := h.BookAt(put.EffectiveAt)
	if err != nil {
		return nil, err
	}
	if err := h.Propose(ctx, put); err != nil {
		return nil, err
	}
	out := &api.Response[client.StoredPrices]{Index: h.Applied(), Body: client.StoredPrices{Ignored: make([]client.IgnoredPrice, len(m.Ignored))}}
	for i, ignored := range m.Ignored {
		out.Body.Ignored[i] = client.IgnoredPrice(ignored)
	}
	version, entries, err := h.importedAt(put.EffectiveAt)
	if err != nil {
		return nil, err
	}
	book, err := h.BookAt(put.EffectiveAt)
	if err != nil {
		return nil, err
	}
	out.Body.Prices, out.Body.WithoutPrice = wirePrices(version, entries), withoutPrice(m.Entries, before)
	dropped := price.Dropped(old, entries)
	if len(dropped) > 0 {
		out.Body.Warnings = []string{"These models lose their imported prices, because they were left out: " + change.Some(dropped) + "."}
	}
	out.Body.Warnings = append(out.Body.Warnings, h.PriceWarnings(ctx, before, book)...)
	for _, name := range dropped {
		out.Body.Dropped++
		if m := priceOf(book, name); m == nil || !m.Entry().Priced() {
			out.Body.Unpriced++
		}
	}
	return out, nil
}

const maxWithoutPrice = 100 // names in a response

// withoutPrice returns the names of the entries that have no price, first those that have one in a book.
func withoutPrice(entries []price.Entry, book *price.Book) []string {
	var losing, others []string
	for i := range entries {
		e := &entries[i]
		if e.Priced() {
			continue
		}
		if m := priceOf(book, e.Name); m != nil && m.Entry().Priced() {
			losing = append(losing, e.Name)
		} else {
			others = append(others, e.Name)
		}
	}
	all := append(losing, others...)
	return all[:min(len(all), maxWithoutPrice)]
}

// importedAt returns the version that is in force at a time, or now if that is 0, with its entries.
func (h *Handlers) importedAt(at int64) (version schema.PriceVersion, entries []price.Entry, err error) {
	h.Machine().View(func(v *fsm.View) { version, _, _ = v.PricesAt(cmp.Or(at, api.PriceTime(v))) })
	if version.Version != 0 {
		entries, err = h.Machine().PriceMap(version.Version)
	}
	return version, entries, err
}

// maxPriceVersions bounds the versions that are listed.
const maxPriceVersions = 1_000

type getPricesInput struct {
	Version uint64 `query:"version" minimum:"1" doc:"a version; if omitted: the one effective now"`
	Model   string `query:"model" doc:"only the entry that prices this model; without version it may be from any layer"`

	At time.Time `query:"at" doc:"with model and without version: its entry and its discount at this time; if omitted: now"`
}

// time returns At as BookAt takes it.
func (in *getPricesInput) time() int64 {
	if in.At.IsZero() {
		return 0
	}
	return in.At.UnixMilli()
}

func (h *Handlers) getPrices(ctx context.Context, in *getPricesInput) (*api.Response[client.PriceBook], error) {
	out := &api.Response[client.PriceBook]{}
	var version schema.PriceVersion
	var operates bool
	var err error
	out.Index, err = h.View(func(v *fsm.View) error {
		operates = api.Caller(ctx).Operates(v)
		all := v.PriceVersions()
		version, _, _ = v.PricesAt(api.PriceTime(v))
		if n := in.Version; n != 0 {
			if n > uint64(len(all)) {
				return api.NotFound("The price book has no version %d.", n)
			}
			version = all[n-1]
		}
		slices.Reverse(all)
		out.Body.Versions = make([]client.PriceVersion, min(len(all), maxPriceVersions))
		for i := range out.Body.Versions {
			out.Body.Versions[i] = wirePriceVersion(all[i])
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	var entries []price.Entry
	switch {
	case in.Model != "":
		m, err := h.pricesOfModel(in, version)
		if err != nil {
			return nil, err
		}
		entries, out.Body.Source = []price.Entry{*m.Entry()}, m.Layer().String()
		if book, err := h.BookAt(in.time()); operates && err == nil && book != nil && book.DiscountOf(m).Name != "" {
			out.Body.Discount = new(wireDiscount(book, book.DiscountOf(m)))
		}
	case version.Version != 0:
		if entries, err = h.Machine().PriceMap(version.Version); err != nil {
			return nil, err
		}
	}
	out.Body.Prices = wirePrices(version, entries)
	return out, nil
}

// pricesOfModel returns the entry that has a model's price.
func (h *Handlers) pricesOfModel(in *getPricesInput, version schema.PriceVersion) (*price.Model, error) {
	if in.Version != 0 {
		book, err := h.Machine().PriceBook(version)
		if m := priceOf(book, in.Model); m != nil || err != nil {
			return m, err
		}
		return nil, api.NotFound("Version %d of the price book has no model %q.", version.Version, in.Model)
	}
	book, err := h.BookAt(in.time())
	if m := priceOf(book, in.Model); m != nil || err != nil {
		return m, err
	}
	return nil, api.NotFound("The price book has no model %q. Check the spelling, or set a price for it.", in.Model)
}

func wirePriceVersion(v schema.PriceVersion) client.PriceVersion {
	return client.PriceVersion{
		Version: v.Version, EffectiveAt: api.MomentOrNull(v.EffectiveAt), CreatedAt: api.Moment(v.CreatedAt),
		Models: v.Models, Digest: hex.EncodeToString(v.Digest[:]),
	}
}

func wirePrices(v schema.PriceVersion, entries []price.Entry) client.Prices {
	if v.Version == 0 {
		return client.Prices{Prices: price.AppendJSON(nil, entries)}
	}
	w := wirePriceVersion(v)
	return client.Prices{
		Version: &w.Version, EffectiveAt: w.EffectiveAt, CreatedAt: &w.CreatedAt, Models: w.Models, Digest: &w.Digest,
		Prices: price.AppendJSON(nil, entries),
	}
}
