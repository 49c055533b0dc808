package provider

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// forms returns a response with these members as each kind of body that can carry it.
func forms(path, members string) map[string]string {
	event := func(data string) string { return "data: " + data + "\n\n" }
	switch path {
	case chatPath:
		return map[string]string{
			"whole":  `{"choices":[{"message":{"content":"Hello"}}],` + members + `}`,
			"stream": event(`{"choices":[{"delta":{"content":"Hello"}}]}`) + event(`{"choices":[],`+members+`}`) + event("[DONE]"),
		}
	case responsesPath:
		return map[string]string{
			"whole":  `{` + members + `}`,
			"stream": event(`{"type":"response.output_text.delta","delta":"Hello"}`) + event(`{"type":"response.completed","response":{`+members+`}}`),
		}
	case messagesPath:
		whole := []byte(`{` + members + `}`)
		stream := event(`{"type":"message_start","message":{"usage":{"output_tokens":1}}}`)
		_ = elements(member(whole, "content"), func(block []byte) bool {
			stream += event(`{"type":"content_block_start","content_block":` + string(block) + `}`)
			return true
		})
		stream += event(`{"type":"message_delta","delta":` + string(whole) + `,"usage":` + string(member(whole, "usage")) + `}`)
		return map[string]string{"whole": string(whole), "stream": stream}
	}
	return map[string]string{"whole": `{` + members + `}`}
}

// inEachForm reads a response, whole and streamed. params are those of the request besides its model "m".
func inEachForm(t *testing.T, name, path, params, members string, check func(*testing.T, *Request, *Answer)) {
	t.Helper()
	for form, body := range forms(path, strings.NewReplacer("\n", "", "\t", "").Replace(members)) {
		t.Run(name+"/"+form, func(t *testing.T) {
			r := read(t, path, strings.Replace(`{"model":"m",`+params+`}`, ",}", "}", 1))
			check(t, r, ReadAnswer(r, []byte(body)))
		})
	}
}

func same[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func TestUsageOfCompatibleServers(t *testing.T) {
	const base = `"usage":{"prompt_tokens":100,"completion_tokens":20,"total_tokens":120,`
	plain, cached := Usage{Input: 100, Output: 20}, Usage{Input: 100, Cached: 64, Output: 20}
	for name, c := range map[string]struct {
		members string
		want    Usage
	}{
		"DeepSeek":      {base + `"prompt_cache_hit_tokens":64,"prompt_cache_miss_tokens":36}`, cached},
		"DeepSeek both": {base + `"prompt_cache_hit_tokens":64,"prompt_tokens_details":{"cached_tokens":64}}`, cached},
		"Moonshot":      {base + `"cached_tokens":64}`, cached},
		"Mistral":       {base + `"num_cached_tokens":64}`, cached},
		"llama.cpp":     {base + `"prompt_tokens_details":{"cached_tokens":64}},"timings":{"cache_n":64,"prompt_ms":1.5}`, cached},
		"vLLM":          {base + `"prompt_tokens_details":null}`, plain},
		"Groq":          {base + `"queue_time":0.02,"prompt_time":0.003,"completion_time":0.1,"total_time":0.103},"service_tier":"on_demand"`, plain},
		"Groq apart":    {`"x_groq":{"id":"r",` + base + `"queue_time":0.02}}`, plain},
		"Azure":         {base + `"latency_checkpoint":{"engine_ttft_ms":31}}`, plain},
		"unknown zeros": {base + `"new":0,"newer":{"a":0.0,"b":[0],"c":null,"d":"text"}}`, plain},
		"predictions":   {base + `"completion_tokens_details":{"accepted_prediction_tokens":3,"rejected_prediction_tokens":4}}`, plain},
		"other numbers": {`"usage":{"prompt_tokens":1e2,"completion_tokens":20.0}`, plain},
		"Alibaba": {base + `"prompt_tokens_details":{"cache_type":"ephemeral","cache_creation_input_tokens":70,"cache_creation":{"ephemeral_5m_input_tokens":70}}}`,
			Usage{Input: 100, CacheCreation: 70, Output: 20}},
		"LiteLLM": {base + `"cache_read_input_tokens":64,"cache_creation_input_tokens":6,"prompt_tokens_details":{"cached_tokens":64}}`,
			Usage{Input: 100, Cached: 64, CacheCreation: 6, Output: 20}},
		"cache outside the prompt": {`"usage":{"prompt_tokens":36,"cache_read_input_tokens":64,"completion_tokens":20,"total_tokens":120}`, cached},
		"xAI": {`"usage":{"prompt_tokens":100,"completion_tokens":20,"total_tokens":620,"num_sources_used":0,"completion_tokens_details":{"reasoning_tokens":500}}`,
			Usage{Input: 100, Output: 520, Reasoning: 500}},
		"Gemini":             {`"model":"gemini-3-pro","usage":{"prompt_tokens":100,"completion_tokens":20,"total_tokens":620}`, Usage{Input: 100, Output: 520, Reasoning: 500}},
		"reasoning included": {base + `"completion_tokens_details":{"reasoning_tokens":15}}`, Usage{Input: 100, Output: 20, Reasoning: 15}},
		"12-hour cache": {base + `"prompt_tokens_details":{"cache_write_tokens":90,"cache_write_tokens_details":{"ttl_12h_tokens":60,"ttl_30m_tokens":30}}}`,
			Usage{Input: 100, CacheCreation: 90, CacheCreation12h: 60, Output: 20}},
		"cached media": {base + `"prompt_tokens_details":{"cached_tokens":64,"image_tokens":50,"audio_tokens":9,"video_tokens":7,"cached_tokens_details":{"image_tokens":40,"audio_tokens":5}}}`,
			Usage{Input: 100, Cached: 64, InputImage: 50, InputAudio: 9, InputVideo: 7, CachedImage: 40, CachedAudio: 5, Output: 20}},
		"search model": {`"model":"m-search-api",` + base + `"x":0}`, Usage{Input: 100, Output: 20, Searches: 1}},
	} {
		inEachForm(t, name, chatPath, "", c.members, func(t *testing.T, _ *Request, a *Answer) {
			same(t, "usage", a.Usage, c.want)
			if !a.Told || a.Uncertain != nil || a.Extra != nil {
				t.Errorf("reported %t, uncertain %v, extra %v", a.Told, a.Uncertain, a.Extra)
			}
		})
	}
}

func TestWhatIsNotUnderstoodIsMarked(t *testing.T) {
	const base = `"usage":{"prompt_tokens":100,"completion_tokens":20,`
	plain := Usage{Input: 100, Output: 20}
	for _, c := range []struct {
		members, mark string
		want          Usage
		told          bool
	}{
		{base + `"foo":3}`, "usage.foo", plain, true},
		{base + `"foo":"3"}`, "usage.foo", plain, true},
		{base + `"f o<o":[0,{"bar":0.5}]}`, "usage.f_o_o.bar", plain, true},
		{base + `"a":{"b":{"c":{"d":{"e":1}}}}}`, "usage.a.b.c.d", plain, true},
		{base + `"prompt_tokens_details":{"smell_tokens":3}}`, "usage.prompt_tokens_details.smell_tokens", plain, true},
		{base + `"prompt_tokens_details":7}`, "usage.prompt_tokens_details", plain, true},
		{base + `"cached_tokens":-4}`, "usage.cached_tokens", plain, true},
		{base + `"cached_tokens":400}`, "usage.cached_tokens", Usage{Input: 500, Cached: 400, Output: 20}, true},
		{base + `"num_sources_used":2}`, "usage.num_sources_used", plain, true},
		{base + `"cost":0.5}`, "usage.cost", plain, true},
		{base + `"cost_in_usd_ticks":-5}`, "usage.cost_in_usd_ticks", plain, true},
		{base + `"total_tokens":150}`, "usage.total_tokens", Usage{Input: 100, Output: 50}, true},
		{base + `"total_tokens":110}`, "usage.total_tokens", plain, true},
		{base + `"x":0},"service_tier":"turbo"`, "service_tier.turbo", plain, true},
		{base + `"x":0},"video_usage":{"frames":3}`, "video_usage.frames", plain, true},
		{base + `"speed":"warp"}`, "speed.warp", plain, true},
		{`"usage":{"prompt_tokens":"100","completion_tokens":20}`, "usage.prompt_tokens", plain, true},
		{`"usage":{"prompt_tokens":100,"completion_tokens":19.6}`, "usage.completion_tokens", plain, true},
		{`"usage":{"prompt_tokens":100,"completion_tokens":-20}`, "usage.completion_tokens", Usage{Input: 100}, false},
		{`"usage":{"prompt_tokens":100,"completion_tokens":1e300}`, "usage.completion_tokens", Usage{Input: 100}, false},
		{`"usage":{"prompt_tokens":100,"completion_tokens":{"n":20}}`, "usage.completion_tokens", Usage{Input: 100}, false},
		{`"usage":{"prompt_tokens":9223372036854775808,"completion_tokens":20}`, "usage.prompt_tokens", Usage{Output: 20}, false},
		{`"usage":{"promptTokens":100}`, "usage.promptTokens", Usage{}, false},
		{`"usage":[100,20]`, "usage", Usage{}, false},
		{`"usage":"lots"`, "usage", Usage{}, false},
	} {
		inEachForm(t, c.mark, chatPath, "", c.members, func(t *testing.T, _ *Request, a *Answer) {
			same(t, "usage", a.Usage, c.want)
			same(t, "marks", a.Uncertain, []string{c.mark})
			if a.Told != c.told || !a.Told && a.Counted(nil) == 0 || a.Unbilled() || a.CostStated {
				t.Errorf("reported %t, counted %d, unbilled %t, cost stated %t", a.Told, a.Counted(nil), a.Unbilled(), a.CostStated)
			}
		})
	}
	inEachForm(t, "completion window", responsesPath, `"background_options":{"completion_window":"8h"}`, `"usage":{"input_tokens":5,"output_tokens":2}`,
		func(t *testing.T, _ *Request, a *Answer) {
			same(t, "marks", a.Uncertain, []string{"background_options.completion_window"})
		})
}

func TestACompletionWindowIsASpeedAndThePreviewSearchAQuality(t *testing.T) {
	for params, want := range map[string]Part{
		`"background_options":{"completion_window":"8h"},"background":true`:      {Speed: "completion_window_8h"},
		`"background":true,"background_options":{"completion_window":"soonest"}`: {},
		`"background":true,"speed":"completion_window_8h"`:                       {Speed: "malformed"},
		`"tools":[{"type":"web_search_preview_2025_03_11"}]`:                     {Quality: "web_search_preview"},
		`"tools":[{"type":"web_search"}]`:                                        {},
	} {
		inEachForm(t, params, responsesPath, params, `"usage":{"input_tokens":5,"output_tokens":2}`, func(t *testing.T, r *Request, a *Answer) {
			got := a.Parts(r)[0]
			same(t, "terms", Part{Speed: got.Speed, Quality: got.Quality}, want)
			same(t, "marked", len(a.Uncertain) > 0, want.Speed == "malformed")
		})
	}
}

func TestZerosAreNotBelievedOfAResponseWithOutput(t *testing.T) {
	for usage, counted := range map[string]int64{
		`{"prompt_tokens":0,"completion_tokens":0,"total_tokens":0}`: 1,
		`{}`: 1,
		`{"prompt_tokens":9,"completion_tokens":0,"total_tokens":9}`: 1,
		`{"prompt_tokens":0,"completion_tokens":70}`:                 70,
	} {
		inEachForm(t, usage, chatPath, "", `"usage":`+usage, func(t *testing.T, _ *Request, a *Answer) {
			if a.Told || a.Counted(nil) != counted {
				t.Errorf("reported %t, counted %d, want %d", a.Told, a.Counted(nil), counted)
			}
		})
	}
	inEachForm(t, "with a cost", chatPath, "", `"usage":{"prompt_tokens":0,"completion_tokens":70,"cost":0.001}`, func(t *testing.T, _ *Request, a *Answer) {
		same(t, "reported", a.Told, true)
	})
	embedded := ReadAnswer(read(t, "/v1/embeddings", `{"model":"m"}`), []byte(`{"data":[{"embedding":[1]}],"usage":{"prompt_tokens":0,"total_tokens":0}}`))
	if embedded.Told {
		t.Error("an embedding of no tokens is believed")
	}
	drawn := ReadAnswer(read(t, "/v1/images/generations", `{"model":"m"}`), []byte(`{"data":[{"url":"x"}],"usage":{"input_tokens":0,"output_tokens":0}}`))
	same(t, "an image of no tokens", drawn.Usage, Usage{Images: 1})
}

func TestUsageOfARunningBackgroundResponseIsNotTheLast(t *testing.T) {
	a := ReadAnswer(read(t, responsesPath, `{"model":"m","background":true}`), []byte(`{"status":"in_progress","usage":{"input_tokens":9,"output_tokens":0}}`))
	if !a.Pending || a.Told {
		t.Errorf("pending %t, reported %t", a.Pending, a.Told)
	}
}

func TestStatedCostIsExact(t *testing.T) {
	for _, c := range []struct {
		members string
		nano    int64
		stated  bool
	}{
		{`"cost":0.0160614,"cost_details":{"upstream_inference_cost":0.0001},"server_tool_use_details":{"tool_calls_executed":1}`, 16_061_400, true},
		{`"cost":1.4e-05,"is_byok":false`, 14_000, true},
		{`"cost":4.1400000000000003e-05`, 41_400, true},
		{`"cost":9007.199254740993`, 9_007_199_254_741, true},
		{`"cost":0`, 0, true},
		{`"cost":0.00001,"is_byok":true,"cost_details":{"upstream_inference_cost":0.0002}`, 210_000, true},
		{`"cost":0,"is_byok":true,"cost_details":{"upstream_inference_cost":null}`, 0, false},
		{`"cost_in_usd_ticks":123455,"server_side_tool_usage_details":{"x_search_calls":6}`, 12_346, true},
		{`"cost_in_usd_ticks":0`, 0, false},
		{`"cost":{"request_cost":0.005,"total_cost":0.006},"citation_tokens":9,"search_context_size":"low"`, 6_000_000, true},
	} {
		for form, body := range forms(chatPath, `"usage":{"prompt_tokens":100,"completion_tokens":20,`+c.members+`}`) {
			r := read(t, chatPath, `{"model":"m"}`)
			r.CostInDollars = true
			if a := ReadAnswer(r, []byte(body)); a.Cost != c.nano || a.CostStated != c.stated || a.Uncertain != nil {
				t.Errorf("%s %s: %d, stated %t, uncertain %v; want %d", form, c.members, a.Cost, a.CostStated, a.Uncertain, c.nano)
			}
		}
	}
	for name, want := range map[string]bool{"openrouter": true, "openrouter.ai": true, "eu.openrouter.ai": true, "notopenrouter.ai": false, "": false} {
		same(t, name, StatesDollars("x", name), want)
	}
}

func TestErrorWithStatus200CostsNothingUnlessSomethingWasMade(t *testing.T) {
	for _, c := range []struct {
		path, body string
		unbilled   bool
	}{
		{chatPath, `{"error":{"message":"Busy.","code":502}}`, true},
		{chatPath, `{"error":"Busy.","choices":[],"usage":{"prompt_tokens":0,"completion_tokens":0}}`, true},
		{chatPath, `{"object":"error","message":"Busy."}`, true},
		{chatPath, `data: {"error":{"message":"Busy."}}`, true},
		{messagesPath, `{"type":"error","error":{"type":"overloaded_error"}}`, true},
		{messagesPath, "event: error\n" + `data: {"type":"error"}`, true},
		{responsesPath, `{"status":"failed","error":{"code":"server_error"},"output":[],"usage":null}`, true},
		{responsesPath, `data: {"type":"response.failed","response":{"output":[]}}`, true},
		{"/v1/images/generations", `{"error":{"message":"Busy."}}`, true},
		{chatPath, `{"error":null}`, false},
		{chatPath, `{"error":{ }}`, false},
		{chatPath, `{"error":false}`, false},
		{chatPath, `{"error":{"code":502},"usage":{"prompt_tokens":9}}`, false},
		{chatPath, `{"error":{"code":502},"usage":{"prompt_tokens":-9}}`, false},
		{chatPath, `{"error":{"code":502},"choices":[{"message":{"content":"Hel"}}]}`, false},
		{chatPath, `data: {"choices":[{"delta":{"content":"Hel"}}]}` + "\n\n" + `data: {"error":{"code":502}}`, false},
		{responsesPath, `data: {"type":"response.output_item.added","item":{"type":"reasoning"}}` + "\n\n" + `data: {"type":"error"}`, false},
	} {
		if a := ReadAnswer(read(t, c.path, `{"model":"m"}`), []byte(c.body)); a.Unbilled() != c.unbilled {
			t.Errorf("%s: unbilled %t", c.body, a.Unbilled())
		}
	}
}

func TestTruncatedResponseIsNeverFree(t *testing.T) {
	const body = `{"choices":[{"message":{"content":"one two three four"}}],"usage":{"prompt_tokens":100,"completion_tokens":20}}`
	r := read(t, chatPath, `{"model":"m"}`)
	for n := range len(body) {
		a := ReadAnswer(r, []byte(body[:n]))
		if !a.Broken || a.Unbilled() || a.Told && a.Usage != (Usage{Input: 100, Output: 20}) {
			t.Errorf("%s: broken %t, reported %t, %+v", body[:n], a.Broken, a.Told, a.Usage)
		}
		same(t, "marks", a.Uncertain, []string{"response"})
		if !a.Told && n >= strings.Index(body, " four") && a.Counted(nil) < 3 {
			t.Errorf("%s: counted %d", body[:n], a.Counted(nil))
		}
	}
}

func TestReportedKeepsNumbersOnlyAndIsBounded(t *testing.T) {
	const members = `"usage":{"input_tokens":5,"output_tokens":2,"note":"secret","cost":1.5e-3,"zero":0,"list":[{"n":7}]},"tool_usage":{"web_search":{"num_requests":2}}`
	inEachForm(t, "plain", responsesPath, "", members, func(t *testing.T, _ *Request, a *Answer) {
		same(t, "numbers", a.Reported(), map[string]json.Number{
			"input_tokens": "5", "output_tokens": "2", "cost": "1.5e-3", "list.0.n": "7", "tool_usage.web_search.num_requests": "2"})
	})
	var many strings.Builder
	for i := range 200 {
		fmt.Fprintf(&many, `"n%d":1,`, i)
	}
	inEachForm(t, "many", responsesPath, "", `"usage":{"details":{`+many.String()+`"x":0},"input_tokens":5}`, func(t *testing.T, _ *Request, a *Answer) {
		if got := a.Reported(); len(got) != maxReported || got["input_tokens"] != "5" || len(a.Uncertain) != maxMarks {
			t.Errorf("%d marks, and %v", len(a.Uncertain), got)
		}
	})
}

func TestEveryFieldOfUsageHasANameAndAdds(t *testing.T) {
	var u Usage
	for _, field := range u.fields() {
		*field = 1
	}
	b, _ := json.Marshal(u.Add(u))
	var byField map[string]int64
	if err := json.Unmarshal(b, &byField); err != nil {
		t.Fatal(err)
	}
	for name, n := range byField {
		same(t, name, n, 2)
	}
	same(t, "amounts", len(u.Amounts()), len(byField)+1)
}
