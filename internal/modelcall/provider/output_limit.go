package provider

import (
	"bytes"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Under a strict policy, and at a budget's end, the gateway lowers a request's output limit, or adds one. It edits only those numbers.

const (
	leastLimit        = 16 // the Responses API refuses a lower one
	completionsLimit  = 16 // of the Completions API, if a request has none
	limitOfChats      = "max_tokens"
	limitOfOpenAIChat = "max_completion_tokens"
)

// wantsNewLimitName matches OpenAI's own models, of which those that reason refuse max_tokens, also behind a proxy.
var wantsNewLimitName = regexp.MustCompile(`(^|/)(gpt-\d|chatgpt-|o\d)`)

func (e *Endpoint) takesLimit() bool {
	return !e.Free && !e.Media() && !e.InputOnly() && e.Path != compactPath
}

// LimitToAdd returns the output limit of one choice for a request that has none, and whose model makes at most so many
// tokens. It is 0 for an endpoint that takes no limit. The error is a *BodyError.
func (r *Request) LimitToAdd(most int64) (int64, error) {
	e := r.Endpoint
	_, ownFormat := e.format.(invoke)
	switch {
	case !e.takesLimit():
		return 0, nil
	case ownFormat:
		return 0, refuse("", "A strict policy needs an output limit, and the gateway does not know which parameter sets it for this model. Set the limit in the request, or use the Converse API.")
	case e.kind == completions:
		return completionsLimit, nil
	}
	return most, nil
}

// RejectsLimit reports whether an error response may be about the output limit: it has its number or its name. vLLM's has
// both, as in "'max_tokens' or 'max_completion_tokens' is too large: 131072. This model's maximum context length is …".
func RejectsLimit(status int, body []byte, limit int64) bool {
	const badRequest, unprocessable = 400, 422
	names := func(word string) bool { return bytes.Contains(body, []byte(word)) }
	return (status == badRequest || status == unprocessable) && (names(strconv.FormatInt(limit, 10)) || names(limitOfChats) || names(limitOfOpenAIChat))
}

// LimitField returns the name under which Limited adds an output limit to a chat, or "" if the request has a limit
// already or its API has only one name for it.
func (r *Request) LimitField(field string) string {
	if r.Endpoint.kind != chat || r.Endpoint.format != nil || r.Limit > 0 {
		return ""
	}
	return r.limitPaths(field)[0][0]
}

// ZeroLimit reports whether the request's only output limit is 0, and whether its API takes that for no output. At
// Anthropic, such a call warms the cache; a completion then scores its prompt. Other servers may take 0 for no limit.
func (r *Request) ZeroLimit() (stated, noOutput bool) {
	stated = r.Limit == 0 && r.boundary == "" && slices.ContainsFunc(r.limitPaths(""), func(path []string) bool { return hasZero(r.body, path) })
	return stated, stated && len(r.Others) == 0 && (r.Endpoint.kind == messages || r.Endpoint.kind == completions)
}

func hasZero(value []byte, path []string) (found bool) {
	if len(path) == 0 {
		return isZeroLimit(value)
	}
	_ = members(value, func(name, below []byte) bool { // what is no object has no members
		found = isLimitName(name, path[0]) && hasZero(below, path[1:])
		return !found
	})
	return found
}

func isZeroLimit(value []byte) bool {
	if text := inner(value); text != nil { // Gemini takes a number in a string
		value = text
	}
	n, exact, ok := scaled(value, 0)
	return ok && exact && n == 0
}

// isLimitName also takes the spelling with underscores, as Gemini does.
func isLimitName(raw []byte, name string) bool {
	text := string(unescaped(raw))
	return text == name || camelCase(text) == name
}

// CheckLimitNames refuses a request that names a limit in another case, such as MAX_TOKENS. A server that ignores the
// case of names, as Go's encoding/json does, would read it in place of the gateway's limit. The error is a *BodyError.
// It is for the gateway alone.
func (r *Request) CheckLimitNames() error {
	if !r.Endpoint.takesLimit() {
		return nil
	}
	paths := r.limitPaths("")
	if r.toolLimits.added {
		paths = append(paths, []string{"max_tool_calls"})
	}
	for _, m := range r.prompt.layout.members {
		for _, path := range paths {
			if err := checkLimitName(inner(r.part(m.name)), r.part(m.value), path); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkLimitName compares a member's name with the start of a path, and the names below it with the rest.
func checkLimitName(raw, value []byte, path []string) error {
	name, want := string(unescaped(raw)), path[0]
	isSimilar := strings.EqualFold(name, want) || strings.EqualFold(camelCase(name), want)
	switch {
	case !isSimilar:
		return nil
	case !isLimitName(raw, want):
		return refuse(name, "The parameter %q is ambiguous: some providers read it as %q and others ignore it. A strict policy needs a reliable output limit, so send it as %[2]q.", name, want)
	case len(path) == 1:
		return nil
	}
	return eachOf(value, func(object []byte) (err error) {
		_ = members(object, func(raw, below []byte) bool { // what is no object has no members
			err = checkLimitName(raw, below, path[1:])
			return err == nil
		})
		return err
	})
}

// LeastLimit returns the lowest output limit that the provider takes. It must be above the budget for thinking, which
// is never edited: Claude would lose its cache.
func (r *Request) LeastLimit() int64 {
	fields := r.body
	if _, ok := r.Endpoint.format.(converse); ok {
		fields = member(fields, "additionalModelRequestFields")
	}
	least := int64(leastLimit)
	_ = members(fields, func(name, value []byte) bool { // the body is valid
		switch string(unescaped(name)) {
		case "thinking", "reasoning_config":
			least = max(least, integer(member(value, "budget_tokens"))+1)
		case "reasoning": // OpenRouter's
			least = max(least, integer(member(value, "max_tokens"))+1)
		}
		return true
	})
	return least
}

// HasThinkingBudget reports whether that budget decides LeastLimit.
func (r *Request) HasThinkingBudget() bool { return r.LeastLimit() > leastLimit }

// Limited returns a copy of the request whose Body has at most that output limit for each choice. field is the server's
// name for the limit of a chat that has none; if it is empty, the model's name decides.
func (r *Request) Limited(limit int64, field string) *Request {
	limited := *r
	limited.Rewrite = func(body []byte) []byte {
		paths := r.limitPaths(field)
		for i, path := range paths {
			body = withLimit(body, path, limit, i == 0 && r.Limit == 0)
		}
		if r.Rewrite != nil {
			return r.Rewrite(body)
		}
		return body
	}
	return &limited
}

// limitPaths returns where a body may have an output limit. One is added at the first.
func (r *Request) limitPaths(field string) [][]string {
	switch r.Endpoint.format.(type) {
	case gemini:
		return [][]string{{"generationConfig", "maxOutputTokens"}}
	case interactions:
		return [][]string{r.spelled("generation_config", "max_output_tokens")}
	case converse:
		return [][]string{{"inferenceConfig", "maxTokens"}, {"additionalModelRequestFields", "max_tokens"}}
	case invoke:
		paths := [][]string{{"max_tokens"}, {"max_completion_tokens"}, {"max_gen_len"}, {"max_tokens_to_sample"}}
		for _, config := range [...]string{"inferenceConfig", "textGenerationConfig"} {
			paths = append(paths, []string{config, "maxTokens"}, []string{config, "max_new_tokens"}, []string{config, "maxTokenCount"})
		}
		return paths
	}
	paths := [][]string{{limitOfChats}}
	switch {
	case r.Endpoint.kind == responses:
		paths = [][]string{{"max_output_tokens"}}
	case r.Endpoint.kind != chat:
	case field == limitOfOpenAIChat, field == "" && wantsNewLimitName.MatchString(strings.ToLower(r.Model)):
		paths = [][]string{{limitOfOpenAIChat}, {limitOfChats}}
	default: // many compatible servers ignore the newer name
		paths = append(paths, []string{limitOfOpenAIChat})
	}
	if len(r.Others) > 0 {
		paths = append(paths, []string{"fallbacks", "max_tokens"}, []string{"models", "max_tokens"})
	}
	return paths
}

// withLimit returns a valid JSON value with at most limit at a path, also below each element of a list. add: a
// missing or null one is set, too. It returns the value itself if nothing changes.
func withLimit(value []byte, path []string, limit int64, add bool) []byte {
	switch {
	case isNull(value) && !add:
		return value
	case len(path) == 0:
		if n := protoInteger(value); 0 < n && n <= limit || isZeroLimit(value) {
			return value
		}
		return strconv.AppendInt(nil, limit, 10) // some servers take -1 for no limit
	case isNull(value):
		value = []byte("{}")
	}
	var edited []byte
	from, found := 0, false
	edit := func(old []byte, below []string) {
		if next := withLimit(old, below, limit, add); !slices.Equal(next, old) {
			start := cap(value) - cap(old) // both end where the value's memory ends
			edited, from = append(append(edited, value[from:start]...), next...), start+len(old)
		}
	}
	_ = elements(value, func(one []byte) bool { edit(one, path); return true }) // what is no list has no elements
	err := members(value, func(name, old []byte) bool {
		if isLimitName(name, path[0]) {
			found = true
			edit(old, path[1:])
		}
		return true
	})
	if open := space(value, 0) + 1; add && !found && err == nil {
		added := append([]byte(strconv.Quote(path[0])+":"), withLimit(nil, path[1:], limit, true)...)
		if value[space(value, open)] != '}' {
			added = append(added, ',')
		}
		return slices.Concat(value[:open], added, value[open:])
	}
	if edited == nil {
		return value
	}
	return append(edited, value[from:]...)
}
