package translate

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"flag"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v3"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate/mock"
)

// schemaDir has openai-openapi.yml and anthropic-openapi.yml (their OpenAPI documents), google-discovery.json (the
// Gemini API's discovery document) and service-2.json.gz (from data/bedrock-runtime in botocore).
//
//	go test ./enforcer/gateway/internal/translate -run Schemas -schemas DIR
var schemaDir = flag.String("schemas", "", "a folder with the vendors' schemas, which schemas_test.go lists")

// vendorSchemas validates JSON against what the vendors publish.
type vendorSchemas struct {
	compiler *jsonschema.Compiler
	checked  int
	refuses  map[string]bool // the schemas that were used, and whether they have refused a damaged value
}

var damage = strings.NewReplacer(`"role":"user"`, `"role":7`, `"role":"assistant"`, `"role":7`)

var (
	requestSchemas = map[API]string{
		Chat: "openai#/components/schemas/CreateChatCompletionRequest", Responses: "openai#/components/schemas/CreateResponse",
		Messages: "anthropic#/components/schemas/CreateMessageParams", Gemini: "google#/schemas/GenerateContentRequest", Converse: "bedrock#/shapes/ConverseRequest",
	}
	responseSchemas = map[API]string{
		Chat: "openai#/components/schemas/CreateChatCompletionResponse", Responses: "openai#/components/schemas/Response", Messages: "anthropic#/components/schemas/Message",
	}
	eventSchemas = map[API]string{
		Chat: "openai#/components/schemas/CreateChatCompletionStreamResponse", Responses: "openai#/components/schemas/ResponseStreamEvent",
		Messages: "anthropic#/components/schemas/MessageStreamEvent",
	}
)

func loadSchemas(t *testing.T) *vendorSchemas {
	s := &vendorSchemas{compiler: jsonschema.NewCompiler(), refuses: map[string]bool{}}
	for name, from := range map[string]struct {
		file    string
		convert func(object)
	}{
		"openai": {"openai-openapi.yml", fromOpenAPI}, "anthropic": {"anthropic-openapi.yml", fromOpenAPI},
		"google": {"google-discovery.json", fromDiscovery}, "bedrock": {"service-2.json.gz", fromBotocore},
	} {
		data, err := os.ReadFile(filepath.Join(*schemaDir, from.file))
		if z, notZipped := gzip.NewReader(bytes.NewReader(data)); notZipped == nil {
			data, err = io.ReadAll(z)
		}
		var document object
		if err == nil && json.Unmarshal(data, &document) != nil {
			err = yaml.Unmarshal(data, &document)
		}
		if err != nil {
			t.Fatal(err)
		}
		delete(document, "paths")
		eachObject(document, from.convert)
		if err := s.compiler.AddResource("mem:///"+name, decode(t, encode(document))); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// eachObject calls f for every object of a document, the innermost first.
func eachObject(v any, f func(object)) {
	switch v := v.(type) {
	case list:
		for _, element := range v {
			eachObject(element, f)
		}
	case object:
		for _, member := range v {
			eachObject(member, f)
		}
		f(v)
	}
}

// fromOpenAPI reads OpenAPI 3.0's keywords as they are meant. OpenAI's oneOf lists overlap, so they are read as anyOf.
func fromOpenAPI(o object) {
	if required, ok := o["required"].(list); ok { // Anthropic's own responses leave it out
		o["required"] = slices.DeleteFunc(required, func(name any) bool { return name == "citations" })
	}
	if _, old := o["$recursiveAnchor"]; old || o["exclusiveMinimum"] == true {
		delete(o, "$recursiveAnchor")
		delete(o, "exclusiveMinimum")
	}
	if options, ok := o["oneOf"].(list); ok && o["anyOf"] == nil {
		delete(o, "oneOf")
		o["anyOf"] = options
	}
	if o["nullable"] == true {
		inner := object{}
		maps.Copy(inner, o)
		clear(o)
		o["anyOf"] = list{inner, object{"type": "null"}}
	}
}

// fromDiscovery makes a JSON Schema of a part of Google's discovery document. Google refuses unknown fields.
func fromDiscovery(o object) {
	if name, _ := o["$ref"].(string); name == "MediaResolution" { // which the document does not define
		delete(o, "$ref")
	} else if name != "" {
		o["$ref"] = "#/schemas/" + name
	}
	if o["type"] == "any" {
		delete(o, "type")
	}
	if o["type"] == "object" && o["additionalProperties"] == nil {
		o["additionalProperties"] = false
	}
}

// fromBotocore makes a JSON Schema of a part of AWS's service model.
func fromBotocore(o object) {
	if name, ok := o["shape"].(string); ok {
		o["$ref"] = "#/shapes/" + name
	}
	kind, _ := o["type"].(string)
	bounds := map[string][2]string{"string": {"minLength", "maxLength"}, "list": {"minItems", "maxItems"}, "integer": {"minimum", "maximum"}, "float": {"minimum", "maximum"}}[kind]
	for i, bound := range []string{"min", "max"} {
		if o[bound] != nil && bounds[i] != "" {
			o[bounds[i]] = o[bound]
		}
	}
	switch pattern, _ := o["pattern"].(string); {
	case o["document"] == true:
		clear(o)
	case kind == "structure":
		if o["type"], o["properties"], o["additionalProperties"] = "object", o["members"], false; o["union"] == true {
			o["minProperties"], o["maxProperties"] = 1, 1
		}
	case kind == "list":
		o["type"], o["items"] = "array", o["member"]
	case pattern != "" && !strings.Contains(pattern, "(?"):
		o["pattern"] = "^(?:" + pattern + ")$"
	case kind != "":
		delete(o, "pattern")
		o["type"] = map[string]string{"string": "string", "blob": "string", "timestamp": "string", "boolean": "boolean", "map": "object", "float": "number", "double": "number", "integer": "integer", "long": "integer"}[kind]
	}
}

func (s *vendorSchemas) check(t *testing.T, schema string, v any) {
	t.Helper()
	compiled, err := s.compiler.Compile("mem:///" + schema)
	if err != nil {
		t.Fatal(err)
	}
	if err := compiled.Validate(v); err != nil {
		t.Errorf("%.1500v\nin %s", err, encode(v))
	}
	if s.checked++; !s.refuses[schema] { // a schema that was converted wrongly might take anything
		s.refuses[schema] = compiled.Validate(decode(t, damage.Replace(encode(v)))) != nil
	}
}

func (s *vendorSchemas) checkRequest(t *testing.T, to Target, request string) {
	t.Helper()
	body := decode(t, request).(object)
	if to.API == Converse {
		body["modelId"] = to.Model // it is in the path
	}
	s.check(t, requestSchemas[to.API], body)
}

func TestWhatIsEmittedFitsTheVendorsSchemas(t *testing.T) {
	if *schemaDir == "" {
		t.Skip("no schemas here: -schemas")
	}
	s := loadSchemas(t)
	for _, tc := range requestCases {
		for _, api := range providers { // each case at its own target, and wherever else it is taken
			to := target(api)
			if api == tc.to.API {
				to = tc.to
			}
			if _, request, err := Request(tc.from, []byte(tc.request()), false, to); err == nil && tc.from != api && tc.from != Embeddings {
				s.checkRequest(t, to, string(request))
			}
		}
	}
	eachTurn(t, func(t *testing.T, _ *rand.Rand, c *conversation, to Target, a mock.Answer, request string, response any) {
		s.checkRequest(t, to, request)
		s.check(t, responseSchemas[c.api], response)
		_, events := a.Respond(string(to.API), mock.Halves)
		for _, event := range eventsOf(t, c.stream(t, to, events, 1<<20)) {
			s.check(t, eventSchemas[c.api], event)
		}
	})
	for schema, refuses := range s.refuses {
		if !refuses {
			t.Errorf("%s takes a number as a role", schema)
		}
	}
	t.Logf("%d requests, responses and events fit", s.checked)
}
