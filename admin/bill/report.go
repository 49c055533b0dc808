package bill

import (
	"bytes"
	"cmp"
	"encoding/json"
	"math/big"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/internal/message"
)

const reportDay = 24 * time.Hour

// openAIBucket is a day of /v1/organization/costs, in dollars.
type openAIBucket struct {
	Start   int64 `json:"start_time"`
	End     int64 `json:"end_time"`
	Results []struct {
		Model    string `json:"model"`
		LineItem string `json:"line_item"`
		Amount   struct {
			Value    json.Number `json:"value"`
			Currency string      `json:"currency"`
		} `json:"amount"`
	} `json:"results"`
}

// anthropicBucket is a day of /v1/organizations/cost_report, in cents.
type anthropicBucket struct {
	Start   time.Time `json:"starting_at"`
	End     time.Time `json:"ending_at"`
	Results []struct {
		Model       string      `json:"model"`
		Description string      `json:"description"`
		Amount      json.Number `json:"amount"`
		Currency    string      `json:"currency"`
	} `json:"results"`
}

// maxReportValues bounds the JSON of a page. A result takes about 25 bytes for each value, and a page has up to 8 MiB.
const maxReportValues = 500_000

// Errors about a report repeat nothing of it: the server may have echoed the admin key.
var errNoReport = message.New("The response is not a cost report. Check that you chose the right provider for the report, and that the base URL is correct.")

// OpenAIPage adds a page of OpenAI's cost report. next is the cursor of the following page, or "".
func (s *Sheet) OpenAIPage(page []byte) (next string, err error) {
	return eachBucket(page, func(b *openAIBucket) error {
		for _, r := range b.Results {
			if item := lineItem.FindStringSubmatch(r.LineItem); item != nil {
				r.LineItem = item[1]
			}
			if err := s.reported(time.Unix(b.Start, 0), time.Unix(b.End, 0), cmp.Or(r.Model, r.LineItem), r.Amount.Value, 0, r.Amount.Currency); err != nil {
				return err
			}
		}
		return nil
	})
}

// AnthropicPage is OpenAIPage for Anthropic's cost report.
func (s *Sheet) AnthropicPage(page []byte) (next string, err error) {
	return eachBucket(page, func(b *anthropicBucket) error {
		for _, r := range b.Results {
			if err := s.reported(b.Start, b.End, cmp.Or(r.Model, r.Description), r.Amount, 2, r.Currency); err != nil {
				return err
			}
		}
		return nil
	})
}

func eachBucket[B any](data []byte, f func(*B) error) (next string, err error) {
	var page struct {
		Data    []B    `json:"data"`
		HasMore *bool  `json:"has_more"`
		Next    string `json:"next_page"`
	}
	if bytes.Count(data, []byte(",")) > maxReportValues { // each empty result would take 64 bytes
		return "", errNoReport
	}
	if json.Unmarshal(data, &page) != nil || page.Data == nil || page.HasMore == nil || *page.HasMore && page.Next == "" {
		return "", errNoReport
	}
	for i := range page.Data {
		if err := f(&page.Data[i]); err != nil {
			return "", err
		}
	}
	if !*page.HasMore {
		return "", nil
	}
	return page.Next, nil
}

// reported adds one result of a report, whose amount is in 10^-shift dollars.
func (s *Sheet) reported(start, end time.Time, model string, amount json.Number, shift int, currency string) error {
	if amount == "" { // the amount is optional
		return nil
	}
	if !start.Truncate(reportDay).Equal(start) || !end.After(start) || end.Sub(start) > reportDay {
		return message.New("The provider's report cannot be compared with the costs that Bursar recorded, because it is not broken down by day in UTC. Upload an export of the bill instead.")
	}
	date := start.UTC().Format(time.DateOnly)
	cost, err := ParseAmount(rounded(string(amount), scale-shift), shift)
	switch {
	case err != nil:
		return message.New("An amount for %s in the provider's report cannot be read. %w", date, err)
	case currency != "" && !strings.EqualFold(currency, "usd"):
		return message.New("The provider's report for %s has an amount in a currency other than USD. To compare these costs, upload an export of the bill and enter an exchange rate.", date)
	}
	model = strings.ToValidUTF8(model[:min(len(model), maxModel)], "")
	return s.Bill(&Row{Day: start.UnixMilli(), Model: model, Amounts: []Amount{cost}}, []Column{{Capability: Cost}})
}

// rounded returns a number with at most so many decimals: a report's amounts are floats of any precision. A text that is
// no number, or too long to compute with, stays as it is.
func rounded(number string, decimals int) string {
	const maxExponentBytes = len("-6176") // of a decimal128
	_, exponent, _ := strings.Cut(strings.ToLower(number), "e")
	if len(number) <= maxNumberBytes && len(exponent) <= maxExponentBytes {
		if r, ok := new(big.Rat).SetString(number); ok {
			return r.FloatString(decimals)
		}
	}
	return number
}

// CompareCost has the cost compared from From to To, even if no bill has a row.
func (s *Sheet) CompareCost() { s.cover(Cost, s.From) }
