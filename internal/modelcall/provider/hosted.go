package provider

import (
	"cmp"
	"slices"
	"strings"
)

const maxContainers = 64

// advisorTokens is the output that an advisor is taken to make until its usage is reported.
const advisorTokens = 4096

// toolUse is what the output of a response shows of hosted tools. Usage objects have only some of it,
// and a stream that ends early has none.
type toolUse struct {
	searches, fileSearches, codeExecutions int64

	containers []string // that the response started
	images     int64    // made
	drawing    int64    // begun and not yet made
	advice     int64    // calls of an advisor
	svg        []Part
	declines   []string // the category of each refusal that led to a fallback
	grounding  grounding
	marks      marks
}

// itemTools has the tool of each type of call in the output of the Responses API. A call of any other
// type makes the response uncertain.
var itemTools = map[string]string{
	"function_call": "function", "custom_tool_call": "custom", "computer_call": "computer", "apply_patch_call": "apply_patch",
	"local_shell_call": "local_shell", "mcp_call": "mcp", "clock_call": "clock", "tool_search_call": "tool_search",
	"video_read_call": "video_read", "video_metadata_call": "video_read",
	"web_search_call": "web_search", "file_search_call": "file_search", "image_generation_call": "image_generation",
	"code_interpreter_call": "code_interpreter", "shell_call": "shell",
}

// serverTools has the tool of each name in a server_tool_use block of Anthropic's.
var serverTools = map[string]string{
	"advisor": "advisor", "web_search": "web_search", "web_fetch": "web_fetch",
	"code_execution": "code_execution", "bash_code_execution": "code_execution", "text_editor_code_execution": "code_execution",
	"tool_search_tool_regex": "tool_search_tool_regex", "tool_search_tool_bm25": "tool_search_tool_bm25",
}

// typeOf returns the type of an event, an item or a block. It is nearly always the first member, so the
// rest is not read.
func typeOf(object []byte) (kind []byte) {
	_ = members(object, func(name, value []byte) bool {
		if string(name) == "type" {
			kind = inner(value)
		}
		return kind == nil
	})
	return kind
}

// readItem reads a finished item of the Responses API.
func (t *toolUse) readItem(r *Request, item []byte) {
	kind := typeOf(item)
	tool, known := itemTools[string(kind)]
	switch {
	case !known && strings.HasSuffix(string(kind), "_call"):
		t.marks.add("tool", strings.TrimSuffix(string(kind), "_call"))
	case tool == "web_search":
		// Opening a page or searching in it is free.
		if action := typeOf(member(item, "action")); (action == nil || string(action) == "search") && !failed(item) {
			t.searches++
		}
	case tool == "file_search" && !failed(item):
		t.fileSearches++
	case tool == "code_interpreter":
		t.startContainer(r, unquote(member(item, "container_id")))
	case tool == "shell":
		if id := unquote(at(item, "environment", "container_id")); id != "" {
			t.startContainer(r, id)
		}
	case tool == "image_generation":
		if !failed(item) {
			t.images++
		}
		t.readSVG(r, member(item, "svg_usage"))
	}
}

func failed(item []byte) bool { return string(member(item, "status")) == `"failed"` }

// startContainer counts a container, unless the request shows that it ran before.
func (t *toolUse) startContainer(r *Request, id string) {
	if slices.Contains(r.prompt.containers, id) {
		return
	}
	t.containers = addOnce(t.containers, id, maxContainers)
	if r.largeContainer || r.Previous != "" { // it costs more, or may be the stored conversation's
		t.marks.add("tool.container")
	}
}

// readSVG reads the usage of the model that wrote an SVG.
func (t *toolUse) readSVG(r *Request, usage []byte) {
	if isNull(usage) || len(t.svg) >= maxIterations {
		return
	}
	svg := readReport("svg_usage", usageFields, usage)
	p := Part{Model: shortString(svg.model), Asked: cmp.Or(r.advisor().Model, r.Model)}
	p.Usage = svg.usage(&Endpoint{kind: responses}, p.Model, &t.marks)
	t.svg = append(t.svg, p)
}

// readBlock reads a content block of Anthropic's, and reports whether it changes the bill.
func (a *Answer) readBlock(r *Request, block []byte) bool {
	t := &a.tools
	switch string(typeOf(block)) {
	case "fallback":
		if len(t.declines) < maxParts {
			t.declines = append(t.declines, category(member(block, "trigger")))
		}
		keep(&a.Model, at(block, "to", "model"))
	case "server_tool_use":
		switch name := unquote(member(block, "name")); serverTools[name] {
		case "advisor":
			t.advice++
		case "web_search":
			t.searches++
		case "code_execution":
			if r.offers("code_execution") { // otherwise web search runs it, at no charge
				t.codeExecutions++
			}
		case "":
			if !toolKinds[name].free {
				t.marks.add("tool", name)
			}
		}
	default:
		return false
	}
	return true
}

// addTools adds the fees and parts of hosted tools. What a usage object reports wins over what the output shows.
func (a *Answer) addTools(r *Request, m *marks) {
	t, u := &a.tools, &a.Usage
	if a.toolReport.has(slotSearches) {
		u.Searches = a.toolReport.n[slotSearches]
	} else if !a.report.has(slotSearches) {
		u.Searches = t.searches
	}
	if u.Searches == 0 && u.Input+a.made > 0 && (r.searchesOnce(r.Model) || r.searchesOnce(a.Model)) {
		u.Searches = 1
	}
	if r.Endpoint.Dialect == Gemini {
		a.addGrounding(r, m)
	}
	if !a.report.has(slotFileSearches) {
		u.FileSearches = t.fileSearches
	}
	if !a.report.has(slotCodeExecutions) {
		u.CodeExecutions, u.Containers = t.codeExecutions, int64(len(t.containers))
	}
	m.addAll(a.toolReport.marks)
	if !a.CostStated {
		m.addAll(t.marks)
	}
	a.addImageTool(r, m)
	for _, p := range t.svg {
		p.Region = a.terms(r).Region
		a.addPart(p, m)
	}
	if t.advice > 0 && a.iterations == nil {
		advisor, p := r.advisor(), a.terms(r)
		p.Model, p.Asked, p.Speed = "", cmp.Or(advisor.Model, r.Model), ""
		p.Usage = Usage{Input: max(u.Input, r.Input+r.Past) + a.made, Output: min(cmp.Or(advisor.Limit, advisorTokens), advisorTokens)}
		for range min(t.advice, maxIterations) {
			a.addPart(p, m)
		}
		m.add("tool.advisor")
	}
}

func (a *Answer) addImageTool(r *Request, m *marks) {
	count := a.tools.images + a.tools.drawing
	if count == 0 && a.imageReport.tokens() == 0 && a.imageReport.marks == nil {
		return
	}
	tool := r.other(func(o OtherModel) bool { return o.Images })
	p := Part{Model: a.imageModel, Asked: cmp.Or(tool.Model, DefaultImageModel), Region: a.terms(r).Region}
	if p.Usage = a.imageReport.usage(&Endpoint{kind: images}, "", m); p.Usage.Output == 0 && count > 0 {
		one := tool.ImageUsage()
		p.Usage = Usage{Input: count * one.Input, Output: count * one.Output, OutputImage: count * one.Output}
		m.add("tool.image_generation")
	}
	a.addPart(p, m)
}
