package fsm

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/seeded"
)

func requestsPer(every schema.Every, limit int64) []schema.Assignment {
	return []schema.Assignment{{Capability: schema.CapRequests, Cadence: schema.Cadence{Every: every, Timezone: "UTC"}, Limit: limit}}
}

func eachUser(id, under string, limit int64) PutDefault {
	return PutDefault{schema.Default{Account: "acme", ID: id, Under: under, Type: "user", Budgets: requestsPer(schema.EveryDay, limit)}}
}

func eachEndUser(every schema.Every, most, idleDays int) PutDefault {
	return PutDefault{schema.Default{Account: "acme", ID: "users", Subject: "end_user", Max: most, IdleDays: idleDays, Budgets: requestsPer(every, 100)}}
}

func endUser(value string) schema.Spender {
	return schema.Spender{Entity: "acme", Subject: "end_user:" + value}
}

func called(spenders ...schema.Spender) ApplyDefaults {
	return ApplyDefaults{Account: "acme", Spenders: spenders, Called: true}
}

func (r *rig) tidy() {
	r.t.Helper()
	if err := r.m.Tidy("acme", r.now, func(b Body) error { r.must(b); return nil }); err != nil {
		r.t.Fatal(err)
	}
}

// has returns the assignments that a spender has, whatever the defaults say.
func (r *rig) has(sp schema.Spender) (all []*schema.Assignment) {
	r.m.View(func(v *View) {
		v.EachAssignment("acme", sp, func(num uint64, _ *Terms) { all = append(all, v.AssignmentByNum(num)) })
	})
	return all
}

// shows checks a spender's budgets, written as "used/limit default".
func (r *rig) shows(sp schema.Spender, want string) {
	r.t.Helper()
	var got []string
	for _, a := range r.has(sp) {
		b := r.budget(r.period(a))
		got = append(got, strings.TrimSpace(fmt.Sprintf("%d/%d %s", b.Used, b.Limit, a.Default)))
	}
	if strings.Join(got, ", ") != want {
		r.t.Errorf("%v has %q, want %q", sp, got, want)
	}
}

func (r *rig) spend(sp schema.Spender, amount int64) {
	r.must(settle(1, r.event(fmt.Sprint("evt-", r.index), r.period(r.has(sp)[0]), amount, 0, 0)))
}

func TestAnEntityHasItsOwnBudgetOrThatOfTheNearestDefault(t *testing.T) {
	r := newRig(t)
	alice, bob := schema.Spender{Entity: "alice"}, schema.Spender{Entity: "bob"}
	r.must(PutEntityTypes{Items: []schema.EntityType{{ID: "team"}}})
	r.must(PutEntities{Account: "acme", Items: []schema.Entity{{ID: "eng", Type: "team"}}})
	r.must(eachUser("all", "", 20))
	r.must(eachUser("eng", "eng", 50))
	r.tidy()
	r.shows(alice, "0/20 all")
	r.shows(schema.Spender{Entity: "eng"}, "")

	r.must(PutEntities{Account: "acme", Items: []schema.Entity{{ID: "bob", Type: "user", Parent: "eng"}}})
	r.shows(bob, "0/50 eng") // in the entry that made the entity

	r.spend(alice, 7)
	r.must(eachUser("all", "", 30))
	r.tidy()
	r.shows(alice, "7/30 all")
	r.must(MoveEntity{Account: "acme", ID: "alice", Parent: "eng"})
	r.shows(alice, "7/50 eng")

	id := r.has(alice)[0].ID
	r.refused(schema.CodeConflict, DeleteAssignment{Account: "acme", ID: id})
	r.must(PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: *r.has(alice)[0]}}})
	r.shows(alice, "7/50 eng") // a list that is sent back makes no exception
	r.assign(50, per(schema.EveryDay))
	r.must(eachUser("eng", "eng", 60))
	r.tidy()
	r.reopen()
	r.shows(alice, "7/50")
	r.must(DeleteAssignment{Account: "acme", ID: id})
	r.shows(alice, "7/60 eng")

	r.must(DeleteDefault{Account: "acme", ID: "eng"})
	r.tidy()
	r.shows(alice, "7/30 all")
	r.must(DeleteDefault{Account: "acme", ID: "all"})
	r.tidy()
	r.reopen()
	r.shows(alice, "")
}

func TestNothingIsCarvedFromADefault(t *testing.T) {
	r := newRig(t)
	r.must(PutEntityTypes{Items: []schema.EntityType{{ID: "agent"}}})
	r.must(eachUser("all", "", 20))
	r.must(PutEntities{Account: "acme", Items: []schema.Entity{{ID: "bot", Type: "agent", Parent: "alice"}}})
	r.tidy()
	part := requestsPer(schema.EveryDay, 5)[0]
	part.ID, part.Entity, part.Mode = "asg_bot", "bot", schema.Allocated
	put := PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: part}}}
	r.refused(schema.CodeConflict, put)
	own := r.assign(20, per(schema.EveryDay))
	r.must(put)
	r.refused(schema.CodeConflict, DeleteAssignment{Account: "acme", ID: own.ID})
}

func TestBadDefaultsNameTheField(t *testing.T) {
	r := newRig(t)
	for field, edit := range map[string]func(d *schema.Default){
		"under":                 func(d *schema.Default) { d.Under = "nobody" },
		"type":                  func(d *schema.Default) { d.Type = "user" },
		"subject":               func(d *schema.Default) { d.Subject = "End User" },
		"max":                   func(d *schema.Default) { d.Max = -1 },
		"idle_days":             func(d *schema.Default) { d.IdleDays = schema.MaxIdleDays + 1 },
		"budgets":               func(d *schema.Default) { d.Budgets = nil },
		"budgets[1]":            func(d *schema.Default) { d.Budgets = append(d.Budgets, d.Budgets[0]) },
		"budgets[0].models":     func(d *schema.Default) { d.Budgets[0].Models = schema.Models{"gpt-4o, o3"} },
		"budgets[0].capability": func(d *schema.Default) { d.Budgets[0].Capability = "euros" },
	} {
		put := eachEndUser(schema.EveryDay, 0, 0)
		edit(&put.Default)
		if err := r.refused(schema.CodeInvalid, put); len(err.Fields) != 1 || err.Fields[0].Field != field {
			t.Errorf("%s: %+v", field, err.Fields)
		}
	}
	r.must(eachUser("a", "", 1))
	r.refused(schema.CodeConflict, eachUser("b", "", 2))
}

func TestValuesEndAtMaxAndIdleOnesMakeRoom(t *testing.T) {
	r := newRig(t)
	r.must(eachEndUser(schema.EveryDay, 2, 3))
	audits := r.m.s.auditSeq
	r.must(called(endUser("a"), endUser("b"), endUser("c"), endUser("a")))
	r.shows(endUser("a"), "0/100 users")
	r.shows(endUser("c"), "")
	if r.m.s.auditSeq != audits {
		t.Error("first calls fill the audit trail")
	}
	r.now += 2 * schema.DayMS
	r.spend(endUser("a"), 1)
	r.reopen()

	var idleFrom int64
	r.m.View(func(v *View) { idleFrom = v.Value("acme", endUser("b")).IdleFrom })
	r.now = idleFrom + schema.DayMS - 1
	r.must(ForgetValues{Account: "acme", Spenders: []schema.Spender{endUser("b")}})
	r.shows(endUser("b"), "0/100 users") // a node may have decided a call just before idleFrom
	r.now++
	r.tidy()
	r.must(called(endUser("c")))
	r.reopen()
	r.shows(endUser("a"), "0/100 users")
	r.shows(endUser("b"), "")
	r.shows(endUser("c"), "0/100 users")
	if values, next, err := r.m.ListValues("acme", endUser(""), "", 1); err != nil || len(values) != 1 || next != "end_user:a" {
		t.Errorf("first page: %v %q %v", values, next, err)
	}
	if values, next, err := r.m.ListValues("acme", endUser(""), "end_user:a", 1); err != nil || len(values) != 1 || values[0] != endUser("c") || next != "" {
		t.Errorf("second page: %v %q %v", values, next, err)
	}
}

func TestAValueIsKeptWhileItsSpendOrItsExceptionCounts(t *testing.T) {
	r := newRig(t)
	r.must(eachEndUser(schema.EveryNever, 0, 1))
	r.must(called(endUser("spent"), endUser("idle")))
	r.spend(endUser("spent"), 1)
	exception := requestsPer(schema.EveryNever, 500)[0]
	exception.ID, exception.Entity, exception.Subject = "asg_vip", "acme", "end_user:vip"
	r.must(PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: exception}}})
	r.now += 400 * schema.DayMS
	r.must(Tick{})
	r.reopen()
	r.tidy()
	r.shows(endUser("spent"), "1/100 users")
	r.shows(endUser("vip"), "0/500")
	r.shows(endUser("idle"), "")
	r.shows(schema.Spender{Entity: "acme"}, "")
	r.must(ForgetValues{Account: "acme", Spenders: []schema.Spender{endUser("spent")}, Force: true})
	r.shows(endUser("spent"), "")
}

func TestACorrectionGivesABudgetForSomeModelsItsShare(t *testing.T) {
	r := newRig(t)
	opus := r.assign(1000, func(a *schema.Assignment) { a.Capability, a.Models = schema.CapUSD, schema.Models{"Claude-Opus-*"} })
	e := r.event("evt", r.period(opus), 30, 0, 0)
	e.Model, e.Usage = "claude-haiku-5", []schema.Quantity{{Capability: schema.CapUSD, Amount: 100}}
	e.Billing = &schema.Billing{Parts: []schema.CallPart{
		{
			Model: "claude-haiku-5", Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 70}},
		}, {Model: "claude-opus-5", Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 30}}},
	}}
	r.must(settle(1, e))
	for i, step := range []struct {
		c    Correction
		used int64
	}{
		{Correction{Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 50}}}, 30}, // the first part bears it
		{Correction{Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 20}}}, 20},
		{Correction{Kind: schema.KindVoid}, 0},
	} {
		step.c.ID, step.c.Event = fmt.Sprint("c", i), "evt"
		r.must(Correct{Account: "acme", Items: []Correction{step.c}})
		if used := r.budget(r.period(opus)).Used; used != step.used {
			t.Errorf("after correction %d: used %d, want %d", i, used, step.used)
		}
	}
}

// Whatever is written in whatever order: after Tidy nobody is behind, and a replica that restarts after
// every entry agrees with one that applies all at once.
func TestReplicasAgreeOnDefaults(t *testing.T) {
	notShort(t)
	seeded.Small(t)
	rapid.Check(t, func(rt *rapid.T) {
		r := newRig(t)
		defer r.m.Close()
		entities := []string{"acme", "alice", "bob", "carol"}
		entity := rapid.SampledFrom(entities)
		spender := rapid.Custom(func(rt *rapid.T) schema.Spender {
			return schema.Spender{
				Entity: entity.Draw(rt, "entity"), Subject: rapid.SampledFrom([]string{"", "end_user:a", "end_user:b", "member:m"}).Draw(rt, "subject"),
			}
		})
		for range rapid.IntRange(1, 25).Draw(rt, "steps") {
			sp, id, limit := spender.Draw(rt, "spender"), rapid.SampledFrom([]string{"x", "y"}).Draw(rt, "id"), rapid.Int64Range(0, 99).Draw(rt, "limit")
			budgets := requestsPer(rapid.SampledFrom([]schema.Every{schema.EveryDay, schema.EveryNever}).Draw(rt, "every"), limit)
			switch has := r.has(sp); rapid.IntRange(0, 9).Draw(rt, "act") {
			case 0, 1:
				d := schema.Default{Account: "acme", ID: id, Under: sp.Entity, Type: "user", Budgets: budgets}
				if sp.Subject != "" {
					d.Type, d.Subject, d.IdleDays = "", sp.SubjectName(), 1
				}
				r.apply(PutDefault{d})
			case 2:
				r.apply(DeleteDefault{Account: "acme", ID: id})
			case 3:
				r.apply(PutEntities{
					Account: "acme", Items: []schema.Entity{{ID: sp.Entity, Type: "user"}},
				}, MoveEntity{Account: "acme", ID: sp.Entity, Parent: entity.Draw(rt, "to")})
			case 4, 5:
				r.must(called(sp))
			case 6:
				budgets[0].ID, budgets[0].Entity, budgets[0].Subject = fmt.Sprint("asg_", r.index), sp.Entity, sp.Subject
				r.apply(PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: budgets[0]}}})
			case 7:
				if len(has) > 0 {
					r.apply(DeleteAssignment{Account: "acme", ID: has[0].ID})
				}
			case 8:
				if len(has) > 0 {
					r.spend(sp, limit)
				}
			default:
				r.now += limit * schema.HourMS
				r.must(ForgetValues{Account: "acme", Spenders: []schema.Spender{sp}})
				r.reopen()
			}
		}
		r.tidy()
		before := r.index
		if r.tidy(); r.index != before {
			rt.Fatal("spenders are behind after Tidy")
		}
		other := emptyRig(t, vfs.NewMem())
		defer other.m.Close()
		if _, err := other.m.Apply(r.log); err != nil || other.m.s.sum != r.m.s.sum {
			rt.Fatalf("checksums %x and %x, %v", other.m.s.sum, r.m.s.sum, err)
		}
		other.reopen()
	})
}

func TestABudgetOfADefaultCarriesOver(t *testing.T) {
	r := newRig(t)
	alice, put := schema.Spender{Entity: "alice"}, eachUser("users", "acme", 100)
	r.must(put)
	r.tidy()
	put.Default.Budgets[0].CarryMax = 30
	r.must(put)
	r.tidy()
	r.spend(alice, 10)
	r.now += schema.DayMS
	r.spend(alice, 1)
	r.shows(alice, "1/130 users")
}

// Whatever is written, tidying where entries have left spenders behind leaves nothing for a walk of the whole account.
func TestTidyingBelowTheChangesIsEnough(t *testing.T) {
	for seed := range uint64(15) {
		g := divisionGame{newRig(t), rand.New(rand.NewPCG(seed, 0))}
		for i := range gameEntities {
			g.must(PutEntities{Account: "acme", Items: []schema.Entity{{ID: fmt.Sprint("e", i), Type: "user", Parent: []string{"", "e0", "e1"}[min(i, i%3)]}}})
		}
		tidy := g.index
		for range 80 {
			id := fmt.Sprint("d", g.random.IntN(4))
			put := eachUser(id, g.entity(), g.random.Int64N(100))
			if g.oneIn(2) {
				put.Default.Type, put.Default.Subject = "", "end_user"
			}
			put.Default.CustomerManaged = g.oneIn(4)
			g.apply([]Body{
				put, put, DeleteDefault{Account: "acme", ID: id}, MoveEntity{Account: "acme", ID: g.entity(), Parent: g.entity()},
				called(schema.Spender{Entity: g.entity(), Subject: "end_user:ada"}, schema.Spender{
					Entity: g.entity(), Subject: schema.SubjectUnknownEntity + ":bo",
				}),
			}[g.random.IntN(5)])
			if g.oneIn(2) {
				continue
			}
			var tops []string
			g.m.View(func(v *View) { tops = v.LeftBehind("acme", tidy) })
			tidy = g.index
			err := g.m.TidyBelow("acme", tops, g.now, func(b Body) error { g.must(b); return nil })
			if err == nil {
				err = g.m.Tidy("acme", g.now, func(b Body) error { return fmt.Errorf("%+v is left", b) })
			}
			if err != nil {
				t.Fatalf("seed %d, entry %d, below %v: %v", seed, g.index, tops, err)
			}
			g.wantFiled()
		}
	}
}

func TestALeaderThatHasMissedChangesTidiesTheWholeAccount(t *testing.T) {
	r := newRig(t)
	for i := range uint64(maxLoggedChanges + 1) {
		r.m.s.accounts["acme"].defaults.changes.add(i+1, "alice")
	}
	r.m.View(func(v *View) {
		if got := fmt.Sprint(v.LeftBehind("acme", 1), v.LeftBehind("acme", maxLoggedChanges)); got != "[acme] [alice]" {
			t.Errorf("got %s", got)
		}
	})
}

func TestADefaultSeesTheCreditsOfAFollowerThatHasMovedAway(t *testing.T) {
	r := newRig(t)
	r.must(PutEntities{Account: "acme", Items: []schema.Entity{{ID: "cy", Type: "user", Parent: "alice"}, {ID: "bo", Type: "user", Parent: "cy"}}})
	put := eachUser("prepaid", "alice", 0)
	put.Default.Budgets[0].Cadence.Every = schema.EveryNever
	r.must(put)
	r.tidy()
	r.must(GrantCredits{Account: "acme", Assignment: r.has(schema.Spender{Entity: "bo"})[0].ID, Terms: credit.CreditTerms{ID: "pack", Amount: 5}})
	for _, parent := range []string{"alice", "acme"} {
		r.must(MoveEntity{Account: "acme", ID: "cy", Parent: parent})
		if near := r.m.s.accounts["acme"].prepaidNear(&put.Default); len(near) != 1 {
			t.Errorf("under %s, the default concerns %d prepaid budgets, want 1", parent, len(near))
		}
	}
}

func TestUnknownNamesHaveABoundWithoutADefaultOfTheirOwn(t *testing.T) {
	r := newRig(t)
	r.must(eachUser("users", "acme", 100))
	job := schema.Spender{Entity: "acme", Subject: schema.SubjectUnknownEntity + ":job"}
	r.must(ApplyDefaults{Account: "acme", Spenders: []schema.Spender{job}, Called: true})
	want := UnknownNames{PoolKey: job.Pool(), Count: 1, Max: schema.DefaultMaxValues}
	r.m.View(func(v *View) {
		if got := v.UnknownNames("acme"); len(got) != 1 || got[0] != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}
