package translate

import (
	"cmp"
	"slices"
)

// A mark says that a cached prefix ends with a block or a tool. The model and its host decide whether marks are written,
// and in which form. Invariants of what is written:
//   - There are at most four, and the client's come before those that the gateway adds.
//   - For cache_control, no mark has a shorter lifetime than a later one, which Claude refuses.
//   - A client's mark that is left out, or whose lifetime is shortened, is named in Call.Dropped.
const maxCacheMarks = 4

// cacheMark is a mark with its lifetime, in ascending order.
type cacheMark uint8

const (
	unmarked      cacheMark = iota
	usualLifetime           // the provider's default
	halfAnHour
	oneHour
	twelveHours
)

var lifetimeNames = []string{usualLifetime: "5m", halfAnHour: "30m", oneHour: "1h", twelveHours: "12h"}

// cacheForm is how a provider takes marks.
type cacheForm int

const (
	noMarks       cacheForm = iota // it caches by itself, or not at all
	neededMarks                    // cache_control or cachePoint, without which it caches nothing; the gateway adds some
	optionalMarks                  // cache_control, only where the client has marked
	breakpoints                    // prompt_cache_breakpoint, only where the client has marked
	requestMark                    // one cache_control for the whole request
)

// caching is what a request says about the prompt cache, besides the marks of its blocks and tools.
type caching struct {
	form      cacheForm
	explicit  bool      // only what the client has marked is to be cached
	longest   cacheMark // of all the client's marks
	atEnd     cacheMark // the request's own cache_control, which stands for a mark on its last block
	lifetime  cacheMark // of prompt_cache_options, for the marks that state none
	retention setting
}

// marked returns the mark of a part, a message or a tool.
func (r *request) marked(part value) cacheMark {
	return r.readMark(part.get("cache_control").or(part.get("prompt_cache_breakpoint")))
}

func (r *request) readMark(v value) cacheMark {
	if !v.set() {
		return unmarked
	}
	mark := cmp.Or(r.readLifetime(v), usualLifetime)
	r.cache.longest = max(r.cache.longest, mark)
	return mark
}

func (r *request) readLifetime(object value) cacheMark {
	i := slices.Index(lifetimeNames, object.get("ttl").str())
	if i < 0 {
		r.drop("cache_control.ttl")
	}
	return cacheMark(max(0, i))
}

// markLast puts a mark on the last of the blocks that can have one.
func markLast(blocks []block, mark cacheMark) {
	for i := len(blocks) - 1; i >= 0 && mark != unmarked; i-- {
		if b := &blocks[i]; b.kind != thoughtBlock {
			b.mark = max(b.mark, mark)
			return
		}
	}
}

// markOf returns the longest mark among blocks, for a block that takes their place.
func markOf(blocks []block) (mark cacheMark) {
	for _, b := range blocks {
		mark = max(mark, b.mark)
	}
	return mark
}

func (r *request) cacheForm() cacheForm {
	t := r.target
	points, form := t.quirk(quirkCachePoints), t.quirk(quirkCacheMarks)
	switch {
	case r.counts, r.To == Gemini, points == "none", t.lacks(quirkCaching):
		return noMarks
	case r.To == Converse && !t.has(quirkCaching), r.To == Converse && t.lacks("supports_bedrock_converse_cache_point"):
		return noMarks
	case r.To == Responses && points != "":
		return requestMark
	case r.To == Messages, points != "":
		return neededMarks
	case form == "cache_control":
		return optionalMarks
	case form != "prompt_cache_breakpoint":
		return noMarks
	case t.OpenAI, atOpenRouter(t), r.From != Messages: // another host may not know a field that the client has not chosen
		return breakpoints
	}
	return noMarks
}

// prepareCache leaves on blocks and tools exactly the marks that are to be written.
func (r *request) prepareCache() {
	c := &r.cache
	c.form = r.cacheForm()
	if n := len(r.turns); n > 0 && c.form != breakpoints { // OpenAI marks the end by itself
		markLast(r.turns[n-1].blocks, c.atEnd)
	}
	places := r.placesForMarks()
	free := maxCacheMarks
	for _, mark := range slices.Backward(places) {
		switch {
		case *mark == unmarked:
		case free == 0:
			r.dropMark(mark)
		default:
			free--
		}
	}
	if c.form == neededMarks && !c.explicit {
		r.addMarks(free)
	}
	later := unmarked
	for _, mark := range slices.Backward(places) {
		if *mark == unmarked {
			continue
		}
		*mark = r.nearestLifetime(*mark)
		if c.form != breakpoints {
			*mark = max(*mark, later)
		}
		later = *mark
	}
	hasOptions := c.explicit || c.lifetime != unmarked
	if c.form == noMarks && hasOptions {
		r.drop("prompt_cache_options")
	}
	if !r.target.OpenAI || r.To == Messages {
		r.dropSettings(c.retention)
	}
}

// placesForMarks returns where the provider takes a mark, in the order of its prompt. A mark at any other place moves
// on to the next, whose prefix includes it.
func (r *request) placesForMarks() (places []*cacheMark) {
	form, moved := r.cache.form, unmarked
	onlyText := r.target.quirk(quirkCachePoints) == "after_text"
	visit := func(mark *cacheMark, fits bool) {
		moved, *mark = max(moved, *mark), unmarked
		if fits && form != noMarks && form != requestMark {
			*mark, moved = moved, unmarked
			places = append(places, mark)
		}
	}
	for i := range r.tools {
		visit(&r.tools[i].mark, r.To == Messages)
	}
	for i := range r.system {
		visit(&r.system[i].mark, true)
	}
	for _, t := range r.turns {
		for i := range t.blocks {
			b, fits := &t.blocks[i], !onlyText
			switch b.kind {
			case textBlock:
				fits = t.role != assistant || r.To != Responses
			case callBlock:
				fits = fits && r.To != Chat && r.To != Responses
			case thoughtBlock:
				fits = false
			case resultBlock:
				for j := range b.result.blocks {
					visit(&b.result.blocks[j].mark, false)
				}
			}
			visit(&b.mark, fits)
		}
	}
	if moved != unmarked && form != requestMark {
		r.dropMark(&moved)
	}
	return places
}

func (r *request) dropMark(mark *cacheMark) {
	*mark = unmarked
	r.drop("cache_control")
}

// addMarks marks the user's last two turns and the system prompt, as far as marks are free. The turn before the last is
// where the previous call has written the cache.
func (r *request) addMarks(free int) {
	var ends []*block
	for i := len(r.turns) - 1; i >= 0 && len(ends) < 2; i-- {
		if t := r.turns[i]; t.role == user {
			ends = append(ends, &t.blocks[len(t.blocks)-1])
		}
	}
	if n := len(r.system); n > 0 {
		ends = append(ends, &r.system[n-1])
	}
	for _, b := range ends {
		fits := b.kind == textBlock || r.target.quirk(quirkCachePoints) != "after_text"
		if fits && b.mark == unmarked && free > 0 {
			b.mark = usualLifetime
			free--
		}
	}
}

// nearestLifetime returns the provider's lifetime for a mark.
func (r *request) nearestLifetime(asked cacheMark) (given cacheMark) {
	if asked == usualLifetime {
		asked = max(asked, r.cache.lifetime)
	}
	switch isOpenAIs := r.cache.form == breakpoints; {
	case isOpenAIs && asked == oneHour: // twelve would cost more than the client has chosen
		given = halfAnHour
	case isOpenAIs, asked == usualLifetime:
		given = asked
	case r.target.has(quirkHourCache):
		given = oneHour
	default:
		given = usualLifetime
	}
	if given < asked {
		r.drop("cache_control.ttl")
	}
	return given
}

// writeMark appends a mark as a member of the open object.
func (r *request) writeMark(w *writer, mark cacheMark) {
	switch {
	case mark == unmarked:
		return
	case r.To == Converse:
		w.put(`"cachePoint":{"type":"default"`)
	case r.cache.form == breakpoints:
		w.put(`"prompt_cache_breakpoint":{"mode":"explicit"`)
	default:
		w.put(`"cache_control":{"type":"ephemeral"`)
	}
	if mark > usualLifetime {
		w.put(`"ttl":%`, lifetimeNames[mark])
	}
	w.put(`}`)
}

// writeCacheOptions appends what a request of OpenAI's APIs says about the cache as a whole.
func (r *request) writeCacheOptions(w *writer) {
	c := &r.cache
	if r.target.OpenAI {
		w.optional("prompt_cache_retention", c.retention.value)
	}
	wantsCache := !c.explicit || c.longest != unmarked
	if c.form == requestMark && wantsCache {
		r.writeMark(w, r.nearestLifetime(max(c.longest, usualLifetime)))
	}
	lifetime := max(c.lifetime, c.atEnd)
	hasOptions := c.explicit || lifetime > usualLifetime
	if c.form != breakpoints || !hasOptions {
		return
	}
	w.put(`"prompt_cache_options":{`)
	if c.explicit {
		w.put(`"mode":"explicit"`)
	}
	if r.To == Chat { // which has twelve hours only on a breakpoint
		lifetime = min(lifetime, oneHour)
	}
	if lifetime > usualLifetime {
		w.put(`"ttl":%`, lifetimeNames[r.nearestLifetime(lifetime)])
	}
	w.put(`}`)
}

// keepsParts reports whether texts are written as they came, and not joined. That must not depend on where this turn's
// marks are, or the next turn's prefix would differ.
func (r *request) keepsParts() bool { return r.cache.form != noMarks && r.cache.form != requestMark }
