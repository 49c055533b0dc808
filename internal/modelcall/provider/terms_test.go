package provider

import (
	"fmt"
	"strings"
	"testing"
)

func TestPartsOfAResponse(t *testing.T) {
	const (
		advisor  = `"tools":[{"type":"advisor_20260301","name":"advisor","model":"big"}]`
		fallback = `"fallbacks":[{"model":"spare"}]`
		drawing  = `"tools":[{"type":"image_generation","model":"draw","quality":"low"}]`
		small    = `"usage":{"input_tokens":50,"output_tokens":5}`
	)
	main := func(u Usage) Part { return Part{Asked: "m", Usage: u} }
	declined := func(category string, output int) string {
		return fmt.Sprintf(`"content":[{"type":"fallback","to":{"model":"spare-1"},"trigger":{"category":%s}}],"usage":{"input_tokens":40,"output_tokens":9,"iterations":[
			{"type":"message","model":"m-1","input_tokens":45,"output_tokens":%d},
			{"type":"message","model":"spare-1","input_tokens":15,"output_tokens":4},
			{"type":"fallback_message","model":"spare-1","input_tokens":25,"output_tokens":5}]}`, category, output)
	}
	spare := Part{Model: "spare-1", Asked: "m", Usage: Usage{Input: 40, Output: 9}}
	for name, c := range map[string]struct {
		path, params, members string
		want                  []Part
		marks                 []string
	}{
		"tier served":    {responsesPath, `"service_tier":"priority"`, small + `,"service_tier":"default"`, []Part{main(Usage{Input: 50, Output: 5})}, nil},
		"tier asked for": {responsesPath, `"service_tier":"fast"`, small, []Part{{Asked: "m", Tier: "priority", Usage: Usage{Input: 50, Output: 5}}}, nil},
		"ultrafast":      {responsesPath, "", small + `,"service_tier":"ultrafast"`, []Part{{Asked: "m", Tier: "ultrafast", Usage: Usage{Input: 50, Output: 5}}}, nil},
		"standard speed": {messagesPath, `"speed":"fast","inference_geo":"us"`, `"usage":{"input_tokens":50,"output_tokens":5,"speed":"standard","inference_geo":"global"}`,
			[]Part{main(Usage{Input: 50, Output: 5})}, nil},
		"advisor": {messagesPath, advisor, `"content":[{"type":"server_tool_use","name":"advisor"}],
			"usage":{"input_tokens":30,"output_tokens":7,"service_tier":"priority","speed":"fast","inference_geo":"us","iterations":[
			{"type":"message","input_tokens":10,"output_tokens":3},
			{"type":"advisor_message","model":"big-1","input_tokens":800,"cache_creation_input_tokens":100,"cache_creation":{"ephemeral_1h_input_tokens":100},"output_tokens":600},
			{"type":"message","input_tokens":20,"output_tokens":4}]}`, []Part{
			{Asked: "m", Tier: "priority", Speed: "fast", Region: "us", Usage: Usage{Input: 30, Output: 7}},
			{Model: "big-1", Asked: "big", Tier: "priority", Region: "us", Usage: Usage{Input: 900, CacheCreation: 100, CacheCreation1h: 100, Output: 600}}}, nil},
		"advisor without usage": {messagesPath, advisor, `"content":[{"type":"server_tool_use","name":"advisor"}],"usage":{"input_tokens":5000,"output_tokens":5}`,
			nil, []string{"tool.advisor"}},
		"compaction": {messagesPath, "", `"usage":{"input_tokens":30,"output_tokens":7,"iterations":[
			{"type":"compaction","input_tokens":9000,"output_tokens":200},{"type":"message","input_tokens":30,"output_tokens":7}]}`,
			[]Part{main(Usage{Input: 30, Output: 7}), main(Usage{Input: 9000, Output: 200})}, nil},
		"compaction alone": {messagesPath, "", `"content":[{"type":"compaction","content":"So far."}],"usage":{"input_tokens":0,"output_tokens":0,"iterations":[
			{"type":"compaction","input_tokens":9000,"output_tokens":200}]}`, []Part{main(Usage{}), main(Usage{Input: 9000, Output: 200})}, nil},
		"unknown iteration": {messagesPath, "", `"usage":{"input_tokens":30,"output_tokens":7,"iterations":[{"type":"critic","input_tokens":70,"output_tokens":2}]}`,
			[]Part{main(Usage{Input: 30, Output: 7}), main(Usage{Input: 70, Output: 2})}, []string{"usage.iterations.critic"}},
		"declined free":      {messagesPath, fallback, declined(`"cyber"`, 0), []Part{spare}, nil},
		"declined, no cause": {messagesPath, fallback, declined(`null`, 0), []Part{spare}, nil},
		"declined billed":    {messagesPath, fallback, declined(`"bio"`, 0), []Part{spare, {Model: "m-1", Asked: "m", Usage: Usage{Input: 45}}}, nil},
		"declined partway":   {messagesPath, fallback, declined(`"cyber"`, 6), []Part{spare, {Model: "m-1", Asked: "m", Usage: Usage{Input: 45, Output: 6}}}, nil},
		"declined, new cause": {messagesPath, fallback, declined(`"novel"`, 0),
			[]Part{spare, {Model: "m-1", Asked: "m", Usage: Usage{Input: 45}}}, []string{"refusal.novel"}},
		"free refusal": {messagesPath, "", `"stop_details":{"type":"refusal","category":"cyber"},"usage":{"input_tokens":50,"output_tokens":0}`, []Part{main(Usage{})}, nil},
		"billed refusal": {messagesPath, "", `"stop_details":{"type":"refusal","category":"bio"},"usage":{"input_tokens":50,"output_tokens":0}`,
			[]Part{main(Usage{Input: 50})}, nil},
		"code execution": {messagesPath, `"tools":[{"type":"code_execution_20260521"}]`, `"content":[{"type":"server_tool_use","name":"bash_code_execution"}],` + small,
			[]Part{main(Usage{Input: 50, Output: 5, CodeExecutions: 1})}, nil},
		"code execution of a search": {messagesPath, `"tools":[{"type":"web_search_20260209"}]`, `"content":[{"type":"server_tool_use","name":"code_execution"}],
			"usage":{"input_tokens":50,"output_tokens":5,"server_tool_use":{"web_search_requests":2,"web_fetch_requests":1}}`, []Part{main(Usage{Input: 50, Output: 5, Searches: 2})}, nil},
		"billable searches": {responsesPath, "", `"output":[{"type":"web_search_call"},{"type":"web_search_call"}],"tool_usage":{"image_gen":{"input_tokens":0},"web_search":{"num_requests":1}},` + small,
			[]Part{main(Usage{Input: 50, Output: 5, Searches: 1})}, nil},
		"pages are no searches": {responsesPath, "", `"output":[{"type":"web_search_call","action":{"type":"search"}},{"type":"web_search_call","action":{"type":"open_page"}},
			{"type":"web_search_call","status":"failed"}],` + small, []Part{main(Usage{Input: 50, Output: 5, Searches: 1})}, nil},
		"chat search": {chatPath, `"web_search_options":{"search_context_size":"high"}`, small,
			[]Part{{Asked: "m", SearchContext: "high", Usage: Usage{Input: 50, Output: 5, Searches: 1}}}, nil},
		"files and containers": {responsesPath, `"tools":[{"type":"code_interpreter","container":"old"}]`, `"output":[{"type":"file_search_call"},{"type":"file_search_call"},
			{"type":"code_interpreter_call","container_id":"old"},{"type":"code_interpreter_call","container_id":"a"},{"type":"code_interpreter_call","container_id":"a"},
			{"type":"shell_call","environment":{"container_id":"b"}},{"type":"shell_call","environment":{"type":"local"}}],` + small,
			[]Part{main(Usage{Input: 50, Output: 5, FileSearches: 2, Containers: 2})}, nil},
		"large container": {responsesPath, `"tools":[{"type":"code_interpreter","container":{"type":"auto","memory_limit":"16g"}}]`,
			`"output":[{"type":"code_interpreter_call","container_id":"a"}],` + small, []Part{main(Usage{Input: 50, Output: 5, Containers: 1})}, []string{"tool.container"}},
		"unknown tool":       {responsesPath, "", `"output":[{"type":"maps_call"}],` + small, []Part{main(Usage{Input: 50, Output: 5})}, []string{"tool.maps"}},
		"unknown tool usage": {responsesPath, "", `"tool_usage":{"maps":{"n":1}},` + small, []Part{main(Usage{Input: 50, Output: 5})}, []string{"tool_usage.maps.n"}},
		"image tool": {responsesPath, drawing, `"output":[{"type":"image_generation_call","svg_usage":{"model":"author","input_tokens":70,"output_tokens":900,"reasoning_tokens":300,"total_tokens":970}}],
			"tools":[{"type":"image_generation","model":"draw-1"}],"tool_usage":{"image_gen":{"input_tokens":80,"output_tokens":1000,"total_tokens":1080,"input_tokens_details":{"image_tokens":60},
			"cached_tokens":30,"cached_tokens_details":{"cached_image_tokens":25,"cached_text_tokens":5}}},` + small, []Part{
			main(Usage{Input: 50, Output: 5}),
			{Model: "draw-1", Asked: "draw", Usage: Usage{Input: 80, InputImage: 60, Cached: 30, CachedImage: 25, Output: 1000, OutputImage: 1000}},
			{Model: "author", Asked: "m", Usage: Usage{Input: 70, Output: 900, Reasoning: 300}}}, nil},
		"image tool without usage": {responsesPath, drawing, `"output":[{"type":"image_generation_call"},{"type":"image_generation_call"}],` + small,
			[]Part{main(Usage{Input: 50, Output: 5}), {Asked: "draw", Usage: Usage{Input: 400, Output: 1000, OutputImage: 1000}}}, []string{"tool.image_generation"}},
		"image size": {"/v1/images/generations", `"size":"auto","quality":"hd"`, `"size":"1536x1024","data":[{},{}]`,
			[]Part{{Asked: "m", Size: "1536x1024", Quality: "hd", Usage: Usage{Images: 2}}}, nil},
		"SVG": {"/v1/images/generations", `"svg":{"model":"author"}`, small + `,"svg_usage":{"model":"author-1","input_tokens":70,"output_tokens":900}`,
			[]Part{main(Usage{Input: 50, Output: 5, OutputImage: 5}), {Model: "author-1", Asked: "author", Usage: Usage{Input: 70, Output: 900}}}, nil},
	} {
		inEachForm(t, name, c.path, c.params, c.members, func(t *testing.T, r *Request, a *Answer) {
			same(t, "reported", a.Told, true)
			same(t, "marks", a.Uncertain, c.marks)
			if c.want != nil {
				same(t, "parts", a.Parts(r), c.want)
			} else if len(a.Extra) != 1 || a.Extra[0].Asked != "big" || a.Extra[0].Usage.Input < a.Usage.Input || a.Extra[0].Usage.Output != advisorTokens {
				t.Errorf("the estimate is %+v", a.Extra)
			}
		})
	}
}

func TestPartsBeyondTheBoundAreSummed(t *testing.T) {
	for name, models := range map[string]int{"two models": 2, "a model each": 100} {
		var list strings.Builder
		for i := range 100 {
			fmt.Fprintf(&list, `{"type":"advisor_message","model":"a%d","input_tokens":10,"output_tokens":1},`, i%models)
		}
		inEachForm(t, name, messagesPath, "", `"usage":{"input_tokens":5,"output_tokens":2,"iterations":[`+list.String()+`{"type":"message"}]}`, func(t *testing.T, r *Request, a *Answer) {
			same(t, "total", a.Total(), Usage{Input: 1005, Output: 102})
			same(t, "marks", a.Uncertain, []string{"parts"})
			if n := len(a.Parts(r)); n > maxParts {
				t.Errorf("%d parts", n)
			}
		})
	}
}
