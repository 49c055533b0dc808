package producttest

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

// keyOwner is the member who has an own key. Other keys' calls name them too, and no script erases them.
const keyOwner = "bob@example.com"

const ownerSubject = "member:" + keyOwner

// byOwner marks a step whose key is a member's own. No script has it.
const byOwner = "by_owner"

// withOwner returns a step whose call names the member behind its key, as the product does for an own key and its children.
func (t *tenant) withOwner(s step) step {
	if !slices.Contains(callVerbs, s.verb) || !slices.ContainsFunc(t.Setup().Chain(s.args[1]), func(e string) bool { return t.owners[e] != "" }) {
		return s
	}
	return s.clone().set("member", keyOwner).set(byOwner, "")
}

// createOwnKey has a new member of web make a key of their own. During a fault the script gets a shared key instead.
func (t *tenant) createOwnKey(s step) {
	name := s.args[0]
	holder := t.inviteAs("member", keyOwner)
	var key struct {
		apiKey
		Member string
	}
	request := newRequest(http.MethodPost, t.path("/keys"), "", object{"name": name, "entity": "web"})
	request.Header.Del("Authorization")
	for _, cookie := range holder.session {
		request.AddCookie(cookie)
	}
	span := t.timed(func() { t.serve(t.nodes[adminNode].Load().control(), request, &key) })
	if key.Secret == "" {
		t.createKey(newStep("key", name, "web"))
		return
	}
	next := t.Setup().Clone()
	next.Entities[name], t.keys[name], t.owners[name] = oracle.Entity{Type: "key", Parent: "web"}, key.apiKey, key.Member
	next.Teams, next.TeamLimits = map[string]string{ownerSubject: "web"}, map[oracle.TeamLimit]int64{}
	t.Account.Write(next, span)
}

// moveMember moves the owner of a key to a project. To the oracle, that is a move of the key and a change of teams.
func (t *tenant) moveMember(s step) {
	name, to := s.args[0], s.args[1]
	from := t.Setup().Entities[name].Parent
	if t.owners[name] == "" || from == to || t.restartsBudgets(name, to) {
		return
	}
	move := oracle.Move{Subject: ownerSubject}
	move.Gained = slices.DeleteFunc(t.Setup().Chain(to), func(e string) bool { return slices.Contains(t.Setup().Chain(from), e) })
	move.Written = t.timed(func() {
		t.change(http.MethodPost, "/members/"+t.owners[name]+"/move", object{"from": from, "to": to}, func(setup oracle.Setup) {
			setup.Entities[name], setup.Teams[ownerSubject] = oracle.Entity{Type: "key", Parent: to}, to
		})
	})
	t.Moves = append(t.Moves, move)
}

// putTeamLimit gives the members of a project another limit, in each of the account's defaults for members with a metric.
func (t *tenant) putTeamLimit(s step) {
	team, metric, limit := s.args[0], s.args[1], number(s.args[2])
	byID := func(a, b oracle.Default) int { return strings.Compare(defaultID(a), defaultID(b)) }
	for _, d := range slices.SortedFunc(maps.Keys(t.Setup().Defaults), byID) {
		hasMember := len(t.Setup().Teams) > 0 // otherwise an invitation may or may not have given one a team
		if !hasMember || d.Subject != "member" || d.Under != oracle.Root || d.Metric != metric {
			continue
		}
		limits := maps.Clone(t.Setup().TeamLimits)
		limits[oracle.TeamLimit{Default: d, Team: team}] = limit
		b := oracle.Budget{Metric: d.Metric, Every: d.Every, Model: d.Model}
		var listed []object
		for l, amount := range limits {
			if l.Default == d {
				item := budgetBody(b, oracle.Terms{Limit: amount})
				delete(item, "carry_over")
				item["entity"], listed = l.Team, append(listed, item)
			}
		}
		body := object{"subject": d.Subject, "budgets": []object{budgetBody(b, t.Setup().Defaults[d])}, "team_limits": listed}
		t.change(http.MethodPut, "/defaults/"+defaultID(d), body, func(setup oracle.Setup) { maps.Copy(setup.TeamLimits, limits) })
	}
}
