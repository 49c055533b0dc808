package routetest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/ledger"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/costreport"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const testAdminKey = "sk-admin-invented"

// costRig is a cluster with a leader's duty, and a provider that serves both cost APIs, one day a page.
type costRig struct {
	*admintest.Front
	sdk   *client.Admin
	duty  ledger.CostReports
	url   string
	today time.Time

	lock   sync.Mutex
	billed map[int]string // results as JSON, by days before today
	events int
}

func newCostRig(t *testing.T) *costRig {
	r := &costRig{Front: admintest.NewFront(t), today: time.Now().UTC().Truncate(24 * time.Hour), billed: map[int]string{}}
	r.Must("POST", "/v1/setup", admintest.SetupOf("", "ada@initech.test"))
	r.Apply(fsm.PutAccount{ID: "globex"})
	provider := httptest.NewServer(http.HandlerFunc(r.serve))
	t.Cleanup(provider.Close)
	var err error
	if r.sdk, err = client.NewAdmin([]string{r.Server.URL}, r.Root); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.sdk.Close)
	r.url = provider.URL
	r.duty = ledger.CostReports{Machine: r.Machine, Vault: r.Configs[0].Vault, Outside: r.Configs[0].Outside, Log: slog.New(slog.NewTextHandler(r.Logs, nil))}
	return r
}

func (r *costRig) serve(w http.ResponseWriter, req *http.Request) {
	r.lock.Lock()
	defer r.lock.Unlock()
	q := req.URL.Query()
	page, _ := strconv.Atoi(q.Get("page"))
	from := r.today.AddDate(0, 0, -7)
	start, end, span := from.AddDate(0, 0, page), from.AddDate(0, 0, page+1), ""
	switch {
	case req.URL.Path == "/v1/organization/costs" && req.Header.Get("Authorization") == "Bearer "+testAdminKey &&
		q.Get("group_by[]") == "line_item" && q.Get("start_time") == fmt.Sprint(from.Unix()) && q.Get("end_time") == fmt.Sprint(r.today.Unix()):
		span = fmt.Sprintf(`"object":"bucket","start_time":%d,"end_time":%d`, start.Unix(), end.Unix())
	case req.URL.Path == "/v1/organizations/cost_report" && req.Header.Get("X-Api-Key") == testAdminKey && req.Header.Get("Anthropic-Version") != "" &&
		q.Get("group_by[]") == "description" && q.Get("starting_at") == from.Format(time.RFC3339) && q.Get("ending_at") == r.today.Format(time.RFC3339):
		span = fmt.Sprintf(`"starting_at":%q,"ending_at":%q`, start.Format(time.RFC3339), end.Format(time.RFC3339))
	default:
		http.Error(w, fmt.Sprint(req.Header), http.StatusUnauthorized)
		return
	}
	fmt.Fprintf(w, `{"data":[{%s,"results":[%s]}],"has_more":%t,"next_page":"%d"}`, span, r.billed[7-page], page < 6, page+1)
}

func (r *costRig) bill(daysAgo int, results ...string) {
	r.lock.Lock()
	defer r.lock.Unlock()
	r.billed[daysAgo] = strings.Join(results, ",")
}

func openAICost(item, dollars string) string {
	return fmt.Sprintf(`{"object":"organization.costs.result","amount":{"value":%s,"currency":"usd"},"line_item":%q,"model":null}`, dollars, item)
}

// spend records an event. via is a provider as SCOPE/ID, or empty.
func (r *costRig) spend(account string, daysAgo int, via, model string, dollars int64) {
	r.events++
	id := fmt.Sprint("e", r.events)
	e := schema.Event{
		Account: account, ID: id, Hash: api.TokenDigest(id), Entities: []string{account}, Chain: []string{account}, Model: model, Node: 1,
		Usage: []schema.Quantity{{Capability: "usd", Amount: dollars * 1e9}}, At: r.today.AddDate(0, 0, -daysAgo).UnixMilli(), ReceivedAt: api.Now(),
	}
	if scope, provider, ok := strings.Cut(via, "/"); ok {
		e.Metadata = map[string]string{"provider": provider, "provider_scope": scope}
	}
	r.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{e}}}})
}

func (r *costRig) put(account string, report client.CostReport) {
	r.T.Helper()
	if _, err := r.sdk.PutCostReport(r.T.Context(), account, report); err != nil {
		r.T.Fatal(err)
	}
}

func (r *costRig) propose(ctx context.Context, body fsm.Body) error {
	_, err := r.Cluster.Propose(ctx, schema.Actor{}, body)
	return err
}

// run asks for a run of the report "bill", lets the leader do it, and returns all runs.
func (r *costRig) run(account string) []client.CostReportRun {
	r.T.Helper()
	ctx := r.T.Context()
	if report, err := r.sdk.RunCostReport(ctx, account, "bill"); err != nil || report.Status != "pending" {
		r.T.Fatalf("%+v, %v", report, err)
	}
	err := r.duty.RunDue(ctx, time.Now().Add(10*time.Second), r.propose)
	runs, listed := client.Collect(r.sdk.CostReportRuns(ctx, account, "bill"))
	if err != nil || listed != nil || len(runs) == 0 {
		r.T.Fatalf("%d runs, %v, %v", len(runs), err, listed)
	}
	return runs
}

func (r *costRig) wantAlerts(event string, acme, operators int) {
	r.T.Helper()
	for account, want := range map[string]int{"acme": acme, "globex": 0, "initech": operators} {
		if got := r.Must("GET", "/v1/accounts/"+account+"/alerts?event=reconciliation."+event, "").Items("event"); len(got) != want {
			r.T.Errorf("%s has %d alerts reconciliation.%s, want %d", account, len(got), event, want)
		}
	}
}

// wantDays checks the days that have amounts, and what is unrecorded.
func (r *costRig) wantDays(run client.CostReportRun, unrecorded string, want ...string) {
	r.T.Helper()
	var got []string
	for i, d := range run.Days {
		if d.Amounts.Ours != "0.00" || d.Amounts.Theirs != "0.00" {
			text := fmt.Sprintf("%d days ago: %s %s %s", 7-i, d.Amounts.Ours, d.Amounts.Theirs, d.Status)
			for _, m := range d.Models {
				text += fmt.Sprintf(", %s %s", m.Model, m.Amounts.Difference)
			}
			got = append(got, text)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" || run.Unrecorded != unrecorded || run.Error != "" {
		r.T.Errorf("run %d: error %q, unrecorded %s, want %s (-want +got)\n%s", run.Number, run.Error, run.Unrecorded, unrecorded, diff)
	}
}

func TestTheClustersCostReportSumsAllAccountsAndAlertsOnceADay(t *testing.T) {
	t.Parallel()
	r := newCostRig(t)
	r.put("", client.CostReport{ID: "bill", Kind: "openai", BaseURL: r.url + "/v1", AdminKey: testAdminKey, Providers: []string{"openai"}, Models: []string{"o3*"}})
	r.spend("acme", 7, "all/openai", "gpt-4o", 10)
	r.spend("globex", 7, "all/openai", "gpt-4o", 20)
	r.spend("globex", 7, "", "o3", 5)
	r.spend("acme", 1, "all/openai", "gpt-4o", 8)
	for _, via := range []string{"account/openai", "all/azure", ""} { // on other bills
		r.spend("acme", 7, via, "gpt-4o", 100)
	}
	r.spend("acme", 8, "all/openai", "gpt-4o", 100)
	r.spend("acme", 0, "all/openai", "gpt-4o", 100)
	r.bill(7, openAICost("gpt-4o-2024-08-06, input", "12.5"), openAICost("gpt-4o-2024-08-06, output", "17.5"), openAICost("o3, input", "5.004"), openAICost("o3, output", "0E-6176"))
	r.wantDays(r.run("")[0], "0.00", "7 days ago: 35.00 35.004 matches", "1 days ago: 8.00 0.00 settling, gpt-4o 8.00")
	r.wantAlerts("differs", 0, 0)

	r.bill(1, openAICost("gpt-4o, input", "8"))
	r.bill(3, openAICost("dall-e-3", "2"), openAICost("gpt-5, output", "40.25"))
	for range 2 {
		r.wantDays(r.run("")[0], "42.25", "7 days ago: 35.00 35.004 matches", "3 days ago: 0.00 42.25 differs, gpt-5 -40.25, dall-e-3 -2.00", "1 days ago: 8.00 8.00 matches")
		r.wantAlerts("differs", 0, 1)
	}
	r.spend("acme", 2, "all/openai", "gpt-4o", 2) // never billed
	r.run("")
	r.wantAlerts("differs", 0, 2)
}

func TestAnAccountsCostReportIsInCentsAndSeesNoOtherAccount(t *testing.T) {
	t.Parallel()
	r := newCostRig(t)
	r.Must("PUT", "/v1/accounts/acme/providers/bill", `{"kind":"demo"}`)
	r.put("acme", client.CostReport{ID: "bill", Kind: "anthropic", BaseURL: r.url, AdminKey: testAdminKey, Tolerance: "0"})
	r.spend("acme", 2, "account/bill", "claude-opus-4-1", 12)
	r.spend("acme", 2, "all/bill", "claude-opus-4-1", 100)
	r.spend("globex", 2, "account/bill", "claude-opus-4-1", 100)
	r.bill(2, `{"amount":"1200","currency":"USD","model":"claude-opus-4-1-20250805"}`, `{"amount":"34.5","currency":"USD","model":null,"description":"Web Search Usage"}`)
	r.wantDays(r.run("acme")[0], "0.345", "2 days ago: 12.00 12.345 differs, Web Search Usage -0.345")
	r.wantAlerts("differs", 1, 0)
	for _, path := range []string{"/v1/cost-reports/bill/runs", "/v1/accounts/globex/cost-reports/bill/runs"} {
		admintest.WantStatus(t, path, r.Call(r.Root, "GET", path, ""), 404)
	}
}

func TestACostReportThatKeepsFailingAlertsOnceAndKeepsABoundedHistory(t *testing.T) {
	t.Parallel()
	r := newCostRig(t)
	report := client.CostReport{ID: "bill", Kind: "anthropic", BaseURL: r.url, AdminKey: testAdminKey + "-wrong", Models: []string{"*"}}
	r.put("acme", report)
	var runs []client.CostReportRun
	for n := 1; n <= costreport.MaxRuns+2; n++ {
		runs = r.run("acme")
		r.wantAlerts("failed", min(n/3, 1), 0)
	}
	if len(runs) != 30 || runs[0].Number != 32 || runs[29].Number != 3 || !strings.Contains(runs[0].Error, "Check that it is an admin key") {
		t.Errorf("%d runs, the last %+v", len(runs), runs[0])
	}
	shown := r.Logs.String()
	for _, path := range []string{"cost-reports", "cost-reports/bill/runs", "audit", "alerts"} {
		shown += string(r.Must("GET", "/v1/accounts/acme/"+path, "").Body)
	}
	if strings.Contains(shown, testAdminKey) {
		t.Errorf("the admin key is shown: %s", shown)
	}
	if err := r.sdk.DeleteCostReport(t.Context(), "acme", "bill"); err != nil {
		t.Fatal(err)
	}
	report.AdminKey = testAdminKey
	r.put("acme", report)
	if runs = r.run("acme"); len(runs) != 1 || runs[0].Status != "matches" {
		t.Errorf("after deleting and creating it: %+v", runs)
	}
}

func TestACostReportsKeyGoesOnlyWhereItWasMeantTo(t *testing.T) {
	t.Parallel()
	r := newCostRig(t)
	r.put("acme", client.CostReport{ID: "bill", Kind: "anthropic", BaseURL: r.url, AdminKey: testAdminKey, Models: []string{"*"}})
	for body, field := range map[string]string{
		`{"kind":"anthropic","models":["*"]}`:                                     "admin_key",
		`{"kind":"openai","models":["*"],"base_url":"` + r.url + `"}`:             "admin_key",
		`{"kind":"openai","models":["*"],"admin_key":"Bearer x"}`:                 "admin_key",
		`{"kind":"openai","models":["*"],"base_url":"https://a:b@provider.test"}`: "base_url",
		`{"kind":"openai","models":["*"],"tolerance":"-1"}`:                       "tolerance",
		`{"kind":"openai","admin_key":"x"}`:                                       "providers",
	} {
		if got := r.Call(r.Root, "PUT", "/v1/accounts/acme/cost-reports/bill", body); got.Field() != field {
			t.Errorf("%s: %d %s, want an error in %s", body, got.Status, got.Body, field)
		}
	}
	r.put("acme", client.CostReport{ID: "bill", Kind: "anthropic", BaseURL: r.url, Models: []string{"claude-*"}})
	r.wantDays(r.run("acme")[0], "0.00")

	r.duty.Outside.Allow, r.duty.Outside.ProviderAllow = nil, r.duty.Outside.Allow
	if run := r.run("acme")[0]; !strings.Contains(run.Error, "is not a public HTTPS address. Change it, or ask an operator to allow it (--outbound-allow).") {
		t.Errorf("an account's report reached a network that is for the cluster's providers: %+v", run)
	}
}

func TestARunIsRecordedOnce(t *testing.T) {
	t.Parallel()
	r := newCostRig(t)
	r.put("acme", client.CostReport{ID: "bill", Kind: "anthropic", BaseURL: r.url, AdminKey: testAdminKey, Models: []string{"*"}})
	err := r.duty.RunDue(t.Context(), time.Now(), func(ctx context.Context, body fsm.Body) error {
		if err := r.propose(ctx, body); err != nil {
			t.Error(err)
		}
		return r.propose(ctx, body)
	})
	if rejected, ok := errors.AsType[*schema.Error](err); !ok || rejected.Code != schema.CodeConflict {
		t.Errorf("the same result again: %v, want a conflict", err)
	}
}

func TestARunIsNotRepeatedWhileTheLogsTimeLiesAhead(t *testing.T) {
	t.Parallel()
	r := newCostRig(t)
	r.put("acme", client.CostReport{ID: "bill", Kind: "anthropic", BaseURL: r.url, AdminKey: testAdminKey, Models: []string{"*"}})
	clock := time.Now().Add(-2 * time.Hour)
	for range 3 {
		if err := r.duty.RunDue(t.Context(), clock, r.propose); err != nil {
			t.Fatal(err)
		}
	}
	if runs, err := client.Collect(r.sdk.CostReportRuns(t.Context(), "acme", "bill")); err != nil || len(runs) != 1 {
		t.Errorf("%d runs, %v; want 1", len(runs), err)
	}
}
