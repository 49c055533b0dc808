package gateway

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// request makes one request with a secret and pairs of headers.
func (g *twoGateways) request(method, url, secret, body string, headers ...string) (status int, answer string) {
	g.T.Helper()
	q, _ := http.NewRequest(method, "http://"+url, strings.NewReader(body))
	q.Header.Set("Authorization", "Bearer "+secret)
	q.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(headers); i += 2 {
		q.Header.Set(headers[i], headers[i+1])
	}
	a, err := e2e.Send(g.HTTP, q)
	if err != nil {
		g.T.Fatal(err)
	}
	defer a.Body.Close()
	text, _ := io.ReadAll(a.Body)
	return a.StatusCode, string(text)
}

func TestWhatLeavesANodeIsWhatWasPromised(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startTwoGateways(t)
	const call = `{"model":"gpt-4o","max_tokens":5,"messages":[],"user":"bo@x.test"}`
	admin, gateways := g.Nodes[0].Admin, []string{g.inside, g.addr}
	for _, gateway := range gateways {
		g.post("acme", gateway+"/v1/chat/completions", call, http.StatusOK)
	}

	// An unlisted proxy on loopback takes no call past an IP rule.
	for _, lists := range []client.IPLists{{Allow: []string{"127.0.0.0/8", "192.0.2.0/24"}}, {Block: []string{"203.0.113.9"}}} {
		g.Put(0, "/v1/accounts/globex/policies/office", client.Policy{IPs: lists, Default: true})
		stuffed := ""
		for i := range 40 {
			stuffed += fmt.Sprintf("192.0.2.%d,", i)
		}
		for forwarded, want := range map[string]int{"": 200, "192.0.2.7": 200, "203.0.113.9": 403, "203.0.113.9, 192.0.2.7": 403, stuffed + "203.0.113.9": 403} {
			for _, gateway := range gateways {
				status, answer := g.request("POST", gateway+"/v1/chat/completions", g.keys["globex"], call, "X-Forwarded-For", forwarded)
				balance, _ := g.request("GET", gateway+client.HolderPrefix+"balance", g.keys["globex"], "", "X-Forwarded-For", forwarded)
				if status != want || balance != want {
					t.Errorf("%+v, forwarded for %q: %d %s, and %d for the balance; want %d", lists, forwarded, status, answer, balance, want)
				}
			}
		}
	}

	// A sink without content gets no name that has a pseudonym.
	var heard e2e.LockedBuffer
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { io.Copy(&heard, r.Body) }))
	t.Cleanup(receiver.Close)
	g.MustBursar(0, "account", "set", "acme", "--pseudonymize", "member,end_user")
	for kind, encoding := range map[string]string{"http": "", "otlp": "json"} {
		g.Put(0, "/v1/accounts/acme/sinks/"+kind, client.Sink{Type: kind, Encoding: encoding, URL: receiver.URL})
	}
	for i, gateway := range gateways {
		task := fmt.Sprint("task-", i)
		e2e.Eventually(t, e2e.ReadyWithin, func() error {
			g.request("POST", gateway+"/v1/chat/completions", g.keys["acme"], call, "Bursar-Member", "ada@x.test", "Bursar-Subjects", "end_user=bo@x.test,task="+task)
			if text := heard.String(); !strings.Contains(text, `"task":"`+task) || !strings.Contains(text, `"stringValue":"`+task) {
				return fmt.Errorf("the sinks have heard only %s", text)
			}
			return nil
		})
	}
	if text := heard.String(); strings.Contains(text, "@x.test") {
		t.Errorf("a sink has heard a name: %s", text)
	}

	// Every kind of object refuses a malformed header, and repeats it nowhere.
	for path, fields := range map[string]string{
		"sinks/x": `"type":"http","url":"https://x.example"`, "providers/x": `"kind":"openai","base_url":"https://x.example/v1"`,
		"mcp-servers/x": `"url":"https://x.example"`, "guardrails/x": `"type":"http","url":"https://x.example"`,
	} {
		for _, headers := range []map[string]string{{"Authorization Bearer hush": "x"}, {"hush": ""}, {"": "hush"}, {"X-Key": "hush\r\nX: y"}} {
			text, _ := json.Marshal(headers)
			status, answer := g.request("PUT", admin+"/v1/accounts/acme/"+path, g.Token, fmt.Sprintf(`{%s,"headers":%s}`, fields, text))
			if status/100 != 4 || !strings.Contains(answer, "headers") || strings.Contains(strings.ToLower(answer), "hush") {
				t.Errorf("%s with %s: %d %s", path, text, status, answer)
			}
		}
	}
	_, said, code := g.Bursar(0, "sink", "set", "acme", "x", "--type", "http", "--url", "https://x.example", "--header", "Authorization: hush")
	if _, trail := g.request("GET", admin+"/v1/audit?limit=1000", g.Token, ""); code == 0 || strings.Contains(said+trail, "hush") {
		t.Errorf("the command has ended with %d, or a secret is repeated:\n%s\n%s", code, said, trail)
	}

	// Spend needs a token.
	spend := regexp.MustCompile(`gpt-4o|_usd|_dollars`)
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		if _, text := g.request("GET", admin+"/metrics", g.Token, ""); !strings.Contains(text, `bursar_model_spend_usd{model="gpt-4o"}`) {
			return fmt.Errorf("a token gets no spend:\n%s", text)
		}
		return nil
	})
	if _, text := g.request("GET", admin+"/metrics", "", ""); spend.MatchString(text) {
		t.Errorf("anybody gets %s", spend.FindString(text))
	}
}
