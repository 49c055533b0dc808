package translate

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
)

// toolName is how the client knows a tool.
type toolName struct {
	namespace, own string
	custom         bool // it takes free text. The provider gets a function with one string parameter
	search         bool // it is toolSearch
}

// toolSearch is the tool by which a client finds further tools of its own, as Codex does those of MCP servers. The provider
// gets a function: https://developers.openai.com/api/docs/guides/tools-tool-search
var toolSearch = toolName{own: "tool_search", search: true}

type tool struct {
	toolName
	name   string // the provider's
	about  text
	schema value // missing: it has no parameters
	strict bool
	mark   cacheMark
}

type toolCall struct {
	toolName
	id, name string // the provider's, once the request is prepared
	// Its arguments, as the client's API has them.
	object value
	quoted text
	result *toolResult
}

type toolResult struct {
	callID string // the client's
	blocks []block
	failed bool
}

type choiceMode int

const (
	chooseAuto choiceMode = iota
	chooseNone
	chooseAny
	chooseNamed
)

type toolChoice struct {
	mode choiceMode
	toolName
	name string // the provider's
}

func (c toolChoice) forced() bool { return c.mode >= chooseAny }

// customParameter is the one parameter of the function that stands for a custom tool.
const customParameter = "input"

// addFunction reads a function that any of the three APIs declares.
func (r *request) addFunction(namespace string, f, schema value) {
	if schema.set() && !schema.isObject() {
		r.refuse("tools", "has a schema that is not an object")
	}
	name := toolName{namespace: namespace, own: string(r.text("tools", f.get("name")).decoded())}
	r.tools = append(r.tools, tool{toolName: name, about: f.get("description").text(), schema: schema, strict: f.get("strict").isTrue()})
}

// addTool reads a tool of one of OpenAI's APIs, in the shape of any of the three. Cursor's agent mixes them:
// https://github.com/BerriAI/litellm/pull/34029
func (r *request) addTool(namespace string, t value) {
	switch kind := t.get("type").str(); {
	case kind == "function" || t.get("input_schema").set() && (kind == "" || kind == "custom"):
		f := t.get("function").or(t)
		r.addFunction(namespace, f, f.get("parameters").or(f.get("input_schema")))
		r.dropOthers(t, "tools", "type", "function", "name", "description", "parameters", "input_schema", "strict", "cache_control")
		r.tools[len(r.tools)-1].mark = max(r.marked(t), r.marked(f))
	case kind == "custom":
		c := t.get("custom").or(t)
		r.addCustomTool(namespace, c, c.get("format", "grammar").or(c.get("format")))
	default:
		r.addHostedTool(t)
	}
}

// addCustomTool reads one of OpenAI's tools that take free text. No provider can be held to its grammar, so the model
// is only told of it.
func (r *request) addCustomTool(namespace string, t, grammar value) {
	r.addFunction(namespace, t, value{})
	added := &r.tools[len(r.tools)-1]
	added.custom = true
	added.about = slices.Concat(added.about, text(`\n\nPut the whole text into the parameter \"`+customParameter+`\".`))
	if definition := grammar.get("definition").text(); len(definition) > 0 {
		added.about = slices.Concat(added.about, text(` It must match this `), grammar.get("syntax").text(), text(` grammar:\n`), definition)
		r.drop("tools.format")
	}
}

// optionalTools begin the types of the hosted tools that agents offer by default, and can do without.
var optionalTools = []string{"web_search", "web_fetch", "tool_search", "image_generation", "advisor"}

// addHostedTool handles a tool that the client's usual provider runs or defines.
func (r *request) addHostedTool(t value) {
	kind := label(t.get("type"))
	if !slices.ContainsFunc(optionalTools, func(prefix string) bool { return strings.HasPrefix(kind, prefix) }) {
		r.unknownType("tools", t)
	}
	r.hostedTools = true
	r.drop("tools." + kind)
}

// readOpenAIChoice reads tool_choice. named has the name of a tool.
func (r *request) readOpenAIChoice(v, named value) {
	switch mode := v.str() + v.get("type").str(); mode {
	case "auto":
	case "none":
		r.choice.mode = chooseNone
	case "required", "any":
		r.choice.mode = chooseAny
	case "function", "custom", "tool":
		r.choice = toolChoice{mode: chooseNamed, namespace: named.get("namespace").str(), own: named.get("name").str()}
		r.choice.custom = mode == "custom"
	default:
		r.refuse("tool_choice", "has a value that cannot be translated. Use auto, none or required, or name a single function")
	}
}

// nameTools gives the tools their names at the provider, and checks the choice among them.
func (r *request) nameTools() {
	r.toolNames = make(map[string]toolName, len(r.tools))
	declared := r.tools
	r.tools = r.tools[:0]
	for _, t := range declared {
		before := len(r.toolNames)
		if t.name = r.providerName(t.toolName); len(r.toolNames) > before { // a repeated tool counts once
			if r.target.lacks(quirkRootUnions) {
				r.mergeRootUnions(&t)
			}
			r.tools = append(r.tools, t)
		}
	}
	i := slices.IndexFunc(r.tools, func(t tool) bool { return t.toolName == r.choice.toolName })
	switch {
	case !r.choice.forced():
	case r.choice.mode == chooseNamed && i < 0, len(r.tools) == 0:
		r.refuse("tool_choice", "requires a tool that the request does not define as a function. Add the function to the parameter tools, or change tool_choice")
	case i >= 0:
		r.choice.name = r.tools[i].name
	}
}

// providerName returns a name that every provider accepts and no other tool has.
func (r *request) providerName(n toolName) string {
	const most = 64
	name := n.own
	if n.namespace != "" {
		name = strings.TrimSuffix(n.namespace, "__") + "__" + n.own
	}
	for attempt := 0; ; attempt++ {
		other, taken := r.toolNames[name]
		if taken && other == n {
			return name
		}
		if !taken && isPlain(name, most) && (r.To != Gemini || name[0] > '9') {
			r.toolNames[name] = n
			return name
		}
		tail := plainName(n.own)
		name = "t" + digest(n.namespace, n.own, strconv.Itoa(attempt))[:8] + "_" + tail[max(0, len(tail)-most+10):]
	}
}

func isPlainByte(c rune) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '_' || c == '-'
}

// isPlain reports whether s has 1 to most letters, digits, underscores and hyphens.
func isPlain(s string, most int) bool {
	return s != "" && len(s) <= most && !strings.ContainsFunc(s, func(c rune) bool { return !isPlainByte(c) })
}

func plainName(s string) string {
	return strings.Map(func(c rune) rune {
		if isPlainByte(c) {
			return c
		}
		return '_'
	}, s)
}

// digest returns 24 hexadecimal digits that depend on all parts.
func digest(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return hex.EncodeToString(sum[:12])
}

// callIDs gives the calls of a conversation ids that its provider accepts, each once.
type callIDs struct {
	r    *request
	used map[string]bool
}

func (r *request) newCallIDs(calls int) callIDs {
	r.callIDs = make(map[string]bool, calls)
	return callIDs{r, make(map[string]bool, calls)}
}

func (c callIDs) next(call *toolCall) string {
	const shortLen = 9 // of letters and digits
	c.r.callIDs[call.id] = true
	id, fits, form := call.id, codecs[c.r.To].provider.fitsCallID(call.id), c.r.target.quirk(quirkCallIDs)
	switch form {
	case "function_index": // the model sees its earlier ids and imitates them, so they must have its own form
		id, fits = "functions."+call.name+":"+strconv.Itoa(len(c.used)), true
	case "nine_characters":
		fits = len(id) == shortLen && isPlain(id, shortLen) && !strings.ContainsAny(id, "_-")
	}
	for ; !fits || c.used[id]; fits = true {
		if id = digest(id, strconv.Itoa(len(c.used))); form == "nine_characters" {
			id = id[:shortLen]
		} else {
			id = "call_" + id
		}
	}
	c.used[id] = true
	return id
}

// arguments returns a call's arguments as a JSON object. A model may have written any text, and must be able to go on
// from that.
func (r *request) arguments(c *toolCall) raw {
	switch {
	case c.custom:
		return slices.Concat(raw(`{"`+customParameter+`":"`), raw(c.quoted), raw(`"}`))
	case c.object.isObject():
		return c.object.raw()
	case c.quoted.blank():
		return raw("{}")
	}
	if v, err := r.scratch.parse(c.quoted.decoded()); err == nil && v.isObject() {
		return v.raw()
	}
	return slices.Concat(raw(`{"invalid_json":"`), raw(c.quoted), raw(`"}`))
}

// quotedArguments returns them as the content of a string.
func (r *request) quotedArguments(c *toolCall) text {
	if !c.custom && !c.quoted.blank() {
		return c.quoted
	}
	return escaped(r.arguments(c))
}

func (r *request) checkResult(blocks []block) {
	if slices.ContainsFunc(blocks, func(b block) bool { return b.kind != textBlock && b.kind != mediaBlock }) {
		r.refuse(r.history, "has a tool result with unsupported content. Send only text, images and documents in tool results")
	}
}

// text returns the texts of a result, for a provider that has no flag for a failure.
func (t *toolResult) text() text {
	if t.failed {
		return slices.Concat(text("Error: "), joinTexts(t.blocks))
	}
	return joinTexts(t.blocks)
}

// dropToolRules names strict tools and the ban on parallel calls, for a provider that has neither.
func (r *request) dropToolRules() {
	if slices.ContainsFunc(r.tools, func(t tool) bool { return t.strict }) {
		r.drop("tools.strict")
	}
	if r.serial && len(r.tools) > 0 {
		r.drop(r.serialField)
	}
}
