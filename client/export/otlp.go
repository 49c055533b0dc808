package export

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// The JSON of OpenTelemetry's protocol, as far as a span of a call needs it. Names of attributes are those of the GenAI
// semantic conventions.
type (
	otlpTraces struct {
		ResourceSpans []otlpResource `json:"resourceSpans"`
	}
	otlpResource struct {
		Resource   otlpAttributes `json:"resource"`
		ScopeSpans []otlpScope    `json:"scopeSpans"`
	}
	otlpScope struct {
		Scope struct {
			Name string `json:"name"`
		} `json:"scope"`
		Spans []otlpSpan `json:"spans"`
	}
	otlpSpan struct {
		TraceID string     `json:"traceId"`
		SpanID  string     `json:"spanId"`
		Parent  string     `json:"parentSpanId,omitempty"`
		State   string     `json:"traceState,omitempty"`
		Status  otlpStatus `json:"status,omitzero"`
		Name    string     `json:"name"`
		Kind    int        `json:"kind"`
		Start   string     `json:"startTimeUnixNano"`
		End     string     `json:"endTimeUnixNano"`
		otlpAttributes
	}
	otlpStatus struct {
		Code int `json:"code"`
	}
	otlpAttributes struct {
		Attributes []otlpAttribute `json:"attributes"`
	}
	otlpAttribute struct {
		Key   string         `json:"key"`
		Value map[string]any `json:"value"`
	}
)

const (
	otlpClient = 3 // the kind of a span that calls another system
	otlpError  = 2 // the status of one that failed; that of others stays unset
)

func (a *otlpAttributes) text(key, value string) {
	if value != "" {
		a.Attributes = append(a.Attributes, otlpAttribute{key, map[string]any{"stringValue": value}})
	}
}

func (a *otlpAttributes) number(key string, n int64) {
	a.Attributes = append(a.Attributes, otlpAttribute{key, map[string]any{"intValue": strconv.FormatInt(n, 10)}})
}

// operations are endpoints as the conventions name them.
var operations = map[string]string{
	"/v1/embeddings": "embeddings", "/v1/rerank": "rerank", "/v1/completions": "text_completion", "/v1/moderations": "moderation",
	"/v1/images/generations": "generate_content", "/v1/images/edits": "generate_content", "/v1/images/variations": "generate_content",
	"/v1/audio/speech": "generate_content", "/v1/audio/transcriptions": "generate_content", "/v1/audio/translations": "generate_content",
	"/models/{model}:generateContent": "generate_content", "/models/{model}:streamGenerateContent": "generate_content",
	"/models/{model}:embedContent": "embeddings", "/models/{model}:batchEmbedContents": "embeddings", "/models/{model}:predict": "embeddings",
}

// outputTypes are those that an endpoint implies.
var outputTypes = map[string]string{
	"/v1/images/generations": "image", "/v1/images/edits": "image", "/v1/images/variations": "image", "/v1/audio/speech": "speech",
}

// cloudNames are the clouds as the conventions name them.
var cloudNames = map[string]string{provider.CloudAzure: "azure.ai.openai", provider.CloudBedrock: "aws.bedrock", provider.CloudVertex: "gcp.vertex_ai", provider.CloudGemini: "gcp.gemini"}

// compatibleNames are the OpenAI-compatible services that the conventions name, by a provider's id.
var compatibleNames = map[string]string{
	"cohere": "cohere", "deepseek": "deepseek", "groq": "groq", "mistral": "mistral_ai", "perplexity": "perplexity", "xai": "x_ai",
}

func providerName(c *Record) string {
	return cmp.Or(cloudNames[c.Kind], compatibleNames[c.Provider], c.Kind, c.Provider)
}

// spans makes a span of each call.
func spans(calls []*Record) *otlpTraces {
	r := otlpResource{}
	r.Resource.text("service.name", "bursar-gateway")
	scope := otlpScope{}
	scope.Scope.Name = "github.com/bursar-dev/bursar/enforcer/gateway"
	for _, c := range calls {
		operation := operations[c.Endpoint]
		if operation == "" {
			operation = "chat"
		}
		s := otlpSpan{
			Name: operation + " " + c.Model, Kind: otlpClient,
			Start: nano(c.At), End: nano(c.At.Add(time.Duration(c.TookMS) * time.Millisecond)),
		}
		s.place(c)
		s.outcome(c)
		s.text("gen_ai.operation.name", operation)
		s.text("gen_ai.provider.name", providerName(c))
		s.text("bursar.provider", c.Provider)
		s.text("gen_ai.request.model", c.Model)
		s.text("gen_ai.output.type", outputTypes[c.Endpoint])
		s.text("gen_ai.response.id", c.Metadata["answer"])
		s.bill(c)
		s.number("http.response.status_code", int64(c.Status))
		s.number("bursar.first_byte_ms", c.FirstMS)
		s.text("bursar.event_id", c.Event)
		s.text("bursar.account", c.Account)
		s.text("bursar.key", c.Key)
		s.text("bursar.entities", strings.Join(c.Entities, ","))
		s.text("enduser.id", c.Member)
		s.text("gen_ai.conversation.id", c.Subjects[client.SubjectSession])
		for _, name := range slices.Sorted(maps.Keys(c.Subjects)) {
			s.text("bursar.subject."+name, c.Subjects[name])
		}
		s.text("gen_ai.input.messages", c.Prompt)
		s.text("gen_ai.output.messages", c.Answer)
		s.text("bursar.question", c.Question)
		s.text("bursar.answer_text", c.AnswerText)
		scope.Spans = append(scope.Spans, s)
	}
	r.ScopeSpans = []otlpScope{scope}
	return &otlpTraces{[]otlpResource{r}}
}

// place puts the span below its caller's. A trace that the metadata names takes precedence.
func (s *otlpSpan) place(c *Record) {
	ids := sha256.Sum256([]byte(c.Event)) // so that a span which is sent again is the same
	s.SpanID = hex.EncodeToString(ids[:8])
	s.TraceID = cmp.Or(c.TraceID, hex.EncodeToString(ids[8:24]))
	if trace := c.Metadata["trace"]; isTraceID(trace) {
		s.TraceID = trace
	}
	if s.TraceID == c.TraceID {
		s.Parent, s.State = c.ParentSpanID, c.TraceState
	}
}

// outcome adds how the response came, or why it did not.
func (s *otlpSpan) outcome(c *Record) {
	if c.Error != "" {
		s.Status.Code = otlpError
		s.text("error.type", c.Error)
	}
	if !c.Stream {
		return
	}
	s.Attributes = append(s.Attributes, otlpAttribute{"gen_ai.request.stream", map[string]any{"boolValue": true}})
	if c.Status/100 == 2 {
		s.Attributes = append(s.Attributes, otlpAttribute{"gen_ai.response.time_to_first_chunk", map[string]any{"doubleValue": float64(c.FirstMS) / 1000}})
	}
}

// bill adds what a call was billed for. The token counts are of all its parts together.
func (a *otlpAttributes) bill(c *Record) {
	total := TotalUsage(c.Usage, c.Parts)
	if c.ServedModel != "" || c.Status/100 == 2 {
		a.text("gen_ai.response.model", cmp.Or(c.ServedModel, c.Model))
	}
	a.number("gen_ai.usage.input_tokens", total["input_tokens"])
	a.number("gen_ai.usage.output_tokens", total["output_tokens"])
	a.number("gen_ai.usage.cache_read.input_tokens", total["cached_tokens"])
	a.number("gen_ai.usage.cache_write.input_tokens", total["cache_creation_tokens"])
	a.number("gen_ai.usage.cache_creation.input_tokens", total["cache_creation_tokens"]) // its former name
	a.number("gen_ai.usage.reasoning.output_tokens", total["reasoning_tokens"])
	a.text("bursar.service_tier", c.ServiceTier)
	a.text("bursar.speed", c.Speed)
	a.text("bursar.region", c.Region)
	a.text("bursar.size", c.Size)
	a.text("bursar.quality", c.Quality)
	a.text("bursar.basis", c.Basis)
	a.text("bursar.uncertain", strings.Join(c.Uncertain, ","))
	a.text("bursar.cost_usd", c.CostUSD.String())
	if usd, err := c.CostUSD.Float64(); err == nil { // the conventions have no name for it yet; Langfuse reads this one
		a.Attributes = append(a.Attributes, otlpAttribute{"gen_ai.usage.cost", map[string]any{"doubleValue": usd}})
	}
	if c.CostStated {
		a.text("bursar.stated_cost_usd", client.Dollars(c.Usage["usd"]))
	}
	for i, p := range c.Parts {
		part := "bursar.parts." + strconv.Itoa(i) + "."
		a.text(part+"model", p.Model)
		for _, name := range slices.Sorted(maps.Keys(p.Usage)) {
			a.number(part+name, p.Usage[name])
		}
	}
}

// TotalUsage returns the usage of a call with that of its parts.
func TotalUsage(own client.Usage, parts []client.Part) client.Usage {
	if len(parts) == 0 {
		return own
	}
	total := client.Usage{}
	maps.Copy(total, own)
	for _, p := range parts {
		for name, amount := range p.Usage {
			total[name] += amount
		}
	}
	return total
}

func nano(t time.Time) string { return strconv.FormatInt(t.UnixNano(), 10) }
