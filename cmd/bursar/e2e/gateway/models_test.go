package gateway

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// sellers is a node whose providers are paths of one server. The path "down" fails.
type sellers struct {
	*e2e.Cluster
	url, gateway, key string
	asked             sync.Map // the paths that have got a request
}

func startSellers(t *testing.T) *sellers {
	s := &sellers{gateway: e2e.Loopback(e2e.FreePorts(t, 1))}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		name := strings.Split(r.URL.Path, "/")[1]
		s.asked.Store(name, true)
		w.Header().Set("Content-Type", "application/json")
		switch {
		case name == "down":
			http.Error(w, `{"error":{"message":"a private prompt"}}`, http.StatusBadGateway)
		case strings.HasSuffix(r.URL.Path, "/files"):
			io.WriteString(w, `{"id":"file-1","object":"file"}`)
		case bytes.Contains(body, []byte("rerank-v3.5")):
			io.WriteString(w, `{"results":[{"index":0,"relevance_score":0.9}],"meta":{"billed_units":{"search_units":1}}}`)
		case strings.HasSuffix(r.URL.Path, "/rerank"):
			io.WriteString(w, `{"data":[{"index":0,"relevance_score":0.9}],"usage":{"total_tokens":1000}}`)
		default:
			io.WriteString(w, `{"choices":[{"message":{"content":"Hi."},"finish_reason":"stop"}],"usage":{"prompt_tokens":1000,"completion_tokens":100}}`)
		}
	}))
	t.Cleanup(server.Close)
	master := filepath.Join(t.TempDir(), "master-key")
	if err := os.WriteFile(master, bytes.Repeat([]byte("k"), 32), e2e.ModePrivate); err != nil {
		t.Fatal(err)
	}
	s.url = server.URL
	s.Cluster = e2e.StartCluster(t, 1, func(n *e2e.Node) {
		n.NeedsPrices = true
		n.ExtraArgs = []string{"--master-key-file", master, "--outbound-allow", "127.0.0.0/8", "--gateway-addr", s.gateway}
	})
	s.Put(0, "/v1/accounts/acme", client.Account{Name: "Acme", Timezone: "Asia/Tokyo", EndUserHeader: new("X-OpenWebUI-User-Id"), MemberHeader: new("X-OpenWebUI-User-Email")})
	s.Put(0, "/v1/accounts/acme/assignments", json.RawMessage(`{"assignments":[{"entity":"acme","capability":"usd","limit":9000000000,"cadence":"never"}]}`))
	var key client.Key
	if err := s.Insist(http.MethodPost, "http://"+s.Nodes[0].Admin+"/v1/accounts/acme/keys", client.Key{Name: "k", Entity: "acme"}, &key); err != nil {
		t.Fatal(err)
	}
	s.key = key.Secret
	return s
}

func (s *sellers) provide(id, prefix string, priority int, models ...string) {
	s.Put(0, "/v1/providers/"+id, client.Provider{Kind: "openai", BaseURL: s.url + "/" + id + "/v1", PricePrefix: prefix, Priority: priority, Models: models})
}

// post makes a call, and checks its status and its cost.
func (s *sellers) post(path, body string, status int, cost string) (requestID string) {
	s.T.Helper()
	r, _ := http.NewRequest(http.MethodPost, "http://"+s.gateway+"/v1/"+path, strings.NewReader(body))
	r.Header = http.Header{"Authorization": {"Bearer " + s.key}, "X-Openwebui-User-Id": {"u-17"}, "X-Openwebui-User-Email": {"ada@acme.test"}}
	if path == "files" {
		r.Header.Set("Content-Type", "multipart/form-data; boundary=b")
	}
	resp, err := e2e.Send(http.DefaultClient, r)
	if err != nil {
		s.T.Fatal(err)
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	got := resp.Header.Get(client.HeaderCost) // a busy gateway leaves it out
	if requestID = resp.Header.Get(client.HeaderRequestID); resp.StatusCode != status || got != "" && got != cost || requestID == "" {
		s.T.Errorf("%s %s: status %d, cost %q, id %q: %s; want %d and %q", path, body, resp.StatusCode, got, requestID, text, status, cost)
	}
	return requestID
}

// shows waits until the response to a GET below the account has some texts, and returns it.
func (s *sellers) shows(path string, texts ...string) string {
	s.T.Helper()
	var got json.RawMessage
	e2e.Eventually(s.T, e2e.ReadyWithin, func() error {
		err := s.Get(0, "/v1/accounts/acme/"+path, &got)
		for _, text := range texts {
			if err == nil && !bytes.Contains(got, []byte(text)) {
				err = fmt.Errorf("%s lacks %s: %s", path, text, got)
			}
		}
		return err
	})
	return string(got)
}

func TestProvidersAreADimensionOfPoliciesUsageAndFailures(t *testing.T) {
	t.Parallel()
	const chats, chat = "chat/completions", `{"model":"gpt-4o","user":"another","messages":[{"role":"user","content":"Hello."}]}`
	s := startSellers(t)
	s.provide("us", "", 0, "gpt-*")
	s.provide("down", "", 1, "gpt-*")
	s.provide("eu", "", 2, "gpt-*")
	allow := func(providers ...string) {
		s.Put(0, "/v1/accounts/acme/policies/residency", client.Policy{Default: true, Providers: &client.ProviderLists{Allow: providers}})
	}

	allow("down")
	failed := s.post(chats, chat, http.StatusBadGateway, "") // and not the refusal of its spare
	if listed := s.shows("refusals?request_id="+failed, `"provider_failed"`, `"provider":"down"`, "HTTP 502"); strings.Contains(listed, "private") {
		t.Errorf("a failure is listed with content: %s", listed)
	}
	allow("none")
	s.post(chats, chat, http.StatusForbidden, "")
	s.shows("refusals?code=provider_blocked", "Every provider of the model is blocked")
	allow("down", "eu")
	s.post(chats, chat, http.StatusOK, "0.0035")
	s.Put(0, "/v1/prices/discounts/openai", client.PriceDiscount{Percent: "10"})
	allow("eu")
	s.post(chats, chat, http.StatusOK, "0.00315")
	s.post("files", "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a\"\r\n\r\ntext\r\n--b--\r\n", http.StatusOK, "")
	if _, asked := s.asked.Load("us"); asked {
		t.Error("a provider that is not allowed has got a request")
	}
	s.shows("usage?group_by=provider", `"provider":"eu"`)
	s.shows("usage/top?group_by=provider&bucket=day", `"id":"eu"`, `"usd":6650000`)
	s.shows("usage/top?group_by=subject:end_user", `"id":"u-17"`, `"usd":6650000`)
	s.shows("usage/top?group_by=member", `"id":"ada@acme.test"`, `"usd":6650000`)

	s.post(chats, strings.Replace(chat, "gpt-4o", "gpt-unheard-of", 1), http.StatusForbidden, "")
	s.shows("alerts?event=price.missing", "gpt-unheard-of", "bursar prices set")
}

func TestRerankingIsPricedByTheTokenOrByTheSearch(t *testing.T) {
	t.Parallel()
	const ranking = `{"model":%q,"query":"rivers","documents":["The Ouse",{"text":"The Wye"}]}`
	s := startSellers(t)
	s.provide("a", "voyage", 0, "rerank-2*")
	s.provide("b", "cohere", 0, "rerank-v*")
	s.post("rerank", fmt.Sprintf(ranking, "rerank-2.5"), http.StatusOK, "0.00005")
	s.post("rerank", fmt.Sprintf(ranking, "rerank-v3.5"), http.StatusOK, "0.002")
	s.shows("usage/top?group_by=model", `"usd":2050000`, `"queries":1`)
	if lines := s.shows("ledger"); strings.Contains(lines, `"uncertain":["`) || strings.Contains(lines, `"unpriced":true`) {
		t.Errorf("a line is in doubt: %s", lines)
	}
	s.Put(0, "/v1/accounts/acme/assignments", json.RawMessage(`{"assignments":[{"entity":"acme","capability":"usd","limit":4000000,"cadence":"never"}]}`))
	s.post("rerank", fmt.Sprintf(ranking, "rerank-v3.5"), http.StatusTooManyRequests, "")
}
