package ledger

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strings"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/costreport"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/people"
)

// defaultTolerance allows for requests that the two sides count on different sides of midnight.
const defaultTolerance = "1.00"

func (h *Handlers) costReportRoutes() {
	const all, own = "/v1/cost-reports", "/v1/accounts/{account}/cost-reports"
	// both returns a route for the cluster's reports and its twin for an account's.
	both := func(method, path, verb, noun string, needs people.Permission, summary string) (cluster, account api.Route) {
		return api.Route{Method: method, Path: all + path, ID: verb + "-" + noun, Tag: "providers", Summary: summary + "; for the cluster's providers", Reach: api.OfAll},
			api.Route{Method: method, Path: own + path, ID: verb + "-account-" + noun, Tag: "providers", Summary: summary, Reach: api.OfAccount, Needs: needs}
	}
	cluster, account := both(http.MethodGet, "", "list", "cost-reports", "provider:read", "List the cost reports that are reconciled daily")
	api.Handle(h.API, cluster, func(context.Context, *api.Nothing) (*api.Response[client.List[client.CostReport]], error) {
		return h.listCostReports("")
	})
	api.Handle(h.API, account, func(_ context.Context, in *api.AccountInput) (*api.Response[client.List[client.CostReport]], error) {
		return h.listCostReports(in.Account)
	})
	cluster, account = both(http.MethodPut, "/{id}", "put", "cost-report", "provider:write", "Reconcile the ledger daily with a provider's cost report, starting now")
	api.Handle(h.API, cluster, func(ctx context.Context, in *putCostReportInput) (*api.Response[client.CostReport], error) {
		return h.putCostReport(ctx, costreport.Name{ID: in.ID}, &in.Body)
	})
	api.Handle(h.API, account, func(ctx context.Context, in *putAccountCostReportInput) (*api.Response[client.CostReport], error) {
		return h.putCostReport(ctx, costreport.Name{Account: in.Account, ID: in.ID}, &in.Body)
	})
	cluster, account = both(http.MethodGet, "/{id}", "get", "cost-report", "provider:read", "Get a cost report, without its admin key")
	handleCostReport(h, cluster, account, h.getCostReport)
	cluster, account = both(http.MethodDelete, "/{id}", "delete", "cost-report", "provider:write", "Delete a cost report with its admin key and runs")
	handleCostReport(h, cluster, account, h.deleteCostReport)
	cluster, account = both(http.MethodPost, "/{id}/runs", "run", "cost-report", "provider:write", "Request a run; the report is pending until the run ends")
	handleCostReport(h, cluster, account, h.runCostReport)
	cluster, account = both(http.MethodGet, "/{id}/runs", "list", "cost-report-runs", "ledger:read", "List the last 30 runs of a cost report, newest first")
	handleCostReport(h, cluster, account, h.listCostReportRuns)
}

// handleCostReport registers two routes whose only input is a report's name.
func handleCostReport[O any](h *Handlers, cluster, account api.Route, f func(context.Context, costreport.Name) (*O, error)) {
	api.Handle(h.API, cluster, func(ctx context.Context, in *api.IDInput) (*O, error) { return f(ctx, costreport.Name{ID: in.ID}) })
	api.Handle(h.API, account, func(ctx context.Context, in *api.ObjectInput) (*O, error) {
		return f(ctx, costreport.Name{Account: in.Account, ID: in.ID})
	})
}

type putCostReportInput struct {
	ID   string `path:"id"`
	Body client.CostReport
}

type putAccountCostReportInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.CostReport
}

func (h *Handlers) listCostReports(account string) (*api.Response[client.List[client.CostReport]], error) {
	out := &api.Response[client.List[client.CostReport]]{Body: client.List[client.CostReport]{Items: []client.CostReport{}}}
	index, err := h.View(func(v *fsm.View) error {
		for _, r := range costreport.Of(v).Reports(account) {
			out.Body.Items = append(out.Body.Items, wireCostReport(r))
		}
		return api.MustHaveAccountOrNone(v, account)
	})
	out.Index = index
	return out, err
}

func (h *Handlers) getCostReport(_ context.Context, n costreport.Name) (*api.Response[client.CostReport], error) {
	out := new(api.Response[client.CostReport])
	index, err := h.View(func(v *fsm.View) error {
		r := costreport.Of(v).Report(n)
		if r == nil {
			return api.NotFound("There is no cost report %q.", n.ID)
		}
		out.Body = wireCostReport(r)
		return nil
	})
	out.Index = index
	return out, err
}

func (h *Handlers) putCostReport(ctx context.Context, n costreport.Name, x *client.CostReport) (*api.Response[client.CostReport], error) {
	s := &costreport.Settings{
		Account: n.Account, ID: n.ID, Kind: x.Kind, BaseURL: cmp.Or(strings.TrimRight(x.BaseURL, "/"), costAPIs[x.Kind].baseURL),
		Providers: x.Providers, Models: x.Models, Tolerance: cmp.Or(x.Tolerance, defaultTolerance),
	}
	if u, err := url.Parse(s.BaseURL); err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || strings.ContainsAny(s.BaseURL, "@?#") {
		return nil, api.InvalidField("base_url", "The base URL must be an HTTP or HTTPS address without a password or query, such as %s.", costAPIs[x.Kind].baseURL)
	}
	if tolerance, err := bill.ParseAmount(s.Tolerance, 0); err != nil || tolerance.Sign() < 0 {
		return nil, api.InvalidField("tolerance", "The tolerance must be 0 or more dollars, such as 1.00.")
	}
	if strings.ContainsFunc(x.AdminKey, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return nil, api.InvalidField("admin_key", "The admin key contains a space or a character that is not ASCII. Paste only the key.")
	}
	if len(s.Providers)+len(s.Models) == 0 {
		var namesake *stored.Provider
		h.Machine().View(func(v *fsm.View) { namesake = stored.Of(v).Provider(n.Account, n.ID) })
		if namesake == nil {
			return nil, api.InvalidField("providers", "Choose the providers or models that this cost report covers. None was selected automatically, because no provider matches the report's ID, %q.", n.ID)
		}
		s.Providers = []string{n.ID}
	}
	if x.AdminKey != "" {
		var err error
		if s.Sealed, err = h.Seal(ctx, x.AdminKey, n.Account, costreport.KeyField(n.ID)); err != nil {
			return nil, err
		}
	}
	if err := h.Propose(ctx, costreport.Command{Put: s}.Body()); err != nil {
		return nil, err
	}
	return h.getCostReport(ctx, n)
}

func (h *Handlers) deleteCostReport(ctx context.Context, n costreport.Name) (*api.Done, error) {
	if err := h.Propose(ctx, costreport.Command{Delete: &n}.Body()); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

func (h *Handlers) runCostReport(ctx context.Context, n costreport.Name) (*api.Response[client.CostReport], error) {
	if err := h.Propose(ctx, costreport.Command{Request: &n}.Body()); err != nil {
		return nil, err
	}
	return h.getCostReport(ctx, n)
}

func (h *Handlers) listCostReportRuns(ctx context.Context, n costreport.Name) (*api.Response[client.List[client.CostReportRun]], error) {
	report, err := h.getCostReport(ctx, n)
	if err != nil {
		return nil, err
	}
	runs, err := costreport.Runs(h.Machine(), n)
	items := make([]client.CostReportRun, len(runs))
	for i := range runs {
		items[i] = wireCostReportRun(&runs[i])
	}
	return &api.Response[client.List[client.CostReportRun]]{Index: report.Index, Body: client.List[client.CostReportRun]{Items: items}}, err
}

func wireCostReport(r *costreport.Report) client.CostReport {
	s := &r.Settings
	x := client.CostReport{
		ID: s.ID, Kind: s.Kind, BaseURL: s.BaseURL, Providers: s.Providers, Models: s.Models, Tolerance: s.Tolerance,
		Status: r.Outcome, LastRunAt: api.MomentOrNull(r.RanAt),
	}
	if r.Requested {
		x.Status = "pending"
	}
	return x
}

func wireCostReportRun(r *costreport.Run) client.CostReportRun {
	amounts := func(c costreport.Cost) client.BillAmounts {
		return client.BillAmounts{Capability: bill.Cost, Ours: c.Ours, Theirs: c.Theirs, Difference: c.Difference}
	}
	x := client.CostReportRun{Number: r.Number, At: api.Moment(r.At), Status: r.Outcome(), Error: r.Error}
	var unrecorded bill.Amount
	for _, d := range r.Days {
		day := client.CostReportDay{Day: d.Date, Status: d.Outcome, Amounts: amounts(d.Cost)}
		for _, m := range d.Models {
			day.Models = append(day.Models, client.CostReportModel{Model: m.Name, Amounts: amounts(m.Cost)})
		}
		x.Days = append(x.Days, day)
		if text, short := strings.CutPrefix(d.Cost.Difference, "-"); short && d.Outcome == costreport.Differs {
			missing, _ := bill.ParseAmount(text, 0) // Amount.Text wrote it
			unrecorded.Add(&missing)
		}
	}
	x.Unrecorded = unrecorded.Text(2)
	return x
}
