package producttest

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// stopGame changes a divided customer at random, and asks for the smallest call of each user after every write.
type stopGame struct {
	*dividedPlan
	dice   *rand.Rand
	teamOf map[string]string // by the team in a user's id: where the user is now
}

// newStopGame makes a customer with a plan, or else with a monthly pool.
func newStopGame(o *office, seed uint64, hasPlan bool) *stopGame {
	g := &stopGame{dividedPlan: newDividedPlan(o, fmt.Sprint("c", seed)), dice: rand.New(rand.NewPCG(seed, 0)), teamOf: map[string]string{}}
	if !hasPlan {
		g.id += "pool"
		g.plan = nil
		entities := []object{{"id": g.id, "type": "org"}}
		for _, team := range dividedTeams {
			entities = append(entities, object{"id": g.id + team, "type": "team", "parent": g.id})
			entities = append(entities, object{"id": g.id + team + "-user", "type": "team", "parent": g.id + team})
		}
		o.put("/entities", object{"entities": entities})
		o.put("/assignments", g.budget("", 10_000, "cap"))
	}
	for _, team := range dividedTeams {
		g.teamOf[team] = team
	}
	o.put("/assignments", g.budget("sales", 6000, "allocated"))
	return g
}

func (g *stopGame) budget(team string, limit int64, mode string) object {
	return object{"assignments": []object{{"entity": g.id + team, "capability": "requests", "limit": limit, "cadence": "month", "mode": mode}}}
}

func (g *stopGame) hasAllocation(team string) bool {
	all := decoded[client.List[client.Assignment]](g.do("GET "+officePath+"/assignments?entity="+g.id+team, nil)).Items
	return len(all) > 0 && all[0].Mode == "allocated"
}

func writeOf(request string, body object) client.Write {
	method, path, _ := strings.Cut(request, " ")
	w := client.Write{Method: method, Path: officePath + path}
	if body != nil {
		w.Body = must(json.Marshal(body))
	}
	return w
}

// nextWrite returns a write, often with an amount that leaves exactly nothing, and what to note if it succeeds.
func (g *stopGame) nextWrite() (w client.Write, done func()) {
	team := dividedTeams[g.dice.IntN(2)]
	kept, left := g.keptAndLeft()
	for _, team := range dividedTeams {
		if b := g.balanceOf(team); b != nil && !g.hasAllocation(team) {
			kept -= *b.Available
		}
	}
	free := max(0, left-kept)
	amount := []int64{free, free, left, 1 + g.dice.Int64N(2000)}[g.dice.IntN(4)]
	pool, own := g.balanceOf(""), g.balanceOf(team)
	g.serial++
	done = func() {}
	switch choice := g.dice.IntN(10); {
	case choice < 2 && own != nil:
		return writeOf("PUT /assignments", g.budget(team, *own.Limit+amount, "allocated")), done
	case choice < 2:
		return writeOf("PUT /assignments", g.budget(team, amount, "allocated")), done
	case choice == 2 && own != nil:
		return writeOf("DELETE /assignments/"+own.Assignment, nil), done
	case choice <= 3:
		return writeOf("PUT /assignments", g.budget(team, 1+g.dice.Int64N(2000), []string{"cap", "allocated"}[g.dice.IntN(2)])), done
	case choice == 4:
		user, to := dividedTeams[g.dice.IntN(3)], dividedTeams[g.dice.IntN(3)]
		return writeOf("POST /entities/"+g.id+user+"-user/move", object{"parent": g.id + to}), func() { g.teamOf[user] = to }
	case choice == 5:
		g.put("/entities", object{"entities": []object{{"id": g.id, "type": "org", "observe": true}}})
		g.record(dividedTeams[g.dice.IntN(3)], max(1, amount), time.Now())
		return writeOf("PUT /entities", object{"entities": []object{{"id": g.id, "type": "org", "observe": false}}}), done
	case choice <= 7 && g.plan != nil:
		return writeOf(fmt.Sprint("PUT /assignments/", pool.Assignment, "/credit-debits/n", g.serial), object{"amount": amount}), done
	case choice <= 7:
		return writeOf("PUT /assignments", g.budget("", max(0, *pool.Limit-amount), "cap")), done
	case g.plan != nil:
		return writeOf(fmt.Sprint("PUT /assignments/", pool.Assignment, "/credit-grants/n", g.serial), object{"amount": 3000}), done
	}
	return writeOf("PUT /assignments", g.budget("", *pool.Limit+3000, "cap")), done
}

// refused returns the users whose next call is refused.
func (g *stopGame) refused() (users []string) {
	time.Sleep(time.Second)
	return slices.DeleteFunc(slices.Clone(dividedTeams), func(user string) bool { return g.ask(user, 1).Allowed })
}

var stopWarning = regexp.MustCompile(`^Calls of (.*) are refused (at once|as soon as this change)`)

// named returns the users of whom some warnings say that their calls are refused now.
func (g *stopGame) named(warnings []client.WriteWarning) (users []string) {
	for _, w := range warnings {
		match := stopWarning.FindStringSubmatch(w.Detail)
		if w.Code != "stops_callers" || match == nil {
			continue
		}
		names := strings.Fields(strings.ReplaceAll(match[1], ",", " "))
		for user, team := range g.teamOf {
			isSpared := strings.Contains(w.Detail, "unless an amount is set aside for them") && g.hasAllocation(team)
			isNamed := slices.ContainsFunc([]string{user + "-user", team, ""}, func(id string) bool { return slices.Contains(names, g.id+id) })
			if isNamed && !isSpared {
				users = append(users, user)
			}
		}
	}
	return users
}

func TestTheCallersThatAWriteStopsAreThoseThatItsPreviewNames(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		stops := 0
		for i := range uint64(max(suite.Size(2, 12), *previewSeeds)) {
			g := newStopGame(o, *firstSeed+i, i%2 == 0)
			for range 25 {
				w, done := g.nextWrite()
				before := g.refused()
				preview := g.send(httpCall{method: "POST", target: "/v1/preview", body: w})
				call := httpCall{method: w.Method, target: w.Path}
				if w.Body != nil {
					call.body = w.Body
				}
				written := g.send(call)
				g.note(w.Method, w.Path, string(w.Body), written.status)
				if written.ok() != preview.ok() {
					t.Fatalf("the preview gets %s, and the write %s. After %q", preview.body, written.body, g.history)
				}
				if !written.ok() {
					continue
				}
				done()
				warnings := decoded[client.Preview](preview).Warnings
				after, named := g.refused(), g.named(warnings)
				for _, user := range dividedTeams {
					isRefused, isNamed := slices.Contains(after, user), slices.Contains(named, user)
					isStopped := isRefused && !slices.Contains(before, user)
					if isStopped && !isNamed || isNamed && !isRefused {
						t.Fatalf("%q were refused and %q are, but %q are named by %+v. After %q", before, after, named, warnings, g.history)
					}
					if isStopped {
						stops++
					}
				}
			}
		}
		if stops < 5 {
			t.Errorf("only %d callers were stopped", stops)
		}
	})
}

func TestADowngradeSaysWhomItStopsAtTheRenewal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		var customers []*dividedPlan
		var isWarned []bool
		for i, row := range []struct{ seats, overage int }{{7, 0}, {6, 0}, {4, 0}, {6, 500}} {
			c := newDividedPlan(o, fmt.Sprint("c", i))
			c.allocate("sales", 6000, "month")
			c.changePlan("overage_limit", row.overage)
			c.plan["quantity"] = row.seats
			preview := o.do("POST /v1/preview", writeOf("PUT /entities/"+c.id+"/plan", c.plan))
			isWarned = append(isWarned, strings.Contains(string(preview.body), "Calls of "+c.id+" are refused from then on, unless an amount is set aside for them"))
			c.changePlan("quantity", row.seats)
			customers = append(customers, c)
		}
		customers[0].renew()
		for i, c := range customers {
			if isRefused := !c.ask("others", 1).Allowed; isRefused != isWarned[i] || !c.ask("sales", 1).Allowed {
				t.Errorf("after %q, the others are refused: %v, and the preview has warned: %v", c.history, isRefused, isWarned[i])
			}
		}
	})
}

// exhausted returns the customer's alerts that a budget stops calls, the newest first.
func (c *dividedPlan) exhausted() []client.Alert {
	time.Sleep(2 * time.Second)
	return decoded[client.List[client.Alert]](c.do("GET "+officePath+"/alerts?event=budget.exhausted&entity="+c.id, nil)).Items
}

func TestARestThatStopsCallsIsToldOnceInEachPeriod(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newDividedPlan(newOffice(t), "globex")
		c.allocate("sales", 6000, "month")
		want := func(n int, used, limit int64, isRest bool) {
			t.Helper()
			all := c.exhausted()
			if len(all) != n || *all[0].Used != used || *all[0].Limit != limit || all[0].Unallocated != isRest || all[0].ResetsAt == nil {
				t.Fatalf("want %d alerts, the last at %d of %d, got %s. After %q", n, used, limit, must(json.Marshal(all)), c.history)
			}
		}
		c.record("others", 3990, time.Now())
		refusal := c.ask("others", 20)
		if !strings.Contains(refusal.Message, "set aside") || !strings.Contains(refusal.Message, "It resets on 2027-04-02") {
			t.Errorf("the refusal says %q", refusal.Message)
		}
		want(1, 3990, 4000, true)
		c.record("others", 10, time.Now())
		want(1, 3990, 4000, true)
		c.credit("credit-grants", object{"amount": 500})
		c.record("others", 500, time.Now())
		want(2, 4500, 4500, true)
		c.renew()
		c.record("others", 4500, time.Now()) // the allowance has paid first, so the pack is still there
		want(3, 4500, 4500, true)
		c.record("sales", 6000, time.Now())
		want(5, 10_500, 10_500, false) // and one of the allocation
	})
}

func TestAChannelOfThresholdsHearsOfAStopOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		for i, row := range []struct {
			thresholds []int
			isRefused  bool
		}{{[]int{100}, true}, {[]int{100}, false}, {[]int{}, true}, {[]int{}, false}} {
			c := newDividedPlan(o, fmt.Sprint("c", i))
			budget := object{"entity": c.id + "sales", "capability": "requests", "limit": 100, "cadence": "month", "alert_thresholds": row.thresholds}
			o.put("/assignments", object{"assignments": []object{budget}})
			o.put("/channels/"+c.id, object{"type": "email", "to": []string{"a@example.test"}, "entity": c.id, "events": []string{schema.EventThreshold}})
			c.record("sales", 95, time.Now())
			if row.isRefused {
				c.ask("sales", 10)
				c.exhausted()
			}
			c.record("sales", 5, time.Now())
			heard := o.do("GET "+officePath+"/channels/"+c.id+"/deliveries", nil)
			if all := decoded[client.List[client.Delivery]](heard).Items; len(all) != 1 || all[0].Event != schema.EventThreshold {
				t.Errorf("%+v: the channel has %s", row, heard.body)
			}
		}
	})
}
