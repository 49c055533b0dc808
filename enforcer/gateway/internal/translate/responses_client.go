package translate

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
)

// responsesClient serves clients of OpenAI's Responses. A reasoning item's encrypted_content carries a provider's
// reasoning. Nothing is stored, so the client must send the whole conversation.
type responsesClient struct{}

func (c responsesClient) readRequest(r *request, body value) {
	r.history = "input"
	r.byReference = r.target.Client == ReferringClient && !body.get("store").isFalse()
	r.inCallIDs = r.target.Client == ForgetfulClient
	if instructions := body.get("instructions"); instructions.set() {
		r.add(system, block{text: r.text("instructions", instructions)})
	}
	c.readTools(r, "", body.get("tools"))
	for name, v := range body.members() {
		if !v.set() {
			continue
		}
		switch field := name.str(); field {
		case "instructions", "tools", "stream_options":
		case "input":
			if v.isString() {
				r.add(user, block{text: v.text()})
				continue
			}
			for item := range r.list(field, v).elements() {
				if isReference(item) {
					r.addReference(readReference(v, item))
				} else {
					c.readItem(r, item)
				}
			}
		case "tool_choice":
			r.readOpenAIChoice(v, v.get("function").or(v))
		case "max_output_tokens":
			r.readLimit(field, v)
		case "reasoning":
			if level := r.object(field, v).get("effort"); level.set() {
				r.readEffort("reasoning.effort", level)
			}
			r.showsThoughts = v.get("summary").set() && v.get("summary").str() != "none"
			r.dropOthers(v, field, "effort", "summary")
		case "text":
			if format := r.object(field, v).get("format"); format.set() {
				r.readOpenAIFormat("text.format", format, format)
			}
			r.verbosity = setting{"text.verbosity", v.get("verbosity")}
			r.dropOthers(v, field, "format", "verbosity")
		case "include":
			c.readInclude(r, v)
		case "truncation":
			if v.str() != "disabled" {
				r.drop(field)
			}
		case "previous_response_id", "conversation":
			if !v.empty() {
				r.refuse(field, "refers to a conversation stored at OpenAI, which another API cannot read. Send the whole conversation in input")
			}
		default:
			r.readOpenAIField(name, v, "max_tool_calls", "context_management", "client_metadata")
		}
	}
}

func (responsesClient) readInclude(r *request, include value) {
	for what := range r.list("include", include).elements() {
		switch what.str() {
		case "reasoning.encrypted_content":
			r.inCallIDs = false
		case "message.output_text.logprobs":
			r.refuse("include", "asks for logprobs, which cannot be translated. Remove logprobs from the list")
		default:
			r.drop("include")
		}
	}
}

// maxNamespace bounds a name that becomes a part of each of its tools' names.
const maxNamespace = 256

func (c responsesClient) readTools(r *request, namespace string, tools value) {
	for t := range r.list("tools", tools).elements() {
		switch kind := t.get("type").str(); {
		case kind == "namespace" && len(t.get("name").text()) > maxNamespace:
			r.refuse("tools", "has a namespace whose name is over %d bytes", maxNamespace)
		case kind == "namespace" && namespace == "":
			first := len(r.tools)
			c.readTools(r, t.get("name").str(), t.get("tools"))
			if about := t.get("description").text(); len(about) > 0 && len(r.tools) > first { // once, because it may be long
				r.tools[first].about = slices.Concat(r.tools[first].about, text(`\n\nAbout all tools of `), t.get("name").text(), text(": "), about)
			}
		case kind == "tool_search" && t.get("execution").str() == "client":
			schema := r.object("tools", t.get("parameters"))
			r.tools = append(r.tools, tool{toolName: toolSearch, about: t.get("description").text(), schema: schema})
		default:
			r.addTool(namespace, t)
		}
	}
}

func (c responsesClient) readItem(r *request, item value) {
	content := func(v value) []block {
		blocks := r.content(v, func(blocks []block, part value) []block { return append(blocks, c.readPart(r, part)) })
		markLast(blocks, r.marked(item))
		return blocks
	}
	if c.readToolSearch(r, item) {
		return
	}
	switch kind := item.get("type").word(); string(kind) {
	case "", "message":
		r.add(r.roleOf(item), content(item.get("content"))...)
	case "agent_message": // Codex's, between an agent and its subagents: https://github.com/ollama/ollama/issues/18286
		r.add(user, content(item.get("content"))...)
	case "function_call", "custom_tool_call":
		name := toolName{namespace: item.get("namespace").str(), own: item.get("name").str()}
		name.custom = string(kind) == "custom_tool_call"
		c.readCall(r, name, item)
	case "function_call_output", "custom_tool_call_output":
		id, _ := splitCallID(item.get("call_id").text())
		r.add(user, block{kind: resultBlock, result: &toolResult{callID: string(id.decoded()), blocks: content(item.get("output"))}})
	case "reasoning":
		r.add(assistant, r.carried(item.get("encrypted_content").text(), nil)...)
	case "additional_tools":
		c.readTools(r, "", item.get("tools"))
	case "tool_search_output":
		c.readTools(r, "", item.get("tools"))
		fallthrough
	case "web_search_call", "tool_search_call", "image_generation_call": // the text after it has what the model made of it
		r.drop("input." + string(kind))
	default:
		r.unknownType("input", item)
	}
}

func (c responsesClient) readCall(r *request, name toolName, item value) {
	arguments := item.get("arguments").or(item.get("input"))
	id, token := splitCallID(item.get("call_id").text())
	c.addCarried(r, r.carried(token, nil))
	call := &toolCall{toolName: name, id: string(id.decoded()), quoted: arguments.text(), object: arguments}
	r.add(assistant, block{kind: callBlock, call: call})
}

// readToolSearch reads an item if it is a search that the client has run, or its result. The tools that it has found join
// the request's.
func (c responsesClient) readToolSearch(r *request, item value) bool {
	if string(item.get("execution").word()) != "client" {
		return false
	}
	switch item.get("type").str() {
	case "tool_search_call":
		c.readCall(r, toolSearch, item)
	case "tool_search_output":
		first := len(r.tools)
		c.readTools(r, "", item.get("tools"))
		found := text(fmt.Sprintf("Tools found, which you can now call: %d.", len(r.tools)-first))
		for _, t := range r.tools[first:] {
			found = append(append(found, `\n`...), escaped(t.own)...)
		}
		id, _ := splitCallID(item.get("call_id").text())
		r.add(user, block{kind: resultBlock, result: &toolResult{callID: string(id.decoded()), blocks: []block{{text: found}}}})
	default:
		return false
	}
	return true
}

// addCarried puts the thoughts that a call has carried before the text that precedes the call, as withCarried does.
func (responsesClient) addCarried(r *request, thoughts []block) {
	if n := len(r.turns); n > 0 && r.turns[n-1].role == assistant {
		r.turns[n-1].blocks = withCarried(r.turns[n-1].blocks, thoughts)
	} else if len(thoughts) > 0 {
		r.add(assistant, thoughts...)
	}
}

func (responsesClient) readPart(r *request, part value) (b block) {
	switch r.storedFile(part.get("file_id")); string(part.get("type").word()) {
	case "input_text", "output_text", "text":
		b.text = r.text(r.history, part.get("text"))
	case "encrypted_content": // of an agent_message. Only OpenAI's models encrypt it: https://github.com/openai/codex/issues/37822
		if b.text = r.text(r.history, part.get("encrypted_content")); bytes.HasPrefix(b.text.decoded(), []byte("gAAAA")) {
			r.refuse(r.history, "has an encrypted message from another agent, which only OpenAI can read. Use the same provider for an agent and its subagents")
		}
	case "refusal":
		b.text = r.text(r.history, part.get("refusal"))
	case "input_image":
		b = r.mediaAt(part.get("image_url"), media{detail: part.get("detail")})
	case "input_file":
		b = r.fileData(part.get("file_data").or(part.get("file_url")), part.get("filename"))
	default:
		r.unknownType(r.history, part)
	}
	b.mark = r.marked(part)
	return b
}

func (responsesClient) removeCarried(e *edits, body value) {
	input := body.get("input")
	e.removeElements(input, func(item value) bool {
		if isReference(item) {
			ref := readReference(input, item)
			if said, ok := ref.text(); ok && ref.isText {
				var w writer
				w.put(`{"type":"message","role":"assistant","content":%}`, said)
				e.replace(item, w.b)
			}
			return ref.isCarrier || ref.isThought
		}
		id := item.get("id")
		ours := bytes.Contains(id.text(), []byte(marker))
		if isToken(item.get("encrypted_content").text()) || ours && item.get("type").str() == "reasoning" {
			return true
		}
		e.removeToken(item.get("call_id"))
		if ours {
			e.removeMember(item, id)
		}
		return false
	})
}

// writeItem appends an item: as it begins, or when it is closed.
func (responsesClient) writeItem(w *writer, r *Reply, p *part) {
	status := "in_progress"
	if p.cut {
		status = "incomplete"
	} else if p.closed {
		status = "completed"
	}
	w.put(`{"id":%`, r.itemID(p))
	switch {
	case p.kind == textBlock:
		if w.put(`"type":"message","status":%,"role":"assistant","content":[`, status); p.closed {
			w.put(outputText, p.content)
		}
		w.put(`]`)
	case p.kind == thoughtBlock:
		if w.put(`"type":"reasoning","summary":[`); p.closed && len(p.content) > 0 {
			w.put(summaryText, p.content)
		}
		if w.put(`]`); p.closed {
			w.put(`"encrypted_content":%`, r.token(false, p.thought))
		}
	case p.search:
		var arguments bytes.Buffer // on one line, as an event needs them
		if !p.closed || json.Compact(&arguments, p.content.decoded()) != nil {
			arguments.WriteString("{}")
		}
		w.put(`"type":"tool_search_call","execution":"client","status":%,"call_id":%`, status, r.callID(p))
		w.put(`"arguments":%`, raw(arguments.Bytes()))
	default:
		kind, field, content := "function_call", "arguments", p.content
		if p.custom {
			kind, field, content = "custom_tool_call", "input", p.customInput()
		}
		if !p.closed {
			content = nil
		}
		w.put(`"type":%,"status":%,"call_id":%,"name":%,%:%`, kind, status, r.callID(p), p.own, field, content)
		w.optionalText("namespace", escaped(p.namespace))
	}
	w.put(`}`)
}

const (
	outputText  = `{"type":"output_text","text":%,"annotations":[],"logprobs":[]}`
	summaryText = `{"type":"summary_text","text":%}`
)

// status returns the status of a response that has finished.
func (responsesClient) status(r *Reply) (status, reason string) {
	switch r.stop {
	case stopLength:
		return "incomplete", "max_output_tokens"
	case stopRefused:
		return "incomplete", "content_filter"
	}
	return "completed", ""
}

// beginResponse appends a response without its error, and leaves it open. It does not repeat the request's tools and
// instructions, which would have to stay in memory.
func (c responsesClient) beginResponse(w *writer, r *Reply, status, reason string) {
	w.put(`{"id":%,"object":"response","created_at":%,"status":%,"model":%,"output":[`, "resp_"+r.id, r.created, status, r.model)
	if status != "in_progress" {
		for _, p := range r.parts[:r.next] {
			if !p.opened {
				continue
			}
			if c.writeItem(w, r, p); r.isCarried(p) && r.Streams() {
				r.writeCarrier(w, p)
			}
		}
	}
	w.put(`],"store":false,"instructions":null,"metadata":{},"tools":[],"tool_choice":"auto","parallel_tool_calls":%,"temperature":null,"top_p":null`, !r.serial)
	if reason != "" {
		w.put(`"incomplete_details":{"reason":%}`, reason)
	} else {
		w.put(`"incomplete_details":null`)
	}
}

func (c responsesClient) writeResponse(w *writer, r *Reply) {
	status, reason := c.status(r)
	c.beginResponse(w, r, status, reason)
	u := r.usage
	w.put(`"error":null,"usage":{"input_tokens":%,"input_tokens_details":{"cached_tokens":%,"cache_write_tokens":%},"output_tokens":%,"output_tokens_details":{"reasoning_tokens":%},"total_tokens":%}}`,
		u.input, u.cached, u.written, u.output, u.reasoning, u.input+u.output)
}

func (responsesClient) writeCount(w *writer, tokens int64) {
	w.put(`{"object":"response.input_tokens","input_tokens":%}`, tokens)
}

func (responsesClient) writeError(w *writer, f failure) { chatClient{}.writeError(w, f) }

func (responsesClient) newStreamWriter(r *Reply) streamWriter { return &responsesStream{reply: r} }

type responsesStream struct {
	responsesClient
	reply    *Reply
	sequence int
	index    int    // of the open item
	itemID   string // of the open item
}

// beginEvent leaves the event's object open.
func (s *responsesStream) beginEvent(w *writer, name string) {
	w.event(name)
	w.put(`{"type":%,"sequence_number":%`, name, s.sequence)
	s.sequence++
}

func (s *responsesStream) endEvent(w *writer) { w.b = append(w.b, "}\n\n"...) }

func (s *responsesStream) progress(w *writer, name string) {
	s.beginEvent(w, name)
	w.put(`"response":`)
	s.beginResponse(w, s.reply, "in_progress", "")
	w.put(`"error":null}`)
	s.endEvent(w)
}

func (s *responsesStream) begin(w *writer) {
	s.progress(w, "response.created")
	s.keepAlive(w)
}

// keepAlive is an event, because Codex takes a stream with only comments for idle.
func (s *responsesStream) keepAlive(w *writer) { s.progress(w, "response.in_progress") }

func (s *responsesStream) itemEvent(w *writer, name string, p *part) {
	s.beginEvent(w, name)
	w.put(`"output_index":%,"item":`, s.index)
	s.writeItem(w, s.reply, p)
	s.endEvent(w)
}

func (s *responsesStream) partEvent(w *writer, name string, p *part, template string, content text) {
	s.beginEvent(w, name)
	w.put(`"item_id":%,"output_index":%`, s.itemID, s.index)
	w.put(template, content)
	s.endEvent(w)
}

func (s *responsesStream) open(w *writer, p *part) {
	s.itemID = s.reply.itemID(p)
	if s.itemEvent(w, "response.output_item.added", p); p.kind == textBlock {
		s.partEvent(w, "response.content_part.added", p, `"content_index":0,"part":`+outputText, nil)
	}
}

func (s *responsesStream) delta(w *writer, p *part, piece text) {
	switch p.kind {
	case textBlock:
		s.partEvent(w, "response.output_text.delta", p, `"content_index":0,"delta":%,"logprobs":[]`, piece)
	case thoughtBlock:
		if p.sent == 0 {
			s.partEvent(w, "response.reasoning_summary_part.added", p, `"summary_index":0,"part":`+summaryText, nil)
		}
		s.partEvent(w, "response.reasoning_summary_text.delta", p, `"summary_index":0,"delta":%`, piece)
	default:
		s.partEvent(w, "response.function_call_arguments.delta", p, `"delta":%`, piece)
	}
}

func (s *responsesStream) close(w *writer, p *part) {
	defer func() { s.index++ }()
	switch {
	case p.cut: // Codex would run it
		return
	case p.kind == textBlock:
		s.partEvent(w, "response.output_text.done", p, `"content_index":0,"text":%,"logprobs":[]`, p.content)
		s.partEvent(w, "response.content_part.done", p, `"content_index":0,"part":`+outputText, p.content)
	case p.search: // its arguments have no events
	case p.custom:
		s.partEvent(w, "response.custom_tool_call_input.delta", p, `"delta":%`, p.customInput())
		s.partEvent(w, "response.custom_tool_call_input.done", p, `"input":%`, p.customInput())
	case p.kind == callBlock:
		s.beginEvent(w, "response.function_call_arguments.done")
		w.put(`"item_id":%,"output_index":%,"name":%,"arguments":%`, s.itemID, s.index, p.own, p.content)
		s.endEvent(w)
	case len(p.content) > 0:
		s.partEvent(w, "response.reasoning_summary_text.done", p, `"summary_index":0,"text":%`, p.content)
		s.partEvent(w, "response.reasoning_summary_part.done", p, `"summary_index":0,"part":`+summaryText, p.content)
	}
	s.itemEvent(w, "response.output_item.done", p)
	if !s.reply.isCarried(p) {
		return
	}
	s.index++
	for _, name := range [...]string{"response.output_item.added", "response.output_item.done"} {
		s.beginEvent(w, name)
		w.put(`"output_index":%,"item":`, s.index)
		s.reply.writeCarrier(w, p)
		s.endEvent(w)
	}
}

func (s *responsesStream) finish(w *writer) {
	status, _ := s.status(s.reply)
	s.beginEvent(w, "response."+status)
	w.put(`"response":`)
	s.writeResponse(w, s.reply)
	s.endEvent(w)
}

// fail writes two events: the SDKs raise at the first, and Codex acts on the second.
func (s *responsesStream) fail(w *writer, f failure) {
	if s.sequence == 0 {
		s.progress(w, "response.created")
	}
	kind, code := f.openAINames()
	code = cmp.Or(code, kind)
	f.code = code // @ai-sdk/openai 3.0.4 skips an error whose code is null
	s.beginEvent(w, "error")
	w.put(`"code":%,"message":%,"param":null`, code, f.message)
	f.writeOpenAIObject(w)
	s.endEvent(w)
	s.beginEvent(w, "response.failed")
	w.put(`"response":`)
	s.beginResponse(w, s.reply, "failed", "")
	w.put(`"error":{"code":%,"message":%}}`, code, f.message)
	s.endEvent(w)
}
