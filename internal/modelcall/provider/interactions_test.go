package provider

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func readInteractionWith(members string) (*Request, error) {
	return Read(Match("/v1/interactions"), []byte(`{"model":"m",`+members+`}`))
}

func TestAnInteractionThatCannotBePricedIsRefusedByName(t *testing.T) {
	for members, name := range map[string]string{
		`"agent":"deep-research"`: "agent", `"background":"true"`: "background", `"environment":"remote"`: "environment",
		`"webhookConfig":{}`: "webhook_config", `"service_tier":"deferred"`: "service_tier", `"tools":[{"mcp_server":{}}]`: "no type",
		`"previous_interaction_id":"a","previousInteractionId":"b"`: "two spellings",
		`"background":false,"agent":null`:                           "<nil>",
	} {
		if _, err := readInteractionWith(members); !strings.Contains(fmt.Sprint(err), name) {
			t.Errorf("%s: %v", members, err)
		}
	}
}

func TestAnInteractionsLimitIsLoweredInItsOwnSpelling(t *testing.T) {
	for members, want := range map[string]string{
		`"input":"a"`: `{"generation_config":{"max_output_tokens":20},"model":"m","input":"a"}`,
		`"generationConfig":{"maxOutputTokens":900}`: `{"model":"m","generationConfig":{"maxOutputTokens":20}}`,
	} {
		r, _ := readInteractionWith(members)
		if got := string(r.Limited(20, "").Body("m")); got != want {
			t.Errorf("%s becomes %s", members, got)
		}
	}
}

func TestAnInteractionNamesStoredFiles(t *testing.T) {
	for input, want := range map[string]int{
		`{"type":"document","uri":"files/a"}`:                                     1,
		`[{"type":"user_input","content":[{"type":"video","uri":"gs://a"}]}]`:     1,
		`[{"type":"function_result","result":[{"type":"image","uri":"gs://a"}]}]`: 1,
		`[{"type":"function_result","result":{"uri":"file:///a","file_id":"7"}}]`: 0,
		`[{"type":"image","uri":"https://example.com/a.png"}]`:                    0,
	} {
		if refs, err := References([]byte(`{"input":` + input + `}`)); len(refs) != want || err != nil {
			t.Errorf("%s names %v: %v", input, refs, err)
		}
	}
}

const interactionCounts = `"total_input_tokens":100,"total_output_tokens":10,"total_thought_tokens":30`

var interactionBills = []struct {
	tool, step, usage string
	want              Usage
	marks             string
}{
	{"function", `{"type":"thought"}`, `"total_cached_tokens":60,"total_tokens":140`, Usage{Input: 100, Cached: 60}, ""},
	{"function", `{"type":"thought"}`, `"input_tokens_by_modality":[{"modality":"audio","tokens":70}]`, Usage{Input: 100, InputAudio: 70}, ""},
	{"url_context", `{"type":"url_context_call"}`, `"total_tool_use_tokens":500`, Usage{Input: 600}, ""},
	{"google_search", `{"type":"google_search_call","arguments":{"queries":["a","b","a"]}}`, `"total_tool_use_tokens":500`, Usage{Input: 100, Searches: 2}, ""},
	{"google_maps", `{"type":"google_maps_call"}`, `"grounding_tool_count":[{"type":"google_maps","count":3}]`, Usage{Input: 100, MapsQueries: 3}, ""},
	{"function", `{"type":"thought"}`, `"total_audio_seconds":4`, Usage{Input: 100}, "usage.total_audio_seconds"},
}

func interactionResponses(step, usage string) [2]string {
	end := `"id":"v1_a","usage":{` + interactionCounts + "," + usage + `}}`
	return [2]string{
		`{"steps":[` + step + `],` + end,
		`data: {"event_type":"step.start","step":` + step + "}\n\n" + `data: {"event_type":"interaction.completed","interaction":{` + end + "}\n\ndata: [DONE]\n\n",
	}
}

func TestAnInteractionIsBilledAlikeWholeAndStreamed(t *testing.T) {
	for _, c := range interactionBills {
		r, _ := readInteractionWith(`"tools":[{"type":"` + c.tool + `"}]`)
		c.want.Output, c.want.Reasoning = 40, 30
		for _, response := range interactionResponses(c.step, c.usage) {
			a := ReadAnswer(r, []byte(response))
			if a.Usage != c.want || !a.HasFinalUsage() || a.ID != "v1_a" || strings.Join(a.Uncertain, " ") != c.marks {
				t.Errorf("%s: %+v %v", response, a.Usage, a.Uncertain)
			}
		}
	}
}

func TestAnInteractionsUsageSoFarIsNotFinal(t *testing.T) {
	r, _ := readInteractionWith(`"stream":true`)
	s := NewStream(r)
	s.Pass([]byte(`data: {"event_type":"step.delta","delta":{"type":"text","text":"Hi"},"metadata":{"usage":{` + interactionCounts + "}}}\n\n"))
	s.Finish(nil)
	if s.HasFinalUsage() || s.Usage.Output != 40 {
		t.Errorf("final: %t, %+v", s.HasFinalUsage(), s.Usage)
	}
}

func FuzzInteraction(f *testing.F) {
	for _, c := range interactionBills {
		for _, response := range interactionResponses(c.step, c.usage) {
			f.Add(`"input":[`+c.step+`],"response_format":{"type":"image"},"generation_config":{}`, response)
		}
	}
	f.Fuzz(func(t *testing.T, members, response string) {
		r, err := readInteractionWith(members)
		if err != nil {
			return
		}
		r.References()
		if u := ReadAnswer(r, []byte(response)).Usage; u.Input < 0 || u.Output < 0 || !json.Valid(r.Limited(20, "").Body("other")) {
			t.Errorf("%+v, %s", u, r.Limited(20, "").Body("other"))
		}
	})
}
