package gateway

import (
	"context"
	"encoding/json"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/outbound"
)

var probeLoopback = outbound.Addresses{netip.MustParsePrefix("127.0.0.0/8")}

// probed is a server with a path for each way to respond. Whatever is no list of models holds "inside".
func probed(w http.ResponseWriter, r *http.Request) {
	status, body := http.StatusNotFound, "inside"
	switch r.URL.Path {
	case "/v1/models":
		status, body = http.StatusOK, `{"object":"list","data":[{"id":"small"},{"id":"large"}]}`
		if r.Header.Get("Authorization") != "Bearer right" && (r.Header.Get("X-Api-Key") != "right" || r.Header.Get("Anthropic-Version") == "") {
			status, body = http.StatusUnauthorized, `{"error":{"message":"inside"}}`
		}
	case "/page/models":
		status, body = http.StatusOK, "<html>inside</html>"
	case "/json/models":
		status, body = http.StatusOK, `{"secret":"inside"}`
	case "/moved/models":
		w.Header().Set("Location", "/v1/models")
		status = http.StatusFound
	case "/busy/models":
		status = http.StatusServiceUnavailable
	case "/other/models":
		conn, _, _ := http.NewResponseController(w).Hijack()
		_, _ = io.WriteString(conn, "-ERR inside\r\n\r\n")
		conn.Close()
		return
	case "/slow/models":
		<-r.Context().Done()
	}
	w.WriteHeader(status)
	_, _ = io.WriteString(w, body)
}

func TestProbeNamesTheCauseAndShowsNothingOfTheResponse(t *testing.T) {
	t.Parallel()
	plain, secure := httptest.NewServer(http.HandlerFunc(probed)), httptest.NewUnstartedServer(http.HandlerFunc(probed))
	defer plain.Close()
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()
	gone := httptest.NewServer(http.NotFoundHandler())
	gone.Close()
	for _, c := range []struct{ kind, url, credential, cause, says string }{
		{KindOpenAI, plain.URL + "/v1", "right", "", "2"},
		{KindAnthropic, plain.URL, "right", "", "2"},
		{KindOpenAI, plain.URL + "/v1", "wrong", client.CauseUnauthorized, "rejected"},
		{KindOpenAI, plain.URL + "/v1", "", client.CauseUnauthorized, "needs an API key"},
		{KindOpenAI, plain.URL, "right", client.CauseWrongPath, "ends in /v1"},
		{KindOpenAI, plain.URL + "/moved", "right", client.CauseWrongPath, "redirects"},
		{KindOpenAI, plain.URL + "/page", "", client.CauseNotAnAPI, "website"},
		{KindOpenAI, plain.URL + "/json", "", client.CauseNotAnAPI, "list of models"},
		{KindOpenAI, plain.URL + "/other", "", client.CauseNotAnAPI, "no HTTP response"},
		{KindOpenAI, plain.URL + "/busy", "", client.CauseProviderError, "503"},
		{KindOpenAI, plain.URL + "/slow", "", client.CauseTimeout, "in time"},
		{KindOpenAI, gone.URL, "", client.CauseRefused, "refused"},
		{KindOpenAI, secure.URL, "", client.CauseTLS, "authority"},
		{KindOpenAI, strings.Replace(secure.URL, "https", "http", 1), "", client.CauseTLS, "Use https://"},
		{KindOpenAI, strings.Replace(plain.URL, "http", "https", 1), "", client.CauseTLS, "Try http://"},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		if c.cause == client.CauseTimeout {
			ctx, cancel = context.WithTimeout(t.Context(), 20*time.Millisecond)
		}
		got := Probe{AllowShared: probeLoopback}.Test(ctx, &Provider{ID: "p", Kind: c.kind, BaseURL: c.url, Credential: c.credential})
		cancel()
		text, _ := json.Marshal(got)
		if got.Cause != c.cause || got.OK != (c.cause == "") || !strings.Contains(got.Message, c.says) || strings.Contains(string(text), "inside") {
			t.Errorf("%s %s with %q: %s, want cause %q and %q", c.kind, c.url, c.credential, text, c.cause, c.says)
		}
		if got.OK && !slices.Equal(got.Models, []string{"small", "large"}) {
			t.Errorf("%s: models %q", c.url, got.Models)
		}
	}
}

func TestProbeReachesOnlyWhatACallCould(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(probed))
	defer s.Close()
	for _, c := range []struct {
		probe Probe
		own   bool
		flag  string // that the refusal names; empty: it is reached
	}{
		{Probe{}, false, "--provider-allow"},
		{Probe{AllowShared: probeLoopback}, false, ""},
		{Probe{AllowShared: probeLoopback, Discreet: true}, true, "--outbound-allow"},
		{Probe{Allow: probeLoopback, Discreet: true}, true, ""},
	} {
		got := c.probe.Test(t.Context(), &Provider{ID: "p", Kind: KindOpenAI, BaseURL: s.URL + "/v1", Credential: "right", Own: c.own})
		if got.OK != (c.flag == "") || !got.OK && (got.Cause != client.CausePrivateAddress || !strings.Contains(got.Message, c.flag)) {
			t.Errorf("%+v, own %v: %+v", c.probe, c.own, got)
		}
	}
}

func TestProbeDoesNotTellATenantWhichInternalNamesExist(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(probed))
	defer s.Close()
	_, private := outbound.Client(nil).Get(s.URL)
	missing := &net.OpError{Op: "dial", Err: &net.DNSError{Name: "db.internal", Server: "10.0.0.2:53", IsNotFound: true}}
	p := &Provider{BaseURL: "https://db.internal/v1", Own: true}
	cause, message := Probe{Discreet: true}.causeOfError(p, private)
	if other, said := (Probe{Discreet: true}).causeOfError(p, missing); cause != other || message != said {
		t.Errorf("a name that exists: %s, %s; one that does not: %s, %s", cause, message, other, said)
	}
	if cause, _ := (Probe{}).causeOfError(p, private); cause != client.CausePrivateAddress {
		t.Errorf("an operator is told %s of a private address", cause)
	}
	if cause, message := (Probe{}).causeOfError(p, missing); cause != client.CauseDNS || strings.Contains(message, "10.0.0.2") {
		t.Errorf("an operator is told %s, %s of an unknown name", cause, message)
	}
}

func FuzzModelIDs(f *testing.F) {
	for _, seed := range []string{`{"object":"list","data":null}`, `{"data":[{"id":"a"},{"id":""}]}`, `[{"id":"a"}]`, `null`, `<html>`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		ids, ok := modelIDs(body, nil)
		if len(ids) > maxListedModels || !ok && len(ids) > 0 || slices.ContainsFunc(ids, func(id string) bool { return id == "" || len(id) > maxProbeModelID }) {
			t.Errorf("%q: %q, %v", body, ids, ok)
		}
	})
}

func TestAListOfModelsIsBoundedBeforeItIsDecoded(t *testing.T) {
	t.Parallel()
	for values, want := range map[int]bool{10: true, maxListValues: false} {
		list := `{"object":"list","data":[{"id":"small","padding":[` + strings.Repeat("0,", values) + `0]}]}`
		if _, ok := modelIDs([]byte(list), nil); ok != want {
			t.Errorf("a list with %d values is read: %t", values, ok)
		}
	}
}
