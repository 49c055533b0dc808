package provider

import (
	"cmp"
	"encoding/json"
	"net/url"
	"slices"
	"strings"
)

// bedrockAPI is Bedrock's runtime: POST /model/ID/ACTION. Its streams are binary frames (frames.go).
type bedrockAPI struct{}

var bedrockActions = map[string]Endpoint{
	"converse":                    {kind: conversation, format: converse{}},
	"converse-stream":             {kind: conversation, format: converse{}, streams: true},
	"invoke":                      {kind: conversation, format: invoke{}},
	"invoke-with-response-stream": {kind: conversation, format: invoke{}, streams: true},
	"count-tokens":                {kind: countTokens, format: converse{}, Free: true},
}

// notByToken are parts of the ids of models that are billed by the image or the query, which no response counts.
var notByToken = []string{"stability.", "-canvas", "-image-generator", "rerank"}

// BedrockTierHeader chooses the service tier of an invoked model.
const BedrockTierHeader = "X-Amzn-Bedrock-Service-Tier"

// BedrockHeaders are the request headers of Bedrock's clients that change what a model does.
func BedrockHeaders() []string {
	return []string{
		headerTier, headerLatency, headerGuardrail, "X-Amzn-Bedrock-Guardrailversion",
		"X-Amzn-Bedrock-Accept", "X-Amzn-Bedrock-Trace", "X-Amzn-Bedrock-Request-Metadata",
	}
}

const (
	headerTier      = BedrockTierHeader
	headerLatency   = "X-Amzn-Bedrock-Performanceconfig-Latency"
	headerGuardrail = "X-Amzn-Bedrock-Guardrailidentifier"

	markGuardrail = "guardrail" // AWS bills it apart, by the text
)

func (bedrockAPI) match(path string) *Endpoint {
	rest, ok := strings.CutPrefix(path, "/model/")
	cut := strings.LastIndexByte(rest, '/')
	if !ok || cut < 0 {
		return nil
	}
	action := rest[cut+1:]
	e, known := bedrockActions[action]
	id, err := url.PathUnescape(rest[:cut])
	if id = BedrockModel(id); !known || err != nil || !FitsPath(id, ":/") {
		return nil
	}
	e.Path, e.Dialect, e.Action = "/model/{model}/"+action, Bedrock, action
	if e.format == (invoke{}) && !BedrockCounts(id) {
		return nil
	}
	if action == "invoke" && strings.Contains(id, "embed") {
		e.kind = embeddings
	}
	return e.in(CloudBedrock, id)
}

// BedrockModel returns the id in the ARN of a model or of one of AWS's inference profiles, so that policies
// and prices know one name for it. Any other name stays.
func BedrockModel(name string) string {
	for { // what one ARN has in it may be another
		arn, id, _ := strings.Cut(name, "/")
		if !strings.HasPrefix(arn, "arn:") || !strings.HasSuffix(arn, ":foundation-model") && !strings.HasSuffix(arn, ":inference-profile") {
			return name
		}
		name = id
	}
}

// profilePrefixes begin the ids of AWS's inference profiles.
var profilePrefixes = []string{"global", "us", "us-gov", "eu", "apac", "jp", "au", "ca", "in"}

// BedrockBaseModel returns the id of the model that an inference profile such as us.MODEL runs. Any other name stays.
func BedrockBaseModel(id string) string {
	if prefix, base, ok := strings.Cut(id, "."); ok && slices.Contains(profilePrefixes, prefix) {
		return base
	}
	return id
}

// BedrockProfiles returns the ids that a model's inference profiles may have.
func BedrockProfiles(base string) (ids []string) {
	for _, prefix := range profilePrefixes {
		ids = append(ids, prefix+"."+base)
	}
	return ids
}

// BedrockCounts reports whether the response of an invoked model counts what is billed.
func BedrockCounts(id string) bool {
	return !slices.ContainsFunc(notByToken, func(word string) bool { return strings.Contains(id, word) })
}

func (bedrockAPI) owns(path string) (Dialect, bool) {
	first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	switch first {
	case "model", "inference-profiles", "foundation-models", "async-invoke", "guardrail":
		return Bedrock, true
	}
	return Bedrock, false
}

// key returns the access key id of a signed request. The signature is not checked: the id is the secret.
func (bedrockAPI) key(header Header, _ string) string {
	_, credential, _ := strings.Cut(afterScheme(header("Authorization"), "AWS4-HMAC-SHA256"), "Credential=")
	id, _, _ := strings.Cut(credential, "/")
	return id
}

func (bedrockAPI) name() string          { return "bedrock" }
func (bedrockAPI) cachesOnRequest() bool { return true }

// bedrockWords are a refusal's status, its code, and its exception in a stream. AWS's SDKs retry by the
// code, too, so a spent budget is no ThrottlingException. Claude Code takes a 403 for expired keys and retries
// it for minutes, whatever the headers say.
var bedrockWords = map[Kind]struct {
	status          int
	code, exception string
}{
	BadRequest:  {400, "ValidationException", "validationException"},
	BadKey:      {400, "AccessDeniedException", "validationException"},
	NoBudget:    {400, "ServiceQuotaExceededException", "validationException"},
	TooFast:     {429, "ThrottlingException", "throttlingException"},
	NotAllowed:  {400, "AccessDeniedException", "validationException"},
	NotFound:    {404, "ResourceNotFoundException", "validationException"},
	TooLarge:    {413, "ValidationException", "validationException"},
	NoDecision:  {503, "ServiceUnavailableException", "serviceUnavailableException"},
	BadProvider: {502, "InternalServerException", "modelStreamErrorException"},
}

type bedrockError struct {
	Message string `json:"message"`
}

func (bedrockAPI) refusal(k Kind, _, message string) (int, any) {
	return bedrockWords[k].status, bedrockError{message}
}

func (bedrockAPI) refusalHeader(k Kind) (name, value string) {
	return "X-Amzn-Errortype", bedrockWords[k].code
}

func (bedrockAPI) errorEvent(_ *Request, k Kind, message string) []byte {
	body, _ := json.Marshal(bedrockError{message}) // strings do not fail
	return exceptionFrame(bedrockWords[k].exception, body)
}

func (bedrockAPI) readRequestHeader(r *Request, header Header, _ string) error {
	r.Tier, r.Speed = cmp.Or(header(headerTier), r.Tier), cmp.Or(speedOf(header(headerLatency)), r.Speed)
	if header(headerGuardrail) != "" {
		r.marks.add(markGuardrail)
	}
	return nil
}

// readAnswerHeader reads the terms of an invoked model, and its usage if the body has none that is understood.
func (bedrockAPI) readAnswerHeader(a *Answer, r *Request, header Header) {
	a.billedTier, a.Speed = header(headerTier), cmp.Or(speedOf(header(headerLatency)), a.Speed)
	if !a.Told && a.Ended {
		var usage []byte
		for name, member := range countHeaders {
			if count := header(name); count != "" {
				usage = append(usage, `,"`+member+`":`+count...)
			}
		}
		if usage == nil && a.intervened && a.report.tokens() == 0 { // only a model that has run is counted
			usage = []byte(`,"inputTokenCount":0,"outputTokenCount":0`)
		}
		if usage != nil {
			usage[0] = '{'
			a.readInvocation(r, append(usage, '}'))
		}
	}
	a.compose(r)
}

// countHeaders name the member of a stream's metrics that each header stands for.
var countHeaders = map[string]string{
	"X-Amzn-Bedrock-Input-Token-Count": "inputTokenCount", "X-Amzn-Bedrock-Output-Token-Count": "outputTokenCount",
	"X-Amzn-Bedrock-Cache-Read-Input-Token-Count": "cacheReadInputTokenCount", "X-Amzn-Bedrock-Cache-Write-Input-Token-Count": "cacheWriteInputTokenCount",
}
