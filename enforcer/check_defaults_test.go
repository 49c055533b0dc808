package enforcer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func defaultOf(kind, subject string, limit int64) fsm.PutDefault {
	return fsm.PutDefault{Default: schema.Default{Account: simAccount, ID: kind + subject, Type: kind, Subject: subject, Budgets: []schema.Assignment{
		{Capability: schema.CapRequests, Cadence: schema.Cadence{Every: schema.EveryNever, Timezone: "UTC"}, Limit: limit},
	}}}
}

func endUser(value string) schema.Subjects { return schema.Subjects("end_user:" + value + "\n") }

// checkAs reserves one request for alice, changed by edit.
func (nd *simNode) checkAs(edit func(c *Call)) (*Decision, error) {
	c, d := &Call{
		Account: []byte(simAccount), Entities: [][]byte{[]byte("alice")}, ReserveTTL: 600_000,
		Usage: []Usage{{Capability: []byte(schema.CapRequests), Amount: 1}},
	}, new(Decision)
	edit(c)
	return d, nd.now().Check(context.Background(), c, d)
}

func (nd *simNode) checkUser(value string) (*Decision, error) {
	return nd.checkAs(func(c *Call) { c.Subjects = endUser(value) })
}

func (s *sim) usedBy(sp schema.Spender) (used []int64) {
	s.settle()
	s.node(1).m.View(func(v *fsm.View) {
		for _, a := range v.BudgetsOf(simAccount, sp) {
			start, _ := period.Newest().Period(a.Cadence, time.Now().UnixMilli())
			used = append(used, v.Budget(a, start).Used)
		}
	})
	return used
}

func (s *sim) entries() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.log)
}

func TestConcurrentFirstCallsShareOneBudget(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 1)
		defer s.close()
		s.commit(defaultOf("", "end_user", 10))
		s.settle()
		var allowed [8]atomic.Int64
		var calls sync.WaitGroup
		for i := range 64 * len(allowed) {
			calls.Go(func() {
				user := i % len(allowed)
				d, err := s.node(lease.NodeNum(1 + i%3)).checkUser(fmt.Sprint(user))
				switch {
				case err != nil:
					t.Error(err)
				case d.Allowed:
					allowed[user].Add(1)
				case d.Denied.Assignment.Subject != fmt.Sprint("end_user:", user):
					t.Errorf("user %d was refused by %+v", user, d.Denied.Assignment)
				}
			})
		}
		calls.Wait()
		for user := range allowed {
			if n := allowed[user].Load(); n != 10 {
				t.Errorf("user %d got %d of 10", user, n)
			}
		}
	})
}

func TestAFirstCallTakesOneEntry(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 1)
		defer s.close()
		s.commit(defaultOf("", "end_user", 1000))
		s.commit(defaultOf("", schema.SubjectMember, 1000))
		s.commit(defaultOf("user", "", 1000))
		s.settle()
		for i, want := range []int{1, 0, 0} {
			before := s.entries()
			d, err := s.node(lease.NodeNum(3 - i)).checkAs(func(c *Call) {
				c.Subjects, c.Member, c.ReserveTTL, c.Explain = endUser("u"), []byte([]string{"ada@x", "Ada@X", "ADA@X"}[i]), 0, true
			})
			if err != nil || !d.Allowed || len(d.Chain) != 3 || s.entries()-before != want {
				t.Fatalf("call %d: %v, %d budgets, %d entries; want 3 and %d", i, err, len(d.Chain), s.entries()-before, want)
			}
			s.settle()
		}
	})
}

// The node's state has the new limit a second before its slots have.
func TestACutOfADefaultCountsBeforeTheSlotsShowIt(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 1)
		defer s.close()
		s.commit(defaultOf("user", "", 1000))
		s.settle()
		n := s.node(2)
		if d, err := n.check(1, 0); err != nil || !d.Allowed {
			t.Fatalf("%+v, %v", d, err)
		}
		s.commit(defaultOf("user", "", 0))
		s.settle()
		n.set(&n.slow, true)
		s.commit(fsm.ApplyDefaults{Account: simAccount, Spenders: []schema.Spender{{Entity: "alice"}}})
		time.Sleep(100 * time.Millisecond)
		n.set(&n.slow, false)
		if d, err := n.check(1, 0); err != nil || d.Allowed {
			t.Fatalf("after the cut: %+v, %v", d, err)
		}
	})
}

func TestAChangedDefaultAppliesToTheNextCall(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 1)
		defer s.close()
		for _, step := range []struct {
			write fsm.Body
			want  bool
		}{
			{defaultOf("", "end_user", 1), true}, {fsm.Tick{}, false}, {defaultOf("", "end_user", 2), true}, {fsm.Tick{}, false},
			{fsm.DeleteDefault{Account: simAccount, ID: "end_user"}, true},
		} {
			s.commit(step.write)
			s.settle()
			if d, err := s.node(2).checkUser("u"); err != nil || d.Allowed != step.want {
				t.Fatalf("after %+v: %+v, %v", step.write, d, err)
			}
		}
	})
}

func TestALeaderThatLagsDoesNotAnswerByTheOldDefault(t *testing.T) {
	for _, limit := range []int64{3, 1} {
		inSim(t, func(t *testing.T) {
			s := newSim(t, 3, 1)
			defer s.close()
			s.commit(defaultOf("", "end_user", 2))
			s.settle()
			n, leader := s.node(2), s.node(1)
			var last *Decision
			for range 3 { // the refusal makes the budget tight
				if d, err := n.checkUser("u"); err == nil && d.Allowed {
					last = d
				}
			}
			if limit == 1 { // the old limit has room for one more, and the new one has not
				id, _ := n.e.ParseReservation(last.Reservation[:last.ReservationN])
				if _, err := n.e.Release(context.Background(), id, ""); err != nil {
					t.Fatal(err)
				}
			}
			s.commit(defaultOf("", "end_user", limit))
			s.settle()
			leader.set(&leader.late, true)
			time.AfterFunc(100*time.Millisecond, func() { leader.set(&leader.late, false) })
			if d, err := n.checkUser("u"); err != nil || d.Allowed != (limit == 3) {
				t.Errorf("with a limit of %d: allowed %v, %v", limit, d.Allowed, err)
			}
		})
	}
}

func TestANewValuePastMaxIsRefusedWithoutAnEntry(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 1)
		defer s.close()
		put := defaultOf("", "end_user", 1000)
		put.Default.Max = 5
		s.commit(put)
		s.settle()
		var calls sync.WaitGroup
		var allowed, refused atomic.Int64
		flood := func(from int) {
			for i := range 300 {
				calls.Go(func() {
					d, err := s.node(lease.NodeNum(1 + i%3)).checkAs(func(c *Call) { c.Subjects, c.ReserveTTL = endUser(fmt.Sprint(from+i)), 0 })
					if err == nil && d.Allowed {
						allowed.Add(1)
					} else if err == nil && d.Code == CodeTooManySubjects {
						refused.Add(1)
					}
				})
			}
			calls.Wait()
			s.settle()
		}
		flood(0)
		before := s.entries()
		flood(1000)
		if allowed.Load() != 5 || refused.Load() != 595 || s.entries() != before {
			t.Errorf("%d allowed, %d refused, %d entries once it was full", allowed.Load(), refused.Load(), s.entries()-before)
		}
	})
}

func TestAnEventIsAFirstCallAlsoWithoutALeader(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 1)
		defer s.close()
		s.commit(defaultOf("", "end_user", 10))
		s.settle()
		for _, leader := range []lease.NodeNum{1, 0} {
			s.elect(leader)
			user, now := fmt.Sprint("u", leader), time.Now().UnixMilli()
			if _, err := s.node(2).checkUser("unknown" + user); leader == 0 && !errors.Is(err, ErrUnavailable) {
				t.Errorf("a first check without a leader: %v", err)
			}
			items := []IngestItem{{Event: &schema.Event{
				Account: simAccount, ID: user, Entities: []string{"alice"}, Subjects: endUser(user), At: now, ReceivedAt: now,
				Usage: []schema.Quantity{{Capability: schema.CapRequests, Amount: 4}},
			}}}
			if err := s.node(2).e.Ingest(context.Background(), items, false); err != nil || items[0].Code != "" {
				t.Fatal(err, items[0].Code)
			}
			s.elect(1)
			time.Sleep(3 * time.Second)
			if used := s.usedBy(schema.Spender{Entity: simAccount, Subject: "end_user:" + user}); len(used) != 1 || used[0] != 4 {
				t.Errorf("with leader %d: used %v, want 4", leader, used)
			}
		}
	})
}

// A value that may soon be forgotten announces its call, so it is not forgotten under a reservation.
func TestACallKeepsAnIdleValue(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 1, 1)
		defer s.close()
		put := defaultOf("", "end_user", 1000)
		put.Default.IdleDays = 1
		s.commit(put)
		s.settle()
		n, sp := s.node(1), schema.Spender{Entity: simAccount, Subject: "end_user:u"}
		if _, err := n.checkAs(func(c *Call) { c.Subjects, c.ReserveTTL = endUser("u"), 0 }); err != nil {
			t.Fatal(err)
		}
		var idleFrom int64
		n.m.View(func(v *fsm.View) { idleFrom = v.Value(simAccount, sp).IdleFrom })
		n.kill()
		time.Sleep(time.Until(time.UnixMilli(idleFrom).Add(24*time.Hour - 20*time.Second)))
		n.start()
		n.awaitReady()
		if d, err := n.checkAs(func(c *Call) { c.Subjects, c.ReserveTTL = endUser("u"), maxLocalTTL }); err != nil || !d.Allowed {
			t.Fatalf("%+v, %v", d, err)
		}
		time.Sleep(30 * time.Second)
		s.commit(fsm.ForgetValues{Account: simAccount, Spenders: []schema.Spender{sp}})
		s.settle()
		n.m.View(func(v *fsm.View) {
			if !v.Value(simAccount, sp).Known {
				t.Error("the value was forgotten while it held a reservation")
			}
		})
	})
}

func TestABudgetForSomeModelsHoldsAndChargesOnlyThose(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 1, 1)
		defer s.close()
		opus := budgetOf("alice", schema.CapTokens, schema.EveryNever)
		opus.Assignment.Models, opus.Assignment.Limit = schema.Models{"opus-*"}, 1000
		s.commit(fsm.PutAssignments{Account: simAccount, Items: []fsm.AssignmentPut{opus}})
		s.settle()
		n := s.node(1)
		out := func(n int64) []Usage { return []Usage{{Capability: []byte(schema.CapOutputTokens), Amount: n}} }
		held := func() int64 {
			s.settle()
			b := s.budget(1)
			return b.Held + n.e.Reserved(b.Key)
		}
		var last *Decision
		for _, step := range []struct {
			name string
			edit func(c *Call)
			more int64
		}{
			{"the model", func(c *Call) { c.Model = []byte("vendor/Opus-5") }, 100},
			{"an alternative", func(c *Call) { c.Alternatives = []CallPart{{Model: []byte("opus-5")}, {Model: []byte("opus-6")}} }, 100},
			{"a part", func(c *Call) { c.Parts = []CallPart{{Model: []byte("opus-5"), Usage: out(7)}} }, 7},
			{"a deployment", func(c *Call) { c.Conditions.PriceAs = [][]byte{[]byte("azure/opus-5")} }, 100},
			{"another model", func(*Call) {}, 0},
		} {
			before := held()
			d, err := n.checkAs(func(c *Call) { c.Model, c.Usage = []byte("haiku"), out(100); step.edit(c) })
			if last = d; err != nil || !d.Allowed || held()-before != step.more {
				t.Fatalf("%s: %v, %s, holds %d; want %d", step.name, err, d.Code, held()-before, step.more)
			}
		}
		id, _ := n.e.ParseReservation(last.Reservation[:last.ReservationN])
		for _, step := range []struct {
			req  ExtendRequest
			more int64
		}{
			{ExtendRequest{Add: []schema.Quantity{{Capability: schema.CapOutputTokens, Amount: 10}}}, 0},
			{ExtendRequest{As: &CallPart{Model: []byte("opus-5")}}, 110},
			{ExtendRequest{Add: []schema.Quantity{{Capability: schema.CapOutputTokens, Amount: 10}}}, 10},
			{ExtendRequest{Parts: []CallPart{{Model: []byte("opus-5"), Usage: out(7)}}}, 7},
			{ExtendRequest{Parts: []CallPart{{Model: []byte("opus-5"), Usage: out(14)}, {Model: []byte("haiku"), Usage: out(5)}}}, 7},
		} {
			before := held()
			if reply, err := n.e.Extend(context.Background(), id, &step.req); err != nil || reply.Refusal != nil || held()-before != step.more {
				t.Fatalf("%+v: %+v, %v, holds %d more; want %d", step.req, reply, err, held()-before, step.more)
			}
		}
		now, tokens := time.Now().UnixMilli(), func(n int64) []schema.Quantity {
			return []schema.Quantity{{Capability: schema.CapOutputTokens, Amount: n}}
		}
		ev := &schema.Event{
			Account: simAccount, ID: "evt", Entities: []string{"alice"}, Model: "haiku", Usage: tokens(50), At: now, ReceivedAt: now,
			Billing: &schema.Billing{Parts: []schema.CallPart{{Model: "opus-5", Usage: tokens(9)}}},
		}
		mustDo(t, ev.JoinParts())
		mustDo(t, n.e.Ingest(context.Background(), []IngestItem{{Event: ev}}, true))
		if used := s.usedBy(schema.Spender{Entity: "alice"}); used[0] != 9 {
			t.Errorf("used %v, want the 9 tokens of the part", used)
		}
	})
}

func TestAnEventChargesTheSubjectsAndTheMemberOfItsReservation(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 1)
		defer s.close()
		s.commit(defaultOf("", "end_user", 1000))
		s.commit(defaultOf("", schema.SubjectMember, 1000))
		s.settle()
		for i, step := range []struct {
			at       lease.NodeNum // takes the event
			subjects schema.Subjects
			user     int64
		}{{1, nil, 1}, {2, schema.Subjects("task:7\n"), 2}, {1, endUser("other"), 3}} {
			d, err := s.node(1).checkAs(func(c *Call) { c.Model, c.Subjects, c.Member = []byte("m"), endUser("u"), []byte("ada") })
			if err != nil || !d.Allowed {
				t.Fatalf("%+v, %v", d, err)
			}
			now := time.Now().UnixMilli()
			items := []IngestItem{{Event: &schema.Event{
				Account: simAccount, ID: fmt.Sprint("e", i), Entities: []string{"alice"}, Subjects: step.subjects, At: now, ReceivedAt: now,
				Reservation: string(d.Reservation[:d.ReservationN]), Usage: []schema.Quantity{{Capability: schema.CapRequests, Amount: 1}},
			}}}
			mustDo(t, s.node(step.at).e.Ingest(context.Background(), items, true))
			user, member := s.usedBy(schema.Spender{Entity: simAccount, Subject: "end_user:u"}), s.usedBy(schema.Spender{Entity: simAccount, Subject: "member:ada"})
			if user[0] != step.user || member[0] != int64(i+1) {
				t.Errorf("after event %d the end user has used %v and the member %v; want %d and %d", i, user, member, step.user, i+1)
			}
		}
	})
}

// A node remembers a value that has no budget, where another value has an exception.
func TestADefaultBelowTheRootLimitsAValueThatHasCalledWithoutOne(t *testing.T) {
	for _, ofCustomer := range []bool{false, true} {
		inSim(t, func(t *testing.T) {
			s := newSim(t, 3, 1)
			defer s.close()
			put := defaultOf("", "end_user", 0)
			put.Default.Under, put.Default.CustomerManaged = "alice", ofCustomer
			put.Default.Budgets[0].Cadence.Every = schema.EveryYear
			exception := put.Default.Budgets[0]
			exception.ID, exception.Entity, exception.Subject = "asg_exception", "alice", "end_user:other"
			for _, step := range []struct {
				write fsm.Body
				want  bool
			}{
				{fsm.PutAssignments{Account: simAccount, Items: []fsm.AssignmentPut{{Assignment: exception}}}, true},
				{put, false},
				{fsm.DeleteDefault{Account: simAccount, ID: "end_user"}, true},
			} {
				s.commit(step.write)
				s.settle()
				if d, err := s.node(2).checkUser("u"); err != nil || d.Allowed != step.want {
					t.Fatalf("after %+v: %+v, %v", step.write, d, err)
				}
			}
		})
	}
}
