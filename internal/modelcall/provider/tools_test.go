package provider

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestRequestNamesEveryModel(t *testing.T) {
	big := OtherModel{Model: "big", Param: "tools", Extra: true}
	for _, c := range []struct {
		path, params string
		want         []OtherModel
	}{
		{chatPath, `"models":["m","b","b"],"max_tokens":7,"n":2`, []OtherModel{{Model: "b", Param: "models", Limit: 14}}},
		{messagesPath, `"fallbacks":[{"model":"a"},{"model":"b","max_tokens":90,"speed":null}],"max_tokens":7,"speed":"fast"`,
			[]OtherModel{{Model: "a", Param: "fallbacks", Limit: 7, Speed: "fast"}, {Model: "b", Param: "fallbacks", Limit: 90}}},
		{messagesPath, `"fallbacks":"default"`, []OtherModel{{Param: "fallbacks", Implied: true}}},
		{messagesPath, `"tools":[{"type":"advisor_20260301","model":"big","max_tokens":900,"max_uses":2}]`, []OtherModel{{Model: "big", Param: "tools", Extra: true, Limit: 900, Uses: 2}}},
		{messagesPath, `"tools":[{"t\u0079pe":"critic_20270101","mod\u0065l":"big"}]`, []OtherModel{big}},
		{chatPath, `"tools":[{"type":"openrouter:advisor","parameters":{"model":"big"}}]`, []OtherModel{big}},
		{messagesPath, `"messages":[{"role":"system","content":[{"type":"tool_addition","tool":{"type":"tool_definition","definition":{"type":"advisor_20260301","model":"big"}}}]}]`, []OtherModel{big}},
		{messagesPath, `"messages":[{"content":[{"type":"compaction","tool_changes":[{"type":"tool_addition","tool":{"definition":{"type":"advisor_20260301","model":"big"}}}]}]}]`, []OtherModel{big}},
		{responsesPath, `"input":[{"type":"additional_tools","tools":[{"type":"image_generation","model":"draw"}]}]`, []OtherModel{{Model: "draw", Param: "tools", Extra: true, Images: true}}},
		{responsesPath, `"tools":[{"type":"image_generation","size":"auto","quality":"low","svg":{"model":"big"}}]`,
			[]OtherModel{{Model: DefaultImageModel, Param: "tools", Implied: true, Extra: true, Images: true, Quality: "low"}, big}},
		{"/v1/images/generations", `"svg":{"model":"big"}`, []OtherModel{{Model: "big", Param: "svg", Extra: true}}},
		{responsesPath, `"models":null,"tools":[{"type":"function","parameters":{"model":"big"}}],"input":[{"type":"function_call","tools":[{"type":"advisor","model":"big"}]}]`, nil},
	} {
		same(t, c.params, read(t, c.path, `{"model":"m",`+c.params+`}`).Others, c.want)
	}
	part := func(name, value string) string {
		return "--b\r\nContent-Disposition: form-data; name=\"" + name + "\"\r\n\r\n" + value + "\r\n"
	}
	r, err := ReadAs(Find("/v1/images/edits"), typeForm+"; boundary=b", []byte(part("model", "m")+part("svg[model]", "big")+part("size", "512x512")+"--b--"))
	if err != nil {
		t.Fatal(err)
	}
	same(t, "form", r.Others, []OtherModel{{Model: "big", Param: "svg", Extra: true}})
	same(t, "size", r.Size, "512x512")
}

func TestAmbiguousModelsAreRefused(t *testing.T) {
	var many []string
	for i := range maxOthers + 1 {
		many = append(many, fmt.Sprintf(`"m%d"`, i))
	}
	for params, param := range map[string]string{
		`"Models":["big"]`: "Models", `"models":[7]`: "models", `"models":[` + strings.Join(many, ",") + `]`: "models",
		`"fallbacks":[{"model":"a","model":"big"}]`:                      "fallbacks",
		`"tools":[{"type":"advisor","Model":"big"}]`:                     "tools",
		`"tools":[{"type":"advisor","type":"custom"}]`:                   "tools",
		`"thread":{"previous_message_id":"a","previous_message_id":"b"}`: "thread",
		`"thread":{"previous_message_id":7}`:                             "thread.previous_message_id",
	} {
		_, err := Read(Find(messagesPath), []byte(`{"model":"m",`+params+`}`))
		if e, ok := errors.AsType[*BodyError](err); !ok || e.Param != param {
			t.Errorf("%s: %#v", params, err)
		}
	}
}

func TestRequestListsItsHostedTools(t *testing.T) {
	r := read(t, responsesPath, `{"model":"m","tools":[{"type":"function"},{"name":"plain"},{"type":"bash_20250124"},{"type":"shell","environment":{"type":"local"}},
		{"type":"web_search_2025_08_26","search_context_size":"low"},{"type":"web_search"},{"type":"file_search"},{"type":"mcp"},{"type":"x_search"}]}`)
	same(t, "tools", r.Tools, []Tool{{Type: "web_search", Usage: "search_queries"}, {Type: "file_search", Usage: "file_searches"}, {Type: "mcp", Free: true}, {Type: "x_search"}})
	same(t, "context", r.SearchContext, "low")
	same(t, "shell", read(t, responsesPath, `{"model":"m","tools":[{"type":"shell","environment":{"type":"container_auto"}}]}`).Tools, []Tool{{Type: "shell", Usage: "containers"}})
}

func TestThreadIsStoredContext(t *testing.T) {
	r := read(t, messagesPath, `{"model":"m","thread":{"type":"continue","previous_message_id":"msg_1"}}`)
	if r.Previous != "msg_1" || r.PreviousParam != "thread.previous_message_id" || !r.Stores() || r.Kept() {
		t.Errorf("%q in %q, stored %t", r.Previous, r.PreviousParam, r.Stores())
	}
	same(t, "a new thread", read(t, messagesPath, `{"model":"m","thread":{"type":"create"}}`).Stores(), true)
	same(t, "none", read(t, messagesPath, `{"model":"m","thread":null}`).Stores(), false)
}

func TestSilentReasoningIsPossibleUnlessTurnedOff(t *testing.T) {
	for params, want := range map[string]bool{
		`"x":0`: true, `"reasoning":{"effort":"high"}`: true, `"thinking":{"type":"adaptive"}`: true, `"reasoning_effort":"high","thinking":{"type":"disabled"}`: true,
		`"reasoning_effort":"none"`: false, `"thinking":{"type":"disabled"}`: false,
	} {
		same(t, params, read(t, chatPath, `{"model":"m",`+params+`}`).MayReasonSilently(), want)
	}
	same(t, "embeddings", read(t, "/v1/embeddings", `{"model":"m"}`).MayReasonSilently(), false)
}

func TestStrictServerGetsTheBodyWithoutOurOptions(t *testing.T) {
	r := read(t, chatPath, `{"model":"m","stream":true}`)
	same(t, "body", string(r.PlainBody("n")), `{"model":"n","stream":true}`)
	rejection := []byte(`{"detail":[{"loc":["body","stream_options"]}]}`)
	theirs := read(t, chatPath, `{"model":"m","stream":true,"stream_options":{"include_usage":true}}`)
	got := []bool{r.RejectsStreamOptions(422, rejection), r.RejectsStreamOptions(500, rejection), r.RejectsStreamOptions(400, []byte(`{}`)), theirs.RejectsStreamOptions(422, rejection)}
	same(t, "rejected", got, []bool{true, false, false, false})
}
