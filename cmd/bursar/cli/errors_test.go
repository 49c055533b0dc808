package cli

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
)

func TestAnErrorHasTheServersWordsAndAPathOnlyWhereThatHelps(t *testing.T) {
	invalid := func(fields ...string) error {
		p := &client.Problem{Code: "invalid_request", Detail: "The ID is missing."}
		for _, field := range fields {
			p.Errors = append(p.Errors, client.FieldError{Field: field, Message: p.Detail})
		}
		return p
	}
	unreached := func(cause string) error {
		return &client.UnavailableError{Path: "/v1/accounts", Tries: 3, Err: &url.Error{Op: "Get", URL: "http://node:7080/v1/accounts", Err: errors.New(cause)}}
	}
	for _, c := range []struct {
		err  error
		want string // the first line
	}{
		{invalid("entities[0].id"), `The ID is missing.`},
		{invalid("entities[0].id", "entities[1].id"), `entities[0].id: The ID is missing.`},
		{fmt.Errorf("a.yaml: %w", invalid("entities[0].id")), `a.yaml: entities[0].id: The ID is missing.`},
		{&client.Problem{Code: "conflict", Detail: "Wait an hour.", Numbers: map[string]int64{"wait_ms": 1}}, `Wait an hour.`},
		{unreached("dial tcp node:7080: refused"), `no response after 3 attempts: dial tcp node:7080: refused`},
		{unreached("timeout"), `no response after 3 attempts: node:7080: timeout`},
	} {
		err := Explain(c.err)
		if got, _, _ := strings.Cut(err.Error(), "\n"); got != c.want || !errors.Is(err, c.err) {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}
