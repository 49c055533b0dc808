package gateway

import (
	"net/http"
	"testing"

	"github.com/bursar-dev/bursar/client"
)

func TestOfTheUndecidedCallsOnlyThoseForALeaseAreReported(t *testing.T) {
	resp := &http.Response{StatusCode: http.StatusServiceUnavailable, Header: http.Header{}}
	resp.Header.Set(client.HeaderCode, string(client.CodeUnavailable))
	for reason, want := range map[string]client.Code{
		"lease_unreachable": client.CodeLeaseUnreachable,
		"timeout":           client.CodeUnavailable,
		"no_leader":         client.CodeUnavailable,
	} {
		why := &client.UnavailableError{Err: &client.Problem{Status: resp.StatusCode, Reason: reason}}
		if code, _ := describeRefusal(resp, why); code != want {
			t.Errorf("the reason %s gives the code %s, want %s", reason, code, want)
		}
	}
}
