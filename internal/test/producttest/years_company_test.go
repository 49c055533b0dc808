package producttest

import (
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
)

const (
	teamLimit  = 1000 // a month
	lateEvents = 10   // of each visit
)

// companyLife has a budget for each kind of period, a team that runs into its limit, access that ends, and agents that come and go.
type companyLife struct {
	*accountLife
	born     time.Time
	budgets  []schedule
	paths    []string // of budgets
	team     string   // the path of its budget
	teamUsed map[int64]int64
	agentKey string
	access   []endingAccess
	resent   object // an event of the visit before
}

type endingAccess struct {
	ends               time.Time
	key, token, member string
}

func newCompanyLife(l *life, zone *time.Location, budgets []schedule) *companyLife {
	c := &companyLife{accountLife: newAccountLife(l, "company", "tokens", zone), born: time.Now(), budgets: budgets, teamUsed: map[int64]int64{}}
	for _, s := range budgets {
		c.paths = append(c.paths, c.addBudget(c.id, 1e12, s.cadence()))
	}
	c.team = c.addBudget("team", teamLimit, c.calendar("month").cadence())
	c.do("PUT /retention", object{"days": 400})
	c.do("PUT /defaults/sessions", object{"subject": "session", "idle_days": 7, "budgets": []object{{"capability": "requests", "limit": 5, "cadence": "day"}}})
	c.agentKey = decoded[apiKey](c.do("POST /keys", object{"name": "agents", "entity": c.id})).Secret
	for range 5 {
		ends := time.Now().Add(time.Duration(40+l.rand.IntN(3600)) * oneDay).Truncate(time.Minute)
		c.access = append(c.access, endingAccess{
			ends:   ends,
			key:    decoded[apiKey](c.do("POST /keys", object{"name": "k", "entity": c.id, "expires_at": ends})).Secret,
			token:  decoded[struct{ Token string }](l.do("POST /v1/tokens", object{"name": ends.String(), "role": "auditor", "account": c.id, "expires_at": ends})).Token,
			member: decoded[apiKey](c.do("POST /members", object{"email": l.newID() + "@example.test", "ends_at": ends, "roles": []object{{"role": "auditor", "entity": c.id}}})).ID,
		})
	}
	return c
}

func (c *companyLife) visit() {
	c.closeMonths()
	c.sendLateEvents()
	c.spendAsTeam()
	c.runAgent()
	c.checkAccess()
	balances, now := c.balances(), time.Now()
	for i, s := range c.budgets {
		b, used := balances[c.paths[i]], c.sums(s)[s.number(now)]
		if b.Used != used {
			c.fail("the budget for %v has used %d, want %d", s.cadence(), b.Used, used)
		}
		if s.every == "never" {
			continue
		}
		begins := s.number(b.PeriodStart) == s.number(now) && s.number(b.PeriodStart.Add(-time.Millisecond)) != s.number(now)
		if !begins || !s.endsAt(now, *b.ResetsAt) {
			c.fail("the budget for %v lasts from %v to %v", s.cadence(), b.PeriodStart, b.ResetsAt)
		}
	}
}

// sendLateEvents also reaches into months that have their statement.
func (c *companyLife) sendLateEvents() {
	if c.resent != nil && time.Since(c.resent["at"].(time.Time)) < 399*oneDay {
		if r := c.ingest(c.resent); r.Duplicates != 1 {
			c.fail("an event is sent again: %+v", r)
		}
	}
	var events []object
	for range lateEvents {
		age := time.Duration(c.rand.Float64() * float64(min(40*oneDay, time.Since(c.born))))
		events = append(events, c.event(c.id, 1+c.rand.Int64N(1000), time.Now().Add(-age)))
	}
	c.record(events...)
	c.resent = events[0]
}

func (c *companyLife) spendAsTeam() {
	month := c.calendar("month").number(time.Now())
	if c.rand.IntN(3) == 0 {
		c.do("POST "+c.team+"/raises", object{"amount": 100, "id": c.newID()}) // until the month ends
		c.teamUsed[month] -= 100
	}
	left := teamLimit - c.teamUsed[month]
	amount := min(left, 1+c.rand.Int64N(teamLimit))
	c.call("team", left, amount)
	c.teamUsed[month] += amount
}

// runAgent leaves behind what nobody deletes: a child key, a session's budget, a reservation and an embedded view.
func (c *companyLife) runAgent() {
	body := object{"name": "task", "budgets": []object{{"capability": "requests", "limit": 5, "cadence": "never"}}}
	child := decoded[apiKey](c.expect(httpCall{plane: holderPlane, method: "POST", target: client.HolderPrefix + "keys", token: c.agentKey, body: body}))
	if d := c.check(object{"key": child.Secret, "usage": object{"requests": 5}, "subjects": object{"session": c.newID()}, "reserve_ttl_ms": 60_000}); !d.Allowed {
		c.fail("a new child key is refused: %s", d.Message)
	}
	c.do("POST /embeds", object{"entity": "team", "permissions": []string{"entity:read"}})
}

func (c *companyLife) checkAccess() {
	alerts := string(c.do("GET /alerts?event=token.expiring", nil).body)
	for _, a := range c.access {
		left := time.Until(a.ends)
		keyWorks := c.check(object{"key": a.key, "usage": object{"requests": 1}}).Allowed
		tokenWorks := c.send(httpCall{method: "GET", target: "/v1/accounts/" + c.id, token: a.token}).ok()
		if keyWorks != (left > 0) || tokenWorks != (left > 0) {
			c.fail("access ends on %v; the key works: %v, the token: %v", a.ends, keyWorks, tokenWorks)
		}
		announced := strings.Contains(alerts, a.ends.String())
		if announced && left > 30*oneDay {
			c.fail("a token is announced %v before its end", left)
		}
		if isDue := left > 0 && left < 29*oneDay && c.version == 0; isDue && !announced {
			c.fail("a token ends in %v, without an alert", left)
		}
	}
}

func (c *companyLife) audit() {
	c.accountLife.audit()
	for _, a := range c.access {
		status := decoded[object](c.do("GET /members/"+a.member, nil))["status"]
		if (status == "suspended") != time.Now().After(a.ends) {
			c.fail("a member whose access ends on %v is %s", a.ends, status)
		}
	}
}
