package enforcer

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestALinesChainsAreMadeWhole(t *testing.T) {
	parents := map[string]string{"key": "web", "kim": "web", "web": "acme", "max": "app", "app": "acme"}
	for _, c := range []struct{ listed, named, want string }{
		{"key web acme", "key", "key web acme"},
		{"key web acme", "key web", "key web acme"},
		{"key web acme kim", "key kim", "key web acme kim web acme"},
		{"key web acme max app kim", "key max kim", "key web acme max app acme kim web acme"},
		{"key web acme max app", "key max app", "key web acme max app acme"},
		{"key web acme ghost", "key ghost", "key web acme ghost acme"},
	} {
		got := wholeChains(strings.Fields(c.listed), strings.Fields(c.named), "acme", func(id string) string { return parents[id] })
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s, of which %s are named: %v, want %s", c.listed, c.named, got, c.want)
		}
	}
}

// The tree is acme, team, alice. Another team, app, has a guarantee, a policy that loosens, and a guaranteed part of its own.
func TestANamedEntityLoosensOnlyBelowTheKey(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	var kind string
	n.m.View(func(v *fsm.View) { kind = v.Entity("acme", "team").Type })
	n.commit(fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: "app", Type: kind}, {ID: "max", Type: "user", Parent: "app"}}})
	put := func(entity string, limit int64, mode schema.Mode, models ...string) {
		a := lifetimeTokens(limit)[0]
		a.ID, a.Entity, a.Mode, a.Guarantee, a.Models = fmt.Sprint("asg_", entity, len(models)), entity, mode, true, models
		n.commit(fsm.PutAssignments{Account: "acme", Items: []fsm.AssignmentPut{{Assignment: a}}})
	}
	put("acme", 100, schema.Cap)
	put("app", 90, schema.Allocated)
	put("max", 85, schema.Allocated)
	put("acme", 0, schema.Cap, "large")
	n.policies(map[string][]string{"lab": {"app"}}, access.Policy{ID: "lab", AllowUnpriced: true, Fallbacks: []access.Fallback{{From: "large", To: "small"}}})
	n.commit(makeKey("acme", "team", "key_team", 1))
	n.commit(makeKey("acme", "acme", "key_root", 2))
	team, _ := testSecret(1)
	root, _ := testSecret(2)
	for _, c := range []struct {
		who     string
		loosens bool
	}{
		{`"key":"` + team + `","entities":["app"]`, false},
		{`"key":"` + team + `","entities":["alice","max","acme"]`, false},
		{`"account":"acme","entities":["key_team","max"]`, false}, // as a gateway names the key of a running call
		{`"key":"` + root + `","entities":["alice","max"]`, true},
		{`"account":"acme","entities":["alice","max"]`, true},
	} {
		small, large := n.post("/v1/check", `{`+c.who+`,"usage":{"tokens":10}}`), n.post("/v1/check", `{`+c.who+`,"usage":{"tokens":11}}`)
		ofModel := n.post("/v1/check", `{`+c.who+`,"model":"large","usage":{"tokens":1}}`)
		got := []bool{large.code() == "ok", small.json["allow_unpriced"] == true, ofModel.json["fallback"] == "small"}
		if small.code() != "ok" || slices.Contains(got, !c.loosens) {
			t.Errorf("%s: beyond the rest, unpriced, fallback: %v, want all %t; within the rest: %s", c.who, got, c.loosens, small.text)
		}
	}
}

func TestNamingAnotherKeyLoosensNothing(t *testing.T) {
	t.Parallel()
	n := newSoloNode(t)
	n.commit(makeKey("acme", "team", "key_plain", 1))
	n.commit(makeKey("acme", "team", "key_lab", 2))
	pool, part := lifetimeTokens(100)[0], lifetimeTokens(90)[0]
	pool.ID, pool.Entity, pool.Guarantee = "asg_pool", "team", true
	part.ID, part.Entity, part.Mode = "asg_part", "key_lab", schema.Allocated
	n.commit(fsm.PutAssignments{Account: "acme", Items: []fsm.AssignmentPut{{Assignment: pool}, {Assignment: part}}})
	n.policies(map[string][]string{"lab": {"key_lab"}}, access.Policy{ID: "lab", AllowUnpriced: true})
	plain, _ := testSecret(1)
	lab, _ := testSecret(2)
	for who, loosens := range map[string]bool{
		`"key":"` + plain + `","entities":["key_lab"]`:    false,
		`"key":"` + lab + `","entities":["key_plain"]`:    true,
		`"key":"` + lab + `","entities":["key_lab"]`:      true,
		`"account":"acme","entities":["alice","key_lab"]`: true,
	} {
		small, large := n.post("/v1/check", `{`+who+`,"usage":{"tokens":10}}`), n.post("/v1/check", `{`+who+`,"usage":{"tokens":11}}`)
		got := []bool{large.code() == "ok", small.json["allow_unpriced"] == true}
		if small.code() != "ok" || slices.Contains(got, !loosens) {
			t.Errorf("%s: beyond the rest, unpriced: %v, want all %t; within the rest: %s", who, got, loosens, small.text)
		}
	}
}
