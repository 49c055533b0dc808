package producttest

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"regexp"
	"runtime/metrics"
	"slices"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/server"
	"github.com/bursar-dev/bursar/internal/test/sentences"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

var onlyRoutes = flag.String("routes", "", "a pattern of the routes that TestEveryRouteAtItsExtremes tries")

// A request takes long if it allocates or waits this much. Unlike real time, neither depends on the machine.
const (
	maxAllocated = 1 << 30
	maxWaited    = 15 * time.Second
)

// extremesRun sends each route a usual request, then each extreme of each field alone, and then accepted ones together.
type extremesRun struct {
	*install
	rand           *rand.Rand
	routes         []*route
	owner          []*http.Cookie // of the operators' account
	serial         int
	sent, accepted int
	failed         map[string]bool
}

// TestEveryRouteAtItsExtremes takes its routes from the OpenAPI documents.
//
//	BURSAR_FULL=1 go test ./internal/test/producttest -run Extremes -routes keys -seeds 5 -v -log
func TestEveryRouteAtItsExtremes(t *testing.T) {
	routes := slices.Concat(routesOf(controlPlane, admin.Document()), routesOf(dataPlane, server.Document()), routesOf(holderPlane, admin.HolderDocument()))
	routes = slices.DeleteFunc(routes, func(r *route) bool { return must(regexp.MatchString(notSent, r.String())) })
	eachSeed(t, 1, func(t *testing.T, random *rand.Rand) {
		x := &extremesRun{install: newInstall(t, time.Date(2027, 2, 15, 12, 0, 0, 0, time.UTC), 0), rand: random, routes: routes, failed: map[string]bool{}}
		x.owner = x.do("POST /v1/setup", object{"account": "operators", "account_name": "x", "email": "owner@example.test", "password": ownerPassword}).cookies
		x.do("PUT /v1/prices/overrides/small", json.RawMessage(usualPrices))
		x.furnish("operators")
		x.furnish("bystander")
		var written []*stage
		for _, r := range routes {
			if len(r.extremes("", r.request, nil)) > 0 && must(regexp.MatchString(*onlyRoutes, r.String())) {
				if s := x.tryRoute(r); r.method != "GET" {
					written = append(written, s)
				}
				x.checkBystander(r.String())
			}
		}
		s := x.newStage(routes[0])
		for _, r := range routes { // the lists of the whole cluster, too
			if r.method == "GET" {
				s.send(r, r.usualRequest(), "all writes")
			}
		}
		x.snapshot()
		x.restartAt(time.Date(2028, 12, 31, 12, 0, 0, 0, time.UTC), false)
		time.Sleep(time.Minute) // everything is sealed
		x.owner = x.do("POST /v1/session", object{"email": "owner@example.test", "password": ownerPassword}).cookies
		for _, s := range written {
			if suite.Full() || x.rand.IntN(10) == 0 {
				s.use("", "a restart, and two years after "+s.route.String())
			}
		}
		x.checkBystander("a restart")
		t.Logf("%d routes; %d of %d extreme requests were accepted", len(routes), x.accepted, x.sent)
		if x.accepted < x.sent/4 {
			t.Error("too few requests are valid")
		}
	})
}

func (x *extremesRun) checkBystander(after string) {
	if d := x.check(object{"account": "bystander", "entities": []string{"team"}, "usage": object{"usd": 1}}); !d.Allowed {
		x.t.Fatalf("after %s, another account is refused: %s", after, d.Message)
	}
}

func (x *extremesRun) tryRoute(r *route) *stage {
	s, usual := x.newStage(r), r.usualRequest()
	if reply := s.send(r, usual, ""); !reply.ok() && !must(regexp.MatchString(neverAccepted, r.String())) {
		x.t.Errorf("%v: add what a valid request needs to extremes_usual_test.go: %s gets %.300s", r, must(json.Marshal(usual)), detailOf(reply))
		return s
	}
	try := func(request any) httpReply {
		reply := s.send(r, request, "")
		isSpent := reply.status == http.StatusConflict || reply.status == http.StatusNotFound // by an earlier write
		if isSpent && r.method != "GET" && s.written {
			s = x.newStage(r)
			reply = s.send(r, request, "")
		}
		if x.sent++; reply.ok() {
			x.accepted++
		}
		if reply.ok() && r.method != "GET" {
			s.use(r.collection(), fmt.Sprintf("%v %s", r, brief(request)))
		}
		return reply
	}
	var valid []extreme
	for _, e := range r.extremes("", r.request, nil) {
		if !e.always && !suite.Full() && x.rand.IntN(12) > 0 {
			continue
		}
		for range 8 {
			request := r.with(usual, "", r.request, e.field, e.value(e.size))
			reply := try(request)
			if reply.ok() {
				valid = append(valid, e)
			}
			if reply.ok() && e.size > math.MaxInt64/10 {
				for range 10 { // so that their sum overflows
					s.send(r, request, "")
				}
				s.use("", fmt.Sprintf("ten times %v %s", r, brief(request)))
			}
			if e.size = smaller(e.size, detailOf(reply)); reply.ok() || e.size < 2 {
				break
			}
		}
	}
	for range suite.Size(1, 3) {
		together := usual
		for _, i := range x.rand.Perm(len(valid))[:min(len(valid), 12)] {
			if next := r.with(together, "", r.request, valid[i].field, valid[i].value(valid[i].size)); try(next).ok() {
				together = next
			}
		}
		if r.method != "GET" {
			s.use("", fmt.Sprintf("%v %s", r, brief(together)))
		}
	}
	return s
}

func (r *route) usualRequest() any {
	request := r.usual("", r.request)
	var fields object
	must(0, json.Unmarshal([]byte(cmp.Or(usualFields[r.String()], "{}")), &fields))
	for name, value := range fields {
		field := []string{"body", name}
		if r.request.Properties["body"] == nil {
			field[0] = "query"
		}
		request = r.with(request, "", r.request, field, value)
	}
	return request
}

var firstCollection = regexp.MustCompile(`^(/bursar)?/v1(/accounts/\{account\}|/me\b)?(/[\w-]+)?`)

// collection returns the path below which a route's writes show at once.
func (r *route) collection() string { return firstCollection.FindString(r.path) }

func detailOf(r httpReply) string {
	var p client.Problem
	json.Unmarshal(r.body, &p)
	return p.Detail
}

var padding = regexp.MustCompile(`w{20,}`)

func brief(request any) string {
	text := must(json.Marshal(request))
	return fmt.Sprintf("%.700s", padding.ReplaceAll(text[:min(len(text), 5000)], []byte("w…")))
}

func allocated() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// judged sends a request, and fails the test once for each route whose answer is the server's fault.
func (x *extremesRun) judged(r *route, c httpCall, after string) httpReply {
	began, before := time.Now(), allocated()
	reply := x.send(c)
	bytes, waited := allocated()-before, time.Since(began)
	// A usual read has two excuses. Beyond nine billion dollars a sum is refused, because a rounded one would be wrong.
	isOverflow := !reply.ok() && must(regexp.MatchString("is too large (to report|to show on a statement|for an invoice)", detailOf(reply)))
	isExcused := reply.status == http.StatusNotFound || isOverflow
	isUnread := c.method == "GET" && after != "" && !reply.ok() && !isExcused && !must(regexp.MatchString(neverAccepted, r.String()))
	isWrong := isUnread || reply.status >= http.StatusInternalServerError || bytes > maxAllocated || waited > maxWaited
	if isWrong && !x.failed[r.String()] {
		x.failed[r.String()] = true
		x.t.Errorf("%s %.300s %s: %d after %v and %d MiB: %.300s\nafter %s", c.method, c.target, brief(c.body), reply.status, waited, bytes>>20, reply.body, after)
	} else if *showLog && bytes > maxAllocated/8 {
		x.t.Logf("%d MiB: %s %.200s %.200s after %.200s", bytes>>20, c.method, c.target, brief(c.body), after)
	}
	for _, fault := range sentences.Faults(reply.body, true) {
		if !x.failed[fault] {
			x.failed[fault] = true
			x.t.Errorf("%s %.300s %s: %s", c.method, c.target, brief(c.body), fault)
		}
	}
	return reply
}
