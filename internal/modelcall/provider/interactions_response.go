package provider

import "bytes"

func (f interactions) readAnswer(a *Answer, r *Request, body []byte) {
	usage := f.readInteraction(a, body)
	if !isNull(usage) {
		a.readInteractionUsage(usage)
	}
	if a.Broken && !a.hasOutput {
		a.sayAll(append(body[:len(body):len(body)], ` "`...)) // closes a string that was cut
	}
	a.Told = a.believable(r)
}

// readInteraction reads a response, or its copy in an event, and returns its usage.
func (f interactions) readInteraction(a *Answer, object []byte) (usage []byte) {
	e, err := a.open(object)
	a.Broken = err != nil
	a.Failed = a.Failed || string(e.status) == `"failed"`
	if a.hasOutput { // the stream has had the steps
		return e.usage
	}
	for _, list := range [...]string{"steps", "outputs"} { // the second is the API's earlier name
		_ = elements(member(object, list), func(step []byte) bool { f.readStep(a, step); return true })
	}
	return e.usage
}

// readStep reads a step, a piece of one, or a part of its content.
func (f interactions) readStep(a *Answer, step []byte) {
	isEmptyStep := string(typeOf(step)) == "model_output" && isOpening(member(step, "content"))
	a.hasOutput = a.hasOutput || !isEmptyStep
	if string(typeOf(step)) == "model_output" {
		_ = elements(member(step, "content"), func(part []byte) bool { f.readPart(a, part); return true })
		return
	}
	f.readPart(a, step)
}

func (interactions) readPart(a *Answer, part []byte) {
	g, kind := &a.tools.grounding, typeOf(part)
	switch string(kind) {
	case "image", "audio", "video":
		a.sayMedia(kind, len(member(part, "data")))
	case "google_search_call":
		g.web, g.hasPages = addQueries(g.web, at(part, "arguments", "queries")), true
	case "google_maps_call":
		g.retrieval, g.hasPlaces = addQueries(g.retrieval, at(part, "arguments", "queries")), true
	case "url_context_call":
		g.fetchedURLs = true
	case "retrieval_call":
		a.tools.marks.add("tool", "retrieval")
	case "function_call", "code_execution_call":
		a.sayGemini(member(part, "arguments"))
	case "user_input":
	default:
		if !bytes.HasSuffix(kind, []byte("_result")) { // a tool has made that
			a.sayAll(part)
		}
	}
}

// readEvent reads one event. Any may have the usage so far; only that of the last is all of it.
func (f interactions) readEvent(s *Stream, _, d []byte) {
	var kind, usage, soFar []byte
	changesBill := false
	_ = members(d, func(name, value []byte) bool { // what is malformed reports nothing
		switch string(name) {
		case "event_type":
			kind = inner(value)
		case "interaction":
			usage, changesBill = f.readInteraction(&s.Answer, value), true
		case "step", "delta":
			s.Thinking = bytes.HasPrefix(typeOf(value), []byte("thought"))
			changesBill = bytes.HasSuffix(typeOf(value), []byte("_call"))
			f.readStep(&s.Answer, value)
		case "usage":
			soFar = value
		case "metadata":
			for _, name := range [...]string{"usage", "total_usage"} {
				if found := member(value, name); found != nil {
					soFar = found
				}
			}
		case "error":
			s.Failed = s.Failed || isError(value)
		}
		return true
	})
	switch string(kind) {
	case "interaction.completed", "interaction.complete", "interaction.cancelled":
		s.Ended, s.Finished, s.Thinking = true, true, false
	case "step.stop":
		s.Thinking = false
	}
	if isEmpty(usage) {
		usage = soFar
	}
	if !isEmpty(usage) {
		s.readInteractionUsage(usage)
		s.noteGeminiUsage()
	}
	if changesBill || !isEmpty(usage) {
		s.compose(s.request)
	}
}

var interactionFields = fields{
	"total_input_tokens":          amount(slotInput), // with what was cached
	"total_cached_tokens":         amount(slotCached),
	"total_output_tokens":         amount(slotOutput), // without the thoughts
	"total_thought_tokens":        amount(slotReasoning),
	"total_tokens":                amount(slotTotal),
	"initial_input_tokens":        included,
	"tool_use_tokens_by_modality": included,
}

func (a *Answer) readInteractionUsage(usage []byte) {
	a.readGoogleUsage("usage", interactionFields, usage)
}

// readCounts reads the queries that an interaction's usage reports.
func (g *grounding) readCounts(now *report, name, list []byte) {
	var searches, maps counts
	_ = elements(list, func(entry []byte) bool {
		switch tool, count := string(typeOf(entry)), member(entry, "count"); {
		case count == nil:
		case tool == "google_search":
			now.readInto(&searches, slotSearches, name, count)
		case tool == "google_maps":
			now.readInto(&maps, slotSearches, name, count)
		case isNonZero(count):
			now.marks.add("tool", tool)
		}
		return true
	})
	g.reportedSearches, g.reportedMaps = searches.n[slotSearches], maps.n[slotSearches]
}
