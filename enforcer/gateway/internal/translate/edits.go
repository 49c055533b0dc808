package translate

import "slices"

// edits are spans of a body that are cut out or replaced. Everything around them stays byte for byte.
type edits []edit

type edit struct {
	start, end int32
	with       []byte
}

func (e *edits) cut(start, end int32) { *e = append(*e, edit{start: start, end: end}) }

func (e *edits) replace(v value, with []byte) {
	n := v.d.nodes[v.i]
	*e = append(*e, edit{n.start, n.end, with})
}

// removeMembers cuts the unwanted members out of an object, with their commas.
func (e *edits) removeMembers(object value, unwanted func(name, v value) bool) {
	kept, previousEnd := false, int32(0)
	for name, v := range object.members() {
		start, n := v.d.nodes[name.i].start, v.d.nodes[v.i]
		switch {
		case !unwanted(name, v):
			kept = true
		case kept:
			e.cut(previousEnd, n.end)
		case n.next < v.d.nodes[object.i].next:
			e.cut(start, v.d.nodes[n.next].start)
		default:
			e.cut(start, n.end)
		}
		previousEnd = n.end
	}
}

// removeElements cuts the unwanted elements out of an array, with their commas.
func (e *edits) removeElements(array value, unwanted func(value) bool) {
	kept, previousEnd := false, int32(0)
	for v := range array.elements() {
		n := v.d.nodes[v.i]
		switch {
		case !unwanted(v):
			kept = true
		case kept:
			e.cut(previousEnd, n.end)
		case n.next < v.d.nodes[array.i].next:
			e.cut(n.start, v.d.nodes[n.next].start)
		default:
			e.cut(n.start, n.end)
		}
		previousEnd = n.end
	}
}

// removeBlocks cuts the unwanted blocks out of Anthropic's messages, and the messages that have no others.
func (e *edits) removeBlocks(messages value, unwanted func(value) bool) {
	e.removeElements(messages, func(m value) bool {
		all := m.get("content").head().set()
		for b := range m.get("content").elements() {
			all = all && unwanted(b)
		}
		if !all {
			e.removeElements(m.get("content"), unwanted)
		}
		return all
	})
}

// removeMember cuts a member out of an object that has others.
func (e *edits) removeMember(object, member value) {
	nodes := object.d.nodes
	if name := member.i - 1; name > object.i+1 {
		start := nodes[name].start
		for object.d.b[start] != ',' {
			start--
		}
		e.cut(start, nodes[member.i].end)
	} else if next := nodes[member.i].next; next < nodes[object.i].next {
		e.cut(nodes[name].start, nodes[next].start)
	}
}

func (e edits) apply(body []byte) []byte {
	slices.SortFunc(e, func(a, b edit) int { return int(a.start - b.start) })
	out, from := make([]byte, 0, len(body)), int32(0)
	for _, span := range e {
		out, from = append(out, body[from:max(from, span.start)]...), max(from, span.end)
		out = append(out, span.with...)
	}
	return append(out, body[from:]...)
}
