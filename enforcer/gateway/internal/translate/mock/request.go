package mock

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// MaxOutput is the output limit of every model, in tokens.
const MaxOutput = 64_000

// Request is what a provider has understood.
type Request struct {
	Tools []Tool
	Items []Item // in order, the system prompt first

	api    string
	model  string // with its place
	callID *regexp.Regexp
	body   object
	open   []Item // calls without a result
	ids    map[string]bool
	faults []error
}

// Tool is a declared function.
type Tool struct {
	Name, Description string
	Schema            any
}

// Kind says what an Item is.
type Kind int

// The kinds of items.
const (
	KindText Kind = iota
	KindMedia
	KindThought
	KindCall
	KindResult
)

// Item is a piece of a conversation. The text of a thought is its signature, and that of a call its arguments.
type Item struct {
	Kind                 Kind
	Role, ID, Name, Text string
}

// api is how the requests of an API are read.
type api struct {
	fields string // at the top level
	callID *regexp.Regexp
	read   func(*Request)
}

const openAIFields = "model stream tools tool_choice parallel_tool_calls temperature top_p service_tier prompt_cache_key " +
	"prompt_cache_options prompt_cache_retention cache_control "

var (
	plainName = regexp.MustCompile(`^[\w-]{1,64}$`)

	apis = map[string]api{
		Chat: {openAIFields + "messages stream_options max_tokens max_completion_tokens stop response_format reasoning_effort verbosity frequency_penalty presence_penalty thinking",
			regexp.MustCompile(`^.{1,40}$`), (*Request).readChat},
		Responses: {openAIFields + "input max_output_tokens reasoning text include store", regexp.MustCompile(`^.{1,64}$`), (*Request).readResponses},
		Messages:  {"model stream messages system max_tokens tools tool_choice thinking output_config temperature top_p top_k stop_sequences", plainName, (*Request).readMessages},
		Gemini:    {"contents systemInstruction tools toolConfig generationConfig", regexp.MustCompile(``), (*Request).readGemini},
		Converse:  {"messages system toolConfig inferenceConfig additionalModelRequestFields outputConfig", plainName, (*Request).readConverse},
	}
)

// Read reads a request of an API. The error says why the real API would respond with 400. place has the model's name
// where the body has none, as a URL does.
func Read(name, place string, body []byte) (*Request, error) {
	a, known := apis[name]
	r := &Request{api: name, ids: map[string]bool{}}
	d := json.NewDecoder(bytes.NewReader(body))
	d.UseNumber()
	if err := d.Decode(&r.body); err != nil || !known {
		return nil, fmt.Errorf("it is no request of %s", name)
	}
	for field := range r.body {
		r.need(slices.Contains(strings.Fields(a.fields), field), "the field %s is not known", field)
	}
	r.model = place + " " + Text(r.body, "model")
	r.callID = r.callIDForm(a.callID)
	a.read(r)
	r.checkVendor()
	r.checkCacheMarks()
	r.need(len(r.open) == 0, "a tool call has no result")
	return r, errors.Join(r.faults...)
}

// JSON returns the request's body on one line.
func (r *Request) JSON() string { return encode(r.body) }

// WantsJSON reports whether the request has a format for its output, or asks for JSON in its system prompt.
func (r *Request) WantsJSON() bool {
	for _, path := range []string{"response_format", "text.format", "output_config.format", "generationConfig.responseMimeType", "outputConfig"} {
		if Dig(r.body, path) != nil {
			return true
		}
	}
	return slices.ContainsFunc(r.Items, func(item Item) bool { return item.Role == "system" && strings.Contains(item.Text, "JSON") })
}

func (r *Request) need(holds bool, format string, args ...any) {
	if !holds {
		r.faults = append(r.faults, fmt.Errorf(format, args...))
	}
}

// number returns the number at a path of the body, or 0.
func (r *Request) number(path string) float64 {
	n, _ := Dig(r.body, path).(json.Number)
	f, _ := n.Float64()
	return f
}

func (r *Request) limit(path string, least float64) {
	r.need(Dig(r.body, path) == nil || r.number(path) >= least && r.number(path) <= MaxOutput, "%s is out of range", path)
}

// tool reads a declaration that has its schema at a path.
func (r *Request) tool(declared any, schema string) {
	t := Tool{Text(declared, "name"), Text(declared, "description"), Dig(declared, schema)}
	r.need(plainName.MatchString(t.Name), "the tool name %q is too long, or has other characters", t.Name)
	r.need(!slices.ContainsFunc(r.Tools, func(other Tool) bool { return other.Name == t.Name }), "the tool %s is repeated", t.Name)
	r.need(Text(t.Schema, "type") == "object", "the tool %s does not take an object in %s", t.Name, schema)
	r.Tools = append(r.Tools, t)
}

func (r *Request) text(role, text string) {
	r.need(strings.TrimSpace(text) != "" || r.api != Messages && r.api != Converse, "a text is blank")
	r.need(len(r.open) == 0 || role == "assistant", "a text comes before the result of a tool call")
	if text != "" {
		r.Items = append(r.Items, Item{Role: role, Text: text})
	}
}

func (r *Request) media(role string, source any) {
	r.need(role == "user" && source != nil, "an image or a file is empty, or not the user's")
	r.Items = append(r.Items, Item{Kind: KindMedia, Role: role, Text: encode(source)})
}

func (r *Request) thought(role, signature string) {
	r.need(role == "assistant" && signature != "", "reasoning has no signature, or is not the assistant's")
	r.Items = append(r.Items, Item{Kind: KindThought, Role: role, Text: signature})
}

// call reads a call whose arguments are an object, or a string in OpenAI's APIs.
func (r *Request) call(role, id, name string, arguments any) {
	_, isObject := arguments.(object)
	quoted, _ := arguments.(string)
	r.need(role == "assistant" && isObject == (r.api != Chat && r.api != Responses) && isObject != (quoted != ""), "the call %s has bad arguments, or is not the assistant's", id)
	r.need(r.callID.MatchString(id) && (id == "" || !r.ids[id]), "the call id %q is too long, is repeated, or has other characters", id)
	r.need(plainName.MatchString(name), "the call's name %q is too long, or has other characters", name)
	r.need(len(r.open) == 0 || r.Items[len(r.Items)-1].Role == "assistant", "a call comes between the results of others")
	item := Item{KindCall, role, id, name, encode(arguments)}
	r.Items, r.open, r.ids[id] = append(r.Items, item), append(r.open, item), true
}

func (r *Request) result(id, text string) {
	i := slices.IndexFunc(r.open, func(call Item) bool { return call.ID == id })
	if r.need(i >= 0, "the result %q has no call before it", id); i >= 0 {
		r.Items = append(r.Items, Item{KindResult, "user", id, r.open[i].Name, text})
		r.open = slices.Delete(r.open, i, i+1)
	}
}

// alternating calls read for each block of messages whose roles must alternate.
func (r *Request) alternating(read func(role string, block any)) {
	messages, before := Items(r.body, "messages"), map[string]string{Converse: "assistant"}[r.api]
	r.need(len(messages) > 0, "there is no message")
	for _, m := range messages {
		role := Text(m, "role")
		r.need(role != before && (role == "user" || role == "assistant"), "a message of %q follows one of %q", role, before)
		r.need(len(Items(m, "content")) > 0, "a message is empty")
		for _, block := range Items(m, "content") {
			read(role, block)
		}
		r.need(role == "assistant" || len(r.open) == 0, "a message lacks the result of a call before it")
		before = role
	}
}
