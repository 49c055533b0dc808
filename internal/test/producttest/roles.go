package producttest

import (
	"cmp"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

// org is the entity that is put above web once a script needs an org's admin.
const org = "eng"

// roles has each built-in role: where it is held, and the subtree that its holder may change.
var roles = map[string]struct {
	at    string
	reach oracle.Reach
}{
	"owner":         {oracle.Root, oracle.Everywhere},
	"auditor":       {oracle.Root, oracle.Nowhere},
	"finance":       {oracle.Root, oracle.Nowhere},
	"org_admin":     {org, org},
	"project_admin": {"web", "web"},
	"member":        {"web", oracle.Nowhere},
}

// actor is who makes a step's writes. The zero actor is the root token.
type actor struct {
	reach   oracle.Reach
	session []*http.Cookie
}

// acting returns a verb whose writes are made by a member with the role in the option as, if the step has that.
func acting(do func(*tenant, step)) func(*tenant, step) {
	return func(t *tenant, s step) {
		if role := s.text("as", ""); role != "" {
			if t.members[role].session == nil {
				t.members[role] = t.invite(role)
			}
			if t.members[role].session == nil {
				return
			}
			t.actor = t.members[role]
		}
		do(t, s)
		t.actor = actor{}
	}
}

// invite makes a member with a role, and signs them in. During a fault the session may be lost.
func (t *tenant) invite(role string) actor { return t.inviteAs(role, role+"@"+t.name+".test") }

// inviteAs is invite for a member with an email.
func (t *tenant) inviteAs(role, email string) actor {
	if roles[role].at == org && !t.exists(org) {
		t.change(http.MethodPut, "/entities", object{"entities": []object{{"id": org, "type": "org"}}}, func(setup oracle.Setup) {
			setup.Entities[org] = oracle.Entity{Type: "org", Parent: oracle.Root}
		})
		t.move(newStep("move", "web", org))
	}
	var member struct{ Invitation struct{ Link string } }
	held := []object{{"role": role, "entity": t.id(roles[role].at)}}
	t.insist(http.MethodPost, t.path("/members"), object{"email": email, "roles": held}, &member)
	link := member.Invitation.Link
	accept := newRequest(http.MethodPost, "/v1/invitations/accept", "", object{
		"token": link[strings.LastIndexByte(link, '/')+1:], "name": role, "password": "correct horse battery staple",
	})
	accept.Header.Del("Authorization")
	var response *httptest.ResponseRecorder
	span := t.timed(func() { response = t.serve(t.nodes[adminNode].Load().control(), accept, nil) })
	if response.Code >= http.StatusBadRequest {
		if link != "" { // otherwise an earlier try has accepted it
			t.unavailable("an invitation", span, response.Code)
		}
		return actor{}
	}
	return actor{roles[role].reach, response.Result().Cookies()}
}

// write sends a request below the account's path once, as the step's actor, and returns the status.
func (t *tenant) write(method, path string, body any) int {
	request := newRequest(method, t.path(path), rootToken, body)
	for _, cookie := range t.actor.session {
		request.Header.Del("Authorization")
		request.AddCookie(cookie)
	}
	return t.serve(t.nodes[adminNode].Load().control(), request, nil).Code
}

// bodySchema is the part of a JSON schema from which a body is made.
type bodySchema struct {
	Ref        string `json:"$ref"`
	Type       any
	Enum       []any
	Required   []string
	Properties map[string]*bodySchema
	Items      *bodySchema
}

// apiDocument is the part of the control plane's OpenAPI document that describes requests.
type apiDocument struct {
	Paths map[string]map[string]struct {
		RequestBody struct {
			Content map[string]struct{ Schema *bodySchema }
		}
	}
	Components struct{ Schemas map[string]*bodySchema }
}

// example returns a value with what a schema requires, and with those of its fields for which aims has a value.
func (d *apiDocument) example(s *bodySchema, aims object) any {
	switch {
	case s == nil:
		return nil
	case s.Ref != "":
		return d.example(d.Components.Schemas[s.Ref[strings.LastIndexByte(s.Ref, '/')+1:]], aims)
	case len(s.Enum) > 0:
		return s.Enum[0]
	case s.Items != nil:
		return []any{d.example(s.Items, aims)}
	case s.Properties == nil:
		if nullable, ok := s.Type.([]any); ok {
			s = &bodySchema{Type: nullable[0]}
		}
		return map[any]any{"integer": 1, "boolean": false, "string": "x"}[s.Type]
	}
	body := object{}
	for _, name := range s.Required {
		body[name] = d.example(s.Properties[name], aims)
	}
	for name, property := range s.Properties {
		if aim, ok := aims[name]; ok && (name != "entities" || property.Items.Ref == "") {
			body[name] = aim
		}
	}
	return body
}

// harmless lists the writes that change no limit, and that some roles may make about any part of an account.
var harmless = map[string]bool{
	"/check": true, "/explain": true, "/names": true, "/simulations": true, "/requests": true, "/statements": true, "/reconciliations": true, "/invoice": true,
	"/default-simulations": true, "/keys/search": true, "/me/weekly-summary": true,
}

// trespass aims every write that the API describes for an account at an entity outside the actor's reach. None may succeed.
func (t *tenant) trespass(s step) {
	target := s.args[0]
	if !t.exists(target) || t.actor.reach.Covers(t.Setup(), target) {
		return
	}
	var d apiDocument
	t.insist(http.MethodGet, "/openapi.json", nil, &d)
	id := t.id(target)
	ids := map[string]string{"entities": id, "policies": "p"}
	for b, balance := range t.balances() {
		if b.Entity == target {
			ids["assignments"] = balance.Assignment
		}
	}
	for name, key := range t.keys {
		if !t.actor.reach.Covers(t.Setup(), name) {
			ids["keys"] = key.ID
		}
	}
	aims := object{
		"entity": id, "entities": []string{id}, "parent": id, "under": id, "capability": "requests", "default": true,
		"email": "new@example.test", "roles": []object{{"role": "member", "entity": id}},
	}
	for pattern, operations := range d.Paths {
		below, ofAccount := strings.CutPrefix(pattern, "/v1/accounts/{account}")
		resource, _, _ := strings.Cut(strings.TrimPrefix(below, "/"), "/")
		path := strings.NewReplacer("{id}", cmp.Or(ids[resource], "x"), "{", "", "}", "").Replace(below)
		for method, operation := range operations {
			if method = strings.ToUpper(method); !ofAccount || method == http.MethodGet || harmless[below] {
				continue
			}
			body := d.example(operation.RequestBody.Content["application/json"].Schema, aims)
			if status := t.write(method, path, body); status < http.StatusBadRequest {
				t.fail(oracle.Overreach, "%s of account %s may %s %s with %v", s.text("as", ""), t.name, method, path, body)
			}
		}
	}
}
