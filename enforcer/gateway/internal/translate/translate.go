package translate

import (
	"bytes"
	"strings"
	"sync"

	"github.com/bursar-dev/bursar/internal/sorting"
)

// API is a format of requests and responses, by the name that users see.
type API string

// The APIs. Clients may speak the first three, and Embeddings.
const (
	Chat       API = "chat"
	Responses  API = "responses"
	Messages   API = "messages"
	Gemini     API = "gemini"
	Converse   API = "converse"
	Embeddings API = "embeddings" // OpenAI's
	Invoke     API = "invoke"     // Bedrock's InvokeModel, for embeddings
)

// clientCodec reads a client's requests and writes its responses.
type clientCodec interface {
	readRequest(r *request, body value)
	// removeCarried lists what a request has of our own making, which a provider of the same API would refuse.
	removeCarried(e *edits, body value)
	writeResponse(w *writer, r *Reply)
	writeCount(w *writer, tokens int64)
	writeError(w *writer, f failure)
	newStreamWriter(r *Reply) streamWriter
}

// providerCodec writes a provider's requests and reads its responses.
type providerCodec interface {
	// fitsCallID reports whether the provider accepts a tool call's id.
	fitsCallID(id string) bool
	writeRequest(w *writer, r *request)
	readResponse(r *Reply, body value)
	readEvent(r *Reply, name []byte, data value)
}

// codecs has a row for each API of conversations.
var codecs = map[API]struct {
	client   clientCodec // nil: it is not served to clients
	provider providerCodec
}{
	Chat:      {chatClient{}, chatProvider{}},
	Responses: {responsesClient{}, responsesProvider{}},
	Messages:  {messagesClient{}, messagesProvider{}},
	Gemini:    {nil, geminiProvider{}},
	Converse:  {nil, converseProvider{}},
}

// Target is the provider and the model for which a request is translated.
type Target struct {
	API   API
	Model string // the provider's name for it
	// Family has the model's names in lower case. It tells the maker where Model is a deployment's name.
	Family string
	// Provider tells providers apart. Reasoning returns only to the one that has issued it.
	Provider string
	OpenAI   bool // it is OpenAI or Azure, and no server that is only compatible
	Vertex   bool
	Bedrock  bool
	Host     string // of the provider's base URL
	Seller   string // its preset, or else its prefix in the price book

	MaxOutput int64             // tokens; 0: not known
	Features  map[string]bool   // by the price map's keys; one that is missing is not known
	Quirks    map[string]string // of the provider's settings

	Client Client

	rows []*quirkRow
}

// Error says why a request cannot be translated.
type Error struct {
	Field   string // of the client's request; empty: the body as a whole
	Message string
	Batch   int // if not 0, the request is for embeddings, and the model takes it in parts of so many texts
}

func (e *Error) Error() string { return e.Message }

// Call is what the response to a translated request needs to know of it. It does not refer to the request's body.
type Call struct {
	From, To API
	Dropped  []string // the client's fields that were left out or limited, in ascending order

	model, issuer string
	stream        bool
	counts        bool // it asks for the number of input tokens
	showsUsage    bool // a chat stream ends with its usage
	showsThoughts bool // the client has asked for reasoning
	serial        bool
	toolNames     map[string]toolName // by the provider's name
	callIDs       map[string]bool     // of the history
	embedding     *embedding

	stops         [][]byte // that the gateway applies
	wantsBareJSON bool     // the model has only been asked for JSON
	inCallIDs     bool     // a call's id carries the reasoning before it
	byReference   bool     // ids carry their items

	overflowMessage, normalEnding string // the provider's quirks, in lower case
}

// documents has indexes for requests. An agent's is too large to leave to the garbage collector.
var documents = sync.Pool{New: func() any { return &document{trusted: true} }}

func (d *document) release() {
	const maxKept = 1 << 16 // nodes
	if d.b = nil; cap(d.nodes) <= maxKept {
		documents.Put(d)
	}
}

// Request translates the body of a client's request, which must be valid JSON. counts: it asks only for the number of
// input tokens. The error is an *Error.
func Request(from API, body []byte, counts bool, to Target) (*Call, []byte, error) {
	d := documents.Get().(*document)
	defer d.release()
	root, err := d.parse(body)
	if err != nil {
		return nil, nil, &Error{Message: "The request cannot be translated: " + err.Error() + "."}
	}
	to.findRows()
	r := &request{Call: &Call{From: from, To: to.API, model: to.Model, issuer: issuerOf(&to), counts: counts}, target: &to}
	r.overflowMessage, r.normalEnding = strings.ToLower(to.quirk(quirkOverflow)), strings.ToLower(to.quirk(quirkNormalEnding))
	w := writer{make([]byte, 0, len(body)+len(body)/16+512)}
	if from == Embeddings {
		r.translateEmbeddings(&w, root)
	} else if codecs[from].client.readRequest(r, root); r.err == nil {
		if r.prepare(); r.endsWithAssistant() && to.lacks(quirkPrefill) && to.API != Chat && to.API != Responses {
			r.refusePrefill()
		}
		if r.err == nil { // writers rely on the order that prepare promises
			codecs[to.API].provider.writeRequest(&w, r)
		}
	}
	if r.err != nil {
		return nil, nil, r.err
	}
	sorting.Strings(r.Dropped)
	return r.Call, w.b, nil
}

// Native returns a request for a provider of the client's own API: without the reasoning and the ids that translated
// responses have put into the conversation. It returns nil if there are none.
func Native(api API, body []byte) []byte {
	client := codecs[api].client
	if client == nil || !bytes.Contains(body, []byte(marker)) {
		return nil
	}
	root, err := (&document{trusted: true}).parse(body)
	if err != nil {
		return nil
	}
	var e edits
	if client.removeCarried(&e, root); len(e) == 0 {
		return nil
	}
	return e.apply(body)
}
