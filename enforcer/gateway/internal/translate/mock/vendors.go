package mock

import (
	"bytes"
	"encoding/base64"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// checkVendor refuses what one vendor or family of models is reported to refuse. The reports are those that
// knownQuirks in package translate names.
func (r *Request) checkVendor() {
	switch r.api {
	case Chat:
		r.checkChatModel()
	case Responses:
		r.need(!r.is("unverified") || Dig(r.body, "reasoning.summary") == nil, "summaries need a verified organization")
	case Messages:
		r.checkClaude()
	case Gemini:
		r.need(len(Items(r.body, "generationConfig.stopSequences")) <= 5, "there are over five stop sequences")
		r.need(!r.is("gemini-2") || len(r.Tools) == 0 || Dig(r.body, "generationConfig.responseMimeType") == nil, "function calling excludes a JSON response")
	case Converse:
		r.checkConverseModel()
	}
}

func (r *Request) is(name string) bool { return strings.Contains(r.model, name) }

var (
	mistralID = regexp.MustCompile(`^[a-zA-Z0-9]{9}$`)
	kimiID    = regexp.MustCompile(`^functions\.[\w-]+:\d+$`)
)

// callIDForm returns the form of the ids that a model takes.
func (r *Request) callIDForm(usual *regexp.Regexp) *regexp.Regexp {
	switch {
	case r.api == Chat && r.is("stral"):
		return mistralID
	case r.api == Chat && r.is("kimi"):
		return kimiID
	}
	return usual
}

func (r *Request) checkChatModel() {
	hasSwitch, thinks := r.is("deepseek") || r.is("kimi") || r.is("glm"), Text(r.body, "thinking.type") != "disabled"
	forced := Dig(r.body, "tool_choice") != nil && Text(r.body, "tool_choice") != "none"
	r.need(hasSwitch || r.body["thinking"] == nil, "the field thinking is not known")
	r.need(!r.is("deepseek") || !thinks || !forced, "a forced tool is not possible while thinking")
	r.need(!r.is("api.deepseek.com") || Text(r.body, "response_format.type") != "json_schema", "this response_format type is unavailable")
	r.need(!r.is("gpt-5") && !r.is("grok-4") || r.body["stop"] == nil, "stop is not supported with this model")
	before := ""
	for _, m := range Items(r.body, "messages") {
		if r.is("stral") {
			r.need(Dig(m, "reasoning_content") == nil && Dig(m, "reasoning") == nil, "a message has an extra field for reasoning")
			r.need(before != "tool" || Text(m, "role") != "user", "a user's message follows a tool's")
		}
		r.need(!r.is("deepseek") || Dig(m, "tool_calls") == nil || Dig(m, "reasoning_content") != nil, "a call lacks reasoning_content")
		before = Text(m, "role")
	}
}

func (r *Request) checkConverseModel() {
	r.checkRootsAndStops(Items(r.body, "inferenceConfig.stopSequences"))
	if r.is("llama") {
		r.need(Dig(r.body, "toolConfig.toolChoice") == nil && r.body["outputConfig"] == nil, "this model takes no toolChoice and no outputConfig")
		r.need(Dig(r.body, "inferenceConfig.stopSequences") == nil, "this model takes no stopSequences")
	}
	for _, m := range Items(r.body, "messages") {
		blocks := Items(m, "content")
		results := len(slices.DeleteFunc(slices.Clone(blocks), func(b any) bool { return Dig(b, "toolResult") == nil }))
		r.need(!r.is("llama") && !r.is("stral") || results == 0 || results == len(blocks), "a turn has both tool results and other content")
	}
}

func (r *Request) checkRootsAndStops(stops list) {
	for _, t := range r.Tools {
		r.need(Dig(t.Schema, "anyOf") == nil && Dig(t.Schema, "oneOf") == nil && Dig(t.Schema, "allOf") == nil, "the tool %s has a union at its root", t.Name)
	}
	for _, sequence := range stops {
		s, _ := sequence.(string)
		r.need(strings.TrimSpace(s) != "", "a stop sequence is blank")
	}
}

var imageHeads = map[string]string{"image/png": "\x89PN", "image/jpeg": "\xff\xd8\xff", "image/gif": "GIF", "image/webp": "RIF"}

func (r *Request) checkClaude() {
	r.checkRootsAndStops(Items(r.body, "stop_sequences"))
	var strict list
	if schema := Dig(r.body, "output_config.format.schema"); schema != nil {
		strict = append(strict, schema)
	}
	for _, t := range Items(r.body, "tools") {
		if Dig(t, "strict") == true {
			r.need(!r.is("anthropic.claude-opus-5"), "strict is an extra input on Bedrock")
			strict = append(strict, Dig(t, "input_schema"))
		}
	}
	unions, optional := 0, 0
	eachSchema(strict, func(s object) {
		if s["anyOf"] != nil || Items(s, "type") != nil {
			unions++
		}
		properties, _ := s["properties"].(object)
		optional += len(properties) - len(Items(s, "required"))
		r.need(s["oneOf"] == nil, "a strict schema has oneOf")
		r.need(s["type"] != "object" || s["additionalProperties"] == false, "a strict schema has an open object")
	})
	r.need(unions <= 16 && optional <= 24, "the strict schemas have %d parameters with unions, and %d optional ones", unions, optional)
	for _, m := range Items(r.body, "messages") {
		r.checkClaudesBlocks(Items(m, "content"))
	}
	if n := len(r.Items); n > 0 && r.Items[n-1].Role == "assistant" && r.Items[n-1].Kind == KindText {
		r.need(strings.TrimRightFunc(r.Items[n-1].Text, unicode.IsSpace) == r.Items[n-1].Text, "the final message of the assistant ends with white space")
	}
}

func (r *Request) checkClaudesBlocks(blocks list) {
	for _, b := range blocks {
		r.need(Text(b, "source.type") != "url" || !r.is("anthropic.claude") && !r.is("@"), "URL sources are not supported on this cloud")
		if head, isImage := imageHeads[Text(b, "source.media_type")]; isImage {
			data, _ := base64.StdEncoding.DecodeString(Text(b, "source.data"))
			r.need(bytes.HasPrefix(data, []byte(head)), "an image is not of its stated type")
		}
		if Text(b, "type") == "tool_result" {
			r.need(len(Items(b, "content")) > 0, "a tool's result is empty")
			r.checkClaudesBlocks(Items(b, "content"))
		}
	}
}

// eachSchema visits a schema, or a list of them, and all within.
func eachSchema(v any, visit func(object)) {
	switch s := v.(type) {
	case list:
		for _, sub := range s {
			eachSchema(sub, visit)
		}
	case object:
		visit(s)
		for _, keyword := range []string{"items", "anyOf", "oneOf", "allOf"} {
			eachSchema(s[keyword], visit)
		}
		for _, keyword := range []string{"properties", "$defs"} {
			named, _ := s[keyword].(object)
			for _, sub := range named {
				eachSchema(sub, visit)
			}
		}
	}
}

func (r *Request) takesCacheMarks() bool {
	return r.api == Messages || slices.ContainsFunc([]string{"claude", "gpt-5.6", "gpt-6", "openrouter"}, r.is)
}

func (r *Request) checkCacheMarks() {
	marks := strings.Count(r.JSON(), `"cache_control":{`) + strings.Count(r.JSON(), `"prompt_cache_breakpoint":{`)
	r.need(marks <= 4, "over four blocks have cache_control")
	r.need(marks == 0 || r.takesCacheMarks(), "this model takes no cache marks")
	short := false
	for _, piece := range piecesOf(r.body) {
		if mark := Dig(piece, "cache_control"); mark != nil {
			ttl := Text(mark, "ttl")
			r.need(slices.Contains([]string{"", "5m", "1h"}, ttl), "%s is no lifetime", ttl)
			r.need(ttl != "1h" || !short, "a mark for an hour follows one for five minutes")
			short = short || ttl != "1h"
		}
	}
}
