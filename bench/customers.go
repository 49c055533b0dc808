package bench

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bursar-dev/bursar/bench/company"
	"github.com/bursar-dev/bursar/bench/sandbox"
	"github.com/bursar-dev/bursar/client"
)

// customerRequests are below /v1/accounts/{account}. Those that are own have a customer's token.
var customerRequests = []struct {
	name, path string
	own        bool
}{
	{"a customer's balance, with its token", "/balances", true},
	{"a customer's entities, with its token", "/entities", true},
	{"an end user's balance", "/balances?subject={user}", false},
	{"a customer's keys", "/keys?entity={customer}", false},
	{"a customer's credit statement", "/credit-statements?entity={customer}", false},
	{"a customer's spend by key", "/usage/top?group_by=key&entity={customer}", false},
	{"fullest budgets", "/tree?subjects=true&live_keys=true&sort_by=utilization&order=desc&limit=30", false},
	{"Customers, by spend", "/entity-summaries?entity_type=customer&capability=credits&sort_by=spend&order=desc", false},
	{"Customers, by balance", "/entity-summaries?entity_type=customer&capability=credits&sort_by=balance", false},
	{"top customers", "/usage/top?group_by=entity&entity_type=customer&limit=8", false},
	{"top spenders", "/usage/top?group_by=spender&limit=8", false},
}

const (
	vendorAccount  = "vendor"
	fewCallers     = 100
	requestRounds  = 5
	eventsAtOnce   = 5_000 // that the generator holds for one sender
	sendersPerNode = 2
	localCalls     = 600
)

// Customers measures one cluster that has a generated vendor.
//
// Every customer makes one call first. Then come reservations of customers drawn by Zipf's law, at the nodes in turn: their local
// share is measured without and with the plans' rate limits. Events come in batches from 100 customers, and then evenly from all;
// their time runs until every node's sums have them. It does not include the writing of an hour's sums when that hour ends. A
// request's CPU time is the median of five. The start is that of a node that was killed, until it decides calls again.
type Customers struct {
	Count   int
	Events  int // of each measurement
	Cluster *sandbox.Cluster
	Say     func(format string, args ...any)

	root     *client.Admin
	vendor   *company.Vendor
	dice     *rand.Rand
	recorded int64
	user     string // an end user who has called
	result   CustomersRow
}

// Run fills the cluster and measures it.
func (c *Customers) Run(ctx context.Context) (_ CustomersRow, err error) {
	if c.root, err = client.NewAdmin(c.Cluster.Admins, c.Cluster.Token); err != nil {
		return c.result, err
	}
	defer c.root.Close()
	c.dice, c.result.Customers = rand.New(rand.NewPCG(1, 2)), c.Count
	for _, step := range []struct {
		name string
		run  func(context.Context) error
	}{
		{"signing up", c.signUp},
		{"checks", c.measureChecks},
		{"events", c.measureEvents},
		{"requests", c.measureRequests},
		{"a restart", c.measureStart},
	} {
		c.Say("%d customers: %s", c.Count, step.name)
		if err := step.run(ctx); err != nil {
			return c.result, fmt.Errorf("%s: %w", step.name, err)
		}
	}
	return c.result, nil
}

func (c *Customers) signUp(ctx context.Context) (err error) {
	if c.vendor, err = company.NewVendor(ctx, c.root, vendorAccount); err != nil {
		return err
	}
	if err := c.vendor.Grow(ctx, c.root, c.Count); err != nil {
		return err
	}
	_, err = c.record(ctx, c.Count, c.Count)
	return err
}

// record sends events of the first so many customers, each as often, and waits until all nodes have summed them.
func (c *Customers) record(ctx context.Context, events, callers int) (EventRate, error) {
	began, cpu := time.Now(), c.cpu()
	order := c.dice.Perm(callers)
	sending, sendCtx := errgroup.WithContext(ctx)
	sending.SetLimit(sendersPerNode * len(c.Cluster.Nodes))
	for sent := 0; sent < events; sent += eventsAtOnce {
		batch := make([]client.Event, min(eventsAtOnce, events-sent))
		for i := range batch {
			batch[i] = c.vendor.Event(&c.vendor.Customers[order[(sent+i)%callers]], c.dice, time.Now())
			c.user = cmp.Or(batch[i].Subjects[company.EndUser], c.user)
		}
		node := c.Cluster.Endpoints[sent/eventsAtOnce%len(c.Cluster.Endpoints)]
		send := func() error { return company.Record(sendCtx, node, c.Cluster.Token, batch) }
		sending.Go(func() error { return patiently(sendCtx, send) }) // a node that is behind refuses events
	}
	c.recorded += int64(events)
	err := sending.Wait()
	for i := 0; i < len(c.Cluster.Admins) && err == nil; i++ {
		err = c.awaitSums(ctx, c.Cluster.Admins[i])
	}
	perNode := (c.cpu() - cpu) / time.Duration(len(c.Cluster.Nodes))
	return EventRate{float64(events) / time.Since(began).Seconds(), float64(perNode.Microseconds()) / float64(events)}, err
}

func (c *Customers) cpu() (sum time.Duration) {
	for _, n := range c.Cluster.Nodes {
		sum += processCPU(n.PID())
	}
	return sum
}

func (c *Customers) awaitSums(ctx context.Context, control string) error {
	node, err := client.NewAdmin([]string{control}, c.Cluster.Token)
	if err != nil {
		return err
	}
	defer node.Close()
	for end := time.Now().Add(growthPatience); ; time.Sleep(100 * time.Millisecond) {
		months, err := client.Collect(node.Usage(ctx, vendorAccount, client.UsageFilter{Bucket: "month"}))
		var summed int64
		for _, month := range months {
			summed += month.Events
		}
		if summed == c.recorded {
			return nil
		}
		if ctx.Err() != nil || summed > c.recorded || time.Now().After(end) {
			return cmp.Or(err, fmt.Errorf("the sums have %d of %d events", summed, c.recorded))
		}
	}
}

func (c *Customers) measureEvents(ctx context.Context) (err error) {
	if c.result.FromFew, err = c.record(ctx, c.Events, min(fewCallers, c.Count)); err == nil {
		c.result.FromAll, err = c.record(ctx, c.Events, c.Count)
	}
	return err
}

func (c *Customers) measureChecks(ctx context.Context) (err error) {
	if c.result.Local, err = c.localShare(ctx); err != nil {
		return err
	}
	if err := c.vendor.BindPlans(ctx, c.root); err != nil {
		return err
	}
	c.result.LocalWithRateLimit, err = c.localShare(ctx)
	return err
}

func (c *Customers) localShare(ctx context.Context) (float64, error) {
	var nodes []*client.Client
	for _, endpoint := range c.Cluster.Endpoints {
		node, err := client.New(client.Options{Endpoints: []string{endpoint}, Token: c.Cluster.Token})
		if err != nil {
			return 0, err
		}
		defer node.Close()
		nodes = append(nodes, node)
	}
	before, err := scrapeLocality(ctx, c.Cluster.Admins)
	for i := 0; i < localCalls && err == nil; i++ {
		err = patiently(ctx, func() error { return c.call(ctx, nodes[i%len(nodes)]) })
	}
	after, unread := scrapeLocality(ctx, c.Cluster.Admins)
	during := after.since(before)
	return during.local / max(1, during.decided), cmp.Or(err, unread)
}

// call reserves and settles, for no end user, because a new one's first check is never local.
func (c *Customers) call(ctx context.Context, node *client.Client) error {
	customer := c.vendor.Caller(c.dice)
	e := c.vendor.Event(customer, c.dice, time.Now())
	d, err := node.Check(ctx, client.CheckRequest{
		Key: customer.Secret, Entities: e.Entities, Model: e.Model, Usage: e.Usage,
		ReserveTTLMS: time.Minute.Milliseconds(),
	})
	if err != nil || !d.Allowed {
		return err
	}
	e.Reservation, e.Subjects = d.Reservation, nil
	c.recorded++
	return patiently(ctx, func() error {
		_, err := node.Ingest(ctx, []client.Event{e})
		return err
	})
}

func (c *Customers) measureRequests(ctx context.Context) error {
	newest := c.vendor.Customers[c.Count-1].ID
	view, err := c.root.Embed(ctx, vendorAccount, client.Embed{Entity: newest, Permissions: []string{"entity:read", "assignment:read"}})
	if err != nil {
		return err
	}
	names := strings.NewReplacer("{customer}", newest, "{user}", company.EndUser+":"+c.user)
	for _, r := range customerRequests {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.Cluster.Admins[0]+"/v1/accounts/"+vendorAccount+names.Replace(r.path), nil)
		if err != nil {
			return err
		}
		token := c.Cluster.Token
		if r.own {
			token = view.Token
		}
		request.Header.Set("Authorization", "Bearer "+token)
		samples := make([]time.Duration, requestRounds)
		for i := range samples {
			if samples[i], err = requestCPU(c.Cluster.Nodes[0], request); err != nil {
				return err
			}
		}
		slices.Sort(samples)
		c.result.Requests = append(c.result.Requests, RequestCost{r.name, samples[requestRounds/2].Seconds() * 1000})
	}
	return nil
}

func (c *Customers) measureStart(ctx context.Context) error {
	node := c.Cluster.Nodes[0]
	c.result.Busy = readMemory(node.PID())
	node.Kill()
	began := time.Now()
	err := node.Start(ctx)
	c.result.StartSeconds, c.result.Started = time.Since(began).Seconds(), readMemory(node.PID())
	return err
}
