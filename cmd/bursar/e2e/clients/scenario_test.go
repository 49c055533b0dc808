package clients

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// scenario has a new client and a team of its own, with a hard limit on tokens. When its steps are
// done and the client is closed, the ledger must have each event of the client once, and no other.
type scenario struct {
	Name  string
	Limit int64
	Used  int64          // at the end
	Line  map[string]any // fields of each ledger line
	Steps []step
	Logs  bool // the client logs usage that it loses, with the account and the team

	ByKey     bool  `json:"by_key"` // calls name a key instead of the team
	FailOpen  bool  `json:"fail_open"`
	MaxEvents int   `json:"max_events"`
	TimeoutMS int64 `json:"timeout_ms"` // default: more than a busy machine needs
	Token     string
	Slow      bool // it waits for seconds, so only a run at full length has it
	Exit      bool // the program ends without closing its client; Go has no hook for that, and closes

	IngestTimeoutMS int64 `json:"ingest_timeout_ms"` // default: TimeoutMS

	LateRelease bool `json:"late_release"` // a recorder may send a release, as an event without usage

	Revocable bool // the client has a token of its own, which the step or the fault "revoke" revokes
	Renewable bool // the client has a token source

	Direct     bool // no front stands before the nodes
	LoseQuorum bool `json:"lose_quorum"` // the steps run while two nodes are down; see kill_test.go

	DeadEndpoints int                 `json:"dead_endpoints"`
	Faults        map[string][]string // for the first requests whose path ends like this
	Kill          bool                // the steps are repeated while the leader is killed; see kill_test.go
}

// step is what a driver does, Times times with Workers at once:
//
//	open, close   the client
//	check         Request
//	call          reserve Request, report Report, sleep, grow by each of Grow, Extend, Release, Fail, and end the reservation
//	hold          reserve Request, report Report, and never end it; in Go, a report is a Commit that fails
//	abandon       reserve Request with a charge on expiry, and never end it
//	record        Event, with the recorder
//	ingest        Event, or the Events of Batch in one call
//	token         have the token source return a new token
//	revoke        nothing, while the first token is revoked
//	await         nothing, until the ledger has all events; the client stays open
//	admin         see admin_test.go
//
// In says where each time runs:
//
//	invocation    as in a serverless function: in a new event loop, if the language has several, and with a flush
//	pool          in a pool of Workers that nobody closes or flushes: Python's processes, Node's threads, goroutines
type step struct {
	Do      string               `json:"do"`
	Times   int                  `json:"times,omitempty"`
	Workers int                  `json:"workers,omitempty"`
	Request *client.CheckRequest `json:"request,omitempty"`
	Event   *client.Event        `json:"event,omitempty"`
	TTLMS   int64                `json:"ttl_ms,omitempty"`
	Report  client.Usage         `json:"report,omitempty"`
	Grow    []client.Usage       `json:"grow,omitempty"`
	Extend  bool                 `json:"extend,omitempty"`
	Fail    bool                 `json:"fail,omitempty"`
	Cancel  bool                 `json:"cancel,omitempty"` // the caller is cancelled after its report

	SleepMS int64 `json:"sleep_ms,omitempty"`
	Release bool  `json:"release,omitempty"`

	Batch  *batch           `json:"batch,omitempty"`
	Events []map[string]any `json:"events,omitempty"`

	In            string          `json:"in,omitempty"`
	StallMS       int64           `json:"stall_ms,omitempty"`       // other code blocks the event loop, if there is one, during the step
	ProviderUsage json.RawMessage `json:"provider_usage,omitempty"` // instead of Report

	Endpoints []string `json:"endpoints,omitempty"`
	Token     string   `json:"token,omitempty"`
	FailOpen  bool     `json:"fail_open,omitempty"`
	MaxEvents int      `json:"max_events,omitempty"`
	TimeoutMS int64    `json:"timeout_ms,omitempty"`

	IngestTimeoutMS int64  `json:"ingest_timeout_ms,omitempty"`
	Renewable       bool   `json:"renewable,omitempty"`
	Redis           string `json:"redis,omitempty"` // its address, for the benchmark

	Stall    []string `json:"stall,omitempty"`     // meanwhile, requests whose path ends like this get no response
	WithinMS int64    `json:"within_ms,omitempty"` // the step takes no longer
	AnyOf    []string `json:"any_of,omitempty"`    // outcomes, in place of Want
	Queued   *int     `json:"queued,omitempty"`    // commits, at the end of the step

	Lost      bool           `json:"lost,omitempty"`    // the step's events must not reach the ledger
	Message   string         `json:"message,omitempty"` // of the refusal, with TEAM for the team
	Outage    bool           `json:"outage,omitempty"`  // every node responds 503 meanwhile
	Want      map[string]int `json:"want,omitempty"`    // outcomes; default: one "ok"
	Remaining client.Usage   `json:"remaining,omitempty"`
}

// cost is the result of a benchmark's step.
type cost struct {
	Seconds    float64
	CPUSeconds float64 `json:"cpu_seconds"`
	P50MS      float64 `json:"p50_ms"`
	P99MS      float64 `json:"p99_ms"`
	Errors     int
	Missing    string // a library that is not installed
}

// result is what came of a step.
type result struct {
	Outcomes  map[string]int // by a decision's or an error's code, or "failed", "unavailable", "degraded" or "full"
	IDs       []string       // of the events that must reach the ledger
	Remaining client.Usage   // of a check
	Error     string         // the text of the latest error
	Log       string         // what the client has logged since the step before
	Rejected  []int          // indexes of Events
	Decisions int            // that the hook has reported since the step before
	Queued    int            // commits

	cost
}

func TestScenarios(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	f, err := os.Open("testdata/scenarios.json")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var scenarios []scenario
	d := json.NewDecoder(f)
	d.DisallowUnknownFields()
	if err := d.Decode(&scenarios); err != nil {
		t.Fatal(err)
	}
	drivers := startDrivers(t)
	c := e2e.StartCluster(t, 3, e2e.WithPrices)
	c.Put(0, "/v1/accounts/"+e2e.Account, client.Account{Name: "Acme", Pseudonymize: &[]string{}}) // lines are compared with what was sent
	c.MakeTeam("unused", 1)
	var token client.Token
	create(c, "/v1/tokens", client.Token{Name: "app", Role: "service", Account: new(e2e.Account)}, &token)
	t.Run("the control plane", func(t *testing.T) { administer(c.In(t), drivers) })
	var nodes []string
	for _, node := range c.Nodes {
		nodes = append(nodes, "http://"+node.HTTP)
	}
	for i := range scenarios {
		scenarios[i].Token = cmp.Or(scenarios[i].Token, token.Token)
	}
	t.Run("behind HAProxy", func(t *testing.T) {
		balanced := slices.DeleteFunc(slices.Clone(scenarios), func(s scenario) bool { return !s.runsBehindBalancer() })
		runScenarios(t, c, drivers, balanced, "balanced-", []string{c.In(t).StartBalancer()})
	})
	runScenarios(t, c, drivers, scenarios, "", nodes)
}

// runsBehindBalancer leaves out the scenarios that stop nodes, and those in which the client itself needs a second node to
// fail over to. A quick run has only the scenarios whose callers share requests.
func (s scenario) runsBehindBalancer() bool {
	const mostAlone = 4
	shares := slices.ContainsFunc(s.Steps, func(s step) bool { return s.Workers > mostAlone })
	needsNodes := s.Kill || s.LoseQuorum || s.DeadEndpoints > 0
	return !needsNodes && (shares || suite.Full())
}

// runScenarios runs each scenario with every driver. targets are the URLs of the nodes, or that of their balancer.
func runScenarios(t *testing.T, c *e2e.Cluster, drivers []driver, scenarios []scenario, teamPrefix string, targets []string) {
	for i, s := range scenarios {
		t.Run(s.Name, func(t *testing.T) {
			if s.Slow && !suite.Full() {
				t.Skip("runs with BURSAR_FULL=1")
			}
			var runs []*run
			for _, d := range drivers {
				if s.Exit && d.again != nil {
					d = d.again(t)
				}
				runs = append(runs, newRun(c.In(t), s, d, fmt.Sprintf("%s%s-%d", teamPrefix, d.name, i), targets))
			}
			switch {
			case s.Kill:
				killUnderLoad(c, runs) // a node that a subtest starts would end with it
			case s.LoseQuorum:
				loseQuorum(c, runs)
			default:
				var all sync.WaitGroup
				for _, r := range runs {
					all.Go(func() { r.err = r.withClient(r.steps) })
				}
				all.Wait()
			}
			for _, r := range runs {
				t.Run(r.driver.name, func(t *testing.T) { r.verify(c.In(t)) })
			}
		})
	}
}

func create(c *e2e.Cluster, path string, body, created any) {
	c.T.Helper()
	if err := c.Insist(http.MethodPost, "http://"+c.Nodes[0].Admin+path, body, created); err != nil {
		c.T.Fatal(err)
	}
}

// run is one scenario in one language.
type run struct {
	scenario
	cluster   *e2e.Cluster
	driver    driver
	team      string
	caller    client.CheckRequest
	front     *front
	endpoints []string
	nextToken string
	ids       map[string]bool
	log       string
	err       error
}

func newRun(c *e2e.Cluster, s scenario, d driver, team string, targets []string) *run {
	r := &run{scenario: s, cluster: c, driver: d, team: team, ids: map[string]bool{}, front: newFront(s.Faults)}
	const account = "/v1/accounts/" + e2e.Account
	c.Put(0, account+"/entities", client.Entities{Entities: []client.Entity{{ID: team, Type: "team"}}})
	c.Put(0, account+"/assignments", client.Assignments{Assignments: []client.Assignment{{
		Entity: team, Capability: "tokens", Limit: &s.Limit, Cadence: client.Cadence{Every: "never"},
		Enforcement: "hard", Scope: []string{}, AlertThresholds: []int{},
	}}})
	r.caller = client.CheckRequest{Account: e2e.Account, Entities: []string{team}}
	if s.ByKey {
		var key client.Key
		create(c, account+"/keys", map[string]string{"name": team, "entity": team}, &key)
		r.caller = client.CheckRequest{Key: key.Secret}
	}
	if s.Revocable {
		var first, next client.Token
		create(c, "/v1/tokens", client.Token{Name: team, Role: "service", Account: new(e2e.Account)}, &first)
		create(c, "/v1/tokens", client.Token{Name: team + "-next", Role: "service", Account: new(e2e.Account)}, &next)
		r.Token, r.nextToken = first.Token, next.Token
		r.front.revoke = func() error {
			return c.Insist(http.MethodDelete, "http://"+c.Nodes[0].Admin+"/v1/tokens/"+first.ID, nil, nil)
		}
	}
	for range s.DeadEndpoints {
		r.endpoints = append(r.endpoints, "http://"+e2e.Loopback(e2e.FreePorts(c.T, 1)))
	}
	for _, target := range targets {
		if s.Kill || s.Direct {
			r.endpoints = append(r.endpoints, target)
		} else {
			r.endpoints = append(r.endpoints, r.front.before(c, target))
		}
	}
	return r
}

func (r *run) withClient(work func() error) error {
	open := step{Do: "open", Endpoints: r.endpoints, Token: r.Token, FailOpen: r.FailOpen, MaxEvents: r.MaxEvents, TimeoutMS: cmp.Or(r.TimeoutMS, 60_000)}
	open.Renewable = r.Renewable
	open.IngestTimeoutMS = cmp.Or(r.IngestTimeoutMS, open.TimeoutMS)
	if err := r.expect(open); err != nil {
		return err
	}
	if r.Exit && r.driver.exit != nil {
		return errors.Join(work(), r.driver.exit())
	}
	err := work()
	// A request that was under way when the client closed may still arrive, so the outage of a shutdown does not end.
	outageLasts := slices.ContainsFunc(r.Steps, func(s step) bool { return s.Do == "close" && s.Outage })
	return errors.Join(err, r.expect(step{Do: "close", Outage: outageLasts}))
}

func (r *run) steps() error {
	for _, s := range r.Steps {
		if err := r.expect(s); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) expect(s step) error {
	if s.Do == "await" {
		r.front.outage.Store(false)
		return e2e.Retry(r.cluster.T.Context(), e2e.ReadyWithin, r.everyNodeIsExact)
	}
	if s.Do == "revoke" {
		return r.front.revoke()
	}
	began := time.Now()
	got, err := r.do(s)
	took := time.Since(began)
	if s.Want == nil {
		s.Want = map[string]int{"ok": 1}
	}
	if s.AnyOf != nil {
		s.Want = maps.Clone(got.Outcomes)
		maps.DeleteFunc(s.Want, func(outcome string, _ int) bool { return !slices.Contains(s.AnyOf, outcome) })
	}
	hookSeesAll := s.Request != nil && s.In != "pool"
	switch {
	case err != nil:
		return err
	case s.WithinMS > 0 && took.Milliseconds() > s.WithinMS:
		return fmt.Errorf("%s: took %v, want at most %d ms", s.Do, took, s.WithinMS)
	case !maps.Equal(got.Outcomes, s.Want):
		return fmt.Errorf("%s: got %v, want %v; the last error is %q", s.Do, got.Outcomes, s.Want, got.Error)
	case !strings.HasSuffix(got.Error, strings.ReplaceAll(s.Message, "TEAM", r.team)):
		return fmt.Errorf("%s: the error is %q, want %q", s.Do, got.Error, s.Message)
	case s.Remaining != nil && !maps.Equal(got.Remaining, s.Remaining):
		return fmt.Errorf("%s: remaining %v, want %v", s.Do, got.Remaining, s.Remaining)
	case s.Queued != nil && got.Queued != *s.Queued:
		return fmt.Errorf("%s: %d commits are queued, want %d", s.Do, got.Queued, *s.Queued)
	case hookSeesAll && got.Decisions != max(s.Times, 1):
		return fmt.Errorf("%s: the hook has reported %d of %d decisions", s.Do, got.Decisions, max(s.Times, 1))
	case s.Batch != nil && !slices.Equal(got.Rejected, s.Batch.badIndexes()):
		return fmt.Errorf("%s: events %v are rejected, want %v", s.Do, got.Rejected, s.Batch.badIndexes())
	}
	return nil
}

func (r *run) do(s step) (result, error) {
	if s.Request != nil {
		s.Request = new(*s.Request)
		s.Request.Account, s.Request.Entities, s.Request.Key = r.caller.Account, r.caller.Entities, r.caller.Key
		s.TTLMS = cmp.Or(s.TTLMS, time.Hour.Milliseconds()) // so that verify finds a reservation that was left
		if !r.Kill && r.TimeoutMS == 0 {
			// On a busy machine the default wait may end in a 503, whose reservation can hold room for a moment.
			s.Request.WaitMS = new(int64(10_000))
		}
	}
	if s.Event != nil {
		s.Event = new(*s.Event)
		s.Event.Account, s.Event.Entities, s.Event.Key = r.caller.Account, r.caller.Entities, r.caller.Key
		if s.Event.ID != "" {
			s.Event.ID = r.team + "-" + s.Event.ID
		}
	}
	if s.Batch != nil {
		s.Events = s.Batch.events(r.team)
		s.Batch = nil
	}
	if s.Do == "token" {
		s.Token = r.nextToken
	}
	r.front.outage.Store(s.Outage)
	defer r.front.stall(s.Stall)()
	got, err := r.driver.do(s)
	for _, id := range got.IDs {
		if !s.Lost {
			r.ids[id] = true
		}
	}
	r.log += got.Log
	return got, err
}

func (r *run) verify(c *e2e.Cluster) {
	t := c.T
	if r.err != nil {
		t.Fatal(r.err)
	}
	namesCaller := strings.Contains(r.log, e2e.Account) && strings.Contains(r.log, r.team)
	if r.Logs && !namesCaller {
		t.Errorf("the log does not say whose usage is lost: %q", r.log)
	}
	if r.ByKey && strings.Contains(r.log, r.caller.Key) {
		t.Error("the log has the key's secret")
	}
	if left := r.front.unused(); len(left) > 0 {
		t.Errorf("no request met the faults %v", left)
	}
	e2e.Eventually(t, e2e.ReadyWithin, func() error { return r.ledgerIsExact(c, 0) })
	// The rest of the budget fits, and one more token does not: nothing else is held.
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		rest := r.Limit - r.Used
		for _, tokens := range []int64{rest, rest + 1} {
			var d client.CheckResponse
			request := r.caller
			request.Usage = client.Usage{"tokens": tokens}
			if c.Decided(0, "/v1/check", request, &d); tokens > 0 && d.Allowed != (tokens == rest) {
				return fmt.Errorf("%d tokens should remain, and a check of %d is %s: %+v", rest, tokens, d.Code, d.DeniedBy)
			}
		}
		return nil
	})
}

func (r *run) everyNodeIsExact() error {
	for node := range r.cluster.Nodes {
		if err := r.ledgerIsExact(r.cluster, node); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) ledgerIsExact(c *e2e.Cluster, node int) error {
	var used int64
	ledger := c.LedgerOf(node, r.team)
	for id := range r.ids {
		if len(ledger[id]) != 1 || !slices.Contains(ledger[id][0].Chain, r.team) {
			return fmt.Errorf("event %s should have one line of %s, and has %+v", id, r.team, ledger[id])
		}
		used += ledger[id][0].Usage["tokens"]
		var line map[string]any
		text, err := json.Marshal(ledger[id][0])
		if err = errors.Join(err, json.Unmarshal(text, &line)); err != nil {
			return err
		}
		for field, want := range r.Line {
			if !reflect.DeepEqual(line[field], want) {
				return fmt.Errorf("%s of event %s is %v, want %v", field, id, line[field], want)
			}
		}
	}
	for id, lines := range ledger {
		isRelease := r.LateRelease && lines[0].Usage["tokens"] == 0 && lines[0].Usage["requests"] == 0
		if !r.ids[id] && !isRelease && slices.Contains(lines[0].Chain, r.team) {
			return fmt.Errorf("event %s is in the ledger, and the client does not know it", id)
		}
	}
	if used != r.Used {
		return fmt.Errorf("the ledger has %d tokens, want %d", used, r.Used)
	}
	return nil
}
