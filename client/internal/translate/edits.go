package translate

import "slices"

// edits are spans that are cut out of a body. Everything around them stays byte for byte.
type edits []struct{ start, end int32 }

func (e *edits) cut(start, end int32) { *e = append(*e, struct{ start, end int32 }{start, end}) }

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
	slices.SortFunc(e, func(a, b struct{ start, end int32 }) int { return int(a.start - b.start) })
	out, from := make([]byte, 0, len(body)), int32(0)
	for _, span := range e {
		out, from = append(out, body[from:max(from, span.start)]...), max(from, span.end)
	}
	return append(out, body[from:]...)
}
