package price

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelname"
)

// The hazard: a vendor states a fee or a multiplier for all its models, and a price map repeats it in only some entries.
// Each new model would lack it. So vendorRules has each such rule once.
//
// A model's own price from the operator wins over a rule, and an entry with the rule's name replaces the rule's value.
// Replicas must price alike and old lines are verified again, so a change of this table needs a new cluster version.

// vendorRule is a price that a seller states for many models.
type vendorRule struct {
	name   string   // of the entry that replaces its value
	seller string   // as a Discount names it
	when   string   // what a call must have: a tool, a region or a speed
	models []string // patterns; nil: all of the seller's
	except []string
	price  fixedPrice
}

// What a rule can depend on, besides a completion window.
const (
	webSearch        = "web_search"
	webSearchPreview = "web_search_preview" // the Quality of a call that offers that tool
	regionalEndpoint = "regional_endpoint"
	inferenceInUS    = "inference_geo_us"
	dataResidency    = "data_residency"
)

const (
	// windowPrefix begins the Speed of a background response with a completion window.
	windowPrefix = "completion_window_"
	// MarkWindow is in Detail.Uncertain of a call whose completion window has no known discount.
	MarkWindow = "background_options.completion_window"
)

// searchModels search in every call, and are offered no tool. So the operator's own price for one is the whole call's.
const searchModels = "*-search-preview*"

var (
	claudeModels   = []string{"*claude-*"}
	claudeBefore45 = []string{
		"*claude-instant*", "*claude-2*", "*claude-v2*", "*claude-3*", "*claude-4-*",
		"*claude-*-4", "*claude-*-4@*", "*claude-*-4-2025*", "*claude-*-4-0", "*claude-opus-4-1*",
	}
	claudeBefore46 = slices.Concat(claudeBefore45, []string{"*claude-*-4-5*"})

	// gptBeforeMarch2026 were released before 5 March 2026, the day of GPT-5.4.
	gptBeforeMarch2026 = []string{
		"gpt-3*", "gpt-4*", "gpt-5", "gpt-5-*", "gpt-5.1", "gpt-5.1-*", "gpt-5.2*", "gpt-5.3*", "gpt-oss-*", "gpt-image-1*", "*-2025-*",
		"gpt-audio", "gpt-audio-mini", "gpt-audio-1.5", "gpt-realtime", "gpt-realtime-mini", "gpt-realtime-1.5",
	}
	// residencyRegions are those of OpenAI's endpoints, as openai 3.77.0 for Python lists them.
	residencyRegions = []string{"us", "eu", "ae", "au", "in", "jp"}
)

// vendorRules has the rules of cluster version 12. The first that fits a call counts.
var vendorRules = []vendorRule{
	// https://developers.openai.com/api/docs/pricing: the preview costs more with a model that does not reason.
	{"openai/web_search_preview", "openai", webSearchPreview, []string{"*gpt-4*", "*gpt-3*"}, nil, fixedPriceOf(baseSearchMedium, 25, 3)},
	{"openai/web_search_preview", "openai", webSearch, []string{searchModels}, nil, fixedPriceOf(baseSearchMedium, 25, 3)},
	{"openai/web_search", "openai", webSearch, nil, nil, fixedPriceOf(baseSearchMedium, 1, 2)},

	// https://developers.openai.com/api/docs/guides/background
	{"openai/completion_window_2h", "openai", windowPrefix + "2h", nil, nil, fixedPriceOf(baseFast, 7, 1)},
	{"openai/completion_window_8h", "openai", windowPrefix + "8h", nil, nil, fixedPriceOf(baseFast, 6, 1)},

	// https://platform.claude.com/docs/en/about-claude/pricing, which states the multipliers for future models, too.
	{"anthropic/web_search", "anthropic", webSearch, claudeModels, nil, fixedPriceOf(baseSearchMedium, 1, 2)},
	{"anthropic/web_search", bedrock, webSearch, []string{"*claude_platform/*"}, nil, fixedPriceOf(baseSearchMedium, 1, 2)},
	{"anthropic/inference_geo_us", "anthropic", inferenceInUS, claudeModels, claudeBefore46, fixedPriceOf(baseGeoUS, 11, 1)},
	{"bedrock/regional_endpoint", bedrock, regionalEndpoint, claudeModels, claudeBefore45, fixedPriceOf(baseRegional, 11, 1)},
	{"vertex_ai/regional_endpoint", vertex, regionalEndpoint, claudeModels, claudeBefore45, fixedPriceOf(baseRegional, 11, 1)},

	// The fees that LiteLLM 1.116.0 lists for these clouds' models. Azure bills any other model's search as Grounding
	// with Bing: https://learn.microsoft.com/en-us/azure/ai-foundry/openai/how-to/web-search
	{"vertex_ai/web_search", vertex, webSearch, claudeModels, nil, fixedPriceOf(baseSearchMedium, 1, 2)},
	{"azure_ai/web_search", azure, webSearch, claudeModels, nil, fixedPriceOf(baseSearchMedium, 1, 2)},
	{"azure/web_search", azure, webSearch, nil, nil, fixedPriceOf(baseSearchMedium, 14, 3)},
}

// allVendorRules adds those of cluster version 13.
var allVendorRules = slices.Concat(vendorRules, []vendorRule{
	// The fees that LiteLLM 1.116.0 lists for GPT at Mantle: https://github.com/BerriAI/litellm/pull/39610
	{"bedrock/web_search_govcloud", bedrock, webSearch, []string{"*us-gov*gpt-*"}, nil, fixedPriceOf(baseSearchMedium, 144, 4)},
	{"bedrock/web_search", bedrock, webSearch, []string{"*gpt-*"}, nil, fixedPriceOf(baseSearchMedium, 12, 3)},

	// https://developers.openai.com/api/docs/guides/data-residency
	{"openai/data_residency", "openai", dataResidency, []string{"gpt-*"}, gptBeforeMarch2026, fixedPriceOf(baseRegional, 11, 1)},
})

// anthropicBatchShare is the share of a price that a batch costs at Anthropic, also for the cache:
// https://platform.claude.com/docs/en/about-claude/pricing
var anthropicBatchShare = Decimal{Coef: 5, Scale: 1}

// settledKeys are keys of LiteLLM 1.117.1 that look like gaps, and leave no cost uncertain. They are not in gapRules,
// because cluster version 13 marks the calls of a stored entry that has them.
var settledKeys = []string{
	// vendorRules has these discounts.
	"background_completion_window_discount_multiplier_2h",
	"background_completion_window_discount_multiplier_8h",

	// These are settings of the protocol.
	providerEntry + ".fal_ai_default_duration_seconds",
	providerEntry + ".fal_ai_supports_fractional_duration",
	providerEntry + ".fal_ai_uses_duration_seconds_suffix",
}

// Completed returns the entry with the prices that follow from its own by a vendor's rule, and without the gaps that are
// settled. It returns e itself if nothing changes. These are the rules of cluster version 14, and the only changes that
// the catalog's generator makes to a listed model's prices.
func (e *Entry) Completed() *Entry {
	if slices.ContainsFunc(e.Gaps, isSettledGap) {
		e = new(*e)
		e.Gaps = slices.DeleteFunc(slices.Clone(e.Gaps), isSettledGap)
	}
	if e.Provider != "anthropic" {
		return e
	}
	completed := *e
	completed.Prices = withBatchWrites(e.Prices)
	completed.Schedule = slices.Clone(e.Schedule)
	before := completed.Prices
	for i, change := range e.Schedule {
		after := withBatchWrites(e.At(change.At).Prices)
		completed.Schedule[i] = change.extendedTo(before, after)
		before = after
	}
	if completed.Equal(e) {
		return e
	}
	return &completed
}

func isSettledGap(gap string) bool {
	return slices.ContainsFunc(settledKeys, func(key string) bool { return markText(key) == gap })
}

// withBatchWrites adds the batch price of a one-hour cache write wherever the five-minute write has a batch price.
func withBatchWrites(listed []Price) []Price {
	prices := slices.Clone(listed)
	for _, p := range listed {
		threshold := p.Field.over()
		isHourWrite := p.Field == newField(baseCacheCreation1h, threshold, Standard)
		writesInBatches := hasField(listed, newField(baseCacheCreation, threshold, Batch))
		field := newField(baseCacheCreation1h, threshold, Batch)
		if !isHourWrite || !writesInBatches || hasField(listed, field) {
			continue
		}
		if value, ok := p.Value.times(anthropicBatchShare); ok {
			prices = append(prices, Price{Field: field, Value: value})
		}
	}
	slices.SortFunc(prices, byField)
	return prices
}

// WithCompletedEntries returns the book with Entry.Completed applied to each model, whichever layer has the model.
// Call it after Announced, so that a derived price follows the announced changes.
func (b *Book) WithCompletedEntries() *Book {
	if b == nil {
		return nil
	}
	with := *b
	with.announced = map[*Model]*Model{}
	maps.Copy(with.announced, b.announced)
	for _, l := range b.layers {
		for i := range l.models {
			m := &l.models[i]
			entry := cmp.Or(b.announced[m], m).entry
			if completed := entry.Completed(); completed != entry {
				with.announced[m] = new(completed.compile(m.layer))
			}
		}
	}
	return &with
}

// fixedPriceOf returns the price coef / 10^scale.
func fixedPriceOf(b base, coef uint64, scale uint8) fixedPrice {
	p := fixedPrice{field: Field(b), value: Decimal{Coef: coef, Scale: scale}}
	p.hi, p.lo = p.value.fixed()
	return p
}

// WithVendorRules returns the book with the vendors' rules, and the maker's price at a cloud.
func (b *Book) WithVendorRules() *Book {
	ruled := b.withRules(allVendorRules)
	if ruled != nil {
		ruled.rulesCoverCopies = true
	}
	return ruled
}

// WithFewerVendorRules is WithVendorRules as cluster version 12 had it. Its ledger lines are verified by it.
func (b *Book) WithFewerVendorRules() *Book { return b.withRules(vendorRules) }

func (b *Book) withRules(rules []vendorRule) *Book {
	if b == nil {
		return nil
	}
	ruled := *b
	ruled.vendorRules = rules
	return &ruled
}

// HasVendorRules reports whether the book is a result of WithVendorRules.
func (b *Book) HasVendorRules() bool { return b != nil && b.vendorRules != nil }

// IsCompletionWindow reports whether a speed is a completion window, which is slower than the standard one.
func IsCompletionWindow[T Text](speed T) bool { return hasPrefix(speed, windowPrefix) }

// findRule returns the rule that a seller has for a model under a condition, or nil.
func findRule[S, W Text](b *Book, seller S, m *Model, when W) *vendorRule {
	matches := func(pattern string) bool { return modelname.MatchCase(pattern, m.Name) }
	for i := range b.vendorRules {
		r := &b.vendorRules[i]
		if !equal(when, r.when) || !isSellers(seller, r.seller) {
			continue
		}
		isNamed := r.models == nil || slices.ContainsFunc(r.models, matches)
		if isNamed && !slices.ContainsFunc(r.except, matches) {
			return r
		}
	}
	return nil
}

// ruleFor returns the rule of a call's seller, or nil. An entry that was added by hand may name no seller. The prefixes
// of the call's names then do. For a discount only the first counts, since every compatible server also has openai/.
func ruleFor[T, W Text](b *Book, m *Model, c *Call[T], at *sale, when W) *vendorRule {
	if seller := cmp.Or(at.cloud, b.providerOf(m)); seller != "" {
		return findRule(b, seller, m, when)
	}
	for i := range c.names() {
		prefix := before(c.name(i), '/')
		if len(prefix) == 0 {
			continue
		}
		if r := findRule(b, prefix, m, when); r != nil || IsCompletionWindow(when) {
			return r
		}
	}
	return nil
}

// multiplier returns a rule's multiplier, or nil if r is nil.
func (b *Book) multiplier(r *vendorRule, at int64) *fixedPrice {
	if r == nil {
		return nil
	}
	if entry := b.dated(b.exactly(r.name), at); entry != nil {
		return cmp.Or(entry.first(r.price.field.base()), &r.price)
	}
	return &r.price
}

// isOwnPrice reports whether one of a model's prices is the operator's, and so wins over a rule. An override begins as a
// copy of the list's entry, so a price that it shares with that entry is still the list's. p may be nil.
func (b *Book) isOwnPrice(m *Model, p *fixedPrice) bool {
	if p == nil || m.isListPrice() {
		return false
	}
	if !b.rulesCoverCopies || m.layer != Override {
		return true
	}
	isSame := func(listed fixedPrice) bool { return listed.field == p.field && listed.value == p.value }
	for _, l := range b.stack() {
		if below := l.names[m.Name]; below != nil && below.layer != Override {
			return !below.isListPrice() || !slices.ContainsFunc(below.prices, isSame)
		}
	}
	return true
}

// takesPremiums reports whether the rules for regions apply to a model. The operator's own price must name its seller.
func (b *Book) takesPremiums(m *Model) bool {
	if !m.isForEverySeller() {
		return true
	}
	return b.rulesCoverCopies && m.entry.Provider != ""
}

// searchFee returns the price of a web search. listed is the fee in the model's entry, or nil. The result is nil only
// if listed is.
func searchFee[T Text](b *Book, m *Model, c *Call[T], at *sale, u Usage, listed *fixedPrice) *fixedPrice {
	if own := cmp.Or(listed, m.first(baseSearchMedium)); b.isOwnPrice(m, own) {
		return own
	}
	if m.isForEverySeller() && modelname.MatchCase(searchModels, m.Name) {
		return listed
	}
	var r *vendorRule
	isPreview := equal(c.Quality, webSearchPreview)
	if isPreview {
		r = ruleFor(b, m, c, at, webSearchPreview)
	}
	// A price map lists the preview's fee, so it knows of a model that the preview's rule does not name.
	listIsCloser := isPreview && r == nil && listed != nil && !at.makersPrice
	if r == nil {
		r = ruleFor(b, m, c, at, webSearch)
	}
	if r == nil || listIsCloser || m.free() {
		return listed
	}
	if entry := b.dated(b.exactly(r.name), c.At); entry != nil {
		return cmp.Or(entry.find(u, Standard, 0), entry.first(baseSearchMedium), &r.price)
	}
	if listed == nil {
		return cmp.Or(toolFee(b, m, c, u), &r.price)
	}
	return &r.price
}

// windowDiscount returns the multiplier of a call's completion window, or nil. It is stated for the standard tier.
func windowDiscount[T Text](b *Book, m *Model, c *Call[T], at *sale) *fixedPrice {
	if c.Tier != Standard {
		return nil
	}
	return b.multiplier(ruleFor(b, m, c, at, c.Speed), c.At)
}

// regionalPremium returns the multiplier that a rule gives a call outside the global endpoint, or nil. listed is the
// multiplier in the model's entry, or nil.
func regionalPremium[T Text](b *Book, m *Model, c *Call[T], at *sale, listed *fixedPrice) *fixedPrice {
	switch {
	case !b.takesPremiums(m), b.isOwnPrice(m, listed):
		return nil
	case isSellers(m.entry.Provider, vertex):
		return b.multiplier(findRule(b, vertex, m, regionalEndpoint), c.At)
	case at.cloud != "":
		return nil
	case m.entry.Provider == "openai" && isResidencyRegion(c.Region):
		return b.multiplier(findRule(b, m.entry.Provider, m, dataResidency), c.At)
	case equal(c.Region, "us"):
		return b.multiplier(findRule(b, m.entry.Provider, m, inferenceInUS), c.At)
	}
	return nil
}

func isResidencyRegion[T Text](region T) bool {
	return slices.ContainsFunc(residencyRegions, func(r string) bool { return equal(region, r) })
}

// isSellers reports whether an entry's provider is a seller, or one of its APIs such as bedrock_converse.
func isSellers[T Text](provider T, seller string) bool {
	if !hasPrefix(provider, seller) {
		return false
	}
	return len(provider) == len(seller) || strings.IndexByte("_-", provider[len(seller)]) >= 0
}

func hasPrefix[T Text](s T, prefix string) bool {
	return len(s) >= len(prefix) && equal(s[:len(prefix)], prefix)
}
