package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"time"
)

// CostReport is a provider's cost report, which the cluster compares with the ledger every day.
type CostReport struct {
	ID        string   `json:"id,omitempty" readOnly:"true"`
	Kind      string   `json:"kind" enum:"openai,anthropic"`
	BaseURL   string   `json:"base_url,omitempty" unset:"kind: openai=https://api.openai.com/v1 anthropic=https://api.anthropic.com" maxLength:"2000" doc:"with /v1 for OpenAI, without for Anthropic; default: the provider's public API"`
	AdminKey  string   `json:"admin_key,omitempty" writeOnly:"true" maxLength:"4096" doc:"encrypted at rest and never returned; omit it to keep the stored one, if kind and base_url are unchanged"`
	Providers []string `json:"providers,omitempty" maxItems:"100" doc:"ids of the providers whose requests it bills: the account's own, or the cluster's for a report of the cluster; without providers and models: the provider with the report's id"`
	Models    []string `json:"models,omitempty" maxItems:"100" doc:"patterns, such as gpt-*: it also bills events of these models that did not go through a gateway"`
	Tolerance string   `json:"tolerance,omitempty" unset:"1.00" doc:"USD by which a day's totals may differ; if omitted: 1.00"`

	Status    string     `json:"status,omitempty" readOnly:"true" enum:"pending,matches,differs,failed" doc:"of the last run; pending: a run was asked for and has not ended"`
	LastRunAt *time.Time `json:"last_run_at,omitempty" readOnly:"true"`

	Warnings []string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a PUT: what it has cleared"`
}

// CostReportRun is one comparison of a cost report with the ledger.
type CostReportRun struct {
	Number     uint64          `json:"number" doc:"counts the report's runs"`
	At         time.Time       `json:"at"`
	Status     string          `json:"status" enum:"matches,differs,failed"`
	Error      string          `json:"error,omitempty" doc:"why it failed"`
	Unrecorded string          `json:"unrecorded" doc:"USD billed beyond the ledger on the days that differ: spend that bypassed Bursar, or prices that are too low"`
	Days       []CostReportDay `json:"days" nullable:"false" doc:"oldest first"`
}

// CostReportDay compares one UTC day.
type CostReportDay struct {
	Day     string            `json:"day" doc:"as 2026-01-31"`
	Status  string            `json:"status" enum:"matches,differs,settling" doc:"settling: the ledger has more for yesterday, which the provider may still bill"`
	Amounts BillAmounts       `json:"amounts"`
	Models  []CostReportModel `json:"models" nullable:"false" doc:"the 10 that differ most, of those that differ by more than a cent"`
}

// CostReportModel compares one model, or another item of the report, on a day.
type CostReportModel struct {
	Model   string      `json:"model"`
	Amounts BillAmounts `json:"amounts"`
}

func costReportsPath(account string) string {
	if account == "" {
		return "/v1/cost-reports"
	}
	return accountPath(account) + "/cost-reports"
}

func costReportPath(account, id string) string {
	return costReportsPath(account) + "/" + url.PathEscape(id)
}

// PutCostReport creates or replaces the cost report r.ID of an account, and asks for a run. Here and in the
// other methods for cost reports, account "" is the whole cluster.
func (a *Admin) PutCostReport(ctx context.Context, account string, r CostReport) (CostReport, error) {
	return write[CostReport](ctx, a, http.MethodPut, costReportPath(account, r.ID), repeatable, r)
}

// CostReport returns a cost report, without its admin key.
func (a *Admin) CostReport(ctx context.Context, account, id string) (CostReport, error) {
	return get[CostReport](ctx, a, costReportPath(account, id))
}

// CostReports lists cost reports by id.
func (a *Admin) CostReports(ctx context.Context, account string) iter.Seq2[CostReport, error] {
	return pages[CostReport](ctx, a, costReportsPath(account), url.Values{})
}

// DeleteCostReport deletes a cost report with its admin key and its runs.
func (a *Admin) DeleteCostReport(ctx context.Context, account, id string) error {
	return a.remove(ctx, costReportPath(account, id))
}

// RunCostReport asks for a run and returns at once. The report's Status is "pending" until the run has ended.
func (a *Admin) RunCostReport(ctx context.Context, account, id string) (CostReport, error) {
	return write[CostReport](ctx, a, http.MethodPost, costReportPath(account, id)+"/runs", repeatable, nil)
}

// CostReportRuns lists the last 30 runs of a cost report, newest first.
func (a *Admin) CostReportRuns(ctx context.Context, account, id string) iter.Seq2[CostReportRun, error] {
	return pages[CostReportRun](ctx, a, costReportPath(account, id)+"/runs", url.Values{})
}

// Bill is the body of POST …/reconciliations: a provider's CSV export, and how to read it.
type Bill struct {
	CSV        string   `json:"csv" required:"false" doc:"the text of the file"`
	Map        []string `json:"map,omitempty" maxItems:"20" doc:"KEY=COLUMN, where KEY is date, model, cost, currency, end or a capability; not needed for the exports of OpenAI, Anthropic, OpenRouter, Azure, AWS, Google and FOCUS"`
	Delimiter  string   `json:"delimiter,omitempty" enum:"comma,semicolon,tab" doc:"the one to try first; the header decides"`
	DateFormat string   `json:"date_format,omitempty" doc:"of dates that are not ISO 8601, such as DD.MM.YYYY"`
	CostUnit   string   `json:"cost_unit,omitempty" enum:"usd,cent,micro,nano" doc:"default: usd"`
	Timezone   string   `json:"timezone,omitempty" doc:"of the provider's days; default: UTC"`
	Aliases    []string `json:"aliases,omitempty" maxItems:"100" doc:"PATTERN=NAME: models that match are compared under one name"`
	Only       []string `json:"only,omitempty" maxItems:"100" doc:"patterns of the models to compare; default: all"`
	Tolerance  string   `json:"tolerance,omitempty" doc:"dollars by which a day's model may differ, such as 0.01; default: 0"`

	File          string   `json:"file,omitempty" doc:"in place of csv: the file as it was saved, in base64; CSV in any usual encoding, gzipped or not, or .xlsx"`
	Decimal       string   `json:"decimal,omitempty" enum:"point,comma" doc:"the decimal separator; default: what the numbers show"`
	ExchangeRates []string `json:"exchange_rates,omitempty" maxItems:"20" doc:"what one unit of the bill's currency is worth in USD, such as EUR=1.08"`

	Providers []string `json:"providers,omitempty" maxItems:"100" doc:"ids of the providers whose calls it bills; default: all calls"`
}

// Reconciliation says where a bill and the ledger differ.
type Reconciliation struct {
	Format   string           `json:"format" doc:"the format that the file was read as"`
	Compared int              `json:"compared" doc:"combinations of day, model and capability"`
	Beyond   int              `json:"beyond_tolerance" doc:"how many of them differ"`
	LeftOut  int              `json:"left_out" doc:"rows of the bill whose models were not compared"`
	Items    []BillDifference `json:"items" nullable:"false" doc:"the first 1,000 that differ, by day and model"`
	Totals   []BillAmounts    `json:"totals" nullable:"false" doc:"of everything that was compared"`
	Notes    []string         `json:"notes,omitempty" doc:"which rows were skipped, and what to check"`
}

// BillAmounts are exact decimals in whole units of a capability. They are text, because a bill may
// have more decimals than the ledger.
type BillAmounts struct {
	Capability string `json:"capability"`
	Ours       string `json:"ours"`
	Theirs     string `json:"theirs"`
	Difference string `json:"difference" doc:"ledger minus bill"`
}

// BillDifference is one model on one day of the provider.
type BillDifference struct {
	Day       string      `json:"day"`
	From      time.Time   `json:"from"`
	To        time.Time   `json:"to"`
	Model     string      `json:"model" doc:"after aliases"`
	OurModels []string    `json:"our_models" nullable:"false" doc:"its names in the ledger on that day"`
	Only      string      `json:"only,omitempty" enum:"ours,theirs" doc:"it is missing from the other side"`
	Amounts   BillAmounts `json:"amounts"`
}

// Reconcile compares a provider's bill with the ledger. Nothing changes.
func (a *Admin) Reconcile(ctx context.Context, account string, b Bill) (Reconciliation, error) {
	return write[Reconciliation](ctx, a, http.MethodPost, accountPath(account)+"/reconciliations", repeatable, b)
}
