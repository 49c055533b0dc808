package provider

import (
	"cmp"
	"slices"
	"strings"
)

// previewSearch is the type of OpenAI's older search tool, which has a fee of its own.
const previewSearch = "web_search_preview"

// Bounds of a request.
const (
	maxOthers = 16 // models besides the first
	maxTools  = 64 // types of hosted tools
)

// DefaultImageModel makes the images of an image_generation tool that names no model.
const DefaultImageModel = "gpt-image-2.6-sunburst"

// OtherModel is a model that a request names besides its own, and that the provider may run and bill.
type OtherModel struct {
	Model   string // empty: the provider chooses one
	Param   string // the parameter that names it
	Implied bool   // the request does not name it: it is the provider's default
	Extra   bool   // it runs in addition to the request's model; otherwise instead of it
	Limit   int64  // most output tokens of one run; 0: no limit is set
	Uses    int64  // most runs of an extra model; 0: no limit is set
	Speed   string

	Images        bool // it makes images
	Size, Quality string
}

// ImageUsage estimates what one image of o uses.
func (o OtherModel) ImageUsage() Usage {
	const promptTokens = 200
	made := pictureTokens(o.Quality)
	return Usage{Input: promptTokens, Output: made, OutputImage: made}
}

// Tool is a hosted tool that a request offers: the provider runs it. If it has no Usage and is not Free,
// its price is unknown.
type Tool struct {
	Type  string // without its version
	Usage string // the amount that prices it, as Usage.Amounts names it
	Free  bool   // it costs only tokens, of the request's model or of one in Request.Others
}

// toolKind says how a type of tool is billed. The zero value is a hosted tool without a known price.
type toolKind struct {
	client bool // the client runs it
	free   bool
	usage  string
}

var (
	clientTool = toolKind{client: true}
	freeTool   = toolKind{free: true}
)

// toolKinds has the types of tools, without their versions.
var toolKinds = map[string]toolKind{
	"": clientTool, "function": clientTool, "custom": clientTool, "namespace": clientTool,
	"computer": clientTool, "computer_use_preview": clientTool, "computer_toolset": clientTool, "browser_toolset": clientTool,
	"local_shell": clientTool, "bash": clientTool, "apply_patch": clientTool, "text_editor": clientTool, "memory": clientTool,

	"mcp": freeTool, "mcp_toolset": freeTool, "web_fetch": freeTool, "clock": freeTool, "wait": freeTool,
	"tool_search": freeTool, "tool_search_tool_bm25": freeTool, "tool_search_tool_regex": freeTool,
	"programmatic_tool_calling": freeTool, "video_read": freeTool,
	"advisor": freeTool, "image_generation": freeTool, // billed as parts, by their own models

	"web_search": {usage: nameSearches}, previewSearch: {usage: nameSearches},
	"file_search":      {usage: nameFileSearches},
	"code_interpreter": {usage: nameContainers},
	"shell":            {usage: nameContainers}, // in a container; otherwise the client runs it
	"code_execution":   {usage: nameCodeExecutions},
}

// unversioned cuts the date from a type such as web_search_20250305 or web_search_2025_08_26.
func unversioned(toolType string) string {
	if i := strings.Index(toolType, "_20"); i > 0 && strings.Trim(toolType[i:], "_0123456789") == "" {
		return toolType[:i]
	}
	return toolType
}

func (r *Request) offer(toolType string) {
	kind := toolKinds[toolType]
	if !kind.client {
		r.addTool(Tool{toolType, kind.usage, kind.free})
	}
}

// CallsMCP reports whether the tool has the provider call an MCP server.
func (t Tool) CallsMCP() bool {
	return t.Type == "mcp" || t.Type == "mcp_toolset" || t.Type == "mcpServers"
}

func (r *Request) addTool(t Tool) {
	limit := maxTools
	if t.CallsMCP() { // no number of other tools hides it from policies
		limit = len(r.Tools) + 1
	}
	r.Tools = addOnce(r.Tools, t, limit)
}

func (r *Request) offers(toolType string) bool {
	return slices.ContainsFunc(r.Tools, func(t Tool) bool { return t.Type == toolType })
}

// other returns the first of r.Others that matches.
func (r *Request) other(match func(OtherModel) bool) OtherModel {
	if i := slices.IndexFunc(r.Others, match); i >= 0 {
		return r.Others[i]
	}
	return OtherModel{}
}

func (r *Request) addOther(o OtherModel) error {
	if r.Others = addOnce(r.Others, o, maxOthers+1); len(r.Others) > maxOthers {
		return refuse(o.Param, "The request names more than %d models besides its own. Name fewer.", maxOthers)
	}
	return nil
}

// eachOf calls f for the elements of an array, or for a value that is not one, until f fails.
func eachOf(value []byte, f func([]byte) error) (err error) {
	if isNull(value) {
		return nil
	}
	if value[0] != '[' {
		return f(value)
	}
	_ = elements(value, func(v []byte) bool { err = f(v); return err == nil })
	return err
}

// pick returns the members of an object with these names. They decide what is billed, so one that
// parsers may read differently is refused.
func pick(param string, object []byte, names ...string) (values [4][]byte, err error) {
	_ = members(object, func(raw, value []byte) bool {
		name := unescaped(raw)
		for i, want := range names {
			if !strings.EqualFold(string(name), want) {
				continue
			}
			if values[i] != nil || string(name) != want {
				err = refuse(param, "%s has %q twice or with capital letters, which is ambiguous. Send it once.", param, want)
			}
			values[i] = value
		}
		return err == nil
	})
	return values, err
}

// readFallback reads an entry of models or fallbacks: a name, or an object with one.
func (r *Request) readFallback(param string, entry []byte) error {
	o := OtherModel{Param: param, Model: unquote(entry), Speed: inherited}
	if entry[0] == '{' {
		v, err := pick(param, entry, "model", "max_tokens", "speed")
		if err != nil {
			return err
		}
		if o.Model, o.Limit = unquote(v[0]), integer(v[1]); v[2] != nil {
			o.Speed = speedOf(unquote(v[2]))
		}
	}
	switch {
	case o.Model == "":
		return refuse(param, "%s has an entry without a model. Send each model's name as a string.", param)
	case o.Model == "default" && param == "fallbacks":
		o.Model, o.Implied = "", true
	}
	return r.addOther(o)
}

// inherited stands for the request's speed until the whole request is read.
const inherited = "\x00"

// completeOthers gives the fallbacks what they inherit, and drops those that repeat the request's model.
func (r *Request) completeOthers() {
	for i := range r.Others {
		o := &r.Others[i]
		if o.Speed == inherited {
			o.Speed = r.Speed
		}
		if !o.Extra {
			o.Limit = cmp.Or(o.Limit, r.Limit)
		}
	}
	r.Others = slices.DeleteFunc(r.Others, func(o OtherModel) bool {
		return !o.Extra && o.Model == r.Model && o.Speed == r.Speed && o.Limit == r.Limit
	})
}

func (r *Request) readTool(tool []byte) error {
	v, err := pick("tools", tool, "type", "model", "svg", "parameters")
	if err != nil {
		return err
	}
	toolType, model := unversioned(unquote(v[0])), unquote(v[1])
	if toolKinds[toolType].client || toolType == "shell" && !strings.HasPrefix(unquote(at(tool, "environment", "type")), "container") {
		return nil
	}
	r.offer(toolType)
	r.SearchContext = cmp.Or(unquote(member(tool, "search_context_size")), r.SearchContext)
	if memory := cmp.Or(unquote(at(tool, "container", "memory_limit")), unquote(at(tool, "environment", "memory_limit"))); memory != "" {
		r.largeContainer = r.largeContainer || memory != "1g"
	}
	o := OtherModel{Model: model, Param: "tools", Extra: true, Limit: integer(member(tool, "max_tokens")), Uses: integer(member(tool, "max_uses"))}
	r.toolLimits.add(toolType, o.Uses)
	if toolType == "web_fetch" {
		r.readFetchLimit(tool)
	}
	if toolType == "image_generation" {
		o.Model, o.Implied, o.Images = cmp.Or(model, DefaultImageModel), model == "", true
		o.Size, o.Quality = chosen(unquote(member(tool, "size"))), chosen(unquote(member(tool, "quality")))
	}
	if o.Model != "" {
		err = r.addOther(o)
	}
	// OpenRouter's hosted tools have their model among their parameters.
	return cmp.Or(err, r.readExtraModel("tools", v[2]), r.readExtraModel("tools", v[3]))
}

// readExtraModel reads an object that may name a model, such as the author of an SVG.
func (r *Request) readExtraModel(param string, object []byte) error {
	v, err := pick(param, object, "model")
	if model := unquote(v[0]); err == nil && model != "" {
		return r.addOther(OtherModel{Model: model, Param: param, Extra: true})
	}
	return err
}

// readAddedTools reads the tools that a message defines in the middle of a conversation.
func (r *Request) readAddedTools(value []byte, depth int) error {
	const deepest = 4 // message, content block, one of its changes, tool
	if depth > deepest {
		return nil
	}
	return eachOf(value, func(object []byte) (err error) {
		_ = members(object, func(name, v []byte) bool {
			switch string(unescaped(name)) {
			case "tools", "definition":
				err = eachOf(v, r.readTool)
			case "content", "tool_changes", "tool":
				err = r.readAddedTools(v, depth+1)
			}
			return err == nil
		})
		return err
	})
}

// addOnce adds v to a list that lacks it and has fewer than limit entries.
func addOnce[T comparable](list []T, v T, limit int) []T {
	if len(list) >= limit || slices.Contains(list, v) {
		return list
	}
	return append(list, v)
}
