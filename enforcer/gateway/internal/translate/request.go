package translate

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// request is the neutral form of a request. A client's codec fills it in, prepare puts it in order, and a provider's
// codec writes it. It refers to the client's body.
type request struct {
	*Call
	target *Target
	err    *Error // the first

	scratch document // for the arguments of one call at a time

	history string // the client's field for the conversation
	system  []block
	turns   []turn

	tools       []tool
	hostedTools bool // some were dropped
	choice      toolChoice
	serialField string

	limit, temperature, topP, topK setting
	seed, frequency, presence      setting
	verbosity, tier, cacheKey      setting
	stop                           setting // a string, or an array of them
	session                        text    // stays the same during a conversation
	cache                          caching

	reasoning reasoning
	thinks    bool // the client has turned thinking on, with or without an effort
	format    outputFormat
	grammar   grammar
}

// setting is a value with the client's name for it.
type setting struct {
	field string
	value
}

type role int

const (
	user role = iota
	assistant
	system // only after the conversation has begun
)

type turn struct {
	role   role
	blocks []block
}

type blockKind int

const (
	textBlock blockKind = iota
	mediaBlock
	callBlock
	resultBlock
	thoughtBlock
)

// block is a piece of a turn. Its kind says which of the pointers is set.
type block struct {
	kind    blockKind
	text    text
	mark    cacheMark
	media   *media
	call    *toolCall // also of a result, once it is paired
	result  *toolResult
	thought *thought
}

// media is an image or a PDF: its data in base64, or a public URL.
type media struct {
	mime      string // may be empty with a URL
	pdf       bool
	data, url text
	name      text
	detail    value
}

const mimePDF = "application/pdf"

type outputFormat struct {
	field       string // empty: free text
	schema      value  // missing: any JSON object
	name, about text
	strict      bool
}

// refuse ends the translation. why goes on after the field's name.
func (r *request) refuse(field, why string, args ...any) {
	if r.err == nil {
		r.err = &Error{Field: field, Message: fmt.Sprintf("The model %s uses the %s API, so Bursar translates your request to that API. The field %q %s.", r.model, r.To, field, fmt.Sprintf(why, args...))}
	}
}

func (r *request) unsupported(field string) { r.refuse(field, "cannot be translated. Leave it out") }

const maxDropped = 32

// drop names a hint that the provider does not get, or not as it was sent.
func (r *request) drop(field string) {
	if !slices.Contains(r.Dropped, field) && len(r.Dropped) < maxDropped {
		r.Dropped = append(r.Dropped, field)
	}
}

func (r *request) dropSettings(all ...setting) {
	for _, s := range all {
		if s.set() {
			r.drop(s.field)
		}
	}
}

// dropOthers names the members of an object that say something and are not among the known ones.
func (r *request) dropOthers(object value, path string, known ...string) {
	for name, v := range object.members() {
		if !slices.ContainsFunc(known, func(k string) bool { return k == string(name.text()) }) && !v.empty() {
			r.drop(path + "." + label(name))
		}
	}
}

// label returns a name that the client has chosen, fit for a header or a message.
func label(v value) string {
	const most = 64
	word := v.word()
	return plainName(string(word[:min(len(word), most)]))
}

// other handles a top-level field that has no place in the neutral form. One that is not a known hint might change
// the meaning of the call.
func (r *request) other(name, v value, hints ...string) {
	switch field := label(name); {
	case v.empty():
	case slices.Contains(hints, field), isLiteLLMField(field):
		r.drop(field)
	default:
		r.unsupported(field)
	}
}

func (r *request) number(field string, v value) setting {
	if !v.isNumber() {
		r.refuse(field, "must be a number")
	}
	return setting{field, v}
}

// penalty leaves out 0, which many clients always send.
func (r *request) penalty(field string, v value) setting {
	if v.empty() {
		return setting{}
	}
	return r.number(field, v)
}

func (r *request) readLimit(field string, v value) {
	if r.limit = (setting{field, v}); v.count() == 0 {
		r.refuse(field, "must be a whole number above 0")
	}
}

func (r *request) readStop(field string, v value) {
	valid := v.isString() || v.isArray()
	for sequence := range v.elements() {
		valid = valid && sequence.isString()
	}
	if !valid {
		r.refuse(field, "must be a list of strings")
	} else if !v.empty() {
		r.stop = setting{field, v}
	}
}

func (r *request) readTier(v value) {
	if tier := v.str(); tier != "auto" && tier != "default" && tier != "standard_only" {
		r.tier = setting{"service_tier", v}
	}
}

// list returns v, which must be an array if it is set.
func (r *request) list(field string, v value) value {
	if v.set() && !v.isArray() {
		r.refuse(field, "must be a list")
	}
	return v
}

func (r *request) object(field string, v value) value {
	if !v.isObject() {
		r.refuse(field, "must be an object")
	}
	return v
}

// text returns the content of a value that must be a string.
func (r *request) text(field string, v value) text {
	if !v.isString() {
		r.refuse(field, "has a required value that is missing or is not a string. Send that value as a string")
	}
	return v.text()
}

// content reads a string, or a list of parts with readPart.
func (r *request) content(v value, readPart func(blocks []block, part value) []block) (blocks []block) {
	if v.isString() {
		return []block{{text: v.text()}}
	}
	for part := range r.list(r.history, v).elements() {
		blocks = readPart(blocks, part)
	}
	return blocks
}

func (r *request) unknownType(field string, v value) {
	r.refuse(field, "uses the type %q, which cannot be translated. Remove everything of that type", label(v.get("type")))
}

// add appends a message to the conversation. System messages before all others are the system prompt.
func (r *request) add(by role, blocks ...block) {
	for _, b := range blocks {
		ofAssistant := b.kind == callBlock || b.kind == thoughtBlock
		if b.kind != textBlock && (by == system || ofAssistant != (by == assistant)) {
			r.refuse(r.history, "has a message whose content does not fit its role. Put images, files and tool results in user messages. Put tool calls and reasoning in assistant messages")
		}
	}
	if by == system && len(r.turns) == 0 {
		r.system = append(r.system, blocks...)
	} else {
		r.turns = append(r.turns, turn{by, blocks})
	}
}

// roleOf reads the role of a message.
func (r *request) roleOf(message value) role {
	switch name := message.get("role"); string(name.word()) {
	case "user":
	case "assistant":
		return assistant
	case "system", "developer":
		return system
	default:
		r.refuse(r.history, "has a message with the role %q, which cannot be translated. Change the role, or leave the message out", label(name))
	}
	return user
}

// mediaAt returns the block for a data URL or a web address.
func (r *request) mediaAt(address value, m media) block {
	url := r.text(r.history, address)
	rest, inline := bytes.CutPrefix(url, []byte("data:"))
	if !inline {
		if m.url = url; !bytes.HasPrefix(url, []byte("https:")) && !bytes.HasPrefix(url, []byte("http:")) {
			r.refuse(r.history, "has an image or a file that is neither a data: URL nor a web address")
		}
		r.checkURL(&m)
		return block{kind: mediaBlock, media: &m}
	}
	head, data, _ := bytes.Cut(rest, []byte(","))
	kind, isBase64 := strings.CutSuffix(string(text(head).decoded()), ";base64")
	if !isBase64 {
		r.refuse(r.history, "has a data: URL that is not in base64")
	}
	m.mime, _, _ = strings.Cut(kind, ";")
	return r.inlineMedia(data, m)
}

// fileData returns the block for OpenAI's file_data, which may lack the head of a data URL.
func (r *request) fileData(data, name value) block {
	if m := (media{name: name.text(), mime: mimePDF}); bytes.HasPrefix(data.text(), []byte("JVBER")) { // %PDF
		return r.inlineMedia(data.text(), m)
	}
	return r.mediaAt(data, media{name: name.text(), pdf: true})
}

// inlineMedia returns the block for data in base64. A text file becomes a text.
func (r *request) inlineMedia(data text, m media) block {
	m.mime = strings.Replace(strings.ToLower(m.mime), "image/jpg", "image/jpeg", 1)
	if !strings.HasPrefix(m.mime, "text/") {
		m.mime = cmp.Or(sniffedType(data), m.mime)
	}
	m.data, m.pdf = data, m.mime == mimePDF
	if strings.HasPrefix(m.mime, "text/") {
		plain, err := base64.StdEncoding.AppendDecode(nil, data.decoded())
		if err != nil {
			r.refuse(r.history, "has a text file that is not in base64")
		}
		return block{text: escaped(bytes.ToValidUTF8(plain, []byte("\uFFFD")))}
	}
	if !m.pdf && !strings.HasPrefix(m.mime, "image/") {
		r.refuse(r.history, "has a file of the type %.64q. Only images, PDFs and text can be translated", m.mime)
	}
	return block{kind: mediaBlock, media: &m}
}

// sniffedType returns the type of an image or a PDF by its first bytes, or nothing. Applications label all images alike,
// and Claude compares the label with the bytes: https://github.com/BerriAI/litellm/issues/24900
func sniffedType(data text) string {
	const needed = 24 // characters of base64; an escaped one takes at most six bytes
	head := data[:min(len(data), 6*needed)].decoded()
	first, _ := base64.StdEncoding.AppendDecode(nil, head[:min(len(head), needed)]) // what is no base64 has no type
	if kind := http.DetectContentType(first); slices.Contains([]string{"image/png", "image/jpeg", "image/gif", "image/webp", mimePDF}, kind) {
		return kind
	}
	return ""
}

// checkURL refuses an image or a file by its URL, for a provider that fetches none. The gateway does not fetch it either.
func (r *request) checkURL(m *media) {
	if m.url != nil && r.target.lacks(quirkMediaURLs) {
		r.refuseURL()
	}
}

func (r *request) refuseURL() {
	r.refuse(r.history, "refers to an image or a file by a URL, which this model cannot fetch. Send the content in base64")
}

// storedFile refuses a part that names a file at the client's usual provider.
func (r *request) storedFile(id value) {
	if id.set() {
		r.refuse("file_id", "refers to an uploaded file, which that API cannot read. Send the file's content instead of its ID")
	}
}

// address returns the web address or the data URL.
func (m *media) address() text {
	if m.url != nil {
		return m.url
	}
	return slices.Concat(text("data:"), escaped(m.mime), text(";base64,"), m.data)
}

func (m *media) fileName() text {
	if len(m.name) == 0 {
		return text("document.pdf")
	}
	return m.name
}

// dropDetail names an image's resolution, for a provider that has no such setting.
func (r *request) dropDetail(m *media) {
	if m.detail.set() && m.detail.str() != "auto" {
		r.drop("detail")
	}
}

// readOpenAIFormat reads response_format or text.format. inner has the schema and its name.
func (r *request) readOpenAIFormat(field string, v, inner value) {
	switch v.get("type").str() {
	case "text":
	case "json_object":
		r.format = outputFormat{field: field}
	case "json_schema":
		r.format = outputFormat{field, inner.get("schema"), inner.get("name").text(), inner.get("description").text(), inner.get("strict").isTrue()}
		if !r.format.schema.isObject() {
			r.refuse(field, "lacks its schema")
		}
	default:
		r.unknownType(field, v)
	}
}

// readOpenAIField reads the top-level fields that Chat Completions and Responses have in common.
func (r *request) readOpenAIField(name, v value, hints ...string) {
	switch field := name.str(); field {
	case "model":
	case "stream":
		r.stream = v.isTrue()
	case "temperature":
		r.temperature = r.number(field, v)
	case "top_p":
		r.topP = r.number(field, v)
	case "top_k":
		r.topK = r.number(field, v)
	case "frequency_penalty":
		r.frequency = r.penalty(field, v)
	case "presence_penalty":
		r.presence = r.penalty(field, v)
	case "parallel_tool_calls":
		r.serial, r.serialField = v.isFalse(), field
	case "service_tier":
		r.readTier(v)
	case "prompt_cache_key":
		r.cacheKey = setting{field, v}
	case "prompt_cache_options":
		r.cache.explicit, r.cache.lifetime = v.get("mode").str() == "explicit", r.readLifetime(v)
		r.dropOthers(v, field, "mode", "ttl")
	case "prompt_cache_retention":
		r.cache.retention = setting{field, v}
	case "cache_control":
		r.cache.atEnd = r.readMark(v)
	case "user", "safety_identifier", "metadata", "store":
		r.other(name, v, field)
	default:
		r.other(name, v, hints...)
	}
}
