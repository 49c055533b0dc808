package reference

import (
	"cmp"
	"go/types"
	"io/fs"
	"regexp"
	"strings"
)

const asInThePriceBook = "As [in the price book](../translation.md#facts-about-models)."

var quirkEffects = map[string]string{
	"family":                                 "The name of a model, whose built-in quirks then apply.",
	"call_ids":                               "The form of a tool call's id. `function_index` is `functions.NAME:0`.",
	"supports_user_after_tool":               "`false`: an assistant's turn separates a tool's result from the user's text.",
	"supports_late_system_messages":          "`true`: they keep their role, at Chat Completions and Responses.",
	"supports_message_phase":                 "`true`: an assistant's text is `commentary` in a turn with calls, and otherwise `final_answer`.",
	"reasoning_control":                      "How an effort is sent. `thinking_type` turns reasoning off by `thinking.type`.",
	"reasoning_history":                      "Which reasoning goes back at Chat Completions. `required`: with every tool call.",
	"supports_reasoning_summaries":           "`false`: none is asked for. OpenAI refuses them for an organization that is not verified.",
	"supports_forced_tool_use_with_thinking": "`false`: a forced tool turns thinking off.",
	"supports_json_with_tools":               "`false`: beside tools, JSON is only asked for.",
	"supports_root_unions":                   "`false`: they are merged.",
	"supports_media_urls":                    "`false`: they are refused.",
	"supports_temperature_with_top_p":        "`false`: `top_p` is dropped beside a temperature.",
	"max_stop_sequences":                     "How many the provider gets. The gateway applies the rest.",
	"supports_blank_stop_sequences":          "`false`: the gateway applies them.",
	"output_limit_field":                     "The name of the output limit at Chat Completions.",
	"default_output_tokens":                  "The limit at Messages, if neither the request nor the price book has one. Default: 8,192.",
	"cache_points":                           "Where the [cache is marked](../translation.md#prompt-caches), for a model that caches only on request.",
	"embeddings":                             "The request's form: `titan`, `nova` or `cohere` at Bedrock, `predict` or `embed_content` on Vertex.",
	"max_embedding_inputs":                   "The most texts of one request.",
	"overflow_message":                       "Words, in any case, by which the server's error is a context overflow. Many servers' words are built in.",
	"normal_finish_reason":                   "The server's own word for a normal end. `eos`, `eos_token` and every vendor's word are built in.",
	"supports_litellm_fields":                "`true`: native calls [keep them](../translation.md#litellms-fields).",
	"supports_reasoning":                     asInThePriceBook,
	"supports_adaptive_thinking":             asInThePriceBook,
	"thinking_always_on":                     asInThePriceBook,
	"supports_sampling_params":               asInThePriceBook,
	"supports_forced_tool_use":               asInThePriceBook,
	"supports_native_structured_output":      asInThePriceBook,
	"supports_assistant_prefill":             asInThePriceBook,
	"supports_media_in_tool_response":        asInThePriceBook,
}

// quirkConditions puts the conditions of built-in quirks into words.
var quirkConditions = map[string]string{
	"atOpenAI":           "at OpenAI and Azure",
	"atVertex":           "on Vertex",
	"outsideVertex":      "outside Vertex",
	"atCloud":            "on Bedrock and Vertex",
	"atBedrock":          "on Bedrock",
	"atOpenRouter":       "at OpenRouter",
	"atDeepSeek":         "at `api.deepseek.com`",
	"(*Target).unlisted": "if the price book lacks the model",
}

var webAddress = regexp.MustCompile(`https://[^\s,]+`)

// Quirks returns the page of the quirks that a provider may have, and of those that are built in.
func Quirks(source fs.FS) (string, error) {
	const dir = "enforcer/gateway/internal/translate"
	d := newDeclarations(source)
	var names []string
	values := map[string]string{}
	for _, e := range d.table(dir, "quirkValues") {
		key, value := pair(e)
		name, allowed := d.text(dir, key), d.text(dir, value)
		if !strings.HasPrefix(allowed, "a ") { // a list of words, and not "a text"
			allowed = codes(strings.Fields(allowed))
		}
		names, values[code(name)] = append(names, name), allowed
	}
	var settings [][]string
	for _, row := range d.described("quirk", names, quirkEffects) {
		settings = append(settings, []string{row[0], values[row[0]], row[1]})
	}

	var builtIn [][]string
	for _, row := range d.table(dir, "knownQuirks") {
		var apis, models, quirks []string
		for _, e := range elements(field(row, "apis")) {
			apis = append(apis, types.ExprString(e))
		}
		for _, e := range elements(field(row, "models")) {
			models = append(models, d.text(dir, e))
		}
		for _, e := range elements(field(row, "quirks")) {
			if key, value := pair(e); quirkEffects[d.text(dir, key)] != "" { // else it is no setting
				quirks = append(quirks, d.text(dir, key)+"="+d.text(dir, value))
			}
		}
		if len(quirks) == 0 {
			continue
		}
		where := ""
		if e := field(row, "where"); e != nil {
			if where = quirkConditions[types.ExprString(e)]; where == "" {
				d.fail("describe the condition %s in internal/tools/reference", types.ExprString(e))
			}
		}
		origin := webAddress.ReplaceAllString(d.text(dir, field(row, "source")), "<$0>")
		builtIn = append(builtIn, []string{strings.Join(apis, ", "), join(" ", cmp.Or(codes(models), "all"), where), codes(quirks), origin})
	}

	p := newPage("Quirks")
	p.block("A [quirk](../translation.md#quirks) is a way in which a server or a family of models differs from the rest of its API. Set one with `bursar provider set ID --quirk NAME=VALUE`.")
	p.table([]string{"Quirk", "Values", "Effect"}, settings)
	p.block("## Built in")
	p.block("A row applies to the models whose name or `price_as` entry contains one of its texts. A later row wins over an earlier one.")
	p.table([]string{"API", "Models", "Quirks", "Source"}, builtIn)
	return p.String(), d.err
}
