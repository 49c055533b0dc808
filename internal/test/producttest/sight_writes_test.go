package producttest

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// sharedPlaces are where people work: a team of one project, and two other projects. No id is part of another word.
var sharedPlaces = []string{"zqteam", "zqsearch", "zqshop"}

// partActor has a role over some of sharedPlaces.
type partActor struct {
	*employee
	part []string
}

// sharedPerson has a role and a key in two or three places.
type sharedPerson struct {
	*employee
	places    []string
	keyAt     map[string]client.Key
	suspended map[string]bool   // by place
	spent     map[string]string // by place: the digits of their spend
	total     string            // the digits of their spend in all places

	suspendedByAdmin map[string]bool // by place
}

// partGame lets restricted roles act at random on people whom they share with others.
type partGame struct {
	*office
	actors []partActor
	people []*sharedPerson
}

func newPartGame(t *testing.T, dice *rand.Rand) *partGame {
	g := &partGame{office: &office{install: newInstall(t, time.Date(2027, 3, 2, 1, 0, 0, 0, time.UTC), 0)}}
	g.do("PUT "+officePath, object{"name": "Office"})
	g.do("PUT /v1/entity-types", object{"entity_types": []object{{"id": "org"}, {"id": "project"}, {"id": "team"}}})
	g.put("/entities", object{"entities": []object{
		{"id": "labs", "type": "org"},
		{"id": "chatbot", "type": "project"},
		{"id": "zqteam", "type": "team", "parent": "chatbot"},
		{"id": "zqsearch", "type": "project", "parent": "labs"},
		{"id": "zqshop", "type": "project"},
	}})
	monthly := []object{{"capability": "usd", "limit": int64(1e12), "cadence": "month"}}
	g.put("/defaults/members", object{"subject": "member", "budgets": monthly})
	g.actors = []partActor{
		{g.hire("team_lead", "zqteam"), []string{"zqteam"}},
		{g.hire("org_admin", "labs"), []string{"zqsearch"}},
		{g.hire("project_admin", "zqshop"), []string{"zqshop"}},
		{g.hire("project_admin", "chatbot"), []string{"zqteam"}},
		{g.hire("member", "chatbot"), nil},
	}
	for i, home := range sharedPlaces {
		places := []string{home, sharedPlaces[(i+1)%3], sharedPlaces[(i+2)%3]}
		g.people = append(g.people, g.share(dice, places[:2+dice.IntN(2)]))
	}
	time.Sleep(20 * time.Second)
	return g
}

// share hires somebody in the first place, gives them further roles in the others, and has them spend in each.
func (g *partGame) share(dice *rand.Rand, places []string) *sharedPerson {
	p := &sharedPerson{
		employee:  g.hire("member", places[0]),
		places:    places,
		keyAt:     map[string]client.Key{},
		suspended: map[string]bool{},
		spent:     map[string]string{},

		suspendedByAdmin: map[string]bool{},
	}
	total := 0
	for i, place := range places {
		if i > 0 {
			g.do("POST "+officePath+"/members", p.invitation("member", place))
		}
		p.keyAt[place] = decoded[client.Key](g.newKey(p, place))
		spent := 100_000_000 + dice.IntN(100_000_000)
		total += spent
		p.spent[place] = fmt.Sprint(spent)
		g.wantCode("a new key", p.keyAt[place], "")
		event := object{"id": p.id + place, "key": p.keyAt[place].Secret, "model": "small", "usage": object{"usd": spent}}
		if rejected := g.ingest(event).Rejected; len(rejected) > 0 {
			g.t.Fatal(rejected[0])
		}
	}
	p.total = fmt.Sprint(total)
	return p
}

func (g *partGame) newKey(p *sharedPerson, place string) httpReply {
	return g.as(p.employee, "POST /keys", object{"name": "own", "entity": place})
}

// act has an actor do something to a person, and the model follow.
func (g *partGame) act(a partActor, p *sharedPerson, action string) {
	var body any
	if action == "end-date" {
		body = object{"ends_at": time.Now().AddDate(1, 0, 0)}
	}
	reply := g.as(a.employee, "POST /members/"+p.id+"/"+action, body)
	g.judgeSight(a, p, reply)

	concernsWholePerson := action == "sign-out" || action == "end-date"
	if len(a.part) == 0 || !slices.Contains(p.places, a.part[0]) || concernsWholePerson {
		if reply.status != http.StatusForbidden {
			g.t.Errorf("it should be refused, and gets %d %s", reply.status, reply.body)
		}
		return
	}
	place := a.part[0]
	if action == "resume" && a.leads && p.suspendedByAdmin[place] {
		if reply.status != http.StatusForbidden {
			g.t.Errorf("a lead ends an admin's suspension: %d %s", reply.status, reply.body)
		}
		return
	}
	if !reply.ok() || !decoded[client.Member](reply).PartOnly {
		g.t.Errorf("it should hold in the actor's part, and gets %d %s", reply.status, reply.body)
	}
	if action != "revoke-keys" {
		p.suspended[place] = action == "suspend"
		if !a.leads {
			p.suspendedByAdmin[place] = action == "suspend"
		}
		return
	}
	if key, hasKey := p.keyAt[place]; hasKey {
		g.wantCode("the key in the actor's part", key, client.CodeKeyRevoked)
	}
	delete(p.keyAt, place)
}

// judgeAccess compares what a person can do in each place with the model, and replaces their revoked keys.
func (g *partGame) judgeAccess(p *sharedPerson) {
	if reply := g.as(p.employee, "GET /me", nil); !reply.ok() {
		g.t.Errorf("the session of %s has ended: %s", p.email, reply.body)
	}
	for _, place := range p.places {
		key, hasKey := p.keyAt[place]
		if p.suspended[place] {
			if hasKey {
				g.wantCode("the key in "+place, key, client.CodeKeyDisabled)
			}
			if g.newKey(p, place).ok() {
				g.t.Errorf("%s makes a key in %s, where they are suspended", p.email, place)
			}
			continue
		}
		if !hasKey {
			p.keyAt[place] = decoded[client.Key](g.newKey(p, place))
		}
		g.wantCode("the key in "+place, p.keyAt[place], "")
	}
	stored := decoded[client.Member](g.do("GET "+officePath+"/members/"+p.id, nil))
	if stored.Status != "active" || stored.EndsAt != nil || len(stored.Roles) != len(p.places) {
		g.t.Errorf("the person has changed as a whole: %+v", stored)
	}
}

// judgeSight looks in a reply for a person's places, keys and spend outside an actor's part.
func (g *partGame) judgeSight(a partActor, p *sharedPerson, reply httpReply) {
	hidden := []string{p.total}
	for _, place := range p.places {
		if !slices.Contains(a.part, place) {
			hidden = append(hidden, `"`+place+`"`, p.spent[place])
			if key, hasKey := p.keyAt[place]; hasKey {
				hidden = append(hidden, key.ID)
			}
		}
	}
	for _, mark := range hidden {
		if strings.Contains(string(reply.body), mark) {
			g.t.Errorf("%s reads %s of %s: %s", a.email, mark, p.email, reply.body)
		}
	}
}

// TestNoWriteReachesOutsideTheActorsPart acts on people. TestNoRestrictedRoleOpensChangesOrReadsAnMCPServer has the same
// roles act on MCP servers.
func TestNoWriteReachesOutsideTheActorsPart(t *testing.T) {
	t.Parallel()
	eachSeed(t, 1, func(t *testing.T, dice *rand.Rand) {
		g := newPartGame(t, dice)
		for _, p := range g.people {
			if page := g.do("GET "+officePath+"/members/"+p.id+"/activity", nil); !strings.Contains(string(page.body), p.total) {
				t.Fatalf("the root token does not find the spend %s: %s", p.total, page.body)
			}
		}
		actions := []string{"suspend", "suspend", "resume", "resume", "revoke-keys", "sign-out", "end-date"}
		for step := range suite.Size(100, 600) {
			a := g.actors[dice.IntN(len(g.actors))]
			p := g.people[dice.IntN(len(g.people))]
			action := actions[dice.IntN(len(actions))]
			g.act(a, p, action)
			time.Sleep(time.Second)
			g.judgeAccess(p)
			for _, page := range []string{"/members", "/member-spend", "/members/" + p.id + "/activity"} {
				g.judgeSight(a, p, g.as(a.employee, "GET "+page, nil))
			}
			if t.Failed() {
				t.Fatalf("in step %d, %s has asked for %s of %s", step, a.email, action, p.email)
			}
		}
	})
}
