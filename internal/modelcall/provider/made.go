package provider

import "bytes"

// maxMadeLine bounds an event that is searched for objects. An item's first event is small and has its id.
const maxMadeLine = 1 << 20

// MayMakeObjects reports whether the response can bring stored objects besides itself.
func (r *Request) MayMakeObjects() bool {
	return r.Kept() || r.Background || len(r.Tools) > 0 || r.Endpoint.kind == chat && r.hasModalities
}

// Made finds the stored objects that a response has made. It looks only where the provider writes: what a
// model says or a caller has sent, such as a tool's input or metadata, could claim another's object.
type Made struct {
	Items bool // the provider stores the items of the output
	Found func(kind ObjectKind, id string)

	line    []byte
	tooLong bool
}

// Write reads the next bytes of a stream of server-sent events. It never fails.
func (m *Made) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		part, after, ended := bytes.Cut(rest, []byte("\n"))
		if m.tooLong = m.tooLong || len(m.line)+len(part) > maxMadeLine; !m.tooLong {
			m.line = append(m.line, part...)
		}
		if rest = after; !ended {
			break
		}
		if field, data := EventField(m.line); string(field) == "data" && !m.tooLong && !bytes.HasSuffix(typeOf(data), []byte(".delta")) {
			m.Read(data)
		}
		if m.line, m.tooLong = m.line[:0], false; cap(m.line) > 1<<10 { // a stream that waits keeps no long line
			m.line = nil
		}
	}
	return len(p), nil
}

// Read reads a whole response, a list of items, or one event.
func (m *Made) Read(object []byte) { m.read(object, 0) }

func (m *Made) read(object []byte, depth int) {
	const deepest = 2 // an event, a choice, its message
	if depth > deepest {
		return
	}
	each := func(list []byte, f func([]byte)) { _ = elements(list, func(v []byte) bool { f(v); return true }) }
	_ = members(object, func(name, value []byte) bool {
		switch string(name) {
		case "response", "message", "delta":
			m.read(value, depth+1)
		case "choices":
			each(value, func(choice []byte) { m.read(choice, depth+1) })
		case "item":
			m.item(value)
		case "output", "data":
			each(value, m.item)
		case "content_block":
			m.block(value)
		case "content":
			each(value, m.block)
		case "container":
			m.found(ObjectContainer, member(value, "id"))
		case "audio":
			m.found(ObjectItem, member(value, "id"))
		}
		return true
	})
}

func (m *Made) item(item []byte) {
	_ = members(item, func(name, value []byte) bool {
		switch string(name) {
		case "id":
			if m.Items {
				m.found(ObjectItem, value)
			}
		case "container_id":
			m.found(ObjectContainer, value)
		case "environment":
			m.found(ObjectContainer, member(value, "container_id"))
		}
		return true
	})
}

// block reads a content block of Anthropic's. Code that it has run may have written files.
func (m *Made) block(block []byte) {
	if bytes.HasSuffix(typeOf(block), []byte("code_execution_tool_result")) {
		_ = elements(at(block, "content", "content"), func(output []byte) bool {
			m.found(ObjectFile, member(output, "file_id"))
			return true
		})
	}
}

func (m *Made) found(kind ObjectKind, value []byte) {
	if id := shortString(value); id != "" {
		m.Found(kind, id)
	}
}
