package ctl

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
)

func TestErrorsSpeakOfCommandsAndNotOfRoutes(t *testing.T) {
	invalid := func(detail string) error { return &client.Problem{Code: "invalid_request", Detail: detail} }
	unreached := func(cause string) error {
		return &client.UnavailableError{Path: "/v1/accounts", Tries: 3, Err: &url.Error{Op: "Get", URL: "http://node:7080/v1/accounts", Err: errors.New(cause)}}
	}
	for _, c := range []struct {
		err  error
		want string // the first line
	}{
		{invalid(`entities[0].type: is "x"; define it with PUT /v1/entity-types`), `invalid_request: type: is "x"; define it with bursar entity-type set`},
		{invalid(`entities[0].id: is bad; entities[1].id: is bad`), `invalid_request: entities[0].id: is bad; entities[1].id: is bad`},
		{fmt.Errorf("a.yaml: %w", invalid(`entities[0].id: is bad`)), `a.yaml: invalid_request: entities[0].id: is bad`},
		{invalid(`use POST /v1/accounts/a/entities/b/move`), `invalid_request: use bursar entity move`},
		{invalid(`rename it with PUT /v1/accounts/a`), `invalid_request: rename it with bursar account rename`},
		{invalid(`change it with PUT /v1/accounts/a/keys/key_1`), `invalid_request: change it with bursar key set`},
		{invalid(`with POST /v1/accounts/a/keys/key_1/disable or DELETE`), `invalid_request: with bursar key disable or bursar key revoke`},
		{unreached("dial tcp node:7080: refused"), `no response after 3 attempts: dial tcp node:7080: refused`},
		{unreached("timeout"), `no response after 3 attempts: node:7080: timeout`},
	} {
		err := explain(c.err)
		if got, _, _ := strings.Cut(err.Error(), "\n"); got != c.want || !errors.Is(err, c.err) {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}
