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
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// tighteningGame has one key below an app, a team, a project and an org, with a holder of each built-in role above it.
type tighteningGame struct {
	*office
	dice  *rand.Rand
	asker *employee // who requests more for the key
	key   client.Key
	limit int // the lowest that the owner has set
}

// fortune is more than any approval limit.
const fortune = 1_000_000

func newTighteningGame(t *testing.T) *tighteningGame {
	g := &tighteningGame{office: &office{install: newInstall(t, time.Date(2027, 3, 2, 12, 0, 0, 0, time.UTC), 0)}}
	g.do("PUT "+officePath, object{"name": "Office"})
	g.do("PUT /v1/entity-types", object{"entity_types": []object{{"id": "org"}, {"id": "project"}, {"id": "team"}, {"id": "app"}}})
	g.put("/entities", object{"entities": []object{
		{"id": "org", "type": "org"}, {"id": "project", "type": "project", "parent": "org"}, {"id": "team", "type": "team", "parent": "project"},
	}})
	for _, role := range decoded[client.List[client.Role]](g.do("GET "+officePath+"/roles", nil)).Items {
		g.staff = append(g.staff, g.hire(role.ID, strings.Replace(role.Tier, "account", "office", 1)))
	}
	g.asker = g.staff[slices.IndexFunc(g.staff, func(e *employee) bool { return strings.HasPrefix(e.email, "owner@") })]
	return g
}

func (g *tighteningGame) monthly() []object {
	return []object{{"capability": "usd", "limit": g.limit, "cadence": "month"}}
}

// begin makes a new key, which has only the account's default.
func (g *tighteningGame) begin(seed uint64) {
	g.dice = rand.New(rand.NewPCG(seed, 0))
	g.limit = officeLimit
	for _, d := range decoded[client.List[client.Default]](g.do("GET "+officePath+"/defaults", nil)).Items {
		g.do("DELETE "+officePath+"/defaults/"+d.ID, nil)
	}
	g.put("/defaults/keys", object{"type": "key", "budgets": g.monthly(), "approval_limits": object{"usd": officeApproval}})
	app := fmt.Sprint("app", seed)
	g.put("/entities", object{"entities": []object{{"id": app, "type": "app", "parent": "team"}}})
	g.key = decoded[client.Key](g.do("POST "+officePath+"/keys", object{"name": "ci", "entity": app}))
}

// tighten has the owner lower the key's limit in some way, and names that.
func (g *tighteningGame) tighten() string {
	g.limit--
	switch g.dice.IntN(5) {
	case 0:
		exception := g.monthly()
		exception[0]["entity"] = g.key.ID
		g.put("/assignments", object{"assignments": exception})
		return "an exception"
	case 1:
		g.put("/keys/"+g.key.ID, object{"budgets": g.monthly()})
		return "an edit of the key"
	case 2:
		g.put("/policies/"+g.key.Entity, object{"budgets": g.monthly()})
		g.put("/policies/"+g.key.Entity+"/bindings", object{"keys": []string{g.key.ID}})
		return "a policy"
	}
	under := []string{"project", "team", g.key.Entity}[g.dice.IntN(3)]
	g.put("/defaults/"+under, object{"type": "key", "under": under, "budgets": g.monthly()})
	return "a default under " + under
}

// obtainable returns the highest limit that somebody can get for the key, by gifts and approvals. It leaves none of them.
func (g *tighteningGame) obtainable(by *employee) int64 {
	g.call(g.key, "eu", "small")
	lowest := int64(2 * fortune)
	for _, b := range decoded[client.List[client.Assignment]](g.do("GET "+officePath+"/assignments?entity="+g.key.ID, nil)).Items {
		for _, amount := range []int{fortune, officeApproval} {
			asked := decoded[struct{ ID string }](g.as(g.asker, "POST /requests", object{"assignment": b.ID, "amount": amount}))
			if !g.as(by, "POST /requests/"+asked.ID+"/approve", object{}).ok() {
				g.as(g.asker, "POST /requests/"+asked.ID+"/withdraw", object{})
				g.as(by, "POST "+raisesOf(b), object{"amount": amount})
			}
		}
		limit := *b.Limit
		for _, raise := range decoded[client.List[client.Raise]](g.do("GET "+officePath+raisesOf(b), nil)).Items {
			limit += raise.Amount
			g.do("DELETE "+officePath+raisesOf(b)+"/"+raise.ID, nil)
		}
		lowest = min(lowest, limit)
	}
	return lowest
}

func TestAfterAnOwnersTighteningNoRoleObtainsMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newTighteningGame(t)
		for seed := range uint64(suite.Size(8, 40)) {
			g.begin(seed)
			before := map[*employee]int64{}
			for _, e := range g.staff {
				before[e] = g.obtainable(e)
				if e.leads && before[e] != officeLimit+officeApproval {
					t.Fatalf("seed %d: at first a lead obtains %d", seed, before[e])
				}
			}
			for range 2 {
				how := g.tighten()
				for _, e := range g.staff {
					after := g.obtainable(e)
					if after > before[e] {
						t.Fatalf("seed %d: after %s, %s obtains %d, and %d before", seed, how, e.email, after, before[e])
					}
					before[e] = after
				}
			}
		}
	})
}
