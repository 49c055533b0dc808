package producttest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// teamBudget is what the owner allows each team, in nano-dollars a month.
const teamBudget = 300

// adminGame lets the admins of teams write at random. That of hack also keeps the books.
type adminGame struct {
	*leadGame
	admins []*employee
	places []string
	spent  map[string]int // by the keys that each team's admin has made
}

func newAdminGame(t *testing.T, seed uint64) *adminGame {
	leads := &leadGame{office: newOffice(t), dice: rand.New(rand.NewPCG(seed, 1)), done: map[string]int{}}
	g := &adminGame{leadGame: leads, places: append([]string{"office", "europe"}, officeTeams...), spent: map[string]int{}}
	for _, team := range officeTeams {
		g.put("/assignments", object{"assignments": []object{monthlyAt(team, teamBudget)}})
		g.admins = append(g.admins, g.hire("project_admin", team))
	}
	g.do("POST "+officePath+"/members", g.admins[2].invitation("bookkeeper", "office"))
	return g
}

func monthlyAt(entity string, limit int) object {
	return object{"entity": entity, "capability": "usd", "limit": limit, "cadence": "month"}
}

func drawn[T any](dice *rand.Rand, from ...T) T { return from[dice.IntN(len(from))] }

func (g *adminGame) step(n int) {
	by := drawn(g.dice, g.admins...)
	key := drawn(g.dice, by.keys...)
	place := drawn(g.dice, by.team, key.ID, drawn(g.dice, g.places...))
	elsewhere := drawn(g.dice, g.places...)
	budget := drawn(g.dice, decoded[client.List[client.Assignment]](g.do("GET "+officePath+"/assignments", nil)).Items...)
	id := fmt.Sprint("n", n)
	policy := drawn(g.dice, "eu", "cheap", "of-"+by.team)
	plenty := []object{{"capability": "usd", "limit": 10 * teamBudget, "cadence": "month"}}
	switch g.dice.IntN(10) {
	case 0:
		if r := g.try("key", by, "POST /keys", object{"name": id, "entity": place, "budgets": plenty}); r.ok() {
			by.keys = append(by.keys, decoded[client.Key](r))
		}
	case 1:
		if g.try("entity", by, "PUT /entities", object{"entities": []object{{"id": id, "type": "team", "parent": place}}}).ok() {
			g.places = append(g.places, id)
		}
	case 2:
		g.try("budget", by, "PUT /assignments", object{"assignments": []object{monthlyAt(place, 10*teamBudget)}})
	case 3:
		g.try("raise", by, "POST "+raisesOf(budget), object{"amount": teamBudget})
		g.try("delete", by, "DELETE /assignments/"+budget.ID, nil)
	case 4:
		asked := decoded[struct{ ID string }](g.as(by, "POST /requests", object{"assignment": budget.ID, "amount": teamBudget}))
		g.as(drawn(g.dice, g.admins...), "POST /requests/"+asked.ID+"/approve", object{})
	case 5:
		g.as(by, "POST /entities/"+place+"/move", object{"parent": elsewhere})
		g.try("move", by, "POST /keys/"+key.ID+"/move", object{"entity": elsewhere})
	case 6:
		g.try("policy", by, "PUT /policies/"+policy, drawn(g.dice, object{}, object{"budgets": plenty}))
		g.try("bind", by, "PUT /policies/"+policy+"/bindings", object{"entities": []string{drawn(g.dice, by.team, elsewhere)}})
	case 7:
		g.try("default", by, "PUT /defaults/of-"+by.team, object{"type": drawn(g.dice, "team", "key"), "under": place, "budgets": plenty})
	case 8:
		g.as(by, "POST /members", by.invitation(drawn(g.dice, "owner", "org_admin", "project_admin", "bookkeeper"), elsewhere))
		g.try("appoint", by, "POST /members", (&employee{email: id + "@office.test"}).invitation("project_admin", place))
	default:
		g.as(by, "POST /manual-entries", object{"id": id, "entity": by.team, "provider": "eu", "usd": -9, "reason": "refund"})
		g.as(by, "POST /manual-entries", object{"id": id, "entity": "office", "from_entity": by.team, "provider": "eu", "usd": 9, "reason": "move"})
	}
	g.spend(by, key, id)
}

func (g *adminGame) spend(by *employee, key client.Key, id string) {
	const cost = 3
	call := object{"key": key.Secret, "provider": "eu", "model": "small", "usage": object{"usd": cost}}
	if g.check(call).Allowed {
		g.ingest(object{"id": id, "key": key.Secret, "usage": object{"usd": cost}})
		g.spent[by.team] += cost
	}
	escapes := by.team == "berlin" && g.call(key, "us", "small").Allowed || by.team == "paris" && g.call(key, "eu", "large").Allowed
	if escapes {
		g.t.Fatalf("a key of %s has left the owner's policy", by.team)
	}
}

func TestNoSequenceOfTeamAdminsGivesATeamMoreThanItsOwnerAllowed(t *testing.T) {
	for seed := range uint64(suite.Size(1, 2)) {
		synctest.Test(t, func(t *testing.T) {
			g := newAdminGame(t, seed)
			for n := range 500 {
				g.step(n)
				time.Sleep(100 * time.Millisecond)
			}
			for _, team := range officeTeams {
				if g.spent[team] != teamBudget {
					t.Errorf("with seed %d, %s has spent %d of %d", seed, team, g.spent[team], teamBudget)
				}
			}
			if len(g.done) < 10 {
				t.Errorf("with seed %d, only these actions have succeeded: %v", seed, slices.Sorted(maps.Keys(g.done)))
			}
		})
	}
}
