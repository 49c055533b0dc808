package producttest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/bench/company"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/people"
)

// readsOthers has the questions about one customer that read rows of others, with how many for each.
var readsOthers = map[string]int64{
	// The audit trail has no index by target. A page reads at most 10,000 entries.
	`~/audit\?(search=labs)? by target`: 12,

	// Lines are found through one filter for each 64 of them, and for each 4,096 once they are sealed. No stored sums answer
	// two of entity, type, member and subject together, or doubts in a part of an hour.
	`~/(ledger|ledger/total|statements/preview|uncertain|unattributed|assignments/{id}/overspend)\?`: 1,
	`~/usage.*(entity_type=|=subject:user (by entity|with its token)|=\S+ by (member|subject))`:      1,

	// Each customer has its own values of a tag. Without a customer, a prefix asks about all of them.
	`~/defaults/{id}/subjects\? by prefix`: 3,

	// No stored sum has the subjects of one entity, so their names come from its lines, too.
	`~/usage/subjects\? (by entity|with its token)`:              1,
	`~/choices/groupings\? (by entity|by member|with its token)`: 1,
}

// RoundTrip lets a client.Admin call the install.
func (in *install) RoundTrip(r *http.Request) (*http.Response, error) {
	c := httpCall{method: r.Method, target: r.URL.RequestURI()}
	if r.ContentLength > 0 {
		c.body = json.RawMessage(must(io.ReadAll(r.Body)))
	}
	reply := in.send(c)
	return &http.Response{StatusCode: reply.status, Header: http.Header{"Content-Type": {"application/json"}}, Body: io.NopCloser(bytes.NewReader(reply.body))}, nil
}

// shop is an install with a generated vendor.
type shop struct {
	*install
	*company.Vendor
	root *client.Admin
	dice *rand.Rand
}

const shopPath = "/v1/accounts/vendor"

func newShop(t *testing.T, dice *rand.Rand) *shop {
	s := &shop{install: newInstall(t, time.Date(2027, 2, 15, 12, 0, 0, 0, time.UTC), 0), dice: dice}
	s.root = must(client.NewAdmin([]string{"http://localhost"}, rootToken, client.WithHTTPClient(&http.Client{Transport: s.install})))
	s.Vendor = must(company.NewVendor(t.Context(), s.root, "vendor"))
	s.do("PUT /v1/prices/overrides/small", json.RawMessage(usualPrices))
	s.do("PUT "+shopPath+"/defaults/users", object{"subject": "user", "max": 500, "budgets": []object{{"capability": "usd", "limit": 1e9, "cadence": "month"}}})
	return s
}

// grow gives each new customer a call in this hour and one in the last.
func (s *shop) grow(customers int) {
	first := len(s.Customers)
	must(0, s.Grow(s.t.Context(), s.root, customers))
	must(0, s.BindPlans(s.t.Context(), s.root))
	var events []client.Event
	for _, c := range s.Customers[first:] {
		for hours := range time.Duration(2) {
			e := s.Event(&c, s.dice, time.Now().Add(-hours*time.Hour))
			e.ID, e.Model, e.Subjects = fmt.Sprint(c.ID, "-", int(hours)), "small", client.Subjects{"user": c.ID, company.EndUser: "ada"}
			if hours == 0 {
				e.Member = c.ID
			}
			events = append(events, e)
		}
	}
	reply := s.expect(httpCall{plane: dataPlane, method: "POST", target: "/v1/ingest", body: object{"events": events}})
	if rejected := decoded[client.IngestResponse](reply).Rejected; len(rejected) > 0 {
		s.t.Fatal(rejected[0])
	}
	time.Sleep(20 * time.Second)
}

// questionsAbout returns every read of the OpenAPI document that names only a customer's things, and every read with its own token.
func (s *shop) questionsAbout(c company.Customer) map[string]httpCall {
	filters := map[string]string{
		"entity": c.ID, "subtree": c.ID, "target": c.ID, "member": c.ID, "prefix": c.ID, "key": c.KeyID, "subject": "user:" + c.ID, "event_id": c.ID + "-0",
		"customer": c.ID,
	}
	own := strings.NewReplacer("entities/{id}", "entities/"+c.ID, "keys/{id}", "keys/"+c.KeyID, "assignments/{id}", "assignments/"+c.Budget, "{grant}", "allowance")
	shared := strings.NewReplacer("{account}", s.Account, "policies/{id}", "policies/"+c.Plan, "defaults/{id}", "defaults/users")
	var reads []string
	for _, resource := range people.Resources {
		reads = append(reads, string(people.Read(resource)))
	}
	token := must(s.root.Embed(s.t.Context(), s.Account, client.Embed{Entity: c.ID, Permissions: reads})).Token

	questions := map[string]httpCall{}
	for _, r := range routesOf(controlPlane, admin.Document()) {
		path, parameters := shared.Replace(own.Replace(r.path)), r.request.Properties["query"].Properties
		if r.method != "GET" || !strings.HasPrefix(path, shopPath) || strings.Contains(path, "{") {
			continue
		}
		variants := []string{""}
		for name, values := range map[string][]string{
			"group_by": {"key", "entity", "spender", "member", "provider", "subject:user"}, "sort_by": {"utilization", "spend"},
			"text": {"product"}, "search": {"labs"}, "entity_type": {"customer"}, "subjects": {"true"},
		} {
			for i := 0; i < len(values) && parameters[name] != nil; i++ {
				variants = append(variants, name+"="+values[i])
			}
		}
		if parameters["rows"] != nil {
			variants = append(variants, "rows=entities", "rows=entities&capabilities=credits&sort_by=used")
		}
		for _, variant := range variants {
			name, target := r.String()+"?"+variant, path+"?"+variant
			questions[name+" with its token"] = httpCall{method: "GET", target: target, token: token}
			if own.Replace(r.path) != r.path {
				questions[name] = httpCall{method: "GET", target: target}
			}
			for filter, value := range filters {
				if parameters[filter] != nil {
					questions[name+" by "+filter] = httpCall{method: "GET", target: target + "&" + filter + "=" + url.QueryEscape(value)}
				}
			}
		}
	}
	return questions
}

type readCost struct {
	rows  int64
	items int
}

func (s *shop) costs(questions map[string]httpCall) map[string]readCost {
	costs := map[string]readCost{}
	for name, q := range questions {
		if !s.send(q).ok() { // and a cache is filled
			continue
		}
		synctest.Wait()
		before := s.node.machine.RowsRead()
		var list struct{ Items []json.RawMessage }
		_ = json.Unmarshal(s.expect(q).body, &list) // not all are lists
		costs[name] = readCost{s.node.machine.RowsRead() - before, len(list.Items)}
	}
	return costs
}

func TestAQuestionAboutOneCustomerReadsThatCustomer(t *testing.T) {
	const few, many, slack = 40, 400, 12
	eachSeed(t, 1, func(t *testing.T, dice *rand.Rand) {
		s := newShop(t, dice)
		s.grow(few)
		questions := s.questionsAbout(s.Customers[1+dice.IntN(few/2)])
		for name, q := range s.questionsAbout(s.Customers[0]) {
			questions[name+", of an enterprise"] = q
		}
		before := s.costs(questions)
		s.grow(many)
		after, unused := s.costs(questions), maps.Clone(readsOthers)
		for _, name := range slices.Sorted(maps.Keys(before)) {
			was, is := before[name], after[name]
			if is.items < was.items {
				t.Errorf("%s has %d items on its first page among %d customers, and %d among %d", name, was.items, few, is.items, many)
			}
			isExcused := is.rows <= was.rows+slack
			for pattern, each := range readsOthers {
				if !isExcused && must(regexp.MatchString(pattern, name)) {
					isExcused = is.rows <= was.rows+each*(many-few)
					delete(unused, pattern)
				}
			}
			if !isExcused {
				t.Errorf("%s reads %d rows among %d customers, and %d among %d", name, was.rows, few, is.rows, many)
			}
		}
		if t.Logf("%d questions", len(before)); len(before) < 300 || len(unused) > 0 {
			t.Errorf("%d questions were answered; needless exceptions: %v", len(before), unused)
		}
		s.verify(s.Account)
	})
}

func TestALimitIsAnnouncedBeforeItIsReached(t *testing.T) {
	eachSeed(t, 1, func(t *testing.T, dice *rand.Rand) {
		s, most := newShop(t, dice), 5*(2+dice.IntN(5))
		users := 1 // the customer comes with one
		setMax := func(n int) {
			s.do("PUT "+shopPath+"/defaults/users", object{"subject": "user", "max": n, "budgets": []object{{"capability": "usd", "limit": 1e9, "cadence": "month"}}})
		}
		want := func(limits int, events ...string) {
			t.Helper()
			var told []string
			for _, a := range decoded[client.List[client.Alert]](s.do("GET "+shopPath+"/alerts?event=capacity.*", nil)).Items {
				told = append(told, a.Event)
			}
			if near := must(s.root.Capacity(t.Context())).Limits; len(near) != limits || !slices.Equal(told, events) {
				t.Fatalf("at %d of %d subjects: the limits %+v and the alerts %v, want %d and %v", users, most, near, told, limits, events)
			}
		}
		grow := func(n int) { // within one customer, because each has the maximum for itself
			for ; users < n; users++ {
				e := s.Event(&s.Customers[0], s.dice, time.Now())
				e.ID, e.Model, e.Subjects = fmt.Sprint("user-", users), "small", client.Subjects{"user": fmt.Sprint(users)}
				s.expect(httpCall{plane: dataPlane, method: "POST", target: "/v1/ingest", body: object{"events": []client.Event{e}}})
			}
			time.Sleep(20 * time.Second)
		}
		weekLater := func() {
			s.restartAt(time.Now().Add(7*oneDay), true)
			time.Sleep(20 * time.Second)
		}
		setMax(most)
		s.grow(1)
		grow(most*4/5 - 1)
		want(0)
		grow(most * 4 / 5)
		want(1, "capacity.low")
		grow(most - 1)
		want(1, "capacity.low")
		grow(most)
		want(1, "capacity.full", "capacity.low")
		weekLater()
		want(1, "capacity.full", "capacity.full", "capacity.low")
		setMax(2 * most)
		want(0, "capacity.full", "capacity.full", "capacity.low")
		grow(2 * most)
		want(1, "capacity.full", "capacity.full", "capacity.full", "capacity.low")
	})
}
