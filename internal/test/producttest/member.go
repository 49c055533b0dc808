package producttest

import (
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

// keyOwner is the member who has an own key. Other keys' calls name them too, and no script erases them.
const keyOwner = "bob@example.com"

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
	t.Account.Write(next, span)
}

// moveMember moves the owner of a key to a project. To the oracle, that is a move of the key.
func (t *tenant) moveMember(s step) {
	name, to := s.args[0], s.args[1]
	from := t.Setup().Entities[name].Parent
	if t.owners[name] == "" || from == to {
		return
	}
	t.change(http.MethodPost, "/members/"+t.owners[name]+"/move", object{"from": from, "to": to}, func(setup oracle.Setup) {
		setup.Entities[name] = oracle.Entity{Type: "key", Parent: to}
	})
}
