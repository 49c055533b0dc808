package client_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
)

func TestAClientWithoutEndpointsReadsTheEnvironment(t *testing.T) {
	requests := make(chan string, 1)
	serve := func(plane string) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			requests <- plane + " " + r.Header.Get("Authorization")
			w.Header().Set("Content-Type", "application/json")
			w.Write([]byte(`{"allowed":true,"code":"ok"}`))
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	t.Setenv("BURSAR_ENDPOINT", " "+serve("data")+" ,")
	t.Setenv("BURSAR_ADMIN", strings.TrimPrefix(serve("control"), "http://"))
	t.Setenv("BURSAR_TOKEN", "bt_environment\n")
	for given, want := range map[string]string{"": "bt_environment", "bt_given": "bt_given"} {
		c, err := client.New(client.Options{Token: given})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := c.Check(t.Context(), client.CheckRequest{Entities: []string{"ada"}}); err != nil {
			t.Fatal(err)
		}
		if got := <-requests; got != "data Bearer "+want {
			t.Errorf("the check went to %q, want the data plane with %s", got, want)
		}
		admin, err := client.NewAdmin(nil, given)
		if err != nil {
			t.Fatal(err)
		}
		defer admin.Close()
		if _, err := admin.Account(t.Context(), "acme"); err != nil {
			t.Fatal(err)
		}
		if got := <-requests; got != "control Bearer "+want {
			t.Errorf("the read went to %q, want the control plane with %s", got, want)
		}
	}
}

func TestTheEnvironmentsTokenGoesToNoOtherAddress(t *testing.T) {
	t.Setenv("BURSAR_TOKEN", "bt_environment")
	other := []string{"http://127.0.0.1:1"}
	if _, err := client.New(client.Options{Endpoints: other}); err == nil {
		t.Error("a Client with endpoints of its own has taken BURSAR_TOKEN")
	}
	if _, err := client.NewAdmin(other, ""); err == nil {
		t.Error("an Admin with endpoints of its own has taken BURSAR_TOKEN")
	}
}

func TestAWrongEnvironmentNamesTheVariable(t *testing.T) {
	for _, c := range []struct{ endpoints, token, want string }{
		{"", "bt_secret", "BURSAR_ENDPOINT is not set"},
		{" , ", "bt_secret", "BURSAR_ENDPOINT is not set"},
		{"127.0.0.1:1,ftp://127.0.0.1", "bt_secret", "BURSAR_ENDPOINT: endpoint 2"},
		{"127.0.0.1:1", "", "BURSAR_TOKEN is not set"},
		{"127.0.0.1:1", "Bearer bt_secret", "BURSAR_TOKEN: "},
	} {
		t.Setenv("BURSAR_ENDPOINT", c.endpoints)
		t.Setenv("BURSAR_TOKEN", c.token)
		_, err := client.New(client.Options{})
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q and %q: %v, want %q", c.endpoints, c.token, err, c.want)
		}
	}
}
