package bill

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The formats that are recognized by their columns. In these, "a|b" is the first of the two that a
// file has, and a name that ends in ? may be missing. Case and punctuation do not count, so
// lineItem/UsageType (CUR) is also line_item_usage_type (CUR 2.0).
var (
	// platform.openai.com/usage exports the fields of /v1/organization/costs and …/usage/completions.
	OpenAICosts = Mapping{
		Format: "openai-costs", Date: "start_time", End: "end_time", Model: "line_item", Currency: "amount_currency", FirstOfModel: true,
		Amounts: cost("amount_value"),
	}
	OpenAIUsage = Mapping{
		Format: "openai-usage", Date: "start_time", End: "end_time", Model: "model",
		Amounts: []Column{
			{Capability: "input_tokens", Name: "input_tokens"},
			{Capability: "output_tokens", Name: "output_tokens"},
			{Capability: "cached_tokens", Name: "input_cached_tokens", Optional: true},
			{Capability: "requests", Name: "num_model_requests", Optional: true},
		},
	}
	formats = []*Mapping{
		&OpenAICosts, &OpenAIUsage,
		{ // days without use
			Format: "openai-costs", Date: "start_time", End: "end_time", Amounts: cost("amount_value?"),
			only: []string{"start_time", "end_time", "start_time_iso", "end_time_iso"},
		},
		{Format: "anthropic-costs", Date: "usage_date_utc", Model: "model|model_version?", Amounts: cost("cost_usd")},
		{Format: "anthropic-tokens", Date: "usage_date_utc", Model: "model_version|model", Amounts: []Column{
			{Capability: "input_tokens", Name: "usage_input_tokens_no_cache+usage_input_tokens_cache_read+" +
				"usage_input_tokens_cache_write_5m+usage_input_tokens_cache_write_1h"},
			{Capability: "output_tokens", Name: "usage_output_tokens"},
			{Capability: "cached_tokens", Name: "usage_input_tokens_cache_read"},
		}},
		{Format: "openrouter", Date: "created_at", Model: "model_permaslug", Amounts: []Column{
			{Capability: Cost, Name: "cost_total"},
			{Capability: "input_tokens", Name: "tokens_prompt", Optional: true},
			{Capability: "output_tokens", Name: "tokens_completion", Optional: true},
			{Capability: "cached_tokens", Name: "tokens_cached", Optional: true},
		}},
		{Format: "openrouter", Date: "date", Model: "model_permaslug", Amounts: []Column{ // by day, with the fields of /api/v1/activity
			{Capability: Cost, Name: "usage"},
			{Capability: "input_tokens", Name: "prompt_tokens", Optional: true},
			{Capability: "output_tokens", Name: "completion_tokens", Optional: true},
			{Capability: "cached_tokens", Name: "cached_tokens", Optional: true},
			{Capability: "requests", Name: "requests", Optional: true},
		}},
		{
			Format: "focus", Date: "ChargePeriodStart", End: "ChargePeriodEnd", Amounts: cost("BilledCost"),
			Model:    "x_SkuMeterName|ChargeDescription|SkuMeter|SkuId|ServiceName?",
			services: []string{"ServiceName", "ServiceCategory", "x_SkuMeterCategory"}, charge: "ChargeCategory",
		},
		{
			Format: "aws-cur", Date: "lineItem/UsageStartDate", End: "lineItem/UsageEndDate?", Model: "lineItem/UsageType?",
			Amounts:  cost("lineItem/UnblendedCost"),
			services: []string{"product/ProductName", "product", "lineItem/ProductCode", "lineItem/LineItemDescription"}, charge: "lineItem/LineItemType",
		},
		{
			Format: "azure", Date: "Date|UsageDate|UsageDateTime", Model: "MeterName|Meter", Amounts: azureCost,
			services: []string{"MeterCategory", "ServiceName", "ConsumedService"}, monthFirst: true,
		},
		{Format: "azure", Date: "UsageDate", Model: "Model|ServiceName?", Amounts: azureCost, services: []string{"ServiceName"}, monthFirst: true},
		{Format: "google-bigquery", Date: "usage_start_time", Model: "sku.description", Amounts: cost("cost"), services: []string{"service.description"}},
		{
			Format: "google", Date: "Date|Usage start date", End: "Usage end date?", Model: "SKU description",
			Amounts: cost("Unrounded subtotal|Unrounded cost|Subtotal|Cost"), services: []string{"Service description"},
			zone: "America/Los_Angeles",
		},
		{Format: "columns", Date: "date|day", Model: "model", Amounts: cost("cost|cost_usd")},
	}
	// costExplorer stands for every pivot table. Its columns are known only from its header.
	costExplorer = &Mapping{Format: "aws-cost-explorer"}

	azureCost = cost("CostUSD|CostInBillingCurrency|PreTaxCost|Cost")
)

func cost(name string) []Column { return []Column{{Capability: Cost, Name: name}} }

// detect returns the known format of a file with these columns.
func detect(h *header) (*Mapping, error) {
	names := []string{costExplorer.Format}
	for _, m := range formats {
		others := m.only != nil && (len(h.names) != len(m.only) || slices.ContainsFunc(m.only, func(name string) bool { return h.index(name) < 0 }))
		if found := m.in(h); !others && found.missing(h) == "" {
			return found, nil
		}
		names = append(names, m.Format)
	}
	if pivotOf(h) != nil {
		return costExplorer, nil
	}
	sorting.Strings(names)
	names = slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "columns" })
	return nil, message.New("This file has the columns %s, which match %w. Export the bill by day and model in one of these formats: %s. Or, to use this file, enter a column mapping such as date=Day,model=Model,cost=Amount.",
		listed(h.names), ErrUnknownFormat, strings.Join(names, ", "))
}

// ErrUnknownFormat says that a bill can be read only with a Mapping.
var ErrUnknownFormat = errors.New("no known format")

// in returns a known format with the names that its columns have in a header.
func (m Mapping) in(h *header) *Mapping {
	choose := func(names string) string {
		names, optional := strings.CutSuffix(names, "?")
		for name := range strings.SplitSeq(names, "|") {
			if h.index(name) >= 0 {
				return name
			}
		}
		if optional {
			return ""
		}
		return names
	}
	m.Date, m.End, m.Model, m.Amounts = choose(m.Date), choose(m.End), choose(m.Model), slices.Clone(m.Amounts)
	m.Member, m.kind = choose(m.Member), choose(m.kind)
	m.Currency = choose(m.Currency)
	for i := range m.Amounts {
		m.Amounts[i].Name = choose(m.Amounts[i].Name)
	}
	return &m
}

var (
	// aiService matches the services of a cloud that sell models.
	aiService = regexp.MustCompile(`(?i)bedrock|openai|cognitive ?services|foundry|vertex|gemini|generative|claude|anthropic|mistral|llama|cohere|token|\bai\b|machine learning`)
	// searchService matches the search indexes that clouds sell among their AI services.
	searchService = regexp.MustCompile(`(?i)\b(cognitive|ai) search|^microsoft\.search$`)
	// marketplace matches the product of a model that AWS resells. Its usage types name no model.
	marketplace = regexp.MustCompile(`([^"]+) \(Amazon Bedrock Edition\)`)
	// modelSeries matches the series in Azure's subcategory, as in "Azure OpenAI GPT5". Its meters begin with the version.
	modelSeries  = regexp.MustCompile(`(?i)gpt|grok|deepseek|llama|kimi|qwen|flux|\bphi`)
	versionFirst = regexp.MustCompile(`^[KRVkrv]?\d`)
	// lineItem matches the model in OpenAI's "batch api | gpt-realtime audio, input".
	lineItem = regexp.MustCompile(`^(?:[^,|]*\| *)?([^,]*?)(?: (?:audio|text|image))?(?:,|$)`)
)
