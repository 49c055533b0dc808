package producttest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
)

var midMarch = time.Date(2027, 3, 15, 9, 10, 0, 0, time.UTC)

// warnedOf returns the names of a decision that have a warning's code, ascending.
func warnedOf(d client.CheckResponse, code string) (names []string) {
	for _, w := range d.Warnings {
		if w.Code == code {
			names = append(names, w.Entity)
		}
	}
	slices.Sort(names)
	return names
}

func (s *seller) askFor(n int64, names ...string) client.CheckResponse {
	return s.check(object{"account": "seller", "entities": names, "usage": object{"requests": n}, "wait_ms": 5000})
}

// wantLeft fails unless a call with some names may use exactly so many requests.
func (s *seller) wantLeft(left int64, names ...string) {
	s.t.Helper()
	if all, more := s.askFor(left, names...), s.askFor(left+1, names...); !all.Allowed || more.Allowed {
		s.t.Errorf("%q: want exactly %d left, got %v and %+v", names, left, all.Remaining, all.DeniedBy)
	}
}

// customerBooks is the oracle of whom calls pay.
type customerBooks struct {
	customerOf map[string]string // of every name that has one
	paid       map[string]int64
}

// payer returns the customer who pays for some names, and the other customers' names. first is that of a key or a reservation.
func (b *customerBooks) payer(first string, names []string) (payer string, foreign []string) {
	candidates := []string{first}
	for _, name := range names {
		if b.customerOf[name] == name {
			candidates = append(candidates, name)
		}
	}
	for _, name := range names {
		candidates = append(candidates, b.customerOf[name])
	}
	if i := slices.IndexFunc(candidates, func(c string) bool { return c != "" }); i >= 0 {
		payer = candidates[i]
	}
	for _, name := range names {
		if c := b.customerOf[name]; c != "" && c != payer {
			foreign = append(foreign, name)
		}
	}
	slices.Sort(foreign)
	return payer, slices.Compact(foreign)
}

func TestEachCreditIsChargedToOneCustomer(t *testing.T) {
	t.Parallel()
	for name, reseller := range map[string]string{"directly": "", "below a reseller": "reseller"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { chargeRandomNames(newSeller(t, midMarch), reseller) })
		})
	}
}

func chargeRandomNames(s *seller, reseller string) {
	dice := rand.New(rand.NewPCG(*firstSeed, uint64(len(reseller))))
	books := customerBooks{customerOf: map[string]string{}, paid: map[string]int64{}}
	customers, everyName := []string{"x", "y", "z"}, []string{"label", "internal", "seller"}
	s.put("/entities", object{"entities": []object{{"id": "internal", "type": "team"}, {"id": "reseller", "type": "customer"}}})
	s.put("/policies/any", object{"named_entities": "any"})
	s.put("/policies/any/bindings", object{"entities": []string{"seller"}})
	keys := map[string]string{}
	for _, c := range customers {
		s.customer(c)
		if reseller != "" {
			s.do("POST "+sellerPath+"/entities/"+c+"/move", object{"parent": reseller})
		}
		s.put("/entities/"+c+"/plan", object{"plan": "big"})
		keys[c] = decoded[struct{ Secret string }](s.do("POST "+sellerPath+"/keys", object{"name": c, "entity": c + "-b"})).Secret
		for _, name := range []string{c, c + "-a", c + "-ada", c + "-ben"} {
			books.customerOf[name] = c
			everyName = append(everyName, name)
		}
	}
	someNames := func() (names []string) {
		for range 1 + dice.IntN(4) {
			names = append(names, drawn(dice, everyName...))
		}
		return names
	}
	for i := range 60 {
		names, amount := someNames(), 1+dice.Int64N(50)
		call := object{"account": "seller", "entities": names, "usage": object{"requests": amount}}
		keyOf := drawn(dice, "", "", "", drawn(dice, customers...))
		payer, foreign := books.payer(keyOf, names)
		if keyOf != "" {
			call["key"] = keys[keyOf]
		}
		event := object{"id": fmt.Sprint("e", i), "account": "seller", "entities": names, "usage": call["usage"]}
		isReserved := payer != "" && dice.IntN(2) == 0
		if isReserved {
			call["reserve_ttl_ms"] = drawn(dice, 30_000, 600_000)
		} else if keyOf != "" {
			event["key"] = keys[keyOf]
		}
		d := s.check(call)
		got := warnedOf(d, client.WarningEntityForeign)
		if keyOf != "" { // which also is warned of the names without a customer that it may not charge
			got = slices.DeleteFunc(got, func(name string) bool { return name == "internal" })
		}
		if !d.Allowed || !slices.Equal(got, foreign) {
			s.t.Fatalf("%q with the key of %q: %s, warned of %q, want %q", names, keyOf, d.Code, got, foreign)
		}
		if isReserved {
			seat, to := drawn(dice, customers...)+drawn(dice, "-ada", "-ben"), drawn(dice, customers...)
			s.do("POST "+sellerPath+"/entities/"+seat+"/move", object{"parent": to + "-a"})
			books.customerOf[seat] = to
			event["reservation"] = d.Reservation
			event["entities"] = drawn(dice, names, someNames())
		}
		recorded := s.ingest(event)
		if isKnown := !isReserved && keyOf == ""; isKnown && (len(recorded.Warnings) > 0) != (len(foreign) > 0) {
			s.t.Fatalf("the event of %q has the warnings %+v, and the foreign names %q", names, recorded.Warnings, foreign)
		}
		books.paid[payer] += amount
		for _, c := range customers {
			plan := decoded[struct{ Period struct{ Used int64 } }](s.do("GET "+sellerPath+"/entities/"+c+"/plan", nil))
			if plan.Period.Used != books.paid[c] {
				s.t.Fatalf("after %v for the check %v, %s has paid %d, want %d", event, call, c, plan.Period.Used, books.paid[c])
			}
		}
	}
	s.verify("seller")
}

func TestAPrepaidScopeStillLimitsACustomersCall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSeller(t, midMarch)
		s.customer("x")
		s.put("/entities", object{"entities": []object{{"id": "search", "type": "team"}, {"id": "chat", "type": "team"}}})
		s.askFor(1, "search", "chat") // before they are customers
		for id, amount := range map[string]int{"search": 70, "chat": 40} {
			s.put("/policies/"+id, object{"allowance": object{"capability": "requests", "amount": amount, "cadence": "month"}})
			s.put("/entities/"+id+"/plan", object{"plan": id})
		}
		s.wantLeft(70, "x", "x-ada", "search")
		s.wantLeft(70, "search", "chat")
		trial := s.do("POST "+sellerPath+"/check", object{"entities": []string{"search", "chat"}})
		if got := warnedOf(decoded[client.CheckResponse](trial), client.WarningEntityForeign); !slices.Equal(got, []string{"chat"}) {
			t.Errorf("a trial warns of %q", got)
		}
	})
}

// The warning must not tell a customer which ids the others have.
func TestAKeyIsWarnedAlikeOfAllNamesOutsideItsCustomer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSeller(t, midMarch)
		s.customer("x")
		s.customer("y")
		key := decoded[struct{ Secret string }](s.do("POST "+sellerPath+"/keys", object{"name": "k", "entity": "x-b"})).Secret
		d := s.check(object{"key": key, "entities": []string{"x", "x-ada", "y-ada", "y-nobody", "Y-ben"}})
		if got := warnedOf(d, client.WarningEntityForeign); !d.Allowed || !slices.Equal(got, []string{"Y-ben", "y-ada", "y-nobody"}) {
			t.Errorf("%s, warned of %q", d.Code, got)
		}
	})
}

func TestAnUnknownNameGetsTheLimitThatItWouldHave(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSeller(t, midMarch)
		s.customer("x")
		s.customer("y")
		s.put("/entities", object{"entities": []object{{"id": "internal", "type": "team"}}})
		each := func(id, kind, under string, limit int64, more ...string) {
			body := eachSeat(under, limit)
			body["type"] = kind
			for i := 0; i < len(more); i += 2 {
				body["budgets"].([]object)[0][more[i]] = more[i+1]
			}
			s.put("/defaults/"+id, body)
		}
		if d := s.askFor(9000, "x", "nobody"); d.Code != client.CodeUngoverned {
			t.Errorf("without a default: %s", d.Code)
		}
		each("seats", "seat", "", 300)
		each("seats-of-y", "seat", "y", 500)
		each("teams", "team", "", 400)
		each("teams-of-y", "team", "y", 10, "enforcement", "soft")
		each("keys", "key", "", 1)
		s.wantLeft(300, "x", "nobody")
		s.wantLeft(300, "nobody")
		s.wantLeft(500, "nobody", "y")
		s.wantLeft(300, "x", "y-ada")
		s.wantLeft(500, "y", "y-ada", "label")
		s.wantLeft(400, "internal", "label")
		if d := s.askFor(301, "x", "nobody"); !slices.Equal(warnedOf(d, "entity_unknown"), []string{"nobody"}) || !strings.Contains(d.Message, "unknown entity nobody") {
			t.Errorf("a refusal has the warnings %+v and the message %q", d.Warnings, d.Message)
		}
		if d := s.askFor(301, "x", "nobody"); !strings.Contains(d.Message, `"nobody", and no entity has this ID`) {
			t.Errorf("a refusal does not say what is missing: %q", d.Message)
		}
		trial := s.do("POST "+sellerPath+"/check", object{"entities": []string{"x", "tried"}, "usage": object{"requests": 301}})
		if decoded[client.CheckResponse](trial).Allowed {
			t.Errorf("a trial: %s", trial.body)
		}

		s.use(100, "x", "nobody", "nobody")
		s.use(30, "x", "y-ada")
		s.use(7, "x", "x-ada", "label")
		for _, name := range []string{"nobody", "y-ada"} {
			d := s.check(object{"account": "seller", "entities": []string{"x", name}, "usage": object{"requests": 50}, "reserve_ttl_ms": 30_000})
			s.ingest(object{"id": name, "account": "seller", "entities": []string{"x"}, "reservation": d.Reservation, "usage": object{"requests": 20}})
		}
		s.wantLeft(180, "x", "nobody")
		s.wantLeft(250, "x", "y-ada")
		s.wantLeft(300, "x", "label")
		s.wantLeft(500, "y", "nobody")

		each("seats", "seat", "", 200)
		s.wantLeft(80, "x", "nobody")
		own := eachSeat("x", 150)
		own["customer_managed"] = true
		s.put("/defaults/own", own)
		s.wantLeft(30, "x", "nobody")
		s.put("/entities", object{"entities": []object{{"id": "nobody", "type": "seat", "parent": "x"}}})
		s.wantLeft(30, "x", "nobody")

		each("no-plan", "customer", "", 0)
		s.put("/assignments", monthly("x", 10_000))
		s.wantLeft(0, "newco", "newco-ada")
		s.wantLeft(200, "seller", "label")
		s.wantLeft(150, "x", "label")
		s.wantLeft(400, "internal", "label")
		s.verify("seller")
		s.snapshot()
	})
}

func TestUnknownNamesBeyondTheBoundShareOneBudget(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSeller(t, midMarch)
		s.customer("x")
		s.customer("y")
		s.put("/defaults/seats", eachSeat("", 300))
		s.put("/defaults/bound", object{"subject": "unknown_entity", "under": "x", "max": 2, "budgets": eachSeat("", 9000)["budgets"]})
		for _, name := range []string{"first", "second", "third", "fourth", "last"} {
			s.use(10, "x", name)
		}
		s.use(5, "x", "y-ada", "y-ben")
		s.wantLeft(290, "x", "second")
		s.wantLeft(265, "x", "fifth", "sixth")
	})
}

func TestTheBoundOfUnknownNamesIsAnnouncedBeforeItIsReached(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSeller(t, midMarch)
		s.customer("x")
		s.put("/defaults/seats", eachSeat("", 300))
		s.put("/defaults/bound", object{"subject": "unknown_entity", "under": "x", "max": 5, "budgets": eachSeat("", 9000)["budgets"]})
		low, full := []string{"capacity.low"}, []string{"capacity.full", "capacity.low"}
		for i, want := range [][]string{nil, nil, nil, low, full, full} {
			s.use(10, "x", fmt.Sprint("job-", i))
			time.Sleep(20 * time.Second)
			var told []string
			for _, a := range decoded[client.List[client.Alert]](s.do("GET "+sellerPath+"/alerts?event=capacity.*", nil)).Items {
				told = append(told, a.Event)
			}
			if !slices.Equal(told, want) {
				t.Fatalf("%d of 5 unknown names raise the alerts %v, want %v", i+1, told, want)
			}
		}
		if near := decoded[client.Capacity](s.do("GET /v1/cluster/capacity", nil)).Limits; len(near) != 1 || near[0].Limit != "unknown_entities" || near[0].ID != "x" {
			t.Errorf("the limits that are near: %+v", near)
		}
	})
}

func TestANameInAnotherCaseIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSeller(t, midMarch)
		s.customer("x")
		s.customer("y")
		create := func(id string) {
			s.put("/entities", object{"entities": []object{{"id": id, "type": "seat", "parent": "x"}}})
		}
		want := func(meant string, names ...string) {
			t.Helper()
			d := s.askFor(1, names...)
			isRefused := d.Code == client.CodeEntityUnknown && strings.Contains(d.Message, fmt.Sprintf("but %q does", meant))
			if isRefused != (meant != "") || d.Allowed == isRefused {
				t.Errorf("%q: %s, %q", names, d.Code, d.Message)
			}
		}
		want("x-ada", "X-Ada")
		want("x-ada", "x", "X-ADA")
		want("", "y", "X-Ada")
		want("", "cus_ab")
		create("cus_AB")
		want("cus_AB", "cus_ab")
		s.restartAt(time.Now().Add(time.Minute), true)
		want("cus_AB", "CUS_ab")
		create("X-Ada")
		want("", "X-Ada")
		if got := s.ingest(object{"id": "e", "account": "seller", "entities": []string{"X-BEN"}, "usage": object{"requests": 1}}); got.Accepted != 1 {
			t.Errorf("an event: %+v", got)
		}
	})
}

func TestAMovedBudgetCountsOnlyItsNewCustomer(t *testing.T) {
	t.Parallel()
	lifetime := []object{{"capability": "requests", "limit": 500, "cadence": "never"}}
	bind := func(s *seller, budgets any) {
		s.put("/policies/rule", object{"budgets": budgets})
		s.put("/entities/x-ada/policies", object{"policies": []string{"rule"}})
	}
	for name, c := range map[string]struct {
		limit    func(*seller)
		moved    string
		leftBack int64 // after the move back
	}{
		"by hand":      {func(s *seller) { s.put("/assignments", monthly("x-ada", 500)) }, "x-ada", 46},
		"with a team":  {func(s *seller) { s.put("/assignments", monthly("x-ada", 500)) }, "x-a", 46},
		"by a default": {func(s *seller) { s.put("/defaults/d", eachSeat("", 500)) }, "x-ada", 46},
		"by a policy":  {func(s *seller) { bind(s, eachSeat("", 500)["budgets"]) }, "x-ada", 46},
		"for life":     {func(s *seller) { bind(s, lifetime) }, "x-ada", 500},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := newSeller(t, midMarch)
				s.customer("x")
				s.customer("y")
				move := func(parent string) { s.do("POST "+sellerPath+"/entities/"+c.moved+"/move", object{"parent": parent}) }
				c.limit(s)
				s.use(444, "x-ada")
				move("x-b")
				s.wantLeft(56, "x-ada")
				running := s.check(object{"account": "seller", "entities": []string{"x-ada"}, "usage": object{"requests": 10}, "reserve_ttl_ms": 30_000})
				move("y-b")
				s.ingest(object{"id": "late", "account": "seller", "entities": []string{"x-ada"}, "reservation": running.Reservation, "usage": object{"requests": 10}})
				s.use(4, "x-ada")
				s.wantLeft(496, "x-ada")
				s.verify("seller")
				move("x-b")
				s.wantLeft(c.leftBack, "x-ada")
				s.verify("seller")
				s.snapshot()
			})
		})
	}
}
