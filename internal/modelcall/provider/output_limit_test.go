package provider

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
)

func readAt(path, body string) (*Request, error) {
	return Read(Match(path), []byte(body))
}

var limitCases = []struct {
	path, body, want, field string
}{
	{"/v1/chat/completions", `{ "model":"m", "max_tokens" : 900 }`, `{ "model":"m", "max_tokens" : 50 }`, ""},
	{"/v1/chat/completions", `{"model":"m","max_tokens":9e2,"max_completion_tokens":20}`, `{"model":"m","max_tokens":50,"max_completion_tokens":20}`, ""},
	{"/v1/chat/completions", `{"model":"m","max_\u0074okens":900,"n":2}`, `{"model":"m","max_\u0074okens":50,"n":2}`, limitOfOpenAIChat},
	{"/v1/chat/completions", `{"model":"m"}`, `{"max_tokens":50,"model":"m"}`, ""},
	{"/v1/chat/completions", `{"model":"m","max_tokens":-1}`, `{"model":"m","max_tokens":50}`, ""},
	{"/v1/chat/completions", `{"model":"m","max_tokens":0,"max_completion_tokens":900}`, `{"model":"m","max_tokens":0,"max_completion_tokens":50}`, ""},
	{"/v1/chat/completions", `{"model":"gpt-oss-20b"}`, `{"max_tokens":50,"model":"gpt-oss-20b"}`, ""},
	{"/v1/chat/completions", `{"model":"m","max_tokens":null}`, `{"max_completion_tokens":50,"model":"m","max_tokens":null}`, limitOfOpenAIChat},
	{"/v1/chat/completions", `{"model":"openai/gpt-5"}`, `{"max_completion_tokens":50,"model":"openai/gpt-5"}`, ""},
	{"/v1/completions", `{"model":"m","max_tokens":900}`, `{"model":"m","max_tokens":50}`, limitOfOpenAIChat},
	{"/v1/responses", `{"model":"m","max_output_tokens":null}`, `{"model":"m","max_output_tokens":50}`, limitOfOpenAIChat},
	{"/v1/messages", `{"model":"m","max_tokens":900,"thinking":{"budget_tokens":30},"fallbacks":[{"model":"a","max_tokens":70},"b",{"model":"c"}]}`,
		`{"model":"m","max_tokens":50,"thinking":{"budget_tokens":30},"fallbacks":[{"model":"a","max_tokens":50},"b",{"model":"c"}]}`, ""},
	{geminiPath, `{"contents":[]}`, `{"generationConfig":{"maxOutputTokens":50},"contents":[]}`, ""},
	{geminiPath, `{"generationConfig":{ }}`, `{"generationConfig":{"maxOutputTokens":50 }}`, ""},
	{geminiPath, `{"generationConfig":null}`, `{"generationConfig":{"maxOutputTokens":50}}`, ""},
	{geminiPath, `{"generation_config":{"topK":1,"max_output_tokens":"900"}}`, `{"generation_config":{"topK":1,"max_output_tokens":50}}`, ""},
	{conversePath, `{"inferenceConfig":{"topP":1}}`, `{"inferenceConfig":{"maxTokens":50,"topP":1}}`, ""},
	{conversePath, `{"inferenceConfig":{"maxTokens":900},"additionalModelRequestFields":{"max_tokens":800}}`, `{"inferenceConfig":{"maxTokens":50},"additionalModelRequestFields":{"max_tokens":50}}`, ""},
	{invokePath, `{"anthropic_version":"v","max_tokens":900}`, `{"anthropic_version":"v","max_tokens":50}`, ""},
	{invokePath, `{"prompt":"x","max_gen_len":900}`, `{"prompt":"x","max_gen_len":50}`, ""},
	{invokePath, `{"textGenerationConfig":{"maxTokenCount":900}}`, `{"textGenerationConfig":{"maxTokenCount":50}}`, ""},
}

func TestOnlyTheOutputLimitIsEditedInEveryAPI(t *testing.T) {
	for _, c := range limitCases {
		r, err := readAt(c.path, c.body)
		if err != nil {
			t.Fatal(c.body, err)
		}
		if got := string(r.Limited(50, c.field).Body(r.Model)); got != c.want || string(r.Body(r.Model)) != c.body {
			t.Errorf("%s becomes %s, want %s", c.body, got, c.want)
		}
	}
}

func TestALimitsNameInAnotherCaseIsRefusedInEveryAPI(t *testing.T) {
	onTheWayToALimit := regexp.MustCompile(`"(max\w+|\w+onfig|fallbacks|additionalModelRequestFields)"`)
	refused := func(path, body string) bool {
		r, err := readAt(path, body)
		return err != nil || r.CheckLimitNames() != nil
	}
	for _, c := range limitCases {
		if refused(c.path, c.body) || refused(c.path, c.want) {
			t.Errorf("%s or %s is refused", c.body, c.want)
		}
		for _, at := range onTheWayToALimit.FindAllStringIndex(c.want, -1) {
			for _, end := range []int{at[0] + 2, at[1]} { // the first letter, and all
				body := c.want[:at[0]] + strings.ToUpper(c.want[at[0]:end]) + c.want[end:]
				if !refused(c.path, body) {
					t.Errorf("%s is taken", body)
				}
			}
		}
	}
}

func TestTheLeastLimitIsAboveTheBudgetForThinking(t *testing.T) {
	for _, c := range []struct {
		path, body string
		want       int64
	}{
		{"/v1/responses", `{"model":"m","reasoning":{"effort":"high"}}`, 16},
		{"/v1/messages", `{"model":"m","thinking":{"type":"enabled","budget_tokens":2000}}`, 2001},
		{"/v1/chat/completions", `{"model":"m","reasoning":{"max_tokens":2000}}`, 2001},
		{conversePath, `{"additionalModelRequestFields":{"thinking":{"budget_tokens":2000}}}`, 2001},
	} {
		if r, err := readAt(c.path, c.body); err != nil || r.LeastLimit() != c.want {
			t.Errorf("%s: %v, want %d", c.body, err, c.want)
		}
	}
}

func TestALimitOfZeroIsFoundInEveryAPI(t *testing.T) {
	for _, c := range []struct {
		path, body       string
		stated, noOutput bool
	}{
		{"/v1/messages", `{"model":"m","max_tokens":0}`, true, true},
		{"/v1/messages", `{"model":"m","max_tokens":0,"fallbacks":[{"model":"a","max_tokens":70}]}`, true, false},
		{"/v1/completions", `{"model":"m","max_tokens":0.0}`, true, true},
		{"/v1/chat/completions", `{"model":"m","max_completion_tokens":0}`, true, false},
		{"/v1/chat/completions", `{"model":"m","max_tokens":null}`, false, false},
		{"/v1/chat/completions", `{"model":"m","max_tokens":-1}`, false, false},
		{"/v1/responses", `{"model":"m","max_output_tokens":0}`, true, false},
		{geminiPath, `{"generation_config":{"max_output_tokens":"0"}}`, true, false},
		{conversePath, `{"inferenceConfig":{"maxTokens":0}}`, true, false},
	} {
		r, err := readAt(c.path, c.body)
		if err != nil {
			t.Fatal(c.body, err)
		}
		if stated, noOutput := r.ZeroLimit(); stated != c.stated || noOutput != c.noOutput {
			t.Errorf("%s at %s: %t %t", c.body, c.path, stated, noOutput)
		}
	}
}

// Whatever limit the gateway reads in a request, it reads at most the lowered one in what it sends.
func FuzzLimited(f *testing.F) {
	for i, c := range limitCases {
		f.Add(uint8(i), c.body)
	}
	f.Add(uint8(0), `{"model":"0","mAX_tokens":100}`)
	f.Fuzz(func(t *testing.T, i uint8, body string) {
		c := limitCases[int(i)%len(limitCases)]
		r, err := readAt(c.path, body)
		if err != nil || r.CheckLimitNames() != nil {
			return
		}
		if _, err := r.LimitToAdd(50); err != nil && r.Limit == 0 {
			return
		}
		if stated, _ := r.ZeroLimit(); stated && r.Limit > 0 {
			t.Fatalf("%s has the limits 0 and %d", body, r.Limit)
		}
		sent := r.Limited(50, c.field).Body(r.Model)
		after, err := readAt(c.path, string(sent))
		if !json.Valid(sent) || err != nil || after.Limit > 50*after.Choices {
			t.Fatalf("%s becomes %s: %v", body, sent, err)
		}
	})
}
