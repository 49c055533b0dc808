package fsm

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/invariants"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// rootIsOwners lets nobody with roles divide a pool of the root.
type rootIsOwners struct{ Module }

func (rootIsOwners) MayAllocate(_ ModuleView, by schema.Actor, pool *schema.Assignment, _ bool) bool {
	return by.Type == ActorToken || pool.Entity != "acme"
}

// divisionGame makes random commands about the pools of one small tree.
type divisionGame struct {
	*rig
	random *rand.Rand
}

const gameEntities = 12

func (g divisionGame) entity() string {
	if g.random.IntN(8) == 0 {
		return "acme"
	}
	return fmt.Sprint("e", g.random.IntN(gameEntities))
}

func (g divisionGame) oneIn(n int) bool { return g.random.IntN(n) == 0 }

func (g divisionGame) cadence() schema.Cadence {
	return schema.Cadence{
		Every: []schema.Every{
			schema.EveryHour, schema.EveryHour, schema.EveryHour, schema.EveryHour, schema.EveryDay, schema.EveryNever,
		}[g.random.IntN(6)], Timezone: "UTC",
	}
}

func (g divisionGame) budget(entity string) AssignmentPut {
	a := schema.Assignment{ID: fmt.Sprint("asg_", g.random.Uint64()), Entity: entity, Capability: schema.CapRequests, Cadence: g.cadence()}
	a.Limit = g.random.Int64N(3000>>(2*g.m.s.accounts["acme"].depth(entity)-2) + 20)
	switch {
	case entity != "acme" && !g.oneIn(4):
		a.Mode = schema.Allocated
	case g.oneIn(10):
		a.Unlimited = true
	case a.Cadence.Every != schema.EveryNever && g.oneIn(4):
		a.CarryMax, a.CarryDebt = 50, true
	}
	if g.oneIn(12) {
		a.Enforcement = schema.Soft
	}
	a.NoGuarantee = g.oneIn(10)
	return AssignmentPut{Assignment: a}
}

// spend returns an event that charges an entity's budgets, and those above it.
func (g divisionGame) spend(entity string) Body {
	amount := 1 + g.random.Int64N(120)
	e := g.event(fmt.Sprint("e", g.index), lease.BudgetKey{}, amount, 0, 1)
	e.Charges = nil
	g.m.View(func(v *View) {
		for at := v.Entity("acme", entity); at != nil; at = v.Entity("acme", at.Parent) {
			for _, a := range v.Assignments("acme", at.ID) {
				e.Charges = append(e.Charges, lease.Charge{Budget: g.period(a), Amount: amount})
				if rest := v.RestFor(a, entity); rest != nil {
					e.Charges = append(e.Charges, lease.Charge{Budget: g.period(rest), Amount: amount})
				}
			}
		}
	})
	return settle(1, e)
}

func (g divisionGame) command() Body {
	stored := slices.DeleteFunc(g.m.s.list(), func(a *schema.Assignment) bool { return a.RestOf != 0 })
	a := &schema.Assignment{ID: "asg_none"}
	if len(stored) > 0 {
		a = stored[g.random.IntN(len(stored))]
	}
	id := fmt.Sprint("id_", g.index)
	switch g.random.IntN(22) {
	case 0:
		return DeleteAssignment{Account: "acme", ID: a.ID}
	case 1:
		return MoveEntity{Account: "acme", ID: g.entity(), Parent: g.entity()}
	case 2:
		return ArchiveEntity{Account: "acme", ID: g.entity(), Archived: g.oneIn(4)}
	case 3, 4:
		raise := schema.Raise{ID: id, Amount: g.random.Int64N(400) - 100, Until: g.now + 1 + g.random.Int64N(2*schema.HourMS)}
		return RaiseLimit{Account: "acme", Assignment: a.ID, Raise: raise}
	case 5:
		if len(a.Raises) > 0 {
			return EndRaise{Account: "acme", Assignment: a.ID, Raise: a.Raises[0].ID}
		}
		return SetGuarantee{Account: "acme", Assignment: a.ID, On: !g.oneIn(3)}
	case 6, 7:
		return GrantCredits{Account: "acme", Assignment: a.ID, Terms: credit.CreditTerms{ID: id, Amount: 1 + g.random.Int64N(500)}}
	case 8:
		g.now += g.random.Int64N(schema.HourMS / 2)
		return Tick{}
	case 9:
		put := eachUser("each", g.entity(), g.random.Int64N(300))
		put.Default.Budgets[0].Cadence.Every = schema.EveryHour
		return put
	case 10:
		return ApplyDefaults{Account: "acme", Spenders: []schema.Spender{{Entity: g.entity()}, {Entity: g.entity()}}}
	case 11, 12, 13, 14:
		return g.spend(g.entity())
	}
	put := PutAssignments{Account: "acme", Items: []AssignmentPut{g.budget(g.entity())}}
	for g.oneIn(4) {
		put.Items = append(put.Items, g.budget(g.entity()))
	}
	return put
}

// wantFiled compares what is kept of acme's allocations and defaults with what its assignments say.
func (r *rig) wantFiled() {
	r.t.Helper()
	s, tn := r.m.s, r.m.s.accounts["acme"]
	want, got := map[uint64]uint64{}, map[uint64]uint64{}
	fresh := &accountState{restMeters: map[schema.Meter]int{}}
	for x := range s.records.all() {
		if x.terms.RestOf != 0 {
			fresh.countRest(x.terms, 1)
		}
		fresh.defaults.countFollower(x.terms, 1)
		if pool := (&View{s: s}).PoolOf(s.assignment(x)); pool != nil && !x.of.Archived {
			want[x.num] = pool.Num
		}
	}
	for pool, divisions := range tn.divisions {
		for _, d := range divisions {
			var total int64
			for x := range d.limits {
				got[x.num] = pool
				total += x.limit
				if tn.filedIn[x] != d || d.raised[x] != (len(x.raises()) > 0) {
					r.t.Fatalf("entry %d: allocation %d is misfiled", r.index, x.num)
				}
			}
			start, _ := s.period(d.cadence, s.now)
			if total != d.total.value() || d.sumsIn(s, start) != d.countPeriod(s, start).allocatedSums {
				r.t.Fatalf("entry %d: the sums of pool %d are out of date", r.index, pool)
			}
		}
	}
	if !maps.Equal(got, want) || len(tn.filedIn) != len(want) {
		r.t.Fatalf("entry %d: allocations have the pools %v, want %v", r.index, got, want)
	}
	if !maps.Equal(tn.restMeters, fresh.restMeters) || !maps.Equal(tn.defaults.followers, fresh.defaults.followers) {
		r.t.Fatalf("entry %d: rests %v and followers %v are miscounted", r.index, tn.restMeters, tn.defaults.followers)
	}
}

// One replica reads what a command reaches, and keeps sums. The other reads every allocation, and keeps none.
func TestAReachDecidesAsTheWholeAccountDoes(t *testing.T) {
	outcomes := map[schema.Code]int{}
	for seed := range uint64(suite.Size(10, 40)) {
		g, whole := divisionGame{newRig(t), rand.New(rand.NewPCG(seed, 0))}, newRig(t)
		apply := func(actor string, body Body) {
			g.index++
			data, err := Encode(&Command{At: g.now, Leader: 1, Actor: schema.Actor{Type: actor, ID: "who"}, Body: withSums(t, g.m, body)})
			if err != nil {
				t.Fatal(err)
			}
			whole.m.s.checksAllPools = true
			for _, d := range whole.m.s.accounts["acme"].filedIn {
				d.periods, d.stale = nil, nil
			}
			var refusals [2]*schema.Error
			for i, m := range []*Machine{g.m, whole.m} {
				m.s.modules = map[uint8]Module{1: rootIsOwners{}}
				out, err := m.Apply([]Entry{{Index: g.index, Term: 1, Data: data}})
				if err != nil {
					t.Fatal(err)
				}
				refusals[i] = out[0].Err
			}
			if !reflect.DeepEqual(refusals[0], refusals[1]) || g.m.s.sum != whole.m.s.sum {
				t.Fatalf("seed %d, entry %d, %s: %T %+v:\nthe reach says %v\nthe whole says %v", seed, g.index, actor, body, body, refusals[0], refusals[1])
			}
			if refusals[0] != nil {
				outcomes[refusals[0].Code]++
			}
		}
		for i := range gameEntities {
			parent := "acme"
			if i > 2 {
				parent = fmt.Sprint("e", g.random.IntN(min(i, 5)))
			}
			apply(ActorToken, PutEntities{Account: "acme", Items: []schema.Entity{{ID: fmt.Sprint("e", i), Type: "user", Parent: parent}}})
		}
		for step := range 200 {
			apply([]string{ActorToken, ActorToken, ActorToken, ActorMember, ActorEmbed}[g.random.IntN(5)], g.command())
			if step == 120 {
				g.reopen()
			}
			if g.oneIn(3) {
				g.wantFiled()
			}
		}
	}
	if outcomes[schema.CodeConflict] == 0 || outcomes[schema.CodeForbidden] == 0 {
		t.Errorf("the refusals %v lack a kind", outcomes)
	}
}

// customers adds customers c0, c1, … with a user each, and with some budgets.
func (r *rig) customers(n int, budgets func(customer, user string) []AssignmentPut) {
	for from := 0; from < n; from += 100 {
		entities, put := PutEntities{Account: "acme"}, PutAssignments{Account: "acme"}
		for i := from; i < min(n, from+100); i++ {
			customer, user := fmt.Sprint("c", i), fmt.Sprint("u", i)
			entities.Items = append(entities.Items, schema.Entity{ID: customer, Type: "user"}, schema.Entity{ID: user, Type: "user", Parent: customer})
			put.Items = append(put.Items, budgets(customer, user)...)
		}
		r.must(entities)
		r.must(put)
	}
}

func TestAnAllocationCostsTheSameAmongManyCustomers(t *testing.T) {
	if invariants.Enabled {
		t.Skip("the assertions read every allocation")
	}
	monthly := func(entity string, limit int64, mode schema.Mode) AssignmentPut {
		return AssignmentPut{Assignment: schema.Assignment{
			ID: "asg_" + entity, Entity: entity, Capability: schema.CapRequests, Cadence: schema.Cadence{Every: schema.EveryMonth, Timezone: "UTC"},
			Limit: limit, Mode: mode,
		}}
	}
	for name, ofCustomer := range map[string]func(customer, user string) []AssignmentPut{
		"one pool": func(_, user string) []AssignmentPut { return []AssignmentPut{monthly(user, 1, schema.Allocated)} },
		"a pool each": func(customer, user string) []AssignmentPut {
			return []AssignmentPut{monthly(customer, 100, schema.Allocated), monthly(user, 1, schema.Allocated)}
		},
	} {
		cost := func(customers int) float64 {
			r := newRig(t)
			r.must(putAll(monthly("acme", 1_000_000, schema.Cap)))
			r.customers(customers, ofCustomer)
			limit := int64(1)
			return testing.AllocsPerRun(10, func() {
				limit++
				r.must(putAll(monthly("u7", limit, schema.Allocated)))
				r.must(ArchiveEntity{Account: "acme", ID: "c8", Archived: limit%2 == 0})
			})
		}
		if few, many := cost(20), cost(1000); many > 1.5*few {
			t.Errorf("%s: a write allocates %.0f times among 20 customers, and %.0f times among 1,000", name, few, many)
		}
	}
}
