package gateway

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/routing"
)

const (
	withThinking = `{"model":"m","max_tokens":99,"stream":true,"messages":[` + userTurn + `,` + claudeTurn + `,` + userTurn + `]}`
	searchTurn   = `{"role":"assistant","content":[{"type":"web_search_tool_result","content":[` +
		`{"type":"web_search_result","encrypted_content":"x"}]}]}`
)

func TestTheRequestDecidesWhatFollowsARefusal(t *testing.T) {
	t.Parallel()
	refuses, down := failsWith(400, "FIRST"), failsWith(503, "Down.")
	late := streams(`{"type":"error","error":{"type":"invalid_request_error","message":"FIRST"}}`)
	later := failsWith(422, "Later.")
	endsLate := func(w http.ResponseWriter, q *http.Request, _ string) {
		send(w, `{"type":"ping"}`)
		lasts(q, 10*time.Second)
	}
	withTurn := func(turn string) string { return strings.Replace(withThinking, claudeTurn, turn, 1) }
	toolCall := `{"role":"assistant","content":[{"type":"tool_use","input":{"signature":"SEAL"}}]}`
	for name, c := range map[string]struct {
		body          string
		first, others script
		models        string // of the providers after the first
		claudeCode    bool
		tried         string // a capital has the reasoning
		status        int
	}{
		"all refuse":           {withThinking, refuses, later, "m m", false, "ABCa", 400},
		"in a stream":          {withThinking, late, later, "m", false, "ABa", 200},
		"alone in a stream":    {withThinking, late, nil, "", false, "Aa", 200},
		"the others are down":  {withThinking, refuses, down, "m", false, "ABa", 400},
		"a spare's 408":        {withThinking, refuses, failsWith(408, "Slow."), "m", false, "ABa", 400},
		"a spare's 504":        {withThinking, refuses, failsWith(504, "Slow."), "m", false, "ABa", 400},
		"a spare's 404":        {withThinking, refuses, failsWith(404, "No deployment."), "m", false, "ABa", 400},
		"a spare ends empty":   {withThinking, refuses, endsLate, "m", false, "ABa", 400},
		"another model":        {withThinking, refuses, later, "n us.m-20260101-v1:0", false, "ACa", 400},
		"many providers":       {withThinking, refuses, later, "m m m m m m m m m", false, "ABCDEFGHa", 400},
		"Claude Code":          {withThinking, refuses, down, "m", true, "AB", 400},
		"search results":       {withTurn(searchTurn), refuses, later, "m", false, "ab", 400},
		"their issuer is down": {withTurn(searchTurn), refuses, down, "m", false, "ab", 502},
		"nothing encrypted":    {withTurn(toolCall), refuses, later, "m", false, "A", 400},
		"an overflow":          {withThinking, failsWith(400, "FIRST: prompt is too long"), later, "m", false, "A", 400},
		"a spare's overflow":   {withThinking, refuses, failsWith(400, "prompt is too long"), "m", false, "ABa", 400},
		"blocked":              {withThinking, failsWith(403, "Content violates usage guidelines. FIRST"), later, "m", false, "A", 403},
		"blocked in a stream":  {withThinking, streams(`{"type":"error","code":"safety","message":"FIRST"}`), later, "m", false, "A", 200},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			asked := make(chan string, 100)
			r := newScripted(t, on, dollar, func(w http.ResponseWriter, q *http.Request, body string) {
				id, respond := q.URL.Path[1:2], c.others
				if id == "a" {
					respond = c.first
				}
				if strings.Contains(body, "SEAL") {
					id = strings.ToUpper(id)
				} else if len(asked) > 0 && id == "a" {
					respond = later
				}
				asked <- id
				respond(w, q, body)
			})
			url := r.gateway.opts.Providers.(Fixed)[1].BaseURL
			var all Fixed
			for i, model := range strings.Fields("m " + c.models) {
				id := string(rune('a' + i))
				all = append(all, Provider{ID: id, Kind: KindAnthropic, BaseURL: url + "/" + id, Priority: i, Aliases: map[string]string{"m": model}})
			}
			r.open(t.TempDir(), all)
			var header []string
			if c.claudeCode {
				header = []string{"X-Claude-Code-Session-Id", "s"}
			}
			for range routing.PauseAfter + 1 { // a pause would change the order
				status, _, body := r.post(messagesPath, c.body, header...)
				tried := ""
				for len(asked) > 0 {
					tried += <-asked
				}
				if tried != c.tried || status != c.status || strings.Contains(body, "FIRST") == (status == 502) {
					t.Errorf("%s: %d after %s, want %d after %s: %s", name, status, tried, c.status, c.tried, body)
				}
			}
			if lines := r.node.lines(t, 0); len(lines) > 0 {
				t.Errorf("%s is charged %+v", name, lines)
			}
		})
	}
}

func TestTheFirstRefusalOutlastsAnAttemptThatIsCharged(t *testing.T) {
	t.Parallel()
	for _, header := range [][]string{nil, {"X-Claude-Code-Session-Id", "s"}} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, failsWith(400, "FIRST"))
			silent := on.serve(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
				io.Copy(io.Discard, q.Body)
				hangs(w, q, "")
			}))
			first := r.gateway.opts.Providers.(Fixed)[1]
			r.open(t.TempDir(), Fixed{first, {ID: "silent", Kind: KindAnthropic, BaseURL: silent, Priority: 1, FirstByteTimeoutMS: 1000}})
			status, _, body := r.post(messagesPath, withThinking, header...)
			if lines := r.node.lines(t, 1); !strings.Contains(body, "FIRST") || len(lines) != 1 || lines[0].Basis == client.BasisTold {
				t.Errorf("%d %s, charged %+v", status, body, lines)
			}
		})
	}
}
