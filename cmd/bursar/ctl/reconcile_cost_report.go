package ctl

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

// costReportPoll is how often `cost-report run` asks whether the run has ended.
const costReportPoll = 500 * time.Millisecond

type costReportCmd struct {
	Set     costReportSetCmd     `cmd:"" help:"Reconcile the ledger daily with OpenAI's or Anthropic's cost report."`
	List    costReportListCmd    `cmd:"" help:"List cost reports and their status."`
	Run     costReportRunCmd     `cmd:"" help:"Reconcile now and show the result. Exits with code 1 if the ledger and the report differ on any day, or if the run fails."`
	Show    costReportShowCmd    `cmd:"" help:"Show a reconciliation run by day and model."`
	History costReportHistoryCmd `cmd:"" help:"List the last 30 runs."`
	Delete  costReportDeleteCmd  `cmd:"" help:"Delete a cost report, along with its stored admin key and its run history."`

	Import billImportCmd `cmd:"" help:"Import a bill from ChatGPT, Claude, Cursor, Copilot or any other vendor. Its costs are recorded in the ledger by person and team."`
	Booked billListCmd   `cmd:"" help:"List imported bills, and the last day that each covers."`
	Clear  billClearCmd  `cmd:"" help:"Reverse the imported costs of a vendor's bill for a range of days."`
}

var costReportColumns = []cli.Column[client.CostReport]{
	{Title: "COST REPORT", Cell: func(r client.CostReport) string { return r.ID }},
	{Title: "KIND", Cell: func(r client.CostReport) string { return r.Kind }},
	{Title: "PROVIDERS", Cell: func(r client.CostReport) string { return strings.Join(r.Providers, ",") }},
	{Title: "MODELS", Cell: func(r client.CostReport) string { return strings.Join(r.Models, ",") }},
	{Title: "TOLERANCE", Number: true, Cell: func(r client.CostReport) string { return r.Tolerance }},
	{Title: "STATUS", Cell: func(r client.CostReport) string { return r.Status }},
	{Title: "LAST RUN", Cell: func(r client.CostReport) string { return cli.FormatTime(r.LastRunAt) }},
}

// costReportName is the arguments that name a cost report.
type costReportName struct {
	ID      string `arg:"" help:"ID of the cost report."`
	Account string `help:"Account that the cost report belongs to. Only calls to that account's own providers are reconciled. By default, the report covers the providers that all accounts share." placeholder:"ID"`
}

type costReportSetCmd struct {
	Name         costReportName `embed:""`
	Kind         string         `needed:"" enum:",openai,anthropic" default:"" help:"Provider of the report: openai or anthropic." placeholder:"KIND"`
	AdminKeyFile string         `names:"admin_key" help:"File with the organization's admin key; - reads standard input. Omit this flag to keep the stored key." placeholder:"FILE"`
	BaseURL      string         `name:"base-url" help:"Base URL of the provider's API. Include /v1 for OpenAI, but not for Anthropic. Default: the provider's public API." placeholder:"URL"`
	Providers    []string       `help:"IDs of the providers whose calls are compared with the cost report. If you omit both this flag and --models, the report's ID is used as the provider ID." placeholder:"ID"`
	Models       []string       `help:"Also compare calls that were reported to Bursar without going through a gateway. Give the models to include, such as gpt-*." placeholder:"PATTERN"`
	Tolerance    string         `help:"Allowed difference between the ledger's and the report's totals for one day, in dollars. Default: 1.00." placeholder:"USD"`
	cli.AdminFlags
	cli.ChangeFlags[client.CostReport]
}

func (c *costReportSetCmd) Run(ctx context.Context, k *kong.Context) error {
	key, err := cli.ReadSecret("--admin-key-file", c.AdminKeyFile)
	if err != nil {
		return err
	}
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, costReportColumns).One(s.PutCostReport(ctx, c.Name.Account, cli.CopyFlags(k, client.CostReport{ID: c.Name.ID, AdminKey: key})))
	})
}

type costReportListCmd struct {
	Account string `help:"List this account's cost reports. Default: the reports for the providers that all accounts share." placeholder:"ID"`
	cli.AdminFlags
}

func (c *costReportListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, costReportColumns).All(s.CostReports(ctx, c.Account)) })
}

type costReportDeleteCmd struct {
	Name costReportName `embed:""`
	cli.AdminFlags
}

func (c *costReportDeleteCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return s.DeleteCostReport(ctx, c.Name.Account, c.Name.ID) })
}

type costReportHistoryCmd struct {
	Name costReportName `embed:""`
	cli.AdminFlags
}

func (c *costReportHistoryCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, []cli.Column[client.CostReportRun]{
			{Title: "RUN", Number: true, Cell: func(r client.CostReportRun) string { return fmt.Sprint(r.Number) }},
			{Title: "AT", Cell: func(r client.CostReportRun) string { return cli.FormatTime(&r.At) }},
			{Title: "STATUS", Cell: func(r client.CostReportRun) string { return r.Status }},
			{Title: "UNRECORDED", Number: true, Cell: func(r client.CostReportRun) string { return r.Unrecorded }},
			{Title: "ERROR", Cell: func(r client.CostReportRun) string { return r.Error }},
		}).All(s.CostReportRuns(ctx, c.Name.Account, c.Name.ID))
	})
}

type costReportShowCmd struct {
	Name   costReportName `embed:""`
	Number uint64         `name:"run" help:"Number of the run. Default: the last." placeholder:"N"`
	cli.AdminFlags
}

func (c *costReportShowCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return c.Name.show(ctx, s, c.Number) })
}

type costReportRunCmd struct {
	Name costReportName `embed:""`
	cli.AdminFlags
}

func (c *costReportRunCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		r, err := s.RunCostReport(ctx, c.Name.Account, c.Name.ID)
		for err == nil && r.Status == "pending" {
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-time.After(costReportPoll):
				r, err = s.CostReport(ctx, c.Name.Account, c.Name.ID)
			}
		}
		if err == nil {
			err = c.Name.show(ctx, s, 0)
		}
		if err == nil && r.Status != "matches" {
			err = message.New("Cost report %s could not be matched with the ledger (status: %q). See the output above for details.", r.ID, r.Status)
		}
		return err
	})
}

// show prints a run; number 0: the last.
func (n costReportName) show(ctx context.Context, s *cli.Conn, number uint64) error {
	runs, err := client.Collect(s.CostReportRuns(ctx, n.Account, n.ID))
	if err != nil {
		return err
	}
	i := slices.IndexFunc(runs, func(r client.CostReportRun) bool { return number == 0 || r.Number == number })
	if i < 0 {
		return message.New("There is no such run. To see the stored runs, use bursar cost-report history.")
	}
	run := runs[i]
	if s.Format == cli.OutputJSON {
		return cli.WriteJSON(s.Out, run)
	}
	if run.Error != "" {
		_, err := fmt.Fprintf(s.Out, "Run %d failed: %s\n", run.Number, cli.Visible(run.Error))
		return err
	}
	var rows [][]string
	for _, d := range run.Days {
		rows = append(rows, []string{d.Day, "total", d.Amounts.Ours, d.Amounts.Theirs, d.Amounts.Difference, d.Status})
		for _, m := range d.Models {
			rows = append(rows, []string{d.Day, m.Model, m.Amounts.Ours, m.Amounts.Theirs, m.Amounts.Difference, ""})
		}
	}
	var columns []cli.Column[[]string]
	for j, title := range []string{"DAY", "MODEL", "OURS", "THEIRS", "DIFFERENCE", "STATUS"} {
		columns = append(columns, cli.Column[[]string]{Title: title, Number: j >= 2 && j <= 4, Cell: func(row []string) string { return row[j] }})
	}
	if err := cli.WriteTable(s.Out, columns, rows); err != nil {
		return err
	}
	_, err = fmt.Fprintf(s.Out, "\nBilled but not in the ledger: %s USD\n", run.Unrecorded)
	return err
}
