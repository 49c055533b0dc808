package translate

import (
	"bytes"
	"slices"
	"unicode"
)

// prepare puts a request into the order that the strictest provider wants. Afterwards:
//   - no turn is empty, and no text;
//   - the turn after one with calls is the user's, and begins with one result for each call, in the calls' order;
//   - neighbors have different roles;
//   - tools and calls have the provider's names and ids;
//   - the choice of tools and the output format are ones that the provider can enforce.
//
// Each step looks only backwards, so that a longer conversation changes nothing in the turns before.
func (r *request) prepare() {
	r.nameTools()
	r.prepareChoice()
	r.prepareFormat()
	r.system = slices.DeleteFunc(r.system, func(b block) bool { return b.text.blank() })
	said := r.turns
	r.turns = make([]turn, 0, len(said))
	open := make(map[string][]*toolCall, len(said)/2) // by the client's id
	for _, t := range said {
		for i, b := range t.blocks {
			switch b.kind {
			case textBlock:
				if b.text.blank() {
					if n := len(r.turns); n > 0 {
						markLast(r.turns[n-1].blocks, b.mark)
					}
					continue
				}
			case callBlock:
				open[b.call.id] = append(open[b.call.id], b.call)
			case resultBlock:
				if len(b.result.blocks) == 0 && b.mark != unmarked {
					b.result.blocks = []block{{}}
				}
				markLast(b.result.blocks, b.mark) // the result gets a new block, after its call
				calls := open[b.result.callID]
				if len(calls) == 0 {
					r.addLoneResult(b.result)
					continue
				}
				calls[0].result, open[b.result.callID] = b.result, calls[1:]
				r.extend(user) // the next call is of a later turn
				continue
			}
			r.extend(t.role, t.blocks[i:i+1]...)
		}
		if t.role == user {
			r.extend(user)
		}
	}
	r.placeResults(len(open))
	if len(r.turns) == 0 {
		r.refuse(r.history, "has no user message. Add one")
	}
}

// addLoneResult makes the user's text of a result that has no call. Codex starts an automation with one that has no id
// (https://github.com/openai/codex/issues/44723), and agents that shorten their history cut calls off.
func (r *request) addLoneResult(result *toolResult) {
	said := result.text()
	if result.callID != "" {
		said = slices.Concat(text(`<tool_result>\n`), said, text(`\n</tool_result>`)) // it is not what the user has said
		r.drop(r.history + ".tool_result")
	}
	if r.extend(user); !said.blank() {
		r.extend(user, block{text: said, mark: markOf(result.blocks)})
	}
	r.extend(user, slices.DeleteFunc(result.blocks, func(b block) bool { return b.kind != mediaBlock })...)
}

// noResult stands for the result of a call after which the conversation has gone on without one, as it does when the
// user interrupts an agent: https://github.com/farion1231/cc-switch/issues/7504
const noResult = "No result was recorded. The call may have been interrupted."

// extend adds blocks to the last turn if it has that role, and otherwise begins a turn.
func (r *request) extend(by role, blocks ...block) {
	if n := len(r.turns); n == 0 || r.turns[n-1].role != by {
		r.turns = append(r.turns, turn{role: by})
	}
	if last := &r.turns[len(r.turns)-1]; last.blocks == nil {
		last.blocks = slices.Clip(blocks) // most turns get no more, and need no copy
	} else {
		last.blocks = append(last.blocks, blocks...)
	}
}

// emptyText stands where a provider refuses an empty message or result.
const emptyText = "(empty)"

func (r *request) placeResults(calls int) {
	said := r.turns
	r.turns = make([]turn, 0, len(said)+1)
	ids := r.newCallIDs(calls)
	for i, t := range said {
		for n := len(t.blocks); n > 0 && t.blocks[n-1].kind == thoughtBlock; n-- { // it has led to nothing
			t.blocks = t.blocks[:n-1]
		}
		if n := len(r.turns); len(t.blocks) == 0 && t.role == user && (n == 0 || r.turns[n-1].role == assistant) {
			t.blocks = []block{{text: text(emptyText)}}
		}
		if len(t.blocks) == 0 {
			continue
		}
		if t.role == system && !r.takesLateSystem() {
			t = turn{user, []block{{text: slices.Concat(text(`<system>\n`), joinTexts(t.blocks), text(`\n</system>`)), mark: markOf(t.blocks)}}}
		}
		r.extend(t.role, t.blocks...)
		for _, b := range t.blocks {
			if b.kind != callBlock {
				continue
			}
			if b.call.result == nil && i == len(said)-1 {
				r.refuse(r.history, "ends with a tool call with the id %.64q. Send that tool call's result too", b.call.id)
				return
			}
			if b.call.result == nil {
				b.call.result = &toolResult{blocks: []block{{text: text(noResult)}}}
				r.drop(r.history + ".tool_result")
			}
			b.call.name = r.providerName(b.call.toolName)
			b.call.id = ids.next(b.call)
			r.extend(user, block{kind: resultBlock, call: b.call, result: b.call.result})
		}
	}
}

// takesLateSystem reports whether system messages may stand anywhere. The chat templates of many open models refuse
// them. Moving them to the front would change the cached prefix.
func (r *request) takesLateSystem() bool {
	return (r.To == Responses || r.To == Chat) && r.target.has(quirkLateSystem)
}

// afterResults is the assistant's turn between tool results and the user's text, for a model that wants one there.
const afterResults = "Noted."

func (r *request) separatesResults(results, rest []block) bool {
	return len(results) > 0 && len(rest) > 0 && r.target.lacks(quirkUserAfterTool)
}

// trimPrefill cuts the white space off a final message of the assistant, which Claude refuses:
// https://github.com/langchain-ai/langchain/pull/35072
func (r *request) trimPrefill() {
	if !r.endsWithAssistant() {
		return
	}
	blocks := r.turns[len(r.turns)-1].blocks
	if last := &blocks[len(blocks)-1]; last.kind == textBlock {
		last.text = escaped(bytes.TrimRightFunc(last.text.decoded(), unicode.IsSpace))
	}
}

// joinTexts returns the texts among blocks as paragraphs.
func joinTexts(blocks []block) text {
	if len(blocks) == 1 {
		return blocks[0].text
	}
	var texts [][]byte
	for _, b := range blocks {
		if b.kind == textBlock && len(b.text) > 0 {
			texts = append(texts, b.text)
		}
	}
	return bytes.Join(texts, []byte(`\n\n`))
}

func hasKind(blocks []block, kind blockKind) bool {
	return slices.ContainsFunc(blocks, func(b block) bool { return b.kind == kind })
}

// splitResults returns the results with which a turn begins, and the rest.
func splitResults(blocks []block) (results, rest []block) {
	n := 0
	for n < len(blocks) && blocks[n].kind == resultBlock {
		n++
	}
	return blocks[:n], blocks[n:]
}

// resultMedia returns the images and files of results, for a provider that takes them only in a user's message.
func resultMedia(results []block) (blocks []block) {
	for _, b := range results {
		if hasKind(b.result.blocks, mediaBlock) {
			blocks = append(blocks, block{text: escaped("Attached to the result of the tool call " + b.call.id + ":")})
			blocks = append(blocks, slices.DeleteFunc(slices.Clone(b.result.blocks), func(b block) bool { return b.kind != mediaBlock })...)
		}
	}
	return blocks
}

// endsWithAssistant reports whether the last message is the assistant's. Messages continues it, OpenAI's APIs do not.
func (r *request) endsWithAssistant() bool {
	return !r.counts && len(r.turns) > 0 && r.turns[len(r.turns)-1].role == assistant
}

func (r *request) refusePrefill() {
	r.refuse(r.history, "ends with an assistant message, which this model cannot continue. End the conversation with a user message")
}

// outputLimit returns the client's limit, or the model's if that is lower; 0: the client has set none.
func (r *request) outputLimit() int64 {
	limit, most := r.limit.count(), r.target.MaxOutput
	if most > 0 && limit > most {
		r.drop(r.limit.field)
		return most
	}
	return limit
}

// writeTopP appends top_p, unless the model refuses it beside a temperature.
func (r *request) writeTopP(w *writer, name string) {
	if r.temperature.set() && r.target.lacks(quirkBothSamplers) {
		r.dropSettings(r.topP)
	} else {
		w.optional(name, r.topP.value)
	}
}

// writeUnitTemperature appends the temperature for an API whose scale ends at 1.
func (r *request) writeUnitTemperature(w *writer) {
	if r.temperature.float() > 1 {
		r.drop(r.temperature.field)
		w.put(`"temperature":1`)
	} else {
		w.optional("temperature", r.temperature.value)
	}
}
