package producttest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// tagShop is an account with the team staff, the customer x, and the customer y below the customer reseller.
type tagShop struct {
	*office
	ada, kim *employee         // of staff, and of x
	callers  map[string]object // the fields of a check or an event that say who calls
	events   int
}

func newTagShop(t *testing.T, version schema.Version) *tagShop {
	s := &tagShop{office: &office{install: newInstall(t, midMarch, version)}, callers: map[string]object{}}
	s.do("PUT "+officePath, object{"name": "Office"})
	s.do("PUT /v1/entity-types", object{"entity_types": []object{{"id": "team"}, {"id": "customer"}}})
	s.put("/entities", object{"entities": []object{
		{"id": "staff", "type": "team"}, {"id": "x", "type": "customer"}, {"id": "desk", "type": "team", "parent": "x"},
		{"id": "reseller", "type": "customer"}, {"id": "y", "type": "customer", "parent": "reseller"},
	}})
	for _, entity := range []string{"staff", "x", "y", "reseller"} {
		s.addKey(entity, entity)
	}
	s.put("/policies/any", object{"named_entities": "any"})
	s.put("/policies/any/bindings", object{"keys": []string{s.addKey("x any", "desk")}})
	s.ada = s.hire("member", "staff")
	s.kim = s.hire("member", "desk")
	s.callers["ada"] = object{"key": s.ada.keys[0].Secret}
	s.callers["x backend"] = object{"account": "office", "entities": []string{"desk"}}
	return s
}

func (s *tagShop) addKey(caller, entity string) (id string) {
	k := decoded[client.Key](s.do("POST "+officePath+"/keys", object{"name": caller, "entity": entity}))
	s.callers[caller] = object{"key": k.Secret}
	return k.ID
}

func (s *tagShop) putDefault(id, under, tag string, limit int64, cadence string) {
	budgets := []object{{"capability": "requests", "limit": limit, "cadence": cadence}}
	s.put("/defaults/"+id, object{"under": under, "subject": tag, "budgets": budgets})
}

func (s *tagShop) putBudget(entity, subject string, limit any, cadence string) (id string) {
	budget := object{"entity": entity, "subject": subject, "capability": "requests", "limit": limit, "cadence": cadence}
	written := s.put("/assignments", object{"assignments": []object{budget}})
	return decoded[struct{ Assignments []client.Assignment }](written).Assignments[0].ID
}

// prepay admits a value to a default, within a customer unless that is "", and grants it credits.
func (s *tagShop) prepay(id, customer, value string, amount int64) {
	admitted := s.do("PUT "+officePath+"/defaults/"+id+"/subjects?value="+value+"&customer="+customer, nil)
	s.grant(decoded[client.SubjectValue](admitted).Balances[0].Assignment, amount)
}

func (s *tagShop) grant(budget string, amount int64) {
	s.put("/assignments/"+budget+"/credit-grants/paid", object{"amount": amount})
}

// callOf returns a call of n requests with a tag, given as "name:value".
func (s *tagShop) callOf(caller, subject string, n int64) object {
	call := maps.Clone(s.callers[caller])
	call["usage"] = object{"requests": n}
	if name, value, _ := strings.Cut(subject, ":"); name == schema.SubjectMember {
		call["member"] = value
	} else {
		call["subjects"] = object{name: value}
	}
	return call
}

func (s *tagShop) try(caller, subject string, n int64, reserves bool) client.CheckResponse {
	call := s.callOf(caller, subject, n)
	call["wait_ms"] = 5000
	if reserves {
		call["reserve_ttl_ms"] = 600_000
	}
	return s.check(call)
}

// spend reports a call's event, which settles a reservation unless that is "".
func (s *tagShop) spend(caller, subject string, n int64, reservation string) {
	s.t.Helper()
	s.events++
	event := s.callOf(caller, subject, n)
	event["id"] = fmt.Sprint("e", s.events)
	if reservation != "" {
		event["reservation"] = reservation
	}
	if rejected := s.ingest(event).Rejected; len(rejected) > 0 {
		s.t.Fatalf("%v: %+v", event, rejected)
	}
	time.Sleep(2 * time.Second)
}

func (s *tagShop) hasLeft(caller, subject string, left int64) {
	s.t.Helper()
	fits := left == 0 || s.try(caller, subject, left, false).Allowed
	if more := s.try(caller, subject, left+1, false); !fits || more.Allowed {
		s.t.Errorf("%s naming %s: want exactly %d left, got %v (%s)", caller, subject, left, more.Remaining, more.Code)
	}
}

// used returns what the budgets of tags have counted, by "ENTITY NAME:VALUE".
func (s *tagShop) used() map[string]int64 {
	all := map[string]int64{}
	for _, d := range decoded[client.List[client.Default]](s.do("GET "+officePath+"/defaults", nil)).Items {
		for _, customer := range []string{"", "x", "y", "reseller"} {
			values := s.do("GET "+officePath+"/defaults/"+d.ID+"/subjects?customer="+customer, nil)
			for _, value := range decoded[client.List[client.SubjectValue]](values).Items {
				if b := value.Balances[0]; b.Used != 0 {
					all[b.Entity+" "+b.Subject] = b.Used
				}
			}
		}
	}
	return all
}

func inTagShop(t *testing.T, version schema.Version, play func(s *tagShop)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTagShop(t, version)
		play(s)
		s.verify("office")
	})
}

// payerOfName is the oracle of TestANameSpendsOnlyWhatIsItsCallers. It returns the budget that a call charges.
func (s *tagShop) payerOfName(caller, subject string) string {
	customer, _, _ := strings.Cut(caller, " ")
	isCustomersKey := slices.Contains([]string{"x", "y", "reseller"}, caller)
	isMember := strings.HasPrefix(subject, "member:")
	isInside := caller == "x" && subject == "member:"+s.kim.email
	isPrepaid := strings.HasPrefix(subject, "workspace:")
	switch {
	case caller == "staff", subject == "end_user:vip":
		return "office " + subject
	case isMember && (!isCustomersKey || isInside):
		return "office " + subject
	case isPrepaid && customer == "x" && subject == "workspace:both":
		return "x " + subject
	case isPrepaid && !isCustomersKey:
		return "office " + subject
	}
	return customer + " " + subject
}

func TestANameSpendsOnlyWhatIsItsCallers(t *testing.T) {
	inTagShop(t, schema.LatestVersion, func(s *tagShop) {
		const limit = 30
		s.putDefault("users", "office", "end_user", limit, "day")
		s.putDefault("members", "office", "member", limit, "day")
		s.putDefault("prepaid", "office", "workspace", 0, "never")
		s.putBudget("office", "end_user:vip", 2*limit, "day")
		s.prepay("prepaid", "", "paid", limit)
		s.prepay("prepaid", "", "both", limit)
		s.prepay("prepaid", "x", "both", limit)
		limits := map[string]int64{"office end_user:vip": 2 * limit, "x workspace:paid": 0}
		for _, budget := range []string{"y workspace:paid", "y workspace:both", "reseller workspace:paid", "reseller workspace:both"} {
			limits[budget] = 0
		}
		names := []string{
			"end_user:1", "end_user:2", "end_user:vip", "workspace:paid", "workspace:both",
			"member:" + s.ada.email, "member:" + s.kim.email, "member:stranger@x.test",
		}
		callers := slices.DeleteFunc(slices.Sorted(maps.Keys(s.callers)), func(caller string) bool { return caller == "ada" })
		dice, want := rand.New(rand.NewPCG(*firstSeed, 0)), map[string]int64{}
		for range 150 {
			caller, subject, n := drawn(dice, callers...), drawn(dice, names...), 1+dice.Int64N(12)
			payer := s.payerOfName(caller, subject)
			most, isSpecial := limits[payer]
			if !isSpecial {
				most = limit
			}
			d := s.try(caller, subject, n, dice.IntN(2) == 0)
			if fits := want[payer]+n <= most; d.Allowed != fits {
				s.t.Fatalf("%s naming %s for %d, with %d of %d used in %s: %+v", caller, subject, n, want[payer], most, payer, d)
			}
			if d.Allowed {
				s.spend(caller, subject, n, d.Reservation)
				want[payer] += n
			}
		}
		if diff := cmp.Diff(want, s.used()); diff != "" {
			s.t.Errorf("the budgets have counted (-want +got):\n%s", diff)
		}
	})
}

func TestNoLimitedCallBecomesUnlimitedByAName(t *testing.T) {
	inTagShop(t, schema.LatestVersion, func(s *tagShop) {
		s.grant(s.putBudget("office", "workspace:w1", 0, "never"), 50)
		s.putBudget("office", "member:"+s.ada.email, 7, "day")
		s.putBudget("office", "job:blocked", 0, "never")
		s.callers["kim"] = object{"key": s.kim.keys[0].Secret}
		calls := [][2]string{{"kim", "workspace:w1"}, {"x", "workspace:w1"}, {"x", "member:" + s.ada.email}}
		for _, call := range calls {
			if d := s.try(call[0], call[1], 1, false); d.Code != client.CodeEntityBlocked {
				s.t.Errorf("%q, which no budget limits, gets %+v", call, d)
			}
		}
		s.putDefault("members", "office", "member", 20, "day")
		s.hasLeft("x", "member:"+s.ada.email, 20)
		s.putBudget("x", "", 20, "day")
		for _, call := range calls {
			s.hasLeft(call[0], call[1], 20)
		}
		s.hasLeft("x", "job:blocked", 0)
		s.hasLeft("ada", "job:blocked", 0)
		s.hasLeft("ada", "workspace:w1", 7)
		s.spend("ada", "workspace:w1", 1, "")
		s.hasLeft("staff", "workspace:w1", 50)
	})
}

func TestARoleThatACustomerGivesOpensNoMembersBudget(t *testing.T) {
	inTagShop(t, schema.LatestVersion, func(s *tagShop) {
		s.putDefault("members", "office", "member", 9, "day")
		lead := s.hire("team_lead", "desk")
		if reply := s.as(lead, "POST /members", s.ada.invitation("member", "desk")); !reply.ok() {
			s.t.Fatalf("the customer's lead cannot give a role: %s", reply.body)
		}
		name := "member:" + s.ada.email
		s.hasLeft("x", name, 9)
		s.spend("x", name, 4, "")
		s.hasLeft("x", name, 5)
		s.hasLeft("staff", name, 9)
	})
}

func TestEveryDefaultOfATagStillLimitsACustomersValue(t *testing.T) {
	inTagShop(t, schema.LatestVersion, func(s *tagShop) {
		s.hasNoLimit("x", "end_user:1")
		s.putDefault("users", "office", "end_user", 10, "day")
		s.spend("x", "end_user:1", 4, "")
		s.hasLeft("staff", "end_user:1", 10)
		s.putDefault("own", "x", "end_user", 50, "day")
		s.hasLeft("x", "end_user:1", 6)
		s.putBudget("x", "end_user:1", nil, "day")
		s.hasLeft("x", "end_user:1", 6)
		s.putBudget("y", "end_user:1", 25, "day")
		s.hasLeft("y", "end_user:1", 25)

		s.hasLeft("y", "end_user:2", 10)
		s.putDefault("resold", "reseller", "end_user", 3, "day")
		s.hasLeft("y", "end_user:2", 3)
		exception := s.putBudget("office", "end_user:2", nil, "day")
		s.hasLeft("y", "end_user:2", 3)
		s.hasLeft("x", "end_user:2", 50)
		s.do("DELETE "+officePath+"/assignments/"+exception, nil)
		s.hasLeft("x", "end_user:2", 10)
		s.do("POST "+officePath+"/entities/y/move", object{"parent": "office"})
		s.hasLeft("y", "end_user:2", 10)

		s.put("/entities", object{"entities": []object{{"id": "y", "type": "customer", "observe": true}}})
		s.hasLeft("y", "end_user:2", 10)

		s.putDefault("members", "office", "member", 9, "day")
		s.putDefault("seats", "x", "member", 40, "day")
		s.spend("x", "member:"+s.kim.email, 2, "")
		s.hasLeft("staff", "member:"+s.kim.email, 7)
		s.put("/members/"+s.kim.id+"/roles", object{"roles": []object{{"role": "member", "entity": "staff"}}})
		s.hasLeft("x", "member:"+s.kim.email, 7)
	})
}

func (s *tagShop) hasNoLimit(caller, subject string) {
	s.t.Helper()
	if d := s.try(caller, subject, 1_000_000, false); !d.Allowed {
		s.t.Errorf("%s naming %s: want no limit, got %+v", caller, subject, d)
	}
}

func TestAnEventChargesTheCreditsThatItsCallReserved(t *testing.T) {
	inTagShop(t, schema.LatestVersion, func(s *tagShop) {
		s.putDefault("prepaid", "office", "end_user", 0, "never")
		s.prepay("prepaid", "", "u1", 30)
		d := s.try("x any", "end_user:u1", 5, true)
		s.put("/policies/any/bindings", object{"keys": []string{}})
		s.spend("x any", "end_user:u1", 5, d.Reservation)
		s.spend("x", "end_user:u1", 1, "")
		correction := object{"event_id": "e2", "kind": "adjust", "usage": object{"requests": 3}}
		s.do("POST "+officePath+"/adjustments", correction)
		if diff := cmp.Diff(map[string]int64{"office end_user:u1": 5, "x end_user:u1": 3}, s.used()); diff != "" {
			s.t.Errorf("the budgets have counted (-want +got):\n%s", diff)
		}
	})
}

func TestADefaultsValuesAreListedAndForgottenByCustomer(t *testing.T) {
	inTagShop(t, schema.LatestVersion, func(s *tagShop) {
		const values = officePath + "/defaults/users/subjects"
		s.putDefault("users", "office", "end_user", 10, "day")
		for _, call := range []string{"staff 2", "x 1", "x 2", "y 1", "y 3"} {
			caller, value, _ := strings.Cut(call, " ")
			s.spend(caller, "end_user:"+value, 4, "")
		}
		listed := func(query string) (all []string) {
			for after := new(""); after != nil; {
				page := decoded[client.List[client.SubjectValue]](s.do("GET "+values+"?limit=1&after="+url.QueryEscape(*after)+query, nil))
				for _, v := range page.Items {
					all = append(all, fmt.Sprint(v.Customer, "/", v.Value, "=", v.Balances[0].Used))
				}
				after = page.Next
			}
			return all
		}
		expect := func(query, want string) {
			s.t.Helper()
			if got := strings.Join(listed(query), " "); got != want {
				s.t.Errorf("%q lists %q, want %q", query, got, want)
			}
		}
		expect("", "/2=4 x/1=4 x/2=4 y/1=4 y/3=4")
		expect("&prefix=1", "x/1=4 y/1=4")
		expect("&customer=y", "y/1=4 y/3=4")
		for _, query := range []string{"value=1", "value=1&customer=staff"} {
			if s.send(httpCall{method: "DELETE", target: values + "?" + query}).ok() {
				s.t.Errorf("%s names no single value, and is accepted", query)
			}
		}
		s.do("DELETE "+values+"?value=1&customer=x", nil)
		s.do("DELETE "+values+"?value=3", nil)
		s.hasLeft("x", "end_user:1", 10)
		s.hasLeft("y", "end_user:1", 6)
		s.do("POST "+officePath+"/erasures", object{"subject": "end_user:1"})
		time.Sleep(time.Minute)
		expect("", "/2=4 x/2=4")
	})
}

func TestTheUpgradeKeepsEndUsersBudgetsAndUsage(t *testing.T) {
	inTagShop(t, schema.Version13, func(s *tagShop) {
		s.putDefault("prepaid", "office", "workspace", 0, "never")
		s.putDefault("runs", "office", "job", 10, "never")
		s.putDefault("users", "office", "end_user", 10, "month")
		s.prepay("prepaid", "", "old", 30)
		s.restartAt(midMarch.AddDate(0, 1, 0), true) // so that no budget counts its period because its default is new
		s.putBudget("office", "end_user:vip", 50, "month")
		s.putBudget("x", "end_user:free", nil, "month")
		for _, subject := range []string{"workspace:old", "job:1", "end_user:1", "end_user:vip", "end_user:free"} {
			s.spend("x", subject, 4, "")
		}
		s.spend("y", "end_user:1", 1, "")
		s.hasLeft("y", "end_user:1", 5)
		running := s.try("y", "end_user:2", 3, true)

		s.version = schema.LatestVersion
		s.restartAt(time.Now(), true)
		time.Sleep(time.Second)
		s.spend("y", "end_user:2", 3, running.Reservation)
		for range 2 {
			s.hasLeft("x", "workspace:old", 26)
			s.hasLeft("y", "workspace:old", 26)
			s.hasLeft("x", "job:1", 6)
			s.hasLeft("x", "end_user:vip", 46)
			s.hasLeft("x", "end_user:free", 6)
			s.hasLeft("x", "end_user:1", 6)
			s.hasLeft("y", "end_user:1", 9)
			s.hasLeft("y", "end_user:2", 7)
			s.restartAt(time.Now(), true)
		}
		listed := decoded[client.List[client.Assignment]](s.do("GET "+officePath+"/assignments?subject=workspace:old", nil))
		if len(listed.Items) != 1 {
			s.t.Errorf("a program that grants credits expects one budget, and finds %+v", listed.Items)
		}
		s.put("/entities", object{"entities": []object{{"id": "z", "type": "customer"}}})
		s.addKey("z", "z")
		s.hasLeft("z", "workspace:old", 0)
		s.prepay("prepaid", "", "new", 30)
		s.hasLeft("x", "workspace:new", 0)
	})
}
