package provider

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
)

// Bounds of what is taken from a usage object.
const (
	maxCount    = 10_000_000_000      // of tokens, tool calls or milliseconds in one call
	maxCost     = 100_000_000_000_000 // nano-dollars of one call
	maxMarks    = 16
	maxNameLen  = 64 // of a mark or a term
	maxDepth    = 4
	maxReported = 64       // numbers
	maxKept     = 16 << 10 // bytes of one object
)

// marks name what is uncertain about a call.
type marks []string

func (m *marks) add(path ...string) { *m = addOnce(*m, plainName(strings.Join(path, ".")), maxMarks) }

func (m *marks) addAll(others marks) {
	for _, mark := range others {
		*m = addOnce(*m, mark, maxMarks)
	}
}

// plainName makes a name that a provider chose fit for a ledger line and a metric.
func plainName(s string) string {
	return strings.Map(func(c rune) rune {
		if c < 0x80 && (isLetter(byte(c)) || isDigit(byte(c)) || c == '.' || c == '-') {
			return c
		}
		return '_'
	}, s[:min(len(s), maxNameLen)])
}

// counts are the amounts of a usage object as it reports them.
type counts struct {
	n    [slots]int64
	seen uint32 // a bit for each slot
}

func (c *counts) has(s slot) bool { return c.seen&(1<<s) != 0 }

func (c *counts) set(s slot, n int64) { c.n[s], c.seen = max(c.n[s], n), c.seen|1<<s }

func (c *counts) tokens() int64 {
	return c.n[slotInput] + c.n[slotCached] + c.n[slotWritten] + c.n[slotOutput]
}

// update takes what a later event of the stream reports. Its amounts are totals, but it may leave some out.
func (c *counts) update(later counts) {
	if later.tokens() == later.n[slotOutput] { // some servers fill what they leave out with zeros
		later.seen &^= 1<<slotInput | 1<<slotCached | 1<<slotWritten
	}
	for s := range slots {
		if later.has(s) {
			c.n[s] = later.n[s]
		}
	}
	c.seen |= later.seen
}

// report is one usage object, read by the tables.
type report struct {
	counts
	root     string // its name in marks
	marks    marks
	unpriced marks // that a stated cost resolves
	garbled  bool  // its input or output cannot be read
	ownKey   bool
	usageParts
}

// usageParts are parts of the object, whose memory other calls use next. An Answer does not keep them.
type usageParts struct {
	kind, model, tier, speed, region []byte
	iterations, imageTool            []byte
}

// path is where a member stands below the root.
type path struct {
	names [maxDepth][]byte
	depth int
}

func (p path) with(name []byte) path {
	p.names[p.depth] = name
	p.depth++
	return p
}

func (r *report) mark(to *marks, p path) {
	name := r.root
	for _, step := range p.names[:p.depth] {
		name += "." + string(step[:min(len(step), maxNameLen)])
	}
	to.add(name)
}

func readReport(root string, table fields, value []byte) report {
	r := report{root: root}
	r.readObject(table, value, path{})
	return r
}

func (r *report) readObject(table fields, value []byte, p path) {
	err := members(value, func(name, v []byte) bool {
		if !isNull(v) {
			r.read(table[string(name)], v, p.with(name))
		}
		return true
	})
	if err != nil {
		r.mark(&r.marks, p)
		r.garbled = r.garbled || p.depth == 0
	}
}

func (r *report) read(f field, value []byte, p path) {
	switch {
	case f.kind == isObject, f.members != nil && value[0] == '{':
		r.readObject(f.members, value, p)
	case f.kind == isAmount:
		r.readAmount(f.slot, value, p)
	case f.kind == isText:
		r.readText(value, p)
	case f.kind == isUnpriced:
		r.markNonZero(&r.unpriced, value, p, p.depth)
	case f.kind == isUnknown:
		r.markNonZero(&r.marks, value, p, p.depth)
	}
}

// readAmount takes what can be understood of a malformed number, and marks it.
func (r *report) readAmount(s slot, value []byte, p path) {
	quoted := value[0] == '"'
	if quoted {
		value = inner(value)
	}
	n, exact, ok := scaled(value, slotDecimals[s])
	if ok = ok && n <= maxCost && (n <= maxCount || s > slotTotal); ok {
		r.set(s, n)
	}
	if !ok || quoted || !exact && slotDecimals[s] == 0 {
		r.mark(&r.marks, p)
	}
	r.garbled = r.garbled || !ok && (s == slotInput || s == slotOutput)
}

func (r *report) readText(value []byte, p path) {
	switch string(p.names[p.depth-1]) {
	case "type":
		r.kind = value
	case "model":
		r.model = value
	case "service_tier":
		r.tier = value
	case "speed":
		r.speed = value
	case "inference_geo":
		r.region = value
	case "iterations":
		r.iterations = value
	case "image_gen":
		r.imageTool = value
	case "is_byok":
		r.ownKey = isTrue(value)
	}
}

// markNonZero marks each number in a value that is not zero. level counts arrays, too.
func (r *report) markNonZero(to *marks, value []byte, p path, level int) {
	switch nested := value[0] == '{' || value[0] == '['; {
	case !nested && isNonZero(value), nested && level >= maxDepth && bytes.ContainsAny(value, "123456789"):
		r.mark(to, p)
	case nested && level < maxDepth:
		_ = members(value, func(name, v []byte) bool { r.markNonZero(to, v, p.with(name), level+1); return true })
		_ = elements(value, func(v []byte) bool { r.markNonZero(to, v, p, level+1); return true })
	}
}

// usage returns the amounts as the price book counts them, and adds to m what does not add up. model is
// the one that reported them.
func (r *report) usage(e *Endpoint, model string, m *marks) Usage {
	var u Usage
	for s, field := range u.fields() {
		*field = r.n[s]
	}
	m.addAll(r.marks)
	u.CacheCreation = max(u.CacheCreation, u.CacheCreation1h+u.CacheCreation12h)
	u.Cached = max(u.Cached, u.CachedAudio+u.CachedImage)
	total, cache := r.n[slotTotal], u.Cached+u.CacheCreation
	switch {
	case e.CachesOnRequest():
		if total == u.Input+u.Output {
			total += cache
		}
		u.Input += cache
	case e.kind == embeddings && u.Input == 0 && total >= cache:
		u.Input = total
	case cache > 0 && total == u.Input+cache+u.Output && cache != u.Reasoning: // counted as Anthropic does
		u.Input += cache
	case u.Cached > u.Input || u.CacheCreation > u.Input:
		u.Input, total = u.Input+cache, 0
		m.add(r.root, "cached_tokens")
	case cache > u.Input:
		m.add(r.root, "cached_tokens")
	}
	if !r.garbled && !u.addUp(total, model) {
		m.add(r.root, "total_tokens")
	}
	// Models for images and speech call their output plain tokens, but the price book does not.
	switch {
	case e.kind == images && u.OutputImage == 0:
		u.OutputImage = u.Output
	case e.kind == speech && u.OutputAudio == 0:
		u.OutputAudio = u.Output
	case e.kind == transcript && u.Millis == 0 && u.Input == 0:
		u.Input = u.InputAudio
	}
	return u
}

// addUp adds to the output what only the total or the reasoning has, and reports whether the numbers agree.
func (u *Usage) addUp(total int64, model string) bool {
	missing := total - u.Input - u.Output
	switch {
	case total == 0 && u.Reasoning > u.Output:
		u.Output += u.Reasoning
	case total == 0 || missing == 0:
		u.Reasoning = min(u.Reasoning, u.Output) // routers count it with another tokenizer
	case missing < 0:
		return false
	case u.Input == 0: // the total is all that is known of the input
		u.Input = missing
		return false
	case missing == u.Reasoning: // xAI
		u.Output += missing
	case u.Reasoning == 0 && strings.Contains(model, "gemini"):
		u.Output, u.Reasoning = u.Output+missing, missing
	default:
		u.Output += missing
		return false
	}
	return true
}

// cost returns the cost that the report states, in nano-dollars. inDollars is Request.CostInDollars.
func (r *report) cost(inDollars bool, m *marks) (nano int64, stated bool) {
	switch credits := r.n[slotCredits]; {
	case r.n[slotTicks] > 0:
		return r.n[slotTicks], true
	case r.n[slotDollars] > 0:
		return r.n[slotDollars], true
	case inDollars && r.has(slotCredits) && !r.ownKey:
		return credits, true
	case inDollars && r.has(slotCredits) && r.has(slotUpstream): // the router's fee, and the provider's own bill
		return credits + r.n[slotUpstream], true
	case credits > 0:
		m.add(r.root, "cost")
	}
	m.addAll(r.unpriced)
	return 0, false
}

// StatesDollars reports whether a provider is known to state a call's cost in dollars where it names no
// currency. Other servers use the same member for credits or another currency. A name is the provider's
// host, id or price prefix.
func StatesDollars(names ...string) bool {
	for _, name := range names {
		if name = strings.ToLower(name); name == "openrouter" || strings.HasSuffix("."+name, ".openrouter.ai") {
			return true
		}
	}
	return false
}

// The usage objects that an Answer keeps.
const (
	keptStart = iota // of Anthropic's first event
	keptUsage
	keptTools
	keptSVG
	keptObjects
)

var keptNames = [keptObjects]string{keptTools: "tool_usage.", keptSVG: "svg_usage."}

func (a *Answer) keepObject(which int, value []byte) {
	a.kept[which] = append(a.kept[which][:0], value[:min(len(value), maxKept)]...)
}

// Reported returns the numbers in the provider's usage objects that are not zero, at most 64, under
// names such as "prompt_tokens_details.cached_tokens". With them a call can be repriced later.
func (a *Answer) Reported() map[string]json.Number {
	numbers := map[string]json.Number{}
	// The numbers at the top of each object come first, so that a long list does not displace them.
	for _, depth := range []int{1, maxDepth + 1} {
		for which, value := range a.kept {
			flatten(numbers, keptNames[which], value, depth)
		}
	}
	if len(numbers) == 0 {
		return nil
	}
	return numbers
}

func flatten(numbers map[string]json.Number, prefix string, value []byte, depth int) {
	visit := func(name string, v []byte) bool {
		name = plainName(prefix + name)
		_, replaces := numbers[name]
		switch {
		case v[0] == '{' || v[0] == '[':
			if depth > 1 {
				flatten(numbers, name+".", v, depth-1)
			}
		case name != "" && v[0] != '"' && len(v) <= maxNumberLen && isNonZero(v) && json.Valid(v) && (replaces || len(numbers) < maxReported):
			numbers[name] = json.Number(v)
		}
		return true
	}
	index := -1
	_ = members(value, func(name, v []byte) bool { return visit(string(name), v) })
	_ = elements(value, func(v []byte) bool { index++; return visit(strconv.Itoa(index), v) })
}
