package server

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestWhichTokensOpenTheDataPlane(t *testing.T) {
	some := []string{"entity:read"}
	for _, c := range []struct {
		token schema.Token
		opens bool
	}{
		{schema.Token{Role: schema.RoleBackend}, true},
		{schema.Token{Role: schema.RoleBackend, Permissions: some}, true},
		{schema.Token{Role: schema.RoleRoot}, true},
		{schema.Token{Role: schema.RoleRoot, Permissions: some}, false},
		{schema.Token{Role: schema.RoleAdmin}, false},
	} {
		if _, p := dataPlane(&c.token, 0); (p == nil) != c.opens {
			t.Errorf("the role %s with %v gets %v, want it to be let in: %v", c.token.Role, c.token.Permissions, p, c.opens)
		}
	}
}
