package meter

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

const (
	toMessages, toResponses, toGemini = "/v1/messages", "/v1/responses", "/v1beta/models/m:generateContent"

	fiveSearches = `"tools":[{"type":"web_search_20250305","max_uses":5}]`
	twoFetches   = `"tools":[{"type":"web_fetch_20250910","max_uses":2,"max_content_tokens":100000}]`
)

func offering(t *testing.T, path, members string) *Call {
	r, err := provider.Read(provider.Match(path), []byte(`{"model":"m",`+members+`}`))
	if err != nil {
		t.Fatal(err)
	}
	r.Input = 1_000
	return &Call{Request: r, History: new(History), Budgeted: true, Guess: Guess{inputRatio: 1}}
}

func TestHostedToolsReserveOneUseOrAll(t *testing.T) {
	for _, c := range []struct {
		path, members   string
		mode            Mode
		input, searches int64
	}{
		{toMessages, `"tools":[{"name":"own"}]`, WorstCase, 1_000, 0},
		{toMessages, fiveSearches, Probable, 17_000, 1},
		{toMessages, fiveSearches, WorstCase, 166_000, 5},
		{toMessages, twoFetches, Probable, 26_000, 0},
		{toMessages, twoFetches, WorstCase, 309_000, 0},
		{toMessages, fiveSearches + `,"tool_choice":{"type":"none"}`, WorstCase, 1_000, 0},
		{toMessages, fiveSearches + `,"tool_choice":{"type":"none","type":"any"}`, WorstCase, 166_000, 5},
		{toResponses, `"tool_choice":"none","tools":[{"type":"web_search"}]`, WorstCase, 1_000, 0},
		{toResponses, `"tool_choice":"none","plugins":[{"id":"web","max_results":6}]`, WorstCase, 21_000, 2},
		{"/v1/chat/completions", `"plugins":[{"id":"web"}]`, WorstCase, 11_000, 1},
		{"/v1/chat/completions", `"plugins":[{"id":"web","enabled":false},{"id":"other"}]`, WorstCase, 1_000, 0},
		{toMessages, `"mcp_servers":[{}]`, WorstCase, 41_000, 0},
		{toResponses, `"max_tool_calls":3,"tools":[{"type":"web_search"},{"type":"mcp"}]`, WorstCase, 31_000, 3},
		{"/v1/chat/completions", `"web_search_options":{}`, Probable, 1_000, 1},
		{toGemini, `"tools":[{"googleSearch":{}}]`, Probable, 1_000, 1},
	} {
		call := offering(t, c.path, c.members)
		call.Mode = c.mode
		for _, offer := range call.Offers() {
			if u := offer.Usage(); u["input_tokens"] != c.input || u["search_queries"] != c.searches {
				t.Errorf("%+v reserves %v", c, u)
			}
		}
	}
}

func TestSearchesTeachOnlyCallsWithToolsAndAreForgotten(t *testing.T) {
	call := offering(t, toMessages, fiveSearches)
	call.Learn(&provider.Answer{Usage: provider.Usage{Input: 401_000, Searches: 5}}, time.Time{})
	for i := range keptToolCalls + 1 {
		call.Recall()
		call.usualTools = 0 // as in a new call
		call.Reserved = call.Wanted()
		usual, more := call.WithUsualTools()
		if call.input() != 1_100 || more != (i < keptToolCalls) || more != (usual.input == 401_100) {
			t.Errorf("%d calls later, the prompt reserves %d tokens, and %d with tools", i, call.input(), usual.input)
		}
		call.Learn(&provider.Answer{Usage: provider.Usage{Input: 1_000}}, time.Time{})
	}
}

func TestAStrictRefusalHasARemedyOfItsAPI(t *testing.T) {
	for _, c := range []struct{ path, members, remedy string }{
		{toMessages, fiveSearches, "<nil>"},
		{toMessages, `"tools":[{"type":"web_fetch_20250910"}]`, "max_uses"},
		{toMessages, `"tools":[{"type":"code_execution_20250825"}]`, "cannot limit how often"},
		{toGemini, `"tools":[{"googleSearch":{}}]`, "cannot limit how often"},
		{toMessages, twoFetches, "<nil>"},
		{toMessages, `"tools":[{"type":"web_fetch_20250910","max_uses":1}]`, "max_content_tokens"},
		{toMessages, `"tool_choice":{"type":"none"},"tools":[{"type":"web_fetch_20250910"}]`, "<nil>"},
		{"/v1beta/interactions", `"tools":[{"type":"google_search"}]`, `"google_search" may run`},
		{toGemini, `"cachedContent":"cachedContents/1"`, "Send the content in the request"},
		{toResponses, `"max_tool_calls":5000,"tools":[{"type":"web_search"}]`, "max_tool_calls"},
		{toResponses, `"input":[{"content":[{"type":"input_file","file_url":"https://a"}]}]`, "file_url names content of unknown size"},
		{toResponses, `"input":[{"content":[{"type":"input_image","image_url":"https://a"}]}]`, "<nil>"},
	} {
		if got := fmt.Sprint(Unbounded(offering(t, c.path, c.members).Request, true)); !strings.Contains(got, c.remedy) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestAnOnlineModelReservesASearch(t *testing.T) {
	call := offering(t, "/v1/chat/completions", `"messages":[]`)
	var err error
	if call.Request, err = call.Request.For("m:online"); err != nil {
		t.Fatal(err)
	}
	if u := call.Offers()[0].Usage(); u["input_tokens"] != 10_000 || u["search_queries"] != 1 {
		t.Errorf("it reserves %v", u)
	}
}
