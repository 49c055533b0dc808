package provider

import (
	"encoding/json"
	"net/url"
	"strings"
)

// googleAPI is the Gemini API and Vertex:
//
//	/VERSION/models/MODEL:ACTION
//	/VERSION[/projects/P/locations/L]/interactions
//	/v1beta/openai/chat/completions
//	/VERSION[/projects/P/locations/L]/publishers/google/models/MODEL:ACTION
//	/VERSION/projects/P/locations/L/publishers/anthropic/models/MODEL:ACTION
type googleAPI struct{}

// The actions of each publisher's models.
var (
	geminiActions = map[string]Endpoint{
		"generateContent":       {kind: conversation, format: gemini{}},
		"streamGenerateContent": {kind: conversation, format: gemini{}, streams: true},
		"embedContent":          {kind: embeddings, format: gemini{}},
		"batchEmbedContents":    {kind: embeddings, format: gemini{}},
		"predict":               {kind: embeddings, format: gemini{}},
		"countTokens":           {kind: countTokens, format: gemini{}, Free: true},
	}
	claudeActions = map[string]Endpoint{
		"rawPredict":       {kind: messages},
		"streamRawPredict": {kind: messages},
	}
)

// VertexCountTokens stands in the place of the model in the path that counts Claude's tokens.
const VertexCountTokens = "count-tokens"

func (googleAPI) match(path string) *Endpoint {
	if path == "/v1beta/openai/chat/completions" {
		return exactly("/v1/chat/completions").in(CloudGemini, "")
	}
	if strings.HasSuffix(path, "/interactions") {
		return matchInteractions(path)
	}
	const longest = 10
	parts := strings.SplitN(path, "/", longest+1)
	if len(parts) < 4 || parts[0] != "" || parts[len(parts)-2] != "models" {
		return nil
	}
	last, err := url.PathUnescape(parts[len(parts)-1])
	model, action, _ := strings.Cut(last, ":")
	if err != nil || !FitsPath(model, "") || action == "predict" && !strings.Contains(model, "embedding") { // images and video have other usage
		return nil
	}
	version, between := parts[1], parts[2:len(parts)-2]
	var project, location string
	if len(between) == 6 && between[0] == "projects" && between[2] == "locations" && FitsPath(between[1], ":") && IsRegion(between[3]) {
		project, location, between = between[1], between[3], between[4:]
	}
	actions, cloud, d, where := geminiActions, CloudVertex, Gemini, strings.Join(between, "/")
	switch vertex := version == "v1" || version == "v1beta1"; {
	case where == "" && len(between) == 0 && (version == "v1" || version == "v1beta" || version == "v1alpha"):
		cloud = CloudGemini
	case where == "publishers/anthropic" && vertex:
		actions, d = claudeActions, Anthropic
	case where != "publishers/google" || !vertex:
		return nil
	}
	e, known := actions[action]
	if !known {
		return nil
	}
	e.Path, e.Dialect, e.Action = "/models/{model}:"+action, d, action
	e.Version, e.Project, e.Location = version, project, location
	if d == Anthropic && model == VertexCountTokens {
		e.kind, e.Free, model = countTokens, true, ""
	}
	return e.in(cloud, model)
}

// IsRegion reports whether s has the form of a cloud's region, which becomes a part of a host name.
func IsRegion(s string) bool {
	const maxLen = 32
	return s != "" && len(s) <= maxLen && s[0] != '-' && strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789-") == ""
}

// VertexTierHeader chooses Flex or Priority for a call of Gemini on Vertex.
const VertexTierHeader = "X-Vertex-Ai-Llm-Shared-Request-Type"

// VertexHeaders are the request headers of Vertex's clients that choose the capacity for a call of e.
func VertexHeaders(e *Endpoint) []string {
	const provisioned = "X-Vertex-Ai-Llm-Request-Type"
	if e.Dialect != Gemini {
		return []string{provisioned}
	}
	return []string{provisioned, VertexTierHeader, "X-Server-Timeout"}
}

func (googleAPI) readRequestHeader(r *Request, header Header, query string) error {
	if tier := header(VertexTierHeader); tier != "" && r.Endpoint.Cloud == CloudVertex {
		r.Tier = strings.ToLower(tier)
	}
	if values, _ := url.ParseQuery(query); r.Endpoint.streams && values.Get("alt") != "sse" {
		return refuse("alt", "Bursar reads Gemini's streams only as server-sent events. Add ?alt=sse to the URL.")
	}
	return nil
}

func (googleAPI) readAnswerHeader(*Answer, *Request, Header) {}

func (googleAPI) owns(path string) (Dialect, bool) {
	switch {
	case strings.HasPrefix(path, "/v1beta/openai/"):
		return OpenAI, true
	case strings.Contains(path, "/publishers/anthropic/"):
		return Anthropic, true
	}
	for _, prefix := range [...]string{"/v1beta/", "/v1beta1/", "/v1alpha/", "/v1/projects/", "/v1/publishers/", "/upload/v1beta/", "/v1/interactions"} {
		if strings.HasPrefix(path, prefix) {
			return Gemini, true
		}
	}
	return Gemini, false
}

func (googleAPI) key(header Header, query string) string {
	if key := header("X-Goog-Api-Key"); key != "" || !strings.Contains(query, "key=") {
		return key
	}
	values, _ := url.ParseQuery(query) // what is malformed is left out
	return values.Get("key")
}

func (googleAPI) name() string          { return "gemini" }
func (googleAPI) cachesOnRequest() bool { return false }

// googleWords are a refusal's HTTP status and Google's name for it. Google's clients retry a 429, so a spent
// budget is a 403.
var googleWords = map[Kind]googleError{
	BadRequest:  {Code: 400, Status: "INVALID_ARGUMENT"},
	BadKey:      {Code: 401, Status: "UNAUTHENTICATED"},
	NoBudget:    {Code: 403, Status: "PERMISSION_DENIED"},
	TooFast:     {Code: 429, Status: "RESOURCE_EXHAUSTED"},
	NotAllowed:  {Code: 403, Status: "PERMISSION_DENIED"},
	NotFound:    {Code: 404, Status: "NOT_FOUND"},
	TooLarge:    {Code: 413, Status: "INVALID_ARGUMENT"},
	NoDecision:  {Code: 503, Status: "UNAVAILABLE"},
	BadProvider: {Code: 502, Status: "UNAVAILABLE"},
}

type googleError struct {
	Code    int    `json:"code"`
	Message string `json:"message"`
	Status  string `json:"status"`
}

func (googleAPI) refusal(k Kind, _, message string) (int, any) {
	e := googleWords[k]
	e.Message = message
	return e.Code, map[string]googleError{"error": e}
}

func (googleAPI) refusalHeader(Kind) (name, value string) { return "", "" }

// errorEvent is bare JSON, as Google sends it. The JavaScript SDK would ignore an error in a data line.
func (g googleAPI) errorEvent(r *Request, k Kind, message string) []byte {
	if r.Endpoint.isInteraction() {
		return interactions{}.errorEvent(k, message)
	}
	_, v := g.refusal(k, "", message)
	body, _ := json.Marshal(v) // strings do not fail
	return append(body, '\n')
}
