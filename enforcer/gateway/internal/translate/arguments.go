package translate

import (
	"bytes"
	"regexp"
)

// A call's arguments should arrive as pieces that add up to one JSON object. Servers also
//
//   - repeat them at the end (https://github.com/decolua/9router/pull/2869), or send all so far in each piece;
//   - begin with {} as a placeholder (https://github.com/openai/openai-agents-js/pull/712);
//   - put them into a JSON string (https://github.com/vllm-project/vllm/pull/54964), or send nothing for none.
//
// The pieces alone cannot tell a repetition from a nested object. So they are appended, and the client gets only what
// is right in either case. At the end, pieces that add up to an object are taken as they are; others are reconciled.

// maxRestarts bounds the places at which a call's arguments may have begun anew.
const maxRestarts = 8

// firstParameter matches arguments that have come as far as the name of a parameter.
var firstParameter = regexp.MustCompile(`^( |\\[nrt])*\{( |\\[nrt])*\\"`)

func hasParameter(arguments text) bool {
	return firstParameter.Match(arguments[:min(len(arguments), 64)])
}

// nesting follows the braces of a JSON text that arrives in pieces.
type nesting struct {
	depth           int
	quoted, escaped bool
}

func (n *nesting) follow(piece []byte) {
	for _, c := range piece {
		switch {
		case n.escaped:
			n.escaped = false
		case c == '"':
			n.quoted = !n.quoted
		case n.quoted:
			n.escaped = c == '\\'
		case c == '{':
			n.depth++
		case c == '}':
			n.depth--
		}
	}
}

// appendArguments adds a piece, and moves p.ready past what the client may get before the response ends.
func (p *part) appendArguments(piece text) {
	switch {
	case !p.mayRestart(piece):
	case !p.restarted && p.nesting.depth == 0 && isEmptyObject(p.content): // a placeholder
		p.content = p.content[:0]
	default:
		p.restarted = true
		if len(p.restarts) == maxRestarts && p.isCumulative() { // keeping every version would take quadratic memory
			p.content, p.restarts = p.content[p.restarts[maxRestarts-1]:], nil
		}
		if len(p.restarts) < maxRestarts {
			p.restarts = append(p.restarts, len(p.content))
		}
	}
	p.content = append(p.content, piece...)
	p.nesting.follow(piece.decoded())
	// Some clients run a call as soon as its arguments parse, so the piece that completes them waits.
	if !p.restarted && p.nesting.depth > 0 && (p.ready > 0 || hasParameter(p.content)) {
		p.ready = len(p.content)
	}
}

// mayRestart reports whether a piece could be the beginning of the arguments once more.
func (p *part) mayRestart(piece text) bool {
	latest := p.content
	if n := len(p.restarts); n > 0 {
		latest = latest[p.restarts[n-1]:]
	}
	if len(latest) == 0 || !bytes.HasPrefix(bytes.TrimLeft(piece, " "), []byte("{")) {
		return false
	}
	isClosed := p.nesting == nesting{}
	return isClosed || bytes.HasPrefix(piece, latest)
}

// versions cuts the arguments at their restarts.
func (p *part) versions() (all []text) {
	from := 0
	for _, at := range p.restarts {
		all, from = append(all, p.content[from:at:at]), at
	}
	return append(all, p.content[from:])
}

// isCumulative reports whether each version begins with the one before it.
func (p *part) isCumulative() bool {
	all := p.versions()
	for i := 1; i < len(all); i++ {
		if !bytes.HasPrefix(all[i], all[i-1]) {
			return false
		}
	}
	return true
}

// reconcile makes one object of the pieces, if they are versions of one. Two different objects stay invalid, because
// choosing one would lose the other.
func (p *part) reconcile() {
	if _, whole := p.arguments(); whole {
		return
	}
	for i, at := range p.restarts { // those within the first whole object were nested objects
		if v, _ := parse(p.content[:at].decoded()); v.isObject() {
			p.restarts = p.restarts[i:]
			break
		}
	}
	all := p.versions()
	best := all[0]
	for _, next := range all[1:] {
		switch {
		case bytes.HasPrefix(next, best), best.blank():
			best = next
		case !isEmptyObject(next) && !isSameJSON(best, next):
			return
		}
	}
	if v, err := parse(best.decoded()); err == nil && (v.isString() || !v.set()) && !p.custom {
		best = v.text() // null has no text, and so no arguments
	}
	p.replaceArguments(best)
}

// replaceArguments takes other arguments, unless they contradict what the client has got.
func (p *part) replaceArguments(other text) {
	if bytes.HasPrefix(other, p.content[:p.sent]) {
		p.content, p.restarts, p.ready = bytes.Clone(other), nil, p.sent
	}
}

func isEmptyObject(arguments text) bool {
	v, _ := parse(arguments.decoded())
	return v.isObject() && v.empty()
}

func isSameJSON(a, b text) bool {
	x, _ := parse(a.decoded())
	y, _ := parse(b.decoded())
	return x.isObject() && bytes.Equal(compact(x), compact(y))
}

// arguments returns the arguments of a call if they are a whole JSON object.
func (p *part) arguments() (v value, whole bool) {
	v, _ = parse(p.content.decoded())
	return v, v.isObject()
}

// customInput returns the text for a custom tool. A model may have sent it without the object around it.
func (p *part) customInput() text {
	if v, _ := p.arguments(); v.get(customParameter).isString() {
		return v.get(customParameter).text()
	}
	return p.content
}

// argumentsOf returns arguments that are a JSON object, or a string with one.
func argumentsOf(v value) text {
	if v.isString() || !v.set() {
		return v.text()
	}
	return escaped(compact(v))
}

// judgeCall decides, once the response has ended, whether a call is whole, cut or invalid.
func (r *Reply) judgeCall(p *part) {
	p.reconcile()
	v, whole := p.arguments()
	// A placeholder, and an object that the provider has made of unfinished text, only look whole.
	mayBeUnfinished := p.index == len(r.parts)-1 && (v.empty() || p.parsed)
	switch {
	case p.own == "":
		r.malformed("it has a tool call without a name")
	case r.stop == stopRefused:
		p.cut, p.content = true, p.content[:p.sent]
	case r.stop == stopLength:
		p.cut = !whole || mayBeUnfinished
	case whole, p.custom && !p.content.blank() && !hasParameter(p.content):
	case p.content.blank():
		p.content = text("{}")
	default:
		r.malformed("the arguments of a tool call are not a JSON object")
	}
	p.ready = len(p.content)
}

// hidesItsCut reports whether a call is cut, and yet has arguments that a client can read. Frameworks run such a call,
// whatever the stop reason.
func (p *part) hidesItsCut() bool {
	if !p.cut {
		return false
	}
	_, whole := p.arguments()
	return whole || p.custom || p.content.blank()
}
