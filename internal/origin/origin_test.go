package origin

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestTheConfiguredURLWinsOverTheRequest(t *testing.T) {
	for _, c := range []struct {
		configured, host, proto, want string
		isGuess                       bool
	}{
		{"https://corp.example/ai", "bursar:7060", "http", "https://corp.example/ai", false},
		{"", "ai.example", "https", "https://ai.example", false},
		{"", "[::1]:7060", "", "http://[::1]:7060", false},
		{"", "ai.example", "", "http://ai.example", true},
	} {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.Host = c.host
		r.Header.Set("X-Forwarded-Proto", c.proto)
		if base, isGuess := Of(c.configured, r); base != c.want || isGuess != c.isGuess {
			t.Errorf("%+v: %q, %t", c, base, isGuess)
		}
	}
}
