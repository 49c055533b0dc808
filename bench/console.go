package bench

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bursar-dev/bursar/bench/company"
	"github.com/bursar-dev/bursar/bench/sandbox"
	"github.com/bursar-dev/bursar/client"
)

// pageRequests are what the console's main pages ask for, below /v1/accounts/{account}. For a team lead, the console
// sets the parameter scope, if there is one, to their team. pageRanges replaces the words in braces.
var pageRequests = []struct{ name, path, scope string }{
	{"Overview: chart", "/usage/top?group_by=model&bucket=day&limit=6&{month}", "entity"},
	{"Overview: top spenders", "/usage/top?group_by=spender&limit=8&{month}", "entity"},
	{"Overview: fullest budgets", "/tree?subjects=true&live_keys=true&sort_by=utilization&order=desc&limit=30", "subtree"},
	{"Overview: uncertain calls", "/uncertain?{month}", "entity"},
	{"Explore: by member", "/usage/top?group_by=member&limit=5000&charted=8&bucket=day&{30 days}&{before}", "entity"},
	{"Explore: by provider", "/usage/top?group_by=provider&limit=5000&charted=8&bucket=day&{30 days}&{before}", "entity"},
	{"Explore: by team", "/usage/top?group_by=entity&entity_type=team&limit=5000&charted=8&bucket=day&{30 days}&{before}", "entity"},
	{"Keys: spend", "/usage/top?group_by=key&limit=5000&{month}", "entity"},
	{"Keys: list", "/keys?limit=1000", ""},
	{"Members", "/member-spend?sort_by=name&limit=5000", ""},
	{"Teams", "/team-spend", ""},
}

// pageRanges gives the times of pageRequests as on the last day of a history that ends at a midnight.
func pageRanges(end time.Time) *strings.Replacer {
	daysAgo := func(n int) string { return end.AddDate(0, 0, -n).Format(time.RFC3339) }
	return strings.NewReplacer(
		"{month}", "from="+daysAgo(end.AddDate(0, 0, -1).Day()),
		"{30 days}", "from="+daysAgo(30)+"&to="+daysAgo(0),
		"{before}", "before_from="+daysAgo(60)+"&before_to="+daysAgo(30),
	)
}

const (
	consoleAccount = "acme"
	consoleOwner   = "owner@acme.test"
)

// Console measures the CPU time of the main pages' requests for one generated company, at several lengths of its history.
//
// Each length gets one node with pseudonyms and a default of $20 a day. All ledgers have the same sessions, and a
// longer one has more calls in each. Once all lines are sealed, the nodes take turns at each request. A figure is the
// median CPU time of all of a node's threads. "This month" is that of the history's last day, so compare runs of the
// same date. Loading takes minutes, because every member signs in to create a key.
type Console struct {
	People int
	Calls  []int
	Rounds int
	Nodes  []*sandbox.Cluster // a single node for each of Calls, which seals soon
	Say    func(format string, args ...any)
}

// ConsoleReport is the result of Console.
type ConsoleReport struct {
	People int          `json:"people"`
	Lines  []int        `json:"lines"` // of each node's ledger
	Rows   []ConsoleRow `json:"rows"`
}

// ConsoleRow is one request of one role.
type ConsoleRow struct {
	Request   string    `json:"request"`
	Role      string    `json:"role"`
	CPUMillis []float64 `json:"cpu_ms"` // the median for each of Lines
}

// consoleNode is a node that has the company.
type consoleNode struct {
	*sandbox.Cluster
	lines    int
	sessions map[string][]*http.Cookie // by role
}

// Run fills all nodes at once, and then measures one request at a time.
func (p *Console) Run(ctx context.Context) (*ConsoleReport, error) {
	today := time.Now().UTC().Truncate(24 * time.Hour)
	nodes := make([]*consoleNode, len(p.Calls))
	var team string
	loading, loadCtx := errgroup.WithContext(ctx)
	for i, calls := range p.Calls {
		c := company.New(consoleAccount, today, company.Size{People: p.People, Calls: calls})
		team, nodes[i] = c.People[0].Team, &consoleNode{Cluster: p.Nodes[i]}
		loading.Go(func() error { return nodes[i].load(loadCtx, c) })
	}
	p.Say("adding %d people, about five a second, and then their calls", p.People)
	if err := loading.Wait(); err != nil {
		return nil, err
	}
	report := &ConsoleReport{People: p.People}
	for _, n := range nodes {
		report.Lines = append(report.Lines, n.lines)
	}
	for _, role := range []string{"owner", "team_lead"} {
		for _, request := range pageRequests {
			p.Say("%s, as %s", request.name, role)
			path := pageRanges(today).Replace(request.path)
			if role == "team_lead" && request.scope != "" {
				path += "&" + request.scope + "=" + team
			}
			millis, err := p.measure(ctx, nodes, role, path)
			if err != nil {
				return nil, fmt.Errorf("%s, as %s: %w", request.name, role, err)
			}
			report.Rows = append(report.Rows, ConsoleRow{Request: request.name, Role: role, CPUMillis: millis})
		}
	}
	return report, nil
}

// measure returns each node's median. The nodes take turns, so that other load on the machine disturbs them alike.
func (p *Console) measure(ctx context.Context, nodes []*consoleNode, role, path string) ([]float64, error) {
	samples := make([][]time.Duration, len(nodes))
	for range p.Rounds {
		for i, n := range nodes {
			cpu, err := n.cost(ctx, role, path)
			if err != nil {
				return nil, err
			}
			samples[i] = append(samples[i], cpu)
		}
	}
	var millis []float64
	for _, all := range samples {
		slices.Sort(all)
		millis = append(millis, all[len(all)/2].Seconds()*1000)
	}
	return millis, nil
}

// load sets the node up as a new install, records the company's history, and waits until that is sealed.
func (n *consoleNode) load(ctx context.Context, c *company.Company) error {
	root, err := client.NewAdmin(n.Admins, n.Token)
	if err != nil {
		return err
	}
	defer root.Close()
	password := rand.Text()
	setup := client.Setup{Account: c.Account, AccountName: "Acme", Name: "Owner", Email: consoleOwner, Password: password, Pseudonyms: new(true)}
	if _, err := n.post(ctx, "/v1/setup", n.Token, setup); err != nil {
		return err
	}
	daily := client.Budget{Capability: "usd", Limit: new(int64(company.DailyLimit)), Cadence: client.Cadence{Every: "day"}}
	if _, err := root.PutDefault(ctx, c.Account, client.Default{ID: "everybody", Subject: "member", Budgets: []client.Budget{daily}}); err != nil {
		return err
	}
	keys, err := c.Create(ctx, company.Install{Root: root, Controls: n.Admins, Parent: c.Account, Password: password})
	if err != nil {
		return err
	}
	for day := c.Begin(); day.Before(c.Since); day = day.AddDate(0, 0, 1) {
		events := c.Events(keys, day, day.AddDate(0, 0, 1))
		if err := company.Record(ctx, n.Endpoints[0], n.Token, events); err != nil {
			return err
		}
		n.lines += len(events)
	}
	n.sessions = map[string][]*http.Cookie{}
	for role, email := range map[string]string{"owner": consoleOwner, "team_lead": c.People[0].Email} {
		if n.sessions[role], err = n.post(ctx, "/v1/session", "", client.SignIn{Email: email, Password: password}); err != nil {
			return err
		}
	}
	return patiently(ctx, func() error {
		segments, err := client.Collect(root.LedgerSegments(ctx, c.Account))
		if err != nil {
			return err
		}
		if len(segments) == 0 || segments[len(segments)-1].Through != uint64(n.lines) {
			return fmt.Errorf("not all of %d events are sealed", n.lines)
		}
		return nil
	})
}

// post returns the cookies of the response. token may be empty.
func (n *consoleNode) post(ctx context.Context, path, token string, body any) ([]*http.Cookie, error) {
	data, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, n.Admins[0]+path, bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	return exchange(request)
}

// cost returns the CPU time that the node uses while it serves a request.
func (n *consoleNode) cost(ctx context.Context, role, path string) (time.Duration, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, n.Admins[0]+"/v1/accounts/"+consoleAccount+path, nil)
	if err != nil {
		return 0, err
	}
	for _, cookie := range n.sessions[role] {
		request.AddCookie(cookie)
	}
	return requestCPU(n.Nodes[0], request)
}

// requestCPU returns the CPU time of all of a node's threads while it serves a request without a body.
func requestCPU(node *sandbox.Server, request *http.Request) (cpu time.Duration, _ error) {
	before, err := threadActivity(node.PID())
	if err != nil {
		return 0, err
	}
	if _, err := exchange(request); err != nil {
		return 0, err
	}
	after, err := threadActivity(node.PID())
	for thread, a := range after {
		cpu += a.cpu - before[thread].cpu
	}
	return cpu, err
}

// exchange sends a request, reads the whole response, and returns its cookies.
func exchange(request *http.Request) ([]*http.Cookie, error) {
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusBadRequest {
		err = fmt.Errorf("%s %s: %s: %s", request.Method, request.URL.Path, response.Status, bytes.TrimSpace(body))
	}
	return response.Cookies(), err
}

// WriteText writes the report as a table.
func (r *ConsoleReport) WriteText(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(t, "CPU ms a request, %d people\trole", r.People)
	for _, lines := range r.Lines {
		fmt.Fprintf(t, "\t%d lines", lines)
	}
	fmt.Fprintln(t, "\tlast / first")
	for _, row := range r.Rows {
		fmt.Fprintf(t, "%s\t%s", row.Request, row.Role)
		for _, millis := range row.CPUMillis {
			fmt.Fprintf(t, "\t%.1f", millis)
		}
		fmt.Fprintf(t, "\t%.2f\n", row.CPUMillis[len(row.CPUMillis)-1]/row.CPUMillis[0])
	}
	return t.Flush()
}
