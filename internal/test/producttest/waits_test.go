package producttest

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// roundTrip lies between any two nodes. Time is virtual, so only messages and timers take any.
const roundTrip = 10 * time.Millisecond

// waitSetup is a row of the manual's table of what a check waits for. Amounts are credits, which are cents.
type waitSetup struct {
	name             string
	policy           object
	credits, reserve int64  // 0: 2,000 and 2
	ttl              int64  // seconds; 0: 60
	subject          string // that has a default budget
}

func perMinute(capability string, limit, burst int) object {
	return object{"capability": capability, "limit": limit, "burst": burst, "every": "minute"}
}

var waitSetups = []waitSetup{
	{name: "a budget, or a plan's credits"},
	{name: "a default budget for each member", subject: "member"},
	{name: "a default budget for each end user", subject: "end_user"},
	{name: "`careful`: 60 requests a minute", policy: object{"rate_limits": []object{perMinute("requests", 60, 60)}}},
	{name: "also 60,000 tokens a minute, 2,000 reserved", policy: object{"rate_limits": []object{perMinute("requests", 60, 60), perMinute("tokens", 60_000, 60_000)}}},
	{name: "`gentle`: a burst of 6, and 3 at once", policy: object{"rate_limits": []object{perMinute("requests", 60, 6)}, "concurrent": 3}},
	{name: "30 free credits, 6 reserved", credits: 30, reserve: 6},
	{name: "a strict policy: 500 credits, 96 reserved", policy: object{"strict": true}, credits: 500, reserve: 96},
	{name: "a reservation of two minutes", ttl: 120},
}

// signUp makes customers of a plan, and returns a check of each.
func (s *waitSetup) signUp(a *tenant, plan string, customers int) (checks []client.CheckRequest) {
	put := func(path string, body object) { a.insist(http.MethodPut, a.path(path), body, nil) }
	policy := object{"allowance": object{"capability": "coins", "amount": 100 * cmp.Or(s.credits, 2000), "cadence": "month"}}
	maps.Copy(policy, s.policy)
	put("/policies/"+plan, policy)
	entities, plans := []object{{"id": plan, "type": "org"}}, []object{}
	for i := range customers {
		id := fmt.Sprint(plan, "-", i)
		entities = append(entities, object{"id": id, "type": "project", "parent": plan})
		plans = append(plans, object{"entity": id, "plan": plan})
		c := client.CheckRequest{Account: "a", Entities: []string{id}, Model: "m", ReserveTTLMS: 1000 * cmp.Or(s.ttl, 60), WaitMS: new(int64(10_000))}
		c.Usage = client.Usage{"requests": 1, "input_tokens": 1000 * cmp.Or(s.reserve, 2)}
		if s.subject == "member" {
			c.Member = id + "@acme.test"
		} else if s.subject != "" {
			c.Subjects = client.Subjects{s.subject: id}
		}
		checks = append(checks, c)
	}
	put("/entities", object{"entities": entities})
	put("/entity-plans", object{"plans": plans})
	if s.subject != "" {
		put("/defaults/"+plan, object{"subject": s.subject, "under": plan, "budgets": []object{{"capability": "usd", "limit": 20_000_000_000, "cadence": "day"}}})
	}
	return checks
}

// timeCheck returns how long a follower takes to admit a call.
func (r *run) timeCheck(t *testing.T, c client.CheckRequest) time.Duration {
	began := time.Now()
	response := must(r.nodes[adminNode].Load().RoundTrip(newRequest(http.MethodPost, "/v1/check", rootToken, c)))
	var d client.CheckResponse
	if err := json.NewDecoder(response.Body).Decode(&d); err != nil || d.Code != client.CodeOK {
		t.Errorf("%s: %d %s %s, %v", c.Entities, response.StatusCode, d.Code, d.Detail, err)
	}
	return time.Since(began)
}

// waitOf names what the median check has waited for. An entry takes a round trip to the leader, and one to a majority.
func (r *run) waitOf(t *testing.T, checks []client.CheckRequest) string {
	var took []time.Duration
	for _, c := range checks {
		took = append(took, r.timeCheck(t, c))
		time.Sleep(37 * time.Millisecond)
	}
	slices.Sort(took)
	switch median := took[len(took)/2]; {
	case median == 0:
		return "nothing"
	case median < 2*roundTrip:
		return "a round trip"
	case median < 4*roundTrip:
		return "a Raft write"
	default:
		return median.String()
	}
}

func TestTheManualSaysWhatACheckWaitsFor(t *testing.T) {
	manual := string(must(os.ReadFile("../../../docs/operations.md")))
	within(t, "key k1 kim", func(a *tenant) {
		a.lead(newStep("lead", "n2"))
		a.insist(http.MethodPut, "/v1/prices", object{"m": object{"mode": "chat", "input_cost_per_token": 1e-5, "output_cost_per_token": 1e-5}}, nil)
		a.insist(http.MethodPut, "/v1/capabilities", object{"capabilities": []object{{"id": "coins", "unit": "credit", "decimals": 2, "from_cost": object{"rate": "100"}}}}, nil)
		checks, rows := make([][]client.CheckRequest, len(waitSetups)), make([][5]string, len(waitSetups))
		for i, s := range waitSetups {
			checks[i], rows[i][0] = s.signUp(a, fmt.Sprint("p", i), 6), s.name
		}
		for _, from := range nodeNames {
			for _, to := range nodeNames {
				a.network.Delay(from, to, roundTrip/2)
			}
		}
		for column := 1; column <= 2; column++ {
			for i := range rows {
				rows[i][column] = a.waitOf(t, checks[i][1:]) // the first customer is new in the election
			}
			time.Sleep(2 * time.Second)
		}
		a.killNode(a.nodes["n2"].Load())
		var calls sync.WaitGroup
		for i := range rows {
			for customer := range 2 {
				calls.Go(func() {
					rows[i][3+customer] = "nothing"
					if a.timeCheck(t, checks[i][customer]) > 0 {
						rows[i][3+customer] = "the new leader"
					}
				})
			}
		}
		calls.Wait()
		var table strings.Builder
		for _, row := range rows {
			fmt.Fprintf(&table, "| %s |\n", strings.Join(row[:], " | "))
		}
		if !strings.Contains(manual, "---|\n"+table.String()+"\n") {
			t.Errorf("the table in docs/operations.md should be:\n%s", &table)
		}
	})
}

func TestAGatewaysCallIsOneAdmission(t *testing.T) {
	within(t, "key k1 kim\nbudget web usd 5000000000", func(a *tenant) {
		a.insist(http.MethodPut, a.path("/policies/p"), object{"default": true, "strict": true}, nil)
		a.ask(context.Background(), a.gateways[ownGateway], clientAPIs["chat"], new(order), object{"max_tokens": 64_000}) // more than a lease
		var got [3]uint64
		for _, n := range a.nodes {
			local, waited, drawn := n.Load().enforcer.Admissions()
			got = [3]uint64{got[0] + local, got[1] + waited, got[2] + drawn}
		}
		if got != [3]uint64{0, 0, 1} {
			t.Errorf("local, waited and drawn are %v, want one drawn", got)
		}
	})
}
