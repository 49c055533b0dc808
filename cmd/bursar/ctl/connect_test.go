package ctl

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

func TestACapabilityFromBeforeItWasBuiltInKeepsItsDecimals(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"items":[{"id":"pages","unit":"page","decimals":2}],"next":null}`)
	}))
	defer node.Close()
	admin, err := client.NewAdmin([]string{node.URL}, "bt_test")
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	flags := callFlags{Usage: map[string]string{"pages": "3"}}
	if usage, err := flags.usage(t.Context(), &cli.Conn{Admin: admin}); err != nil || usage["pages"] != 300 {
		t.Errorf("3 pages are %v, %v; want 300 hundredths", usage, err)
	}
}
