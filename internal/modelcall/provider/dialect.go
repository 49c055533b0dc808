package provider

import "strings"

// Dialect is whose API a client speaks. It decides the form of errors.
type Dialect int

// The dialects. Azure's clients speak OpenAI's or Anthropic's, and so do Vertex's clients of Claude.
const (
	OpenAI Dialect = iota
	Anthropic
	Bedrock
	Gemini
)

// The clouds that have paths of their own.
const (
	CloudAzure   = "azure"
	CloudBedrock = "bedrock"
	CloudVertex  = "vertex"
	CloudGemini  = "gemini"
)

// apis and dialects are the only places that name the clouds' files.
var (
	apis     = []api{azureAPI{}, bedrockAPI{}, googleAPI{}}
	dialects = [...]dialect{OpenAI: maker(OpenAI), Anthropic: maker(Anthropic), Bedrock: bedrockAPI{}, Gemini: googleAPI{}}
)

// api is what a cloud's clients send outside the body. Paths are escaped as they came.
type api interface {
	// match returns the endpoint of a POST, or nil.
	match(path string) *Endpoint
	// owns reports whether a path is the cloud's, served or not, and which dialect its clients speak.
	owns(path string) (Dialect, bool)
	// key returns what stands where its clients put their key.
	key(header Header, query string) string
}

// dialect is how clients want to hear of errors.
type dialect interface {
	name() string
	refusal(k Kind, param, message string) (status int, body any)
	refusalHeader(k Kind) (name, value string)
	errorEvent(r *Request, k Kind, message string) []byte
	// cachesOnRequest is Endpoint.CachesOnRequest.
	cachesOnRequest() bool
}

// format reads bodies that are neither OpenAI's nor Anthropic's.
type format interface {
	readRequest(r *Request) error
	readAnswer(a *Answer, r *Request, body []byte)
	// readEvent reads the JSON of one event. name is the event's, if the framing has names.
	readEvent(s *Stream, name, d []byte)
}

// headed is implemented by a dialect whose headers or query change how a call is billed.
type headed interface {
	readRequestHeader(r *Request, header Header, query string) error
	readAnswerHeader(a *Answer, r *Request, header Header)
}

// Header returns the first value of a header, as http.Header.Get does.
type Header func(name string) string

func (d Dialect) String() string {
	if d < 0 || int(d) >= len(dialects) {
		d = OpenAI
	}
	return dialects[d].name()
}

// CachesOnRequest reports whether only marked prompts are cached. Then usage reports what was read from the
// cache and written to it besides the input, and not as a part of it.
func (e *Endpoint) CachesOnRequest() bool { return dialects[e.Dialect].cachesOnRequest() }

// Match returns the endpoint that a POST to exactly this path is for, or nil. The path is escaped as it
// came, because a model's name may have a slash.
func Match(path string) *Endpoint {
	if e := exactly(path); e != nil {
		return e
	}
	for _, a := range apis {
		if e := a.match(path); e != nil {
			return e
		}
	}
	return nil
}

func exactly(path string) *Endpoint {
	for _, e := range endpoints {
		if e.Path == path {
			return e
		}
	}
	return nil
}

// in returns a copy of e for a cloud's path; nil if e is.
func (e *Endpoint) in(cloud, model string) *Endpoint {
	if e == nil {
		return nil
	}
	c := *e
	c.Cloud, c.Model = cloud, model
	return &c
}

// DialectOf returns the dialect of any request. The path /v1/models is OpenAI's, Anthropic's and Google's.
func DialectOf(path string, header Header) Dialect {
	for _, a := range apis {
		if d, ok := a.owns(path); ok {
			return d
		}
	}
	if strings.HasPrefix(path, "/v1/messages") || header("Anthropic-Version") != "" {
		return Anthropic
	}
	if strings.HasPrefix(path, "/v1/models") && header("X-Goog-Api-Key") != "" {
		return Gemini
	}
	return OpenAI
}

// Key returns the key of a request, wherever a client of any dialect puts it. Clients often send a second
// one from their environment, so one that begins with prefix comes first.
func Key(header Header, query, prefix string) (key string) {
	found := func(k string) bool {
		ours := strings.HasPrefix(k, prefix)
		if ours || key == "" {
			key = k
		}
		return ours
	}
	if found(header("X-Api-Key")) || found(afterScheme(header("Authorization"), "Bearer")) {
		return key
	}
	for _, a := range apis {
		if found(a.key(header, query)) {
			break
		}
	}
	return key
}

func afterScheme(authorization, want string) string {
	scheme, rest, _ := strings.Cut(authorization, " ")
	if !strings.EqualFold(scheme, want) {
		return ""
	}
	return strings.TrimSpace(rest)
}

// ReadHeader reads what the headers and the query of a request add to its body. The error is a *BodyError.
func (r *Request) ReadHeader(header Header, query string) error {
	if d, ok := dialects[r.Endpoint.Dialect].(headed); ok {
		return d.readRequestHeader(r, header, query)
	}
	return nil
}

// ReadHeader reads what the headers of the response to r add to its body.
func (a *Answer) ReadHeader(r *Request, header Header) {
	if d, ok := dialects[r.Endpoint.Dialect].(headed); ok && !r.Endpoint.Free {
		d.readAnswerHeader(a, r, header)
	}
}

// FitsPath reports whether a name can stand in a path and mean nothing else there. also has the
// characters that it may have besides letters, digits and ._@-.
func FitsPath(name, also string) bool {
	const maxLen = 256
	for _, c := range []byte(name) {
		if !isLetter(c) && !isDigit(c) && strings.IndexByte("._@-", c) < 0 && strings.IndexByte(also, c) < 0 {
			return false
		}
	}
	return name != "" && len(name) <= maxLen && name[0] != '.' && !strings.Contains(name, "..")
}

// maker is the dialect of OpenAI or Anthropic.
type maker Dialect

func (m maker) name() string {
	if Dialect(m) == Anthropic {
		return "anthropic"
	}
	return "openai"
}

func (m maker) refusal(k Kind, param, message string) (int, any) {
	return words[k][m].status, refusal(Dialect(m), k, param, message)
}

func (maker) refusalHeader(Kind) (name, value string) { return "", "" }

func (maker) errorEvent(r *Request, k Kind, message string) []byte { return errorEvent(r, k, message) }

func (m maker) cachesOnRequest() bool { return Dialect(m) == Anthropic }
