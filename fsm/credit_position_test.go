package fsm

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/plan"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

var firstRestore = flag.Uint64("first-restore", 0, "the first seed of TestAfterARestoreEachCustomerIsWholeOrListed")

// life is what has happened to a customer, as far as later writes may name it.
type life struct {
	*rand.Rand
	subscriber
	grants, calls, raises []string
}

func (l *life) oneOf(ids []string) string { return ids[l.IntN(len(ids))] }

// customerWrites has a random write for each kind of command that can change what a customer may spend. It may be refused.
var customerWrites = map[kind]func(*life) Body{
	kindPutPlans: func(l *life) Body {
		put := withOverage(l.oneOf([]string{"free", "pro", "pro", "max"}))
		put.AsOf = l.now
		switch l.IntN(8) {
		case 0:
			put.Request.Anchor = new(l.now)
		case 1:
			put.Request.Then = &plan.Change{At: l.now + 9*schema.DayMS, Choice: plan.Choice{Plan: "free", Quantity: 1}}
		case 2:
			put.Request.Paused = true
		case 3:
			put.Request.Anchor, put.Extends = new(l.now+35*schema.DayMS), true
		case 4:
			put.Request.Choice.Plan = ""
		}
		return PutPlans{Account: "acme", Items: []PlanPut{put}}
	},
	kindGrantCredits: func(l *life) Body {
		pack := l.granting(credit.CreditTerms{ID: fmt.Sprint("pack", l.now), Amount: 1 + l.Int64N(900), Priority: 5 + l.IntN(60)})
		if pack.AsOf = l.now; l.IntN(3) == 0 {
			pack.Terms.ExpiresAt = l.now + 1 + l.Int64N(60*schema.DayMS)
		} else if l.IntN(4) == 0 {
			pack.Terms.Renews = &schema.Cadence{Every: schema.EveryWeek, Timezone: "UTC"}
		}
		l.grants = append(l.grants, pack.Terms.ID)
		return pack
	},
	kindVoidCredits: func(l *life) Body { return VoidCredits{"acme", l.a.ID, l.oneOf(l.grants)} },
	kindEndCredits:  func(l *life) Body { return EndCredits{"acme", l.a.ID, l.oneOf(l.grants)} },
	kindDebitCredits: func(l *life) Body {
		return DebitCredits{
			Account: "acme", Assignment: l.a.ID, Terms: credit.DebitTerms{ID: fmt.Sprint("debit", l.now), Amount: 1 + l.Int64N(700), Grant: l.oneOf(l.grants)},
		}
	},
	kindPutPeriodTotal: func(l *life) Body { return totalAt(l.now, l.Int64N(5000)) },
	kindCorrect: func(l *life) Body {
		event := l.oneOf(l.calls)
		return Correct{Account: "acme", Items: []Correction{{ID: "c" + event, Event: event, Kind: schema.KindVoid}}}
	},
	kindRaiseLimit: func(l *life) Body {
		l.raises = append(l.raises, fmt.Sprint("raise", l.now))
		return RaiseLimit{Account: "acme", Assignment: l.a.ID, Raise: schema.Raise{ID: l.raises[len(l.raises)-1], Amount: 100, Until: l.now + 300*schema.DayMS}}
	},
	kindEndRaise: func(l *life) Body { return EndRaise{"acme", l.a.ID, l.oneOf(l.raises)} },
	kindPutAssignments: func(l *life) Body {
		a := *l.a
		a.Limit = l.Int64N(3) * 100
		return PutAssignments{Account: "acme", Items: []AssignmentPut{{Assignment: a}}}
	},
	kindDeleteAssignment: func(l *life) Body { return DeleteAssignment{"acme", l.a.ID} },
	kindArchiveEntity:    func(l *life) Body { return ArchiveEntity{"acme", "alice", l.IntN(3) == 0} },
	kindMoveEntity:       func(*life) Body { return MoveEntity{"acme", "alice", "acme"} },
	kindSyncEntities: func(l *life) Body {
		rows := []SyncRow{{ID: []string{"alice", "bo"}[l.IntN(2)], Type: "user"}}
		var plan SyncPlan
		l.m.View(func(v *View) {
			plan, _ = v.PlanSync(Sync{Account: "acme", Under: "acme", Rows: rows, ArchiveMissing: l.IntN(3) == 0, RestoreArchived: true})
		})
		return plan.Command
	},
	kindModule: func(l *life) Body { return planEdit{amount: 500 + l.Int64N(1500)} },
}

// planEdit stands for the write of a policy, which is a module's.
type planEdit struct {
	Tick
	amount int64
}

// leavesCredits has the other kinds. Those of defaults give and take limits, and keep a budget that has credits.
var leavesCredits = []kind{
	kindInit, kindPutAccount, kindFreezeAccount, kindDeleteAccount, kindUndeleteAccount, kindPurgeAccount, kindMarkArchiveCleared,
	kindPutEntityTypes, kindPutCapabilities, kindPutEntities, kindPutDefault, kindDeleteDefault, kindApplyDefaults, kindForgetValues,
	kindPutToken, kindDeleteToken, kindAdmitNode, kindRemoveNode, kindBootNode, kindDeadNode, kindRecoverNode, kindDrainNode,
	kindForfeit, kindFreeLeases, kindTopUpLeases, kindBackup, kindRestore, kindEndDoubt, kindPutPriceOverride, kindDeletePriceOverride,
	kindPutPriceCatalog, kindPutPriceSetting, kindPutPrices, kindHandOverPrices, kindReplaceStandIns, kindFinalizeStatement,
	kindPutInvoice, kindPutBuyer, kindSetRetention, kindMarkExported, kindDropLines, kindSealLines, kindEvictLines, kindMarkArchived,
	kindWriteOffSegment, kindForgetEvents, kindRecallEvents, kindBreakDownLines, kindSealRows, kindPruneRows, kindClosePeriods,
	kindResumePeriods, kindRenewCredits, kindResetTime, kindNoteRefusal, kindSetGuarantee, kindGuardRestore, kindNodeScrub, kindErase,
	kindTick, kindUpgrade, kindNote,
}

func TestEveryKindOfCommandIsDrawnForARestoreOrLeavesCredits(t *testing.T) {
	for k, entry := range commands {
		if entry.apply != nil && (customerWrites[kind(k)] != nil) == slices.Contains(leavesCredits, kind(k)) {
			t.Errorf("add kind %d to either customerWrites or leavesCredits", k)
		}
	}
}

// brief returns a write without its empty fields.
func brief(write Body) string {
	text, _ := json.Marshal(write)
	return regexp.MustCompile(`"\w+":(0|null|""|false),?|"`).ReplaceAllString(string(text), "")
}

// try makes a write, and reports whether it was taken.
func (s subscriber) try(write Body) bool {
	if edit, is := write.(planEdit); is {
		s.offer("pro", edit.amount, 400)
		write = ApplyDefaults{Account: "acme", Spenders: []schema.Spender{{Entity: "alice"}}}
	}
	return s.apply(write)[0].Err == nil
}

func (s subscriber) call(id string, at, amount int64) {
	e := s.event(id, s.key(), amount, 0, 0)
	e.At = at
	s.must(settle(1, e))
}

func (s subscriber) prepaid() (a *schema.Assignment) {
	s.m.View(func(v *View) {
		a = v.PrepaidBudget("acme", schema.Spender{Entity: "alice"}, schema.CapRequests, nil, nil)
	})
	return a
}

// makeWhole does what the control plane does with a position.
func (s subscriber) makeWhole(was *credit.Position) (short credit.Shortfall, given int64) {
	replays, err := s.m.ReplaysOf([]*schema.Assignment{s.prepaid()}, 0)
	for _, replay := range replays {
		s.must(replay)
	}
	if err == nil {
		short, err = s.m.MakeWhole(s.prepaid(), was, func() int64 { return s.now }, func(grant Body) error {
			given += grant.(GrantCredits).Terms.Amount
			s.must(grant)
			return nil
		})
	}
	if err != nil || len(short.Balances) > 0 {
		s.t.Fatalf("%+v is left: %v", short, err)
	}
	return short, given
}

func (s subscriber) closedPeriods() []credit.ClosedPeriod {
	rows, _, err := s.m.ListClosedPeriods("acme", "alice", 0, ledger.MaxPage)
	if err != nil {
		s.t.Fatal(err)
	}
	return rows
}

// netBalance returns what a customer has once any pause has ended, less the overage of the periods that have ended after a time.
func (s subscriber) netBalance(after int64) int64 {
	if p := s.at(s.now).Credits.Plan; p != nil && p.Paused {
		s.try(PutPlans{Account: "acme", Items: []PlanPut{withOverage(p.Choice.Plan)}})
	}
	b := s.at(s.now)
	balance := b.Credits.NetAmount() - b.Used + b.Credits.Withheld()
	for _, row := range s.closedPeriods() {
		if row.End > after {
			balance -= row.Overage
		}
	}
	return balance
}

// The judge is a cluster that was never lost.
func TestAfterARestoreEachCustomerIsWholeOrListed(t *testing.T) {
	kinds := slices.Sorted(maps.Keys(customerWrites))
	kinds = append(kinds, kindPutPlans, kindPutPlans, kindGrantCredits, kindGrantCredits, kindDebitCredits)
	var short, listed, all int
	for seed := *firstRestore; seed < *firstRestore+uint64(suite.Size(40, 500)); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			lost, restored := newSubscriber(t), newSubscriber(t)
			l := &life{Rand: rand.New(rand.NewPCG(seed, 137)), subscriber: lost, grants: []string{"welcome"}, calls: []string{"first", "second"}, raises: []string{""}}
			both := func(step func(subscriber)) { step(lost); step(restored) }
			both(func(s subscriber) {
				s.grant(credit.CreditTerms{ID: "welcome", Amount: 300, Priority: credit.DefaultCreditPriority})
				if seed%5 != 0 {
					s.put(withOverage("pro"))
				}
				s.call("first", s.now, 150)
				s.now += minute
				s.call("second", s.now, 50)
				s.must(Tick{})
			})

			var sales, calls, others []func()
			var story []string
			isResent := map[string]bool{"first": true, "second": true}
			for range 1 + l.IntN(6) {
				lost.now += minute + l.Int64N(12*schema.DayMS)
				write := customerWrites[kinds[l.IntN(len(kinds))]](l)
				isTaken, isRepeated := lost.try(write), l.IntN(3) != 0
				if lost.prepaid() == nil {
					return // it has nothing that a restore could lose
				}
				repeat := func() { restored.try(write) }
				if isSale := write.kind() == kindPutPlans || write.kind() == kindGrantCredits; isTaken && isRepeated && isSale {
					sales = append(sales, repeat)
				} else if isTaken && isRepeated {
					others = append(others, repeat)
				}
				lost.now += minute
				story = append(story,
					fmt.Sprintf("day %d: %T%s, taken %v, repeated %v", (lost.now-testStart)/schema.DayMS, write, brief(write), isTaken, isRepeated))
				if l.IntN(4) == 0 {
					continue
				}
				id, at, amount := fmt.Sprint("call", lost.now), lost.now, 1+l.Int64N(700)
				lost.call(id, at, amount)
				l.calls, calls = append(l.calls, id), append(calls, func() { restored.call(id, at, amount); isResent[id] = true })
				story = append(story, fmt.Sprint("a call of ", amount))
			}
			lost.now += minute + l.Int64N(12*schema.DayMS)
			lost.must(Tick{})
			lost.serve(2 * credit.CloseWait)
			was, _, err := lost.m.CreditPosition(lost.prepaid(), lost.now)
			if err != nil {
				t.Fatal(err)
			}
			invoiced := lost.closedPeriods()

			lost.now += minute + l.Int64N(2)*l.Int64N(5*schema.DayMS)
			restored.now = lost.now
			lost.must(Tick{})
			restored.must(Restore{ClusterID: "second", Node: "m", InDoubt: DoubtFreed})
			var live []func()
			refunded := l.oneOf(l.calls)
			for n := range l.IntN(3) {
				id, amount, what := fmt.Sprint("live", n), 1+l.Int64N(400), l.oneOf([]string{"call", "call", "sale", "debit", "refund"})
				live = append(live, func() {
					if what == "refund" && !isResent[refunded] {
						return // its call has not been resent yet
					}
					both(func(s subscriber) {
						switch s.now += minute; what {
						case "sale":
							s.grant(credit.CreditTerms{ID: id, Amount: amount, Priority: credit.DefaultCreditPriority})
						case "refund":
							s.try(Correct{Account: "acme", Items: []Correction{{ID: "new", Event: refunded, Kind: schema.KindVoid}}})
						case "debit":
							s.debit(id, 700+amount, "") // unlike any earlier one
						default:
							s.call(id, s.now, amount)
						}
					})
				})
				story = append(story, fmt.Sprintf("afterwards: a %s of %d (a refund is of %s)", what, amount, refunded))
			}
			for _, step := range interleave(l.Rand, slices.Concat(sales, calls, others), live) {
				step()
			}
			found, given := restored.makeWhole(&was)
			if _, again := restored.makeWhole(&was); again != 0 {
				t.Errorf("a second comparison gives %d more", again)
			}
			restored.must(ResumePeriods{})
			both(func(s subscriber) { s.serve(2 * credit.CloseWait) })
			if after, err := restored.m.Shortfall(restored.prepaid(), &was, restored.now); err != nil || len(after.Balances) > 0 {
				t.Errorf("after the hold, a comparison would give %+v (%v)", after.Balances, err)
			}
			sound(t, restored.m)

			all, short = all+1, short+int(min(given, 1))
			hasRenewed := slices.ContainsFunc(was.Balances, func(l credit.GrantBalance) bool { return l.Until != 0 && l.Until <= lost.now })
			want, got := lost.netBalance(was.At), restored.netBalance(was.At)
			switch {
			case len(found.Problems) > 0:
				listed++
			case got < want:
				t.Errorf("the customer has %d for %d, and is not listed", got, want)
			case got > want && found.Gained == 0 && !hasRenewed:
				t.Errorf("the customer has %d for %d, and is not listed as having gained", got, want)
			case restored.prepaid().Limit+restored.at(restored.now).Raised < lost.prepaid().Limit+lost.at(lost.now).Raised:
				t.Error("its own limit is lower, and it is not listed")
			}
			for _, row := range restored.closedPeriods() {
				i := slices.IndexFunc(invoiced, func(old credit.ClosedPeriod) bool { return old.Start < row.End && row.Start < old.End })
				if i >= 0 && row.Overage > invoiced[i].Overage && row.End <= was.At && len(found.Problems) == 0 {
					t.Errorf("%s has %d overage, and had %d", ClosedPeriodID(&row), row.Overage, invoiced[i].Overage)
				}
				if i >= 0 && !row.IsRestored && row.Overage > 0 && len(found.Problems) == 0 {
					t.Errorf("%s would be invoiced beside %s", ClosedPeriodID(&row), ClosedPeriodID(&invoiced[i]))
				}
				if i >= 0 && invoiced[i].Start == row.Start && ClosedPeriodID(&row) != ClosedPeriodID(&invoiced[i]) {
					t.Errorf("%s is now %s", ClosedPeriodID(&invoiced[i]), ClosedPeriodID(&row))
				}
			}
			if t.Failed() {
				t.Logf("%s\nit had %+v %+v\nfound %+v", strings.Join(story, "\n"), was, was.Plan, found)
			}
		})
	}
	t.Logf("of %d customers, %d got credits back and %d are listed", all, short, listed)
	if short < all/10 || listed > all/2 {
		t.Errorf("of %d customers, %d got credits back and %d are listed: the test shows little", all, short, listed)
	}
}

func TestOnlyWhatTheRestoreHasLostIsGivenBack(t *testing.T) {
	for name, c := range map[string]struct {
		hasCredits bool
		afterwards func(subscriber)
		want       int64
	}{
		"nothing since":              {true, func(subscriber) {}, 800},
		"a sale since":               {true, func(s subscriber) { s.grant(credit.CreditTerms{ID: "new", Amount: 70}) }, 800},
		"a new refund":               {true, func(s subscriber) { s.refund("first"); s.refund("second") }, 500},
		"only a new refund":          {true, func(s subscriber) { s.refund("second") }, 600},
		"the refund is repeated":     {true, func(s subscriber) { s.refund("first") }, 500},
		"calls before any credits":   {false, func(s subscriber) { s.call("live", s.now, 400) }, 800},
		"no credits, and none since": {false, func(subscriber) {}, 800},
	} {
		t.Run(name, func(t *testing.T) {
			lost, restored := newSubscriber(t), newSubscriber(t)
			for _, s := range []subscriber{lost, restored} {
				if c.hasCredits {
					s.grant(credit.CreditTerms{ID: "welcome", Amount: 2000})
					s.call("first", s.now, 300)
					s.now += minute
					s.call("second", s.now, 200)
				}
			}
			lost.now += minute
			if c.hasCredits {
				lost.refund("first")
			} else {
				lost.grant(credit.CreditTerms{ID: "more", Amount: 300})
			}
			lost.grant(credit.CreditTerms{ID: "pack", Amount: 500})
			was, _, _ := lost.m.CreditPosition(lost.prepaid(), lost.now)
			restored.now = lost.now + minute
			restored.must(Restore{ClusterID: "second", Node: "m", InDoubt: DoubtFreed})
			restored.restoreInPlace() // another customer has credits
			c.afterwards(restored)
			found, given := restored.makeWhole(&was)
			if given != c.want || found.Gained != 0 || slices.Contains(found.Problems, credit.LostRefund) != (name == "only a new refund") {
				t.Errorf("%d are given back, want %d: %+v", given, c.want, found)
			}
			restored.grant(credit.CreditTerms{ID: "pack", Amount: 500})
			if found, given := restored.makeWhole(&was); given != 0 || found.Gained != 500 {
				t.Errorf("after its pack has come late, it gets %d: %+v", given, found)
			}
			for _, g := range restored.grants() {
				if strings.HasPrefix(g.ID, credit.ReturnedPrefix) {
					restored.void(g.ID)
				}
			}
			if found, given := restored.makeWhole(&was); given != 0 || found.Gained >= 500 {
				t.Errorf("after the returned credits are void, it gets %d: %+v", given, found)
			}
		})
	}
}

func TestANewRefundAfterARestoreSharesTheEndOfItsCredits(t *testing.T) {
	for _, ending := range []string{"none", "expiry", "void", "a void that nobody repeats"} {
		t.Run(ending, func(t *testing.T) {
			lost, restored := newSubscriber(t), newSubscriber(t)
			for _, s := range []subscriber{lost, restored} {
				trial := credit.CreditTerms{ID: "trial", Amount: 1000}
				if ending == "expiry" {
					trial.ExpiresAt = s.now + schema.DayMS
				}
				s.grant(trial)
				s.call("first", s.now, 300)
				s.now += 2 * schema.DayMS
			}
			if strings.Contains(ending, "void") {
				lost.void("trial")
			}
			lost.grant(credit.CreditTerms{ID: "pack", Amount: 500})
			was, _, _ := lost.m.CreditPosition(lost.prepaid(), lost.now)
			lost.now += minute
			restored.now = lost.now
			restored.must(Restore{ClusterID: "second", Node: "m", InDoubt: DoubtFreed})
			if ending == "void" {
				restored.void("trial")
			}
			lost.refund("first")
			restored.refund("first")
			found, _ := restored.makeWhole(&was)
			if got, want := restored.netBalance(was.At), lost.netBalance(was.At); got != want+found.Gained || got < want {
				t.Errorf("the customer has %d for %d: %+v", got, want, found)
			}
		})
	}
}

func TestAPeriodsIDFollowsFromItsCustomerAndStart(t *testing.T) {
	var ids [][]string
	for _, budgetsBefore := range []int{0, 3} {
		r := newRig(t)
		for range budgetsBefore {
			r.must(DeleteAssignment{"acme", r.assign(1).ID})
		}
		s := subscriberOf(r)
		put := withOverage("pro")
		put.Request.Anchor = new(int64(testStart) - schema.DayMS)
		s.put(put)
		s.renew()
		s.renew()
		s.serve(2 * credit.CloseWait)
		var own []string
		for _, row := range s.closedPeriods() {
			own = append(own, ClosedPeriodID(&row))
		}
		ids = append(ids, own)
	}
	if len(ids[0]) != 2 || ids[0][0] == ids[0][1] || !slices.Equal(ids[0], ids[1]) {
		t.Errorf("two clusters name the same two periods %v", ids)
	}
}

func TestPeriodsAroundTheUpgradeKeepTheirIDsThroughARestore(t *testing.T) {
	for _, daysAfterUpgrade := range []int64{0, 70} {
		lost, restored := payingSubscriber(t, schema.Version10), payingSubscriber(t, schema.Version10)
		lost.now += 70 * schema.DayMS
		lost.must(Tick{})
		lost.must(Upgrade{To: schema.Version11})
		lost.now += daysAfterUpgrade * schema.DayMS
		lost.must(Tick{})

		restored.now = lost.now + minute
		restored.must(Restore{ClusterID: "second", Node: "m", InDoubt: DoubtFreed})
		restored.must(Upgrade{To: schema.Version11})
		restored.payAt(restored.now, 1)
		replays, _ := restored.m.ReplaysOf([]*schema.Assignment{restored.prepaid()}, lost.m.s.settings.SeriesSince)
		restored.must(replays[0])
		restored.must(ResumePeriods{})
		ids := func(s subscriber) (all []string) {
			s.renew()
			s.serve(2 * credit.CloseWait)
			for _, row := range s.closedPeriods() {
				all = append(all, ClosedPeriodID(&row))
			}
			return all
		}
		if want, got := ids(lost), ids(restored); len(want) < 3 || !slices.Equal(got, want) {
			t.Errorf("the periods were %s, and after a restore are %s", want, got)
		}
	}
}

func TestAFinishedMonthKeepsItsRevenueThroughARestore(t *testing.T) {
	lost, restored := payingSubscriber(t, schema.LatestVersion), payingSubscriber(t, schema.LatestVersion)
	for _, s := range []subscriber{lost, restored} {
		s.state(s.now, 3000)
	}
	calledAt := lost.now + minute
	lost.now = calledAt
	lost.payAt(calledAt, 600)
	lost.now += 45 * schema.DayMS
	restored.now = lost.now
	lost.must(Tick{})
	restored.must(Restore{ClusterID: "second", Node: "m", InDoubt: DoubtFreed})
	restored.payAt(calledAt, 600)
	restored.must(ResumePeriods{})
	restored.serve(2 * credit.CloseWait)
	if want, got := lost.books(calledAt), restored.books(calledAt); len(want) == 0 || !reflect.DeepEqual(got, want) || restored.kept() != lost.kept() {
		t.Errorf("the month has %+v, and had %+v", got, want)
	}
	sound(t, restored.m)
}

func TestAnUnchangedPlanReplaysNothingAndKeepsItsPlace(t *testing.T) {
	s := payingSubscriber(t, schema.LatestVersion)
	upgrade := s.restoreAfterUpgrade()
	s.payAt(upgrade.AsOf+minute, 10)
	same, months := withOverage("pro"), s.books(upgrade.AsOf)
	same.AsOf = upgrade.AsOf - 1
	if s.put(same); !reflect.DeepEqual(s.books(upgrade.AsOf), months) {
		t.Error("an unchanged plan is replayed: the call has moved to its month")
	}
	s.put(upgrade)
	s.m.View(func(v *View) {
		if gap := v.PlanRepeatGap("acme", &upgrade); gap.IsLate {
			t.Errorf("the upgrade after it counts from %d, and not %d", gap.CountsFrom, upgrade.AsOf)
		}
	})
	sound(t, s.m)
}

func TestAnExtensionIsInTheAuditTrail(t *testing.T) {
	s := payingSubscriber(t, schema.LatestVersion)
	before, put := s.audited(actionPlanPut), withOverage("pro")
	for days := range int64(2) {
		put.Request.Anchor, put.Extends = new(s.now+(50+days)*schema.DayMS), true
		s.put(put)
		s.put(put)
	}
	if got := s.audited(actionPlanPut) - before; got != 2 {
		t.Errorf("two extensions, each sent twice, have %d audit entries", got)
	}
}
