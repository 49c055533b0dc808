package producttest

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// featureShop sells images and slides for coins, which have one decimal and do not follow cost.
type featureShop struct {
	*orchard
	tenths map[string]int64 // the present rates
}

func newFeatureShop(t *testing.T, dice *rand.Rand) *featureShop {
	s := &featureShop{orchard: newOrchard(t, dice)}
	s.do("PUT /v1/capabilities", object{"capabilities": []object{{"id": "slides", "unit": "slide"}, {"id": "exports", "unit": "export"}, {"id": "pages", "unit": "page"}}})
	s.changeRates()
	limits := []object{{"capability": "exports", "limit": 1000, "cadence": "month"}, {"capability": "tokens", "limit": 1e9, "cadence": "month"}}
	s.do("PUT "+orchardPath+"/policies/shop", object{"allowance": object{"capability": "coins", "amount": 1e6, "cadence": "month"}, "budgets": limits})
	s.do("PUT "+orchardPath+"/entities/c2/plan", object{"plan": "shop"})
	s.putBudget("c2", object{"capability": "pages", "limit": 1000, "cadence": "month"}, nil)
	time.Sleep(time.Second)
	return s
}

func (s *featureShop) changeRates() {
	time.Sleep(time.Second)
	s.tenths = map[string]int64{"images": 1 + s.dice.Int64N(300), "slides": 1 + s.dice.Int64N(300)}
	rates := object{}
	for feature, rate := range s.tenths {
		rates[feature] = fmt.Sprintf("%d.%d", rate/10, rate%10)
	}
	s.do("PUT /v1/capabilities", object{"capabilities": []object{{"id": "coins", "unit": "coin", "decimals": 1, "feature_rates": rates}}})
	time.Sleep(time.Second)
}

// coinsFor returns a price in tenths of a coin. Images are counted in tenths, too.
func coinsFor(tenths map[string]int64, images, slides int64) int64 {
	return (images*tenths["images"]+9)/10 + slides*tenths["slides"]
}

// countsAs returns the sum of an event's lines.
func (s *featureShop) countsAs(id string) client.Usage {
	sum := client.Usage{}
	for _, line := range must(client.Collect(s.root.Ledger(s.t.Context(), orchardAccount, client.LedgerFilter{}))) {
		for metric, amount := range line.Usage {
			if line.EventID == id {
				sum[metric] += amount
			}
		}
	}
	return sum
}

func TestACallKeepsItsFeaturesRatesThroughChangesAndCorrections(t *testing.T) {
	eachSeed(t, suite.Size(1, 3), func(t *testing.T, dice *rand.Rand) {
		s := newFeatureShop(t, dice)
		byFeature := map[string]int64{}
		for n := range 12 {
			id, rates := fmt.Sprint("call", n), s.tenths
			images, slides := 1+dice.Int64N(50), dice.Int64N(3)
			expect := func(after string) {
				t.Helper()
				if got, want := s.countsAs(id)["coins"], coinsFor(rates, images, slides); got != want {
					t.Errorf("%s has %d images and %d slides at %v, and after %s %d coins; want %d", id, images, slides, rates, after, got, want)
				}
			}
			usage := object{"images": images, "slides": slides, "usd": 5 * nanoPerCredit, "tokens": 7, "exports": 1, "pages": 2}
			event := object{"account": orchardAccount, "id": id, "entities": []string{"c2"}, "usage": usage}
			switch n % 3 {
			case 0:
				event["reservation"] = s.check(object{"account": orchardAccount, "entities": []string{"c2"}, "usage": usage, "reserve_ttl_ms": 600_000}).Reservation
				s.changeRates()
				s.changeRates()
			case 1:
				event["at"] = time.Now()
				s.changeRates()
				s.restartAt(time.Now().Add(time.Second), true)
			}
			s.ingest(event)
			expect("the call")

			s.changeRates()
			images = 1 + dice.Int64N(50)
			s.do("POST "+orchardPath+"/adjustments", object{"id": id, "event_id": id, "kind": "adjust", "usage": object{"images": images, "usd": 9 * nanoPerCredit}})
			expect("a correction")

			group := "images"
			if slides > 0 {
				group = "images+slides"
			}
			if dice.IntN(2) == 0 {
				byFeature[group] += coinsFor(rates, images, slides)
				continue
			}
			s.do("POST "+orchardPath+"/refunds", object{"event_id": id})
			left := s.countsAs(id)
			maps.DeleteFunc(left, func(_ string, amount int64) bool { return amount == 0 })
			if want := (client.Usage{"usd": 9 * nanoPerCredit, "tokens": 7, "pages": 2}); !maps.Equal(left, want) {
				t.Errorf("after its refund, %s counts as %v; want %v", id, left, want)
			}
		}
		s.wantByFeature(byFeature)
		s.verify(orchardAccount)
	})
}

// However a call comes by its features, it costs the same.
func TestACorrectionThatAddsAFeatureChargesIt(t *testing.T) {
	eachSeed(t, suite.Size(1, 3), func(t *testing.T, dice *rand.Rand) {
		s := newFeatureShop(t, dice)
		s.do("PUT /v1/capabilities", object{"capabilities": []object{{"id": "stars", "unit": "star", "from_cost": object{"rate": "100"}, "feature_rates": object{"slides": "7"}}}})
		time.Sleep(time.Second)
		for n := range 12 {
			id, rates := fmt.Sprint("call", n), s.tenths
			usage := object{"images": dice.Int64N(2) * 30, "slides": 0, "usd": 100_000_000}
			s.ingest(object{"account": orchardAccount, "id": id, "entities": []string{"c2"}, "usage": usage})
			s.changeRates()
			for step := range 3 {
				images, slides := dice.Int64N(2)*dice.Int64N(50), dice.Int64N(3)
				s.do("POST "+orchardPath+"/adjustments", object{"id": fmt.Sprint(id, "-", step), "event_id": id, "kind": "adjust", "usage": object{"images": images, "slides": slides}})
				coins, stars := coinsFor(rates, images, slides), cmp.Or(7*slides, 10)
				if got := s.countsAs(id); got["coins"] != coins || got["stars"] != stars {
					t.Fatalf("%v, corrected to %d images and %d slides at %v, counts as %v; want %d coins and %d stars", usage, images, slides, rates, got, coins, stars)
				}
			}
		}
		s.verify(orchardAccount)
	})
}

// wantByFeature compares what the customer sees of its coins with the amounts of some groups.
func (s *featureShop) wantByFeature(want map[string]int64) {
	s.t.Helper()
	view := client.Embed{Entity: "c2", Capabilities: []string{"coins"}, Permissions: []string{"entity:read", "usage:read"}}
	token := must(s.root.Embed(s.t.Context(), orchardAccount, view)).Token
	const query = "?entity=c2&capability=coins&group_by=priced_feature&period=current"
	got := map[string]int64{}
	for _, item := range decoded[client.Top](s.expect(httpCall{method: "GET", target: orchardPath + "/usage/top" + query + "&bucket=day", token: token})).Items {
		if coins := item.Usage["coins"]; coins != 0 {
			got[*cmp.Or(item.ID, new(""))] = coins
		}
	}
	if !maps.Equal(got, want) {
		s.t.Errorf("the customer's coins by feature are %v, want %v", got, want)
	}
	export := s.expect(httpCall{method: "GET", target: orchardPath + "/usage/export" + query, token: token})
	for group := range want {
		if !strings.Contains(string(export.body), group) {
			s.t.Errorf("the export lacks %s:\n%s", group, export.body)
		}
	}
}

func TestArchivingWarnsOfThePlansThatGoOn(t *testing.T) {
	eachSeed(t, 1, func(t *testing.T, dice *rand.Rand) {
		o := newOrchard(t, dice)
		for entity, plans := range map[string]int{"c0": 1, "c0-t0": 0, "c2": 0, "customers": 2} {
			archived := must(o.root.ArchiveEntity(t.Context(), orchardAccount, entity))
			restored := must(o.root.UnarchiveEntity(t.Context(), orchardAccount, entity))
			if len(archived.Warnings) != plans || len(restored.Warnings) > 0 {
				t.Errorf("%s has %d plans; archiving warns %q, and restoring %q", entity, plans, archived.Warnings, restored.Warnings)
			}
		}
	})
}
