package producttest

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// refusalNoted is how long a node may take to tell the log of a refusal.
const refusalNoted = 2 * time.Second

// statusGame is a stopGame in which each user has a key, and all calls have one size.
type statusGame struct {
	*stopGame
	size int64
	keys map[string]client.Key // by user
}

func newStatusGame(o *office, seed uint64, hasPlan bool) *statusGame {
	g := &statusGame{stopGame: newStopGame(o, seed, hasPlan), keys: map[string]client.Key{}}
	g.size = 2 + g.dice.Int64N(40)
	for _, user := range dividedTeams {
		g.keys[user] = o.sharedKey(g.id + user + "-user")
	}
	return g
}

func (o *office) sharedKey(entity string) client.Key {
	return decoded[client.Key](o.do("POST "+officePath+"/keys", object{"name": "shared", "entity": entity}))
}

// kinOf returns an entity as its chain has it.
func (o *office) kinOf(entity string) client.Kin {
	chain := decoded[client.List[client.Kin]](o.do("GET "+officePath+"/entities/"+entity+"/chain", nil)).Items
	return chain[len(chain)-1]
}

// endShort leaves a user less than one call needs.
func (g *statusGame) endShort(user string) {
	spendable := *g.kinOf(g.id + user + "-user").Spending[0].Spendable
	left := 1 + g.dice.Int64N(g.size-1)
	if spendable > left {
		g.record(user, spendable-left, time.Now())
	}
}

func (g *statusGame) writeAtRandom() {
	w, _ := g.nextWrite()
	call := httpCall{method: w.Method, target: w.Path}
	if w.Body != nil {
		call.body = w.Body
	}
	g.note(w.Method, w.Path, string(w.Body), g.send(call).status)
}

// topUp gives the customer more.
func (g *statusGame) topUp() {
	if g.plan != nil {
		g.credit("credit-grants", object{"amount": 3000})
		return
	}
	g.note("raise")
	g.put("/assignments", g.budget("", *g.balanceOf("").Limit+3000, "cap"))
}

// stopOf returns the stop of a user's key. The user's own stop and its row must agree with that.
func (g *statusGame) stopOf(user string) *client.Stop {
	g.t.Helper()
	stop := g.reread(g.keys[user]).Stop
	kin := g.kinOf(g.id + user + "-user")
	isStopped := stop != nil
	if (kin.Stop != nil) != isStopped || kin.Spending[0].Stopped != isStopped {
		g.t.Fatalf("the key of %s has the stop %+v, but the user has %+v and %+v. After %q", user, stop, kin.Stop, kin.Spending[0], g.history)
	}
	return stop
}

// judgeStatuses makes each user's call. No call may be allowed against a stop, and each refusal must leave a stop.
func (g *statusGame) judgeStatuses() map[string]*client.Stop {
	g.t.Helper()
	time.Sleep(time.Second)
	decisions := map[string]client.CheckResponse{}
	for _, user := range dividedTeams {
		stop := g.stopOf(user)
		decisions[user] = g.check(object{"key": g.keys[user].Secret, "usage": object{"requests": g.size}, "wait_ms": 5000})
		if stop != nil && decisions[user].Allowed {
			g.t.Fatalf("a call of %d by %s is allowed against the stop %+v. After %q", g.size, user, stop, g.history)
		}
	}
	time.Sleep(refusalNoted)
	stops := map[string]*client.Stop{}
	for _, user := range dividedTeams {
		d := decisions[user]
		stops[user] = g.stopOf(user)
		isOversized := d.DeniedBy != nil && g.size > d.DeniedBy.Limit/2 // such a call says little of the budget
		if isStopped := stops[user] != nil; isStopped == d.Allowed && !isOversized {
			g.t.Fatalf("a call of %d by %s gets %q, and leaves the stop %+v. After %q", g.size, user, d.Code, stops[user], g.history)
		}
	}
	return stops
}

func TestAStatusEqualsTheOutcomeOfARealCall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		shorts, ended := 0, 0
		for i := range uint64(suite.Size(2, 12)) {
			g := newStatusGame(o, *firstSeed+i, i%2 == 0)
			var before map[string]*client.Stop
			for step := range 15 {
				switch {
				case step == 0:
					g.endShort("others")
				case step%3 == 0:
					g.endShort(dividedTeams[g.dice.IntN(len(dividedTeams))])
				case step%3 == 1:
					g.topUp()
				default:
					g.writeAtRandom()
				}
				after := g.judgeStatuses()
				for user, stop := range after {
					if stop != nil && stop.Short {
						shorts++
					}
					if stop == nil && before[user] != nil {
						ended++
					}
				}
				before = after
			}
		}
		if shorts == 0 || ended == 0 {
			t.Errorf("%d stops were short of a limit, and %d stops have ended", shorts, ended)
		}
	})
}

func TestAStopShortOfALimitEndsWhenCallsCanPass(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		var team string
		var key client.Key
		limit := func(amount int) {
			o.put("/assignments", object{"assignments": []object{{"entity": team, "capability": "usd", "limit": amount, "cadence": "hour"}}})
		}
		use := func(amount int) {
			o.ingest(object{"id": fmt.Sprint(team, "-", amount), "key": key.Secret, "usage": object{"usd": amount}})
			time.Sleep(time.Second)
		}
		call := func(amount int) bool {
			defer time.Sleep(refusalNoted)
			return o.check(object{"key": key.Secret, "usage": object{"usd": amount}, "wait_ms": 5000}).Allowed
		}
		observe := func() {
			o.put("/entities", object{"entities": []object{{"id": team, "type": "org", "observe": true}}})
		}
		for i, row := range []struct {
			after     string
			change    func()
			isStopped bool
		}{
			{"nothing", func() {}, true},
			{"a cut", func() { limit(97) }, true},
			{"a raise that is too small", func() { limit(104) }, true},
			{"a raise that is just enough", func() { limit(105) }, false},
			{"a smaller call", func() { use(1) }, false},
			{"a smaller call and another refusal", func() { use(1); call(10) }, true},
			{"a raise that is enough for a smaller refused call", func() { call(7); limit(102) }, false},
			{"a switch to observing", observe, false},
			{"the period's end", func() { o.restartAt(time.Now().Add(time.Hour), true) }, false},
		} {
			team = fmt.Sprint("t", i)
			o.put("/entities", object{"entities": []object{{"id": team, "type": "org"}}})
			key = o.sharedKey(team)
			limit(100)
			use(95)
			if stop := o.reread(key).Stop; stop != nil {
				t.Fatalf("before any refusal, the key has the stop %+v", stop)
			}
			if call(10) || o.reread(key).Stop == nil {
				t.Fatalf("a call of 10 with 5 left does not stop the key of %s", team)
			}
			row.change()
			stop := o.reread(key).Stop
			isRefusing := o.kinOf(team).Budgets[0].Refusing
			if isStopped := stop != nil; isStopped != row.isStopped || isRefusing != row.isStopped {
				t.Errorf("after %s, the key has the stop %+v, and its budget is refusing: %v", row.after, stop, isRefusing)
			}
		}
	})
}

func TestAProviderIsStoppedShortOfItsLimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		key := o.sharedKey("hack")
		o.put("/providers/first", object{"kind": "demo"})
		limit := func(amount int) {
			budget := object{"entity": "office", "subject": "bursar_provider:first", "capability": "requests", "limit": amount, "cadence": "month"}
			o.put("/assignments", object{"assignments": []object{budget}})
		}
		stopped := func() []client.ProviderHealth { // a provider without requests is listed only if it is stopped
			time.Sleep(refusalNoted)
			return decoded[client.List[client.ProviderHealth]](o.do("GET "+officePath+"/provider-health", nil)).Items
		}
		limit(100)
		o.ingest(object{"id": "most", "account": "office", "entities": []string{"hack"}, "subjects": object{"bursar_provider": "first"}, "usage": object{"requests": 95}})
		if all := stopped(); len(all) != 0 {
			t.Fatalf("before any refusal: %+v", all)
		}
		asAGateway := object{"key": key.Secret, "provider": "first", "usage": object{"requests": 10}, "wait_ms": 5000}
		asAGateway["subjects"] = object{"bursar_provider": "first"}
		asAGateway["reserve_ttl_ms"] = 60_000
		asAGateway["on_expiry"] = object{"event_id": "refused"}
		if d := o.check(asAGateway); d.Allowed {
			t.Fatal("a call of 10 with 5 left is allowed")
		}
		if all := stopped(); len(all) != 1 || all[0].Stop == nil || !all[0].Stop.Short {
			t.Fatalf("after a refusal: %+v", all)
		}
		limit(105)
		if all := stopped(); len(all) != 0 {
			t.Errorf("after a raise: %+v", all)
		}
	})
}

func TestAKeyIsStoppedWhileAnIPListRefusesItsCalls(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		key := o.sharedKey("hack")
		neighbour := o.sharedKey("hack")
		allow := func(network string) { o.put("/policies/vpn", object{"ips": object{"allow": []string{network}}}) }
		bind := func(entities ...string) {
			o.put("/policies/vpn/bindings", object{"entities": append([]string{}, entities...)})
		}
		callFromOutside := func() { o.check(object{"key": key.Secret, "ip": "192.0.2.7", "usage": object{"requests": 1}}) }
		for _, step := range []struct {
			after     string
			do        func()
			isStopped bool
		}{
			{"the list is bound", func() { allow("10.0.0.0/8"); bind("hack") }, false},
			{"a refusal", callFromOutside, true},
			{"an event", func() { o.ingest(object{"id": "inside", "key": key.Secret, "usage": object{"requests": 1}}) }, false},
			{"another refusal", callFromOutside, true},
			{"the list is unbound", func() { bind() }, false},
			{"the list is bound again", func() { bind("hack") }, true},
			{"the address is allowed", func() { allow("192.0.2.0/24") }, false},
		} {
			step.do()
			time.Sleep(refusalNoted)
			stop := o.reread(key).Stop
			namesAddress := stop != nil && stop.Code == client.CodeIPBlocked && strings.Contains(stop.Reason, "192.0.2.7")
			if isStopped := stop != nil; isStopped != step.isStopped || namesAddress != step.isStopped {
				t.Errorf("after %s, the key has the stop %+v", step.after, stop)
			}
			if stop := o.reread(neighbour).Stop; stop != nil {
				t.Errorf("after %s, another key has the stop %+v", step.after, stop)
			}
		}
	})
}

func TestAMemberInTwoProjectsCanSpendWhatEachLeaves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		o.put("/entities", object{"entities": []object{{"id": "alpha", "type": "team"}, {"id": "beta", "type": "team"}}})
		e := o.hire("member", "alpha")
		o.put("/members/"+e.id+"/roles", object{"roles": []object{{"role": "member", "entity": "alpha"}, {"role": "member", "entity": "beta"}}})
		o.makeKey(e, "beta")
		for _, limits := range []map[string]int64{{"alpha": 0, "beta": 700}, {"alpha": 900, "beta": 700}, {"alpha": 0, "beta": 0}} {
			for team, limit := range limits {
				o.put("/assignments", object{"assignments": []object{{"entity": team, "capability": "usd", "limit": limit, "cadence": "month"}}})
			}
			reply := o.as(e, "GET /me", nil)
			home := decoded[client.Home](reply)
			most := max(limits["alpha"], limits["beta"])
			if len(home.Keys) != 2 || home.Remaining == nil || *home.Remaining.Remaining != most || (home.Stop != nil) != (most == 0) {
				t.Fatalf("with %v, the home is %s", limits, reply.body)
			}
			for _, k := range home.Keys {
				if k.Remaining == nil || *k.Remaining != limits[k.Key.Entity] {
					t.Errorf("with %v, the key in %s is wrong in %s", limits, k.Key.Entity, reply.body)
				}
			}
		}
	})
}

func TestARefusalKeepsItsOverageAndItsGroup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newDividedPlan(newOffice(t), "globex")
		c.changePlan("overage_limit", 100)
		c.record("others", 10_094, time.Now())
		c.ask("others", 10)
		c.credit("credit-grants", object{"amount": 50})
		if b := c.balanceOf(""); b.OverdraftParts != (client.OverdraftParts{Overage: 44}) {
			t.Errorf("after a grant of 50, the balance has %+v", b.OverdraftParts)
		}
		c.put("/entities", object{"entities": []object{{"id": c.id, "type": "org", "observe": true}}})
		time.Sleep(time.Second)
		c.ask("others", 1000)
		all := decoded[client.List[client.RefusedCheck]](c.do("GET "+officePath+"/refusals?entity="+c.id, nil)).Items
		if len(all) != 2 || all[0].Group == all[1].Group {
			t.Fatalf("an enforced and an observed refusal are listed as %+v", all)
		}
		if parts := all[1].DeniedBy.OverdraftParts; parts != (client.OverdraftParts{Overage: 94}) {
			t.Errorf("the refusal has %+v", parts)
		}
	})
}
