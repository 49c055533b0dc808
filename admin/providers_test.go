package admin

import (
	"net/http"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client/gateway"
)

func TestAProviderGetsItsKindsOnHangup(t *testing.T) {
	f := newFront(t)
	for body, want := range map[string]string{
		`{"kind":"demo"}`:                        "cancel",
		`{"kind":"demo","on_hangup":"drain"}`:    "drain",
		`{"kind":"gemini"}`:                      "drain",
		`{"kind":"bedrock","region":"r"}`:        "drain",
		`{"kind":"vertex","project":"p"}`:        "drain",
		`{"kind":"gemini","on_hangup":"cancel"}`: "cancel",
	} {
		if got := string(f.must("PUT", "/v1/providers/p", body).body); !strings.Contains(got, `"on_hangup":"`+want+`"`) {
			t.Errorf("%s: %s, want %s", body, got, want)
		}
	}
}

func TestTheDocumentHasTheGatewaysKinds(t *testing.T) {
	want := `"enum":["` + strings.Join(gateway.Kinds(), `","`) + `"]`
	if r := newFront(t).must(http.MethodGet, "/openapi.json", ""); !strings.Contains(string(r.body), want) {
		t.Errorf("the document lacks %s", want)
	}
}
