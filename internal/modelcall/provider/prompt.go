package provider

import (
	"cmp"
	"hash/maphash"
	"math/bits"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/attachment"
)

// maxPrefixes bounds the prefixes that end with a message. A turn adds a few messages to the one before it.
const maxPrefixes = 64

// Prefix is the beginning of a prompt, up to the end of one of its messages.
type Prefix struct {
	Hash   uint64 // equal for equal text within one process; it covers neither the model nor the account
	Tokens int64  // estimated, like Request.Input
}

// Prefixes returns the longest prefixes of a conversation, shortest first. The last is the whole prompt,
// and the conversation's next request has it among its own. Cache markers make no difference, because
// agents move them with each turn. If there are tools or a system prompt, these alone are the first.
func (r *Request) Prefixes() []Prefix { return r.prompt.prefixes }

// CacheLifetime returns how long the provider keeps this prompt in its cache; 0: it does not cache it.
func (r *Request) CacheLifetime() time.Duration {
	switch p := &r.prompt; {
	case p.markerTTL > 0:
		return p.markerTTL
	case r.Endpoint.CachesOnRequest(), !r.Endpoint.converses(), p.explicit && !p.breakpoint:
		return 0
	default:
		return max(p.optionsTTL, shortestTTL)
	}
}

// LongestCacheLifetime returns the longest lifetime of any part of the prompt, which is the dearest to write.
func (r *Request) LongestCacheLifetime() time.Duration {
	return max(r.CacheLifetime(), r.prompt.longestTTL)
}

const shortestTTL = 5 * time.Minute

var cacheTTLs = map[string]time.Duration{"5m": shortestTTL, "30m": 30 * time.Minute, "1h": time.Hour, "12h": 12 * time.Hour}

var prefixSeed = maphash.MakeSeed()

// prompt is what one pass over the text of a request finds.
type prompt struct {
	layout   layout   // of the body that its parameters are parts of
	head     Prefix   // all but the messages: tools, system prompt, output format
	prefixes []Prefix // without the head, until finish

	ofGemini bool // which bills less for a page

	promptMarks
	optionsTTL time.Duration // of OpenAI's prompt_cache_options
	explicit   bool          // only what has a breakpoint is cached

	containers []string // that exist already
	addTools   [][]byte // messages that may add tools
}

// promptMarks is what a prompt, or a part of it, has besides text.
type promptMarks struct {
	markerTTL  time.Duration // the shortest of any cache_control
	longestTTL time.Duration // the longest
	breakpoint bool
	recordings int64

	fileTokens  int64 // estimated, of all images and files
	audioTokens int64 // of those
	fileSurplus int64 // beyond those
	fileWork    attachment.Work
}

func (m *promptMarks) add(o promptMarks) {
	m.markerTTL = min(cmp.Or(m.markerTTL, o.markerTTL), cmp.Or(o.markerTTL, m.markerTTL))
	m.longestTTL, m.breakpoint, m.recordings = max(m.longestTTL, o.longestTTL), m.breakpoint || o.breakpoint, m.recordings+o.recordings
	m.fileTokens += o.fileTokens
	m.audioTokens += o.audioTokens
	m.fileSurplus += o.fileSurplus
	m.fileWork.Add(o.fileWork)
}

// read adds a parameter to the prompt and returns its estimated tokens.
func (p *prompt) read(value []byte, messages bool) int64 {
	w := promptWalk{prompt: p, messages: messages, workBefore: p.fileWork}
	others := p.promptMarks
	p.promptMarks = promptMarks{} // a checkpoint has those of its messages alone
	w.run(value)
	w.endObject()
	p.add(others)
	switch {
	case !messages:
		p.head.Hash += w.Hash // the order of parameters makes no difference
		p.head.Tokens += w.Tokens
	case value[0] != '[':
		w.addLinks(value)
		p.prefixes = append(p.prefixes, w.Prefix)
	}
	return w.Tokens
}

// finish puts the head and the stored context before each prefix.
func (p *prompt) finish(previous string) {
	head := p.head.Hash + maphash.String(prefixSeed, previous)
	p.prefixes = p.prefixes[max(0, len(p.prefixes)-maxPrefixes):]
	if len(p.prefixes) > 0 && p.head.Tokens > 0 {
		p.prefixes = slices.Insert(p.prefixes, 0, Prefix{})
	}
	for i, own := range p.prefixes {
		p.prefixes[i] = Prefix{mix(head, own.Hash), p.head.Tokens + own.Tokens}
	}
	p.addTools = nil
}

func mix(hash, next uint64) uint64 { return (bits.RotateLeft64(hash, 23) ^ next) * 0x9e3779b97f4a7c15 }

func (p *prompt) readMarker(name, value []byte) {
	if isNull(value) {
		return
	}
	if string(name) == "prompt_cache_breakpoint" {
		p.breakpoint = true
		return
	}
	ttl := max(cacheTTLs[unquote(member(value, "ttl"))], shortestTTL)
	p.add(promptMarks{markerTTL: ttl, longestTTL: ttl})
}

func (p *prompt) readOptions(value []byte) {
	if !isNull(value) {
		p.optionsTTL = max(cacheTTLs[unquote(member(value, "ttl"))], cacheTTLs["30m"])
		p.explicit = unquote(member(value, "mode")) == "explicit"
	}
}

// promptWalk estimates and hashes one parameter, which is valid JSON.
type promptWalk struct {
	*prompt
	Prefix
	messages bool
	addsTool bool // the current message may
	hasLinks bool // likewise

	file      attachment.File // not yet added, because its media type may follow it
	saysAudio bool            // the current object does

	workBefore attachment.Work // on the files of earlier parameters

	resume *resumption // nil: no more checkpoints are made
}

func (w *promptWalk) run(b []byte) {
	var name []byte
	depth, message, texts := 0, 0, w.layout.cursor(b)
	i := 0
	if w.messages && len(w.prefixes) == 0 {
		w.resume = w.layout.resumption.at(texts.offset + 1)
	}
	if w.resume != nil && w.resume.known != nil {
		known := w.resume.known
		i, depth, w.Prefix, w.promptMarks = 1+known.end, 1, known.Prefix, known.promptMarks
		w.prefixes = append(make([]Prefix, 0, 2*maxPrefixes), known.prefixes...)
	}
	for i < len(b) {
		switch c := b[i]; {
		case c == '"':
			end, known := texts.stringEnd(b, i)
			s := b[i+1 : end-1]
			if i = space(b, end); i < len(b) && b[i] == ':' {
				name, i = unescaped(s), space(b, i+1)
				i = w.name(name, b, i)
			} else {
				w.text(name, s, known)
			}
		case c == '{' || c == '[':
			if depth++; depth == 2 {
				message = i
			}
			i++
		case c == '}' || c == ']':
			i++
			w.endObject()
			if depth--; depth == 1 && w.messages {
				w.addLinks(b[message:i])
				w.resume.pass(messageEnd{i - 1, w.Prefix, w.promptMarks}, w.prefixes)
				w.endMessage(b[message:i])
				name = nil
			}
		case ends(c):
			i++
		default:
			end := valueEnd(b, i)
			w.hash(b[i:end])
			w.Tokens++
			i = end
		}
	}
}

func (w *promptWalk) hash(s []byte) { w.Hash = mix(w.Hash, maphash.Bytes(prefixSeed, s)) }

// name reads the name of the value that begins at i, and returns where to go on.
func (w *promptWalk) name(name, b []byte, i int) int {
	switch string(name) {
	case "cache_control", "cachePoint", "prompt_cache_breakpoint":
		// A tool's input may use these names for text, so a long value is no marker, and a short one still counts.
		const maxMarker = 128
		window := b[:min(len(b), i+maxMarker)]
		if end := valueEnd(window, i); end > 0 && end < len(window) {
			w.readMarker(name, b[i:end])
			w.Tokens += Estimate(b[i:end])
			return end
		}
	case "type", "text", "content": // to carry a marker, a string becomes a text block
	default:
		w.hash(name)
	}
	w.Tokens++
	return i
}

func (w *promptWalk) text(name, s []byte, known longText) {
	work := w.workBefore
	work.Add(w.fileWork)
	tokens, file := estimateString(name, s, known.tokens, w.pageTokens(), work)
	w.Tokens += tokens
	if file.Tokens > 0 {
		w.addFile()
		w.file = file
		w.fileWork.Add(file.Work)
	}
	w.hasLinks = w.hasLinks || attachment.MayLink(name, s)
	switch string(name) {
	case "type":
		switch string(unescaped(s)) {
		case "text", "input_text":
			return
		case "additional_tools", "tool_search_output", "tool_addition":
			w.addsTool, w.resume = true, nil // a checkpoint has no tools
		case "input_audio":
			w.recordings++
			w.saysAudio = true
		}
	case "mimeType", "mime_type":
		if string(s[:min(len(s), len("audio"))]) == "audio" {
			w.recordings++
			w.saysAudio = true
		}
	case "container", "container_id":
		w.containers, w.resume = addOnce(w.containers, string(s), maxContainers), nil // nor containers
	}
	if known.hash == 0 {
		w.hash(s)
	} else {
		w.Hash = mix(w.Hash, known.hash)
	}
}

func (p *prompt) pageTokens() int64 {
	if p.ofGemini {
		return attachment.GeminiPageTokens
	}
	return attachment.PageTokens
}

func (w *promptWalk) endObject() {
	w.addFile()
	w.saysAudio = false
}

// addFile adds the file that was read last, if any.
func (w *promptWalk) addFile() {
	tokens := w.file.Tokens
	if w.saysAudio || w.file.IsAudio {
		tokens = w.file.AsAudio
		w.audioTokens += tokens
	}
	w.Tokens += tokens
	w.fileTokens += tokens
	w.fileSurplus += w.file.Surplus
	w.file = attachment.File{}
}

// addLinks estimates the images and files that a message names.
func (w *promptWalk) addLinks(message []byte) {
	if w.hasLinks {
		w.file.Tokens = attachment.LinksOf(message).Tokens(w.pageTokens())
		w.addFile()
		w.hasLinks = false
	}
}

func (w *promptWalk) endMessage(message []byte) {
	if len(w.prefixes) == 2*maxPrefixes {
		w.prefixes = append(w.prefixes[:0], w.prefixes[maxPrefixes:]...)
	}
	w.prefixes = append(w.prefixes, w.Prefix)
	if w.addsTool {
		w.addTools, w.addsTool = append(w.addTools, message), false
	}
}
