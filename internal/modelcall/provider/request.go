package provider

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/internal/modelcall/attachment"
	"github.com/bursar-dev/bursar/internal/modelcall/jsonbound"
)

// maxNames bounds the names at the top level of a body. The companies know some 50.
const maxNames = 128

// maxChoices bounds the answers of one call, so that their tokens together cannot overflow.
const maxChoices = 512

// maxCompletions is the same for the choices of all prompts of a completion.
const maxCompletions = 4096

// Request is what the body of a call asks for.
type Request struct {
	Endpoint *Endpoint
	Model    string // the model that is judged and priced: the name that was sent, unless it is an alias
	Tier     string // service_tier as it was sent
	Stream   bool
	Input    int64 // tokens of it, roughly
	Limit    int64 // most output tokens, of all choices together; 0: the client has set no limit
	Choices  int64
	// Predicted is the tokens of a chat's prediction, roughly. Those that the model rejects are billed as output, and do not show.
	Predicted int64
	Previous  string // the response or conversation that this one continues; its tokens are billed again
	Past      int64  // how many tokens those are, if that is known
	// Background: the answer comes at once and without usage; the response goes on at the provider.
	Background bool
	// HideUsage: the client did not ask for a stream's usage, so it must not see any.
	HideUsage bool

	PreviousParam string       // the parameter that names Previous
	Others        []OtherModel // every model that it names besides Model
	Tools         []Tool       // the hosted tools that it offers
	Speed, Region string       // empty: standard, anywhere; a completion window is a speed
	Size, Quality string       // of images; empty: the provider chooses. Quality also names OpenAI's preview search
	SearchContext string       // low, medium or high; empty: the provider's default
	Reasoning     Reasoning
	// CostInDollars: a cost that the provider states without a currency is in dollars. The caller sets
	// it; see StatesDollars.
	CostInDollars bool
	// HideCost takes a cost that the provider states out of the response, once it is metered. The caller sets it.
	HideCost bool
	// Rewrite makes the changes to the body that the next provider needs, such as ForBedrock's. The caller sets it.
	Rewrite func(body []byte) []byte
	// NeedsWhole: the caller reads all of a response that is no stream before it passes any on. The caller sets it.
	NeedsWhole bool
	// Translated: the gateway has made it from a request of another API. See ReadTranslation.
	Translated bool
	// LimitAdded: Limit is the model's own, which the translation has added because the provider requires one.
	LimitAdded bool
	// Tentative: it is reserved in case the provider begins it, so its reservation expires without a charge.
	Tentative bool
	// Standing is the same for all of a session's tentative responses, or for all its transcriptions, and for no other call.
	Standing string
	// Queries is RankingSearches if the model is billed by the search, and otherwise 0. The caller sets it.
	Queries int64

	safetyID, user string
	metadataUser   string
	window         string // the completion window as it was sent

	prompt         prompt
	prompts        int64          // of a completion, each of which gets all choices; 0: it has no list of them
	references     *referenceWalk // nil: not looked for yet
	toolLimits     toolLimits
	threaded       bool  // Anthropic or Google stores the conversation
	alwaysSearches bool  // a chat with web_search_options
	hasModalities  bool  // a chat that may be answered with audio, which is stored
	largeContainer bool  // with more memory than the price book's
	marks          marks // what it asks for that is billed and has no price

	body       []byte
	boundary   string // of a form; empty: the body is JSON
	media      media
	makes      makes
	asked      string // the model as it was sent
	forgotten  bool   // store is false
	modelValue span   // of the body
	modelNames []span // further places that name the model, as models/NAME
	options    span   // stream_options; empty: there are none
	include    span   // include_usage in them

	onlyMaxCompletionTokens bool // a chat has its limit only in max_completion_tokens, which some servers ignore

	session Session // of a Realtime response
	warmsUp bool    // generate is false

	hasMaxTokens bool
	thinkingOff  bool // by Alibaba Cloud's switch, which only its hybrid models are known to heed

	searches    int64 // see RankingSearches
	hasTools    bool
	hasLogprobs bool
	topLogprobs int64 // alternatives to each token
}

// Reasoning is what a request says about reasoning.
type Reasoning int

// The settings of reasoning.
const (
	ReasoningUnknown Reasoning = iota // the model's default applies
	ReasoningOff
	ReasoningOn
)

// span is a part of a body, from start to end.
type span struct{ start, end int }

func (s span) empty() bool { return s.end == 0 }

// BodyError tells the sender what is wrong with a body.
type BodyError struct {
	Param    string // the wrong parameter; empty: the body as a whole
	TooLarge bool
	Message  string
}

func (e *BodyError) Error() string { return e.Message }

func refuse(param, format string, a ...any) error {
	return &BodyError{Param: param, Message: fmt.Sprintf(format, a...)}
}

// notAnObject refuses a text that cannot be read as a JSON object. what is the subject of the sentence.
func notAnObject(what string, text []byte) error {
	if jsonbound.Measure(text).Depth > maxValidDepth {
		return refuse("", "%s is nested more than %d levels deep.", what, maxValidDepth)
	}
	return refuse("", "%s is not a JSON object.", what)
}

// Read reads the JSON body of a call of e. The request keeps the body, which must not change. The
// error is a *BodyError.
func Read(e *Endpoint, body []byte) (*Request, error) {
	return (&Request{Endpoint: e, Choices: 1, body: body}).read()
}

func (r *Request) read() (*Request, error) {
	e, body := r.Endpoint, r.body
	if !r.prompt.layout.read(body) || body[space(body, 0)] != '{' {
		return nil, notAnObject("The body", body)
	}
	r.prompt.ofGemini = e.Dialect == Gemini
	var err error
	if e.format != nil {
		err = e.format.readRequest(r)
	} else {
		err = r.eachParameter(decisive, r.readField)
	}
	if err != nil {
		return nil, err
	}
	return r.complete()
}

// complete checks the parameters together, once all are read.
func (r *Request) complete() (*Request, error) {
	e := r.Endpoint
	if r.Choices > maxChoices {
		return nil, refuse("n", "The request asks for %d choices. Ask for at most %d.", r.Choices, maxChoices)
	}
	r.Choices *= max(1, r.prompts)
	if r.Choices > maxCompletions {
		return nil, refuse("prompt", "The request asks for %d completions. Ask for at most %d.", r.Choices, maxCompletions)
	}
	r.asked, r.Model = r.Model, cmp.Or(e.Model, r.Model)
	if r.Model == "" && e.kind != moderations {
		return nil, refuse("model", "Missing required parameter: 'model'.")
	}
	if e.kind == speech && r.media.characters == 0 {
		return nil, refuse("input", "Missing required parameter: 'input', the text to speak.")
	}
	if e.kind == transcript && r.media.millis == 0 {
		return nil, refuse("file", "Missing required parameter: 'file', the recording.")
	}
	if !r.options.empty() && !isNull(r.part(r.options)) {
		if err := r.readOptions(); err != nil {
			return nil, err
		}
	}
	if e.socket {
		if err := r.completeTurn(); err != nil {
			return nil, err
		}
	}
	r.HideUsage = r.Stream && e.tellsUsageOnDemand() && (r.include.empty() || !isTrue(r.part(r.include)))
	r.Limit *= r.Choices
	r.onlyMaxCompletionTokens = r.Limit > 0 && e.kind == chat && e.format == nil && !r.hasMaxTokens
	if r.thinkingOff && isHybridQwen(r.Model) {
		r.readReasoning("none")
	}
	for _, message := range r.prompt.addTools {
		if err := r.readAddedTools(message, 1); err != nil {
			return nil, err
		}
	}
	if r.searchesOnce(r.Model) {
		r.offer("web_search")
	}
	if strings.Contains(r.Model, ":online") && !r.offers(attachment.WebPlugin) {
		r.offerWebPlugin(0)
	}
	if e.Path == rerankPath {
		r.readRanking()
	}
	r.completeOthers()
	r.completeWindow()
	if r.offers(previewSearch) {
		r.Quality = previewSearch
	}
	r.prompt.finish(r.Previous)
	return r, nil
}

// decisive are the parameters that decide how a call is counted, or whose response it continues. A provider
// that ignores the case of names must not find one that was overlooked here.
var decisive = []string{"model", "service_tier", "stream", "stream_options", "n", "best_of", "previous_response_id", "conversation", "background",
	"models", "fallbacks", "tools", "mcp_servers", "thread", "speed", "inference_geo"}

// eachField calls read for the members of an object, and refuses names that parsers differ about.
func eachField(body []byte, decisive []string, read func(name string, value []byte) error) (err error) {
	var names fieldNames
	_ = members(body, func(raw, value []byte) bool { // the body is valid
		var name string
		if name, err = names.add(raw, decisive); err == nil {
			err = read(name, value)
		}
		return err == nil
	})
	return err
}

// fieldNames are the names of an object so far.
type fieldNames []string

// add returns the text of a further name, or refuses it.
func (names *fieldNames) add(raw []byte, decisive []string) (string, error) {
	name := string(unescaped(raw))
	if i := slices.IndexFunc(*names, func(other string) bool { return strings.EqualFold(other, name) }); i >= 0 {
		return "", refuse(name, "The body has both %q and %q at its top level, which is ambiguous. Send one.", (*names)[i], name)
	}
	if *names = append(*names, name); len(*names) > maxNames {
		return "", refuse("", "The body has more than %d parameters. Send fewer.", maxNames)
	}
	if i := slices.IndexFunc(decisive, func(known string) bool { return known != name && strings.EqualFold(known, name) }); i >= 0 {
		return "", refuse(name, "The body has %q at its top level, which some providers read as %q and others ignore. Send it as %[2]q.", name, decisive[i])
	}
	return name, nil
}

func (r *Request) readField(name string, value []byte) error {
	r.hasMaxTokens = r.hasMaxTokens || name == "max_tokens" && !isNull(value)
	switch name {
	case "model":
		r.Model, r.modelValue = unquote(value), r.where(value)
	case "safety_identifier":
		r.safetyID = unquote(value)
	case "user":
		r.user = unquote(value)
	case "metadata":
		if r.Endpoint.kind == messages { // in OpenAI's APIs, metadata is free-form labels
			r.metadataUser = userInMetadata(value)
		}
	case "service_tier":
		r.Tier = unquote(value)
	case "stream":
		r.Stream = isTrue(value)
	case "stream_options":
		r.options = r.where(value)
	case "max_tokens", "max_completion_tokens", "max_output_tokens":
		if r.Endpoint.limits(name) {
			r.Limit = max(r.Limit, integer(value))
		}
	case "n", "best_of":
		r.Choices = max(r.Choices, integer(value))
	case "previous_response_id", "conversation":
		return r.readPrevious(name, value)
	case "background":
		r.Background = isTrue(value)
	case "generate":
		r.warmsUp = string(value) == "false"
	case "store":
		r.forgotten = string(value) == "false"
	case "stream_format":
		r.Stream = r.Stream || r.Endpoint.kind == speech && unquote(value) == "sse"
	case "images":
		_ = elements(value, func([]byte) bool { r.media.pictures++; return true })
	case "messages", "system", "tools", "input", "instructions", "prompt", "functions", "response_format", "text", "suffix":
		r.Input += r.prompt.read(value, r.Endpoint.converses() && (name == "messages" || name == "input"))
		if name == "input" && r.Endpoint.kind == speech {
			r.media.characters = int64(utf8.RuneCountInString(unquote(value)))
		}
		if name == "prompt" && r.Endpoint.kind == completions {
			r.prompts = countPrompts(value)
		}
		if name == "response_format" && r.Endpoint.kind == images {
			r.media.noteFormat(unquote(value))
		}
		if name == "tools" {
			r.hasTools = !isEmpty(value)
			return eachOf(value, r.readTool)
		}
	default:
		return r.readTerm(name, value)
	}
	return nil
}

// countPrompts returns how many prompts a list has. A list of numbers is one prompt's tokens.
func countPrompts(list []byte) (n int64) {
	_ = elements(list, func(one []byte) bool {
		if one[0] == '"' || one[0] == '[' {
			n++
		}
		return true
	})
	return n
}

// readTerm reads the parameters that add a model or change a price.
func (r *Request) readTerm(name string, value []byte) error {
	switch name {
	case "models", "fallbacks":
		return eachOf(value, func(entry []byte) error { return r.readFallback(name, entry) })
	case "mcp_servers":
		return eachOf(value, func([]byte) error { r.offer("mcp_toolset"); return nil })
	case "prediction":
		if r.Endpoint.kind == chat {
			r.Predicted = Estimate(member(value, "content"))
		}
	case "plugins":
		return eachOf(value, r.readPlugin)
	case "tool_choice":
		r.readToolChoice(value)
	case "max_tool_calls":
		r.toolLimits.all = integer(value)
	case "logprobs":
		r.hasLogprobs = !isNull(value) && string(value) != "false"
	case "top_logprobs":
		r.topLogprobs = integer(value)
	case "output_format":
		r.media.noteFormat(unquote(value))
	case "svg":
		return r.readExtraModel(name, value)
	case "thread":
		v, err := pick(name, value, "previous_message_id")
		r.threaded = !isNull(value)
		return cmp.Or(err, r.readPrevious("thread.previous_message_id", v[0]))
	case "speed": // of speech it is a number
		r.Speed = speedOf(unquote(value))
	case "inference_geo":
		r.Region = regionOf(unquote(value))
	case "size":
		r.Size = chosen(unquote(value))
	case "quality":
		r.Quality = chosen(unquote(value))
	case "web_search_options":
		r.alwaysSearches = !isNull(value)
		r.SearchContext = cmp.Or(unquote(member(value, "search_context_size")), r.SearchContext)
	case "modalities":
		r.hasModalities = true
		_ = elements(value, func(one []byte) bool { r.makes.audio = r.makes.audio || unquote(one) == "audio"; return true })
	case "background_options":
		v, err := pick(name, value, "completion_window")
		r.window = unquote(v[0])
		return err
	case "cache_control":
		r.prompt.readMarker([]byte(name), value)
	case "prompt_cache_options":
		r.prompt.readOptions(value)
	case "reasoning_effort":
		r.readReasoning(unquote(value))
	case "reasoning":
		r.readReasoning(unquote(member(value, "effort")))
		r.readThinkingSwitch(member(value, "enabled"))
		r.readThinkingSwitch(member(value, "max_tokens"))
	case "enable_thinking", "thinking_budget":
		r.thinkingOff = r.thinkingOff || string(value) == "false"
		r.readThinkingSwitch(value)
	case "chat_template_kwargs":
		r.readThinkingSwitch(member(value, "enable_thinking"))
	case "thinking":
		r.readReasoning(unquote(member(value, "type")))
	}
	return nil
}

func (r *Request) readReasoning(setting string) {
	switch setting {
	case "":
	case "none", "disabled":
		r.Reasoning = max(r.Reasoning, ReasoningOff)
	default:
		r.Reasoning = ReasoningOn
	}
}

// MayReasonSilently reports whether the provider may bill output while a stream shows none.
func (r *Request) MayReasonSilently() bool {
	return r.Endpoint.converses() && (r.Reasoning != ReasoningOff || len(r.Others) > 0)
}

// searchesOnce reports whether a chat with that model is billed one web search, which no usage reports.
func (r *Request) searchesOnce(model string) bool {
	return r.Endpoint.kind == chat && (r.alwaysSearches || strings.Contains(model, "-search-preview") || strings.Contains(model, "-search-api"))
}

// OffersTools reports whether the request has tools, hosted ones or the client's own.
func (r *Request) OffersTools() bool { return r.hasTools }

// EndUser returns who the body says that the call is for, or "".
func (r *Request) EndUser() string { return cmp.Or(r.safetyID, r.user, r.metadataUser) }

// Stores reports whether a later request can continue the response by its id.
func (r *Request) Stores() bool { return r.Kept() || r.threaded }

// readPrevious reads what the call continues. It belongs to one account, so a value that the provider might read
// otherwise is refused.
func (r *Request) readPrevious(name string, value []byte) error {
	if isNull(value) || string(value) == `""` {
		return nil
	}
	if r.Previous != "" {
		return refuse(name, "The body has both %s and %s. Send one.", r.PreviousParam, name)
	}
	if name == "conversation" && value[0] == '{' {
		value = onlyID(value)
	}
	if r.Previous, r.PreviousParam = unquote(value), name; r.Previous == "" {
		return refuse(name, "%s has no id that can be read. Send the id as a string, once.", name)
	}
	return nil
}

// onlyID returns the id in an object, or nil if the object has none or several.
func onlyID(object []byte) (id []byte) {
	ids := 0
	_ = members(object, func(raw, value []byte) bool {
		if strings.EqualFold(unquote(bytes.Join([][]byte{{'"'}, raw, {'"'}}, nil)), "id") {
			id = value
			ids++
		}
		return true
	})
	if ids != 1 {
		return nil
	}
	return id
}

// readOptions looks for include_usage, which must be there once, too.
func (r *Request) readOptions() (err error) {
	if r.part(r.options)[0] != '{' {
		return refuse("stream_options", "The parameter stream_options is not an object. Send an object, or leave it out.")
	}
	_ = members(r.part(r.options), func(raw, value []byte) bool {
		name := unquote(bytes.Join([][]byte{{'"'}, raw, {'"'}}, nil))
		if !strings.EqualFold(name, "include_usage") {
			return true
		}
		if name != "include_usage" || !r.include.empty() {
			err = refuse("stream_options", "The parameter stream_options names include_usage twice, or with capital letters. Send it once.")
			return false
		}
		r.include = r.where(value)
		return true
	})
	return err
}

// where returns the place of a value in the body. The value must be a part of the body's memory.
func (r *Request) where(value []byte) span {
	start := cap(r.body) - cap(value) // both end where the body's memory ends
	return span{start, start + len(value)}
}

func (r *Request) part(s span) []byte { return r.body[s.start:s.end] }

// Kept reports whether the provider keeps the answer, so that it can be asked for again by its id.
func (r *Request) Kept() bool {
	return r.Endpoint.kind == responses && !r.forgotten && r.Endpoint.Path != compactPath
}

// Forget lets go of the body, which may be large. Body must not be called after it.
func (r *Request) Forget() { r.body, r.prompt.layout = nil, layout{} }
