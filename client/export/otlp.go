package export

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	resourcepb "go.opentelemetry.io/proto/otlp/resource/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// otlpSpan is the span of a call. Names of attributes are those of OpenTelemetry's GenAI semantic conventions.
type otlpSpan struct{ *tracepb.Span }

// validText returns a string that protobuf takes. A body may be cut within a character, or be no text at all.
func validText(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }

func textValue(s string) *commonpb.AnyValue {
	return &commonpb.AnyValue{Value: &commonpb.AnyValue_StringValue{StringValue: validText(s)}}
}

func (s otlpSpan) add(key string, value *commonpb.AnyValue) {
	s.Attributes = append(s.Attributes, &commonpb.KeyValue{Key: validText(key), Value: value})
}

func (s otlpSpan) text(key, value string) {
	if value != "" {
		s.add(key, textValue(value))
	}
}

func (s otlpSpan) number(key string, n int64) {
	s.add(key, &commonpb.AnyValue{Value: &commonpb.AnyValue_IntValue{IntValue: n}})
}

func (s otlpSpan) fraction(key string, f float64) {
	s.add(key, &commonpb.AnyValue{Value: &commonpb.AnyValue_DoubleValue{DoubleValue: f}})
}

// message adds a list of one message, in the JSON that the conventions' schemas demand. Only a response has a finish reason.
func (s otlpSpan) message(key, role, text, finishReason string) {
	if text == "" {
		return
	}
	message := map[string]any{"role": role, "parts": []any{map[string]string{"type": "text", "content": text}}}
	if finishReason != "" {
		message["finish_reason"] = finishReason
	}
	list, _ := json.Marshal([]any{message}) // strings always encode
	s.text(key, string(list))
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
var cloudNames = map[string]string{
	provider.CloudAzure: "azure.ai.openai", provider.CloudBedrock: "aws.bedrock", "bedrock_mantle": "aws.bedrock",
	provider.CloudVertex: "gcp.vertex_ai", provider.CloudGemini: "gcp.gemini",
}

// compatibleNames are the OpenAI-compatible services that the conventions name, by a provider's id.
var compatibleNames = map[string]string{
	"cohere": "cohere", "deepseek": "deepseek", "groq": "groq", "mistral": "mistral_ai", "perplexity": "perplexity", "xai": "x_ai",
}

func providerName(c *Record) string {
	return cmp.Or(cloudNames[c.Kind], compatibleNames[c.Provider], c.Kind, c.Provider)
}

// spans makes a span of each call. TracesData has the same bytes as OTLP's request, whose generated type would link gRPC.
func spans(calls []*queued) *tracepb.TracesData {
	scope := &tracepb.ScopeSpans{Scope: &commonpb.InstrumentationScope{Name: "github.com/bursar-dev/bursar/enforcer/gateway"}}
	for _, call := range calls {
		c := &call.Record
		operation := cmp.Or(operations[c.Endpoint], "chat")
		s := otlpSpan{&tracepb.Span{
			Name:              validText(operation + " " + c.Model),
			Kind:              tracepb.Span_SPAN_KIND_CLIENT,
			StartTimeUnixNano: uint64(c.At.UnixNano()),
			EndTimeUnixNano:   uint64(c.At.Add(time.Duration(c.TookMS) * time.Millisecond).UnixNano()),
		}}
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
		finishReason := cmp.Or(call.finish, "stop")
		if c.Error != "" {
			finishReason = "error"
		}
		s.message("gen_ai.input.messages", "user", c.Question, "")
		s.message("gen_ai.output.messages", "assistant", c.AnswerText, finishReason)
		s.text("bursar.prompt", c.Prompt)
		s.text("bursar.answer", c.Answer)
		s.text("bursar.question", c.Question)
		s.text("bursar.answer_text", c.AnswerText)
		scope.Spans = append(scope.Spans, s.Span)
	}
	resource := &resourcepb.Resource{Attributes: []*commonpb.KeyValue{{Key: "service.name", Value: textValue("bursar-gateway")}}}
	spans := &tracepb.ResourceSpans{Resource: resource, ScopeSpans: []*tracepb.ScopeSpans{scope}}
	return &tracepb.TracesData{ResourceSpans: []*tracepb.ResourceSpans{spans}}
}

// place puts the span below its caller's. A trace that the metadata names takes precedence.
func (s otlpSpan) place(c *Record) {
	ids := sha256.Sum256([]byte(c.Event)) // so that a span which is sent again is the same
	trace := cmp.Or(c.TraceID, hex.EncodeToString(ids[8:24]))
	if named := c.Metadata["trace"]; isTraceID(named) {
		trace = named
	}
	s.SpanId = ids[:8]
	s.TraceId, _ = hex.DecodeString(trace) // ContinueTrace has checked the ids
	if trace == c.TraceID {
		s.ParentSpanId, _ = hex.DecodeString(c.ParentSpanID)
		s.TraceState = validText(c.TraceState)
	}
}

// outcome adds how the response came, or why it did not.
func (s otlpSpan) outcome(c *Record) {
	if c.Error != "" {
		s.Status = &tracepb.Status{Code: tracepb.Status_STATUS_CODE_ERROR}
		s.text("error.type", c.Error)
	}
	if !c.Stream {
		return
	}
	s.add("gen_ai.request.stream", &commonpb.AnyValue{Value: &commonpb.AnyValue_BoolValue{BoolValue: true}})
	if c.Status/100 == 2 {
		s.fraction("gen_ai.response.time_to_first_chunk", float64(c.FirstMS)/1000)
	}
}

// bill adds what a call was billed for. The token counts are of all its parts together.
func (s otlpSpan) bill(c *Record) {
	total := TotalUsage(c.Usage, c.Parts)
	if c.ServedModel != "" || c.Status/100 == 2 {
		s.text("gen_ai.response.model", cmp.Or(c.ServedModel, c.Model))
	}
	s.number("gen_ai.usage.input_tokens", total["input_tokens"])
	s.number("gen_ai.usage.output_tokens", total["output_tokens"])
	s.number("gen_ai.usage.cache_read.input_tokens", total["cached_tokens"])
	s.number("gen_ai.usage.cache_write.input_tokens", total["cache_creation_tokens"])
	s.number("gen_ai.usage.cache_creation.input_tokens", total["cache_creation_tokens"]) // its former name
	s.number("gen_ai.usage.reasoning.output_tokens", total["reasoning_tokens"])
	s.text("bursar.service_tier", c.ServiceTier)
	s.text("bursar.speed", c.Speed)
	s.text("bursar.region", c.Region)
	s.text("bursar.size", c.Size)
	s.text("bursar.quality", c.Quality)
	s.text("bursar.basis", c.Basis)
	s.text("bursar.uncertain", strings.Join(c.Uncertain, ","))
	s.text("bursar.cost_usd", c.CostUSD.String())
	if usd, err := c.CostUSD.Float64(); err == nil { // the conventions have no name for it yet; Langfuse reads this one
		s.fraction("gen_ai.usage.cost", usd)
	}
	if c.CostStated {
		s.text("bursar.stated_cost_usd", client.Dollars(c.Usage["usd"]))
	}
	for i, p := range c.Parts {
		part := "bursar.parts." + strconv.Itoa(i) + "."
		s.text(part+"model", p.Model)
		for _, name := range slices.Sorted(maps.Keys(p.Usage)) {
			s.number(part+name, p.Usage[name])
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
