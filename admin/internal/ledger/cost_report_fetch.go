package ledger

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/fsm/costreport"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/outbound"
	"github.com/bursar-dev/bursar/internal/vault"
)

// Bounds of reading one cost report.
const (
	maxCostPages     = 20
	maxCostPageBytes = 8 << 20
	costReportWait   = 2 * time.Minute
)

// costAPI is how one kind of provider serves its cost report.
type costAPI struct {
	baseURL, path string
	query         func(from, to time.Time) url.Values
	header        func(key string) http.Header
	add           func(s *bill.Sheet, page []byte) (next string, err error)
}

var costAPIs = map[string]costAPI{
	"openai": {
		baseURL: "https://api.openai.com/v1", path: "/organization/costs", add: (*bill.Sheet).OpenAIPage,
		query: func(from, to time.Time) url.Values {
			return url.Values{"start_time": {strconv.FormatInt(from.Unix(), 10)}, "end_time": {strconv.FormatInt(to.Unix(), 10)}, "group_by[]": {"line_item"}}
		},
		header: func(key string) http.Header { return http.Header{"Authorization": {"Bearer " + key}} },
	},
	"anthropic": {
		baseURL: "https://api.anthropic.com", path: "/v1/organizations/cost_report", add: (*bill.Sheet).AnthropicPage,
		query: func(from, to time.Time) url.Values {
			return url.Values{"starting_at": {from.Format(time.RFC3339)}, "ending_at": {to.Format(time.RFC3339)}, "group_by[]": {"description"}}
		},
		header: func(key string) http.Header {
			return http.Header{"X-Api-Key": {key}, "Anthropic-Version": {"2023-06-01"}}
		},
	},
}

// addReport adds the provider's side to a sheet. Its errors are shown to the report's account, so they have
// nothing of a response or of the operator's network.
func (c CostReports) addReport(ctx context.Context, s *costreport.Settings, sheet *bill.Sheet) error {
	key, err := c.Vault.Open(s.Sealed, s.Account, costreport.KeyField(s.ID))
	if errors.Is(err, vault.ErrDiscarded) {
		return err
	}
	if err != nil {
		c.Log.Warn("an admin key cannot be decrypted", "account", s.Account, "cost_report", s.ID, "error", err)
		return message.New("The stored admin key cannot be decrypted. Ask an operator to check the master key of the cluster's leader (--master-key-file).")
	}
	allow, connect := c.Outside.Allow, outbound.Client
	if s.Account == "" {
		allow = allow.And(c.Outside.ProviderAllow)
	}
	if !strings.HasPrefix(strings.ToLower(s.BaseURL), "https:") {
		connect = outbound.PlainClient
	}
	web := connect(allow)
	defer web.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(ctx, costReportWait)
	defer cancel()

	kind := costAPIs[s.Kind]
	query := kind.query(time.UnixMilli(sheet.From).UTC(), time.UnixMilli(sheet.To).UTC())
	query.Set("bucket_width", "1d")
	query.Set("limit", strconv.Itoa(costreport.Days))
	for range maxCostPages {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.BaseURL+kind.path+"?"+query.Encode(), nil)
		if err != nil {
			return err
		}
		req.Header = kind.header(key)
		page, err := c.page(web, req, s)
		if err != nil {
			return err
		}
		next, err := kind.add(sheet, page)
		if err != nil || next == "" {
			return err
		}
		query.Set("page", next)
	}
	return message.New("The provider's report has more than %d pages, which is too many to read. Upload an export of the bill instead.", maxCostPages)
}

func (c CostReports) page(web *http.Client, req *http.Request, s *costreport.Settings) ([]byte, error) {
	resp, err := web.Do(req)
	switch {
	case errors.Is(err, outbound.ErrPlain), outbound.IsProhibited(err):
		return nil, message.New("The base URL is not a public HTTPS address. Change it, or ask an operator to allow it (--outbound-allow).")
	case err != nil:
		c.Log.Warn("a cost report cannot be reached", "account", s.Account, "cost_report", s.ID, "error", err)
		return nil, message.New("The provider cannot be reached. Check the base URL, or ask an operator to look in the leader's log for the cause.")
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusOK:
	case http.StatusUnauthorized, http.StatusForbidden:
		return nil, message.New("The provider refused the key with status %d. Check that it is an admin key, not an API key.", resp.StatusCode)
	default:
		return nil, message.New("The provider responded with status %d. Check the base URL, or retry later.", resp.StatusCode)
	}
	page, err := io.ReadAll(io.LimitReader(resp.Body, maxCostPageBytes+1))
	switch {
	case err != nil:
		return nil, message.New("The provider's response was cut off. Retry later.")
	case len(page) > maxCostPageBytes:
		return nil, message.New("A page of the provider's report is larger than %d MiB, which is too large to read. Upload an export of the bill instead.", maxCostPageBytes>>20)
	}
	return page, nil
}
