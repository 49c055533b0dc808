package translate

import (
	"regexp"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate/mock"
)

var writtenMark = regexp.MustCompile(`(\w*)["}\]]*,\{?"(?:cache_control|cachePoint|prompt_cache_breakpoint|prompt_cache_options)":\{[^}]*?(\d+[mh])?"\}`)

func TestCacheMarksArriveWithTheirLifetimes(t *testing.T) {
	expand := strings.NewReplacer(
		"HOUR", `"cache_control":{"type":"ephemeral","ttl":"1h"}`, "MARK", `"cache_control":{"type":"ephemeral"}`,
		"POINT", `"prompt_cache_breakpoint":{"mode":"explicit","ttl":"12h"}`, "ONLY", `"prompt_cache_options":{"mode":"explicit"}`,
		"TEXT", `"type":"text","text"`, "USER", `"role":"user","content"`,
	)
	const agent = `{"system":[{TEXT:"a",HOUR},{TEXT:"b"}],"messages":[{USER:"c"},{"role":"assistant","content":[{"type":"tool_use","id":"i","name":"f","input":{}}]},` +
		`{USER:[{"type":"tool_result","tool_use_id":"i","content":"d",MARK}]}]}`
	const chat = `{"messages":[{"role":"system","content":"a"},{USER:"b",HOUR}]}`
	claude, caches := Target{API: Messages, Model: "claude-opus-5"}, map[string]bool{quirkCaching: true}
	for name, c := range map[string]struct {
		from           API
		body           string
		to             Target
		marks, dropped string // each mark with the word before it
	}{
		"Claude in a chat":    {Messages, agent, Target{API: Chat, Model: "anthropic/claude-opus-5"}, "a:1h b: c: d:", ""},
		"turned off":          {Messages, agent, Target{API: Chat, Model: "claude", Quirks: quirks{quirkCachePoints: "none"}}, "", "cache_control"},
		"an automatic cache":  {Messages, agent, Target{API: Chat, Model: "qwen"}, "", "cache_control"},
		"Qwen at a router":    {Messages, agent, Target{API: Chat, Model: "qwen", Host: "openrouter.ai"}, "a: d:", "cache_control.ttl"},
		"Claude in Responses": {Messages, agent, Target{API: Responses, Model: "claude", Host: "openrouter.ai"}, "encrypted_content:1h", ""},
		"OpenAI":              {Messages, agent, Target{API: Responses, Model: "gpt-6", OpenAI: true}, "a:30m d:", "cache_control.ttl"},
		"an older GPT":        {Messages, agent, Target{API: Responses, Model: "gpt-5.5", OpenAI: true}, "", "cache_control"},
		"on a message":        {Chat, chat, claude, "a:1h b:1h", ""},
		"an older Claude":     {Chat, chat, Target{API: Messages, Model: "claude-3-7", Bedrock: true}, "a: b:", "cache_control.ttl"},
		"Converse":            {Chat, chat, Target{API: Converse, Model: "claude", Features: caches}, "a:1h b:1h", ""},
		"Nova":                {Chat, chat, Target{API: Converse, Model: "nova", Features: caches}, "a: b:", "cache_control.ttl"},
		"on the request":      {Responses, `{HOUR,"input":"a"}`, claude, "a:1h", ""},
		"by the options":      {Responses, `{"prompt_cache_options":{"ttl":"30m"},"input":"a"}`, claude, "a:1h", ""},
		"on a tool":           {Responses, `{"tools":[{"type":"function","name":"f","parameters":{"properties":{},"type":"object"},HOUR}],"input":"a"}`, claude, "object:1h a:", ""},
		"a late system text":  {Chat, `{"messages":[{USER:"a"},{"role":"system","content":"b",HOUR}]}`, claude, ":1h", ""},
		"five marks":          {Chat, `{"messages":[{USER:"a",MARK},{USER:"b",MARK},{USER:"c",MARK},{USER:"d",MARK},{USER:"e",MARK}]}`, claude, "b: c: d: e:", "cache_control"},
		"to Responses":        {Chat, `{ONLY,"messages":[{USER:[{TEXT:"a",POINT},{TEXT:"b"}]}]}`, Target{API: Responses, Model: "gpt-6"}, "encrypted_content: a:12h", ""},
		"to a chat":           {Responses, `{"input":[{USER:[{TEXT:"a",POINT}]}]}`, Target{API: Chat, Model: "gpt-6"}, "a:12h", ""},
	} {
		c.to.Family = c.to.Model
		call, body, err := Request(c.from, []byte(expand.Replace(c.body)), false, c.to)
		if err == nil {
			_, err = mock.Read(string(c.to.API), c.to.Host, body)
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		var marks []string
		for _, m := range writtenMark.FindAllStringSubmatch(string(body), -1) {
			marks = append(marks, m[1]+":"+m[2])
		}
		if strings.Join(marks, " ") != c.marks || strings.Join(call.Dropped, " ") != c.dropped {
			t.Errorf("%s: the marks are %v without %v: %s", name, marks, call.Dropped, body)
		}
	}
}
