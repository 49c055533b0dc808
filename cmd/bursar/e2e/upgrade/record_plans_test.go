package upgrade

import (
	"errors"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// fillPlans leaves a budget that has passed from one plan to another, the receipt of a raise, and a period with a count.
// The policy with that period is bound to nothing, so that the recording holds on any date.
func (r *recorder) fillPlans(north string) {
	r.run("policy", "set", "north", "free", "--budget", "requests=1000000/never")
	r.run("policy", "set", "north", "pro", "--budget", "requests=2000000/never")
	r.run("policy", "set", "north", "sessions", "--budget", "usd=5/5h")
	r.run("entity", "policies", "north", "sales", "free")
	r.replacePolicies("sales", "pro")
	var budgets client.List[client.Assignment]
	if err := r.Get(r.via, north+"assignments?entity=sales&capability=requests", &budgets); err != nil {
		r.T.Fatal(err)
	}
	r.run("raise", "create", "north", budgets.Items[0].ID, "10", "--id", "ticket-7", "--until", "2100-01-01T00:00:00Z")
	r.paths = append(r.paths, north+"entities/sales/policies", north+"assignments/"+budgets.Items[0].ID+"/raises")
}

// fillAuthority leaves a policy with named_entities, the usage of a plan that was left, and a budget that has resumed some.
func (r *recorder) fillAuthority(north string) {
	var cluster client.Cluster
	if err := r.Get(r.via, "/v1/cluster", &cluster); err != nil {
		r.T.Fatal(err)
	}
	if cluster.Version < int(schema.Version7) {
		return
	}
	r.run("policy", "set", "north", "own-entities", "--named-entities", "own")
	r.run("policy", "set", "north", "trial", "--budget", "requests=1000/never", "--budget", "tokens=1000/never")
	r.run("entity", "set", "north", "returner", "team")
	r.run("entity", "policies", "north", "returner", "trial", "own-entities")
	r.run("ingest", "north", "returner", "--usage", "requests=3", "--usage", "tokens=5")
	r.replacePolicies("returner", "own-entities")
	r.run("entity", "policies", "north", "returner", "own-entities", "free")
	r.paths = append(r.paths, north+"policies/own-entities", north+"entities/returner/policies")
}

// fillPayments states the totals of the subscriber's closed period. It also lets the clock end a last period with overage,
// and waits for the row, which has a late event.
func (r *recorder) fillPayments(north string, inPeriod time.Time) {
	r.run("entity", "paid", "north", "subscriber", "--at", inPeriod.Format(time.RFC3339Nano), "--total", "39.98", "--overage-total", "1.5")
	r.run("cluster", "resume-periods")
	r.run("entity", "set", "north", "last-period", "team")
	end := time.Now().Add(10 * time.Second).Truncate(time.Second)
	anchor := end.Format(time.RFC3339)
	r.run("entity", "plan", "north", "last-period", "paid", "--overage-limit", "50", "--anchor", anchor, "--then-cancel", "--at", anchor)
	time.Sleep(time.Until(end))
	r.run("ingest", "north", "last-period", "--usage", "requests=120", "--at", end.Add(-time.Second).Format(time.RFC3339))
	e2e.Eventually(r.T, 3*time.Minute, func() error {
		var rows client.List[client.PlanPeriod]
		if err := r.Get(r.via, north+"entities/last-period/plan/periods", &rows); err != nil || len(rows.Items) > 0 {
			return err
		}
		return errors.New("the period has no row")
	})
	r.paths = append(r.paths, north+"entities/subscriber/plan/totals", north+"closed-periods")
}

// replacePolicies binds only one policy to an entity.
func (r *recorder) replacePolicies(entity, policy string) {
	command := []string{"entity", "policies", "north", entity, policy}
	if strings.Contains(r.help("entity", "policies"), "--replace") {
		command = append(command, "--replace")
	}
	r.run(command...)
}
