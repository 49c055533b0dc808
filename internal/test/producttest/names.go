package producttest

import (
	"context"
	"net/http"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

// unpricedModel has no price. Only compare asks for it.
const unpricedModel = "mystery"

// bindLenient lets the calls of one entity use models without a price.
func (t *tenant) bindLenient(s step) {
	if !t.exists(s.args[0]) {
		return
	}
	t.insist(http.MethodPut, t.path("/policies/lenient"), object{"allow_unpriced": true}, nil)
	t.insist(http.MethodPut, t.path("/policies/lenient/bindings"), object{"entities": []string{t.id(s.args[0])}}, nil)
}

// keepToOwnNames has the account refuse every name outside a key's own part of the tree.
func (t *tenant) keepToOwnNames(step) {
	t.insist(http.MethodPut, t.path("/policies/own"), object{"named_entities": client.NamedEntitiesOwn}, nil)
	next := t.Setup().Clone()
	next.OwnNames = true
	t.Account.Write(next, t.timed(func() {
		t.insist(http.MethodPut, t.path("/policies/own/bindings"), object{"entities": []string{t.name}}, nil)
	}))
}

// chargeAnyNames lets the account's keys charge the entities that they name outside their own part of the tree.
func (t *tenant) chargeAnyNames(step) {
	t.insist(http.MethodPut, t.path("/policies/any"), object{"named_entities": client.NamedEntitiesAny}, nil)
	next := t.Setup().Clone()
	next.AnyNames = true
	t.Account.Write(next, t.timed(func() {
		t.insist(http.MethodPut, t.path("/policies/any/bindings"), object{"entities": []string{t.name}}, nil)
	}))
}

// compare checks a call of a key with and without further names, and reserves nothing. A member, a subject or an entity
// outside the key's subtree must not let the call pass. Other calls go on meanwhile, so only a difference that repeats counts.
func (t *tenant) compare(s step) {
	key, named := s.args[0], s.args[1]
	if !t.exists(key) || t.Setup().Loosens(key, named) {
		return
	}
	c := newClient(func(request *http.Request) (*http.Response, error) {
		return t.nodes[t.nodeOf(s)].Load().RoundTrip(request)
	}, "balancer")
	defer c.Close()
	usage := oracle.Usage{Requests: 1, Input: promptTokens, Output: s.number("output", answerTokens)}
	plain := client.CheckRequest{Key: t.keys[key].Secret, Model: s.text("model", unpricedModel), Usage: wireUsage(usage)}
	naming := plain
	naming.Entities, naming.Member = []string{t.id(named)}, s.text("member", "")
	if s.has("end_user") {
		naming.Subjects = client.Subjects{"end_user": s.text("end_user", "")}
	}
	const repeats = 3
	for range repeats {
		alone, err := c.Check(context.Background(), plain)
		if err != nil {
			return
		}
		with, err := c.Check(context.Background(), naming)
		if err != nil {
			return
		}
		passes, unpricedPasses := with.Allowed && !alone.Allowed, with.AllowUnpriced && !alone.AllowUnpriced && alone.Allowed
		if !passes && !unpricedPasses {
			return
		}
	}
	t.fail(oracle.Overreach, "a call of %s in account %s passes only because of what it names: %s", key, t.name, s)
}
