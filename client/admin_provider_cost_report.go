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
	BaseURL   string   `json:"base_url,omitempty" maxLength:"2000" doc:"with /v1 for OpenAI, without for Anthropic; default: the provider's public API"`
	AdminKey  string   `json:"admin_key,omitempty" writeOnly:"true" maxLength:"4096" doc:"encrypted at rest and never returned; omit it to keep the stored one, if kind and base_url are unchanged"`
	Providers []string `json:"providers,omitempty" maxItems:"100" doc:"ids of the providers whose requests it bills: the account's own, or the cluster's for a report of the cluster; without providers and models: the provider with the report's id"`
	Models    []string `json:"models,omitempty" maxItems:"100" doc:"patterns, such as gpt-*: it also bills events of these models that did not go through a gateway"`
	Tolerance string   `json:"tolerance,omitempty" doc:"USD by which a day's totals may differ; if omitted: 1.00"`

	Status    string     `json:"status,omitempty" readOnly:"true" enum:"pending,matches,differs,failed" doc:"of the last run; pending: a run was asked for and has not ended"`
	LastRunAt *time.Time `json:"last_run_at,omitempty" readOnly:"true"`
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
