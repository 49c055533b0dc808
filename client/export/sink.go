package export

import (
	"math"
	"net/url"
	"slices"

	"github.com/bursar-dev/bursar/internal/modelcall/header"
	"github.com/bursar-dev/bursar/internal/modelcall/setting"
)

// The types of sinks.
const (
	SinkHTTP = "http" // a JSON list of calls
	SinkOTLP = "otlp" // OpenTelemetry spans with the GenAI conventions
)

// The encodings of an OTLP sink.
const (
	EncodingProtobuf = "protobuf"
	EncodingJSON     = "json"
)

// Sink is where an account wants to hear of its calls. Without one nothing is told to anybody.
type Sink struct {
	ID      string            `json:"id" yaml:"id"`
	Account string            `json:"account" yaml:"account"` // whose calls; empty: all
	Type    string            `json:"type" yaml:"type"`
	URL     string            `json:"url" yaml:"url"` // as it is called; OTLP's ends with /v1/traces
	Headers map[string]string `json:"headers" yaml:"headers"`
	Entity  string            `json:"entity" yaml:"entity"` // only calls that count for it; empty: all
	Sample  float64           `json:"sample" yaml:"sample"` // the part of the calls that it hears of; 0: all
	Content bool              `json:"content" yaml:"-"`     // prompts and answers go along; a file says privacy: false

	Encoding string `json:"encoding" yaml:"encoding"` // of an OTLP sink; empty: EncodingProtobuf
}

// Validate returns everything that is wrong with s, in terms of its fields.
func (s *Sink) Validate() error {
	faults := setting.Faults{Of: "sink " + s.ID}
	if s.Type != SinkHTTP && s.Type != SinkOTLP {
		faults.Add("type", "A log export's type must be http or otlp, not %q.", s.Type)
	}
	switch {
	case s.Encoding == "":
	case s.Type != SinkOTLP:
		faults.Add("encoding", "Only an OTLP log export has an encoding. Leave it out.")
	case s.Encoding != EncodingProtobuf && s.Encoding != EncodingJSON:
		faults.Add("encoding", "The encoding must be protobuf or json, not %q.", s.Encoding)
	}
	if u, err := url.Parse(s.URL); err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" {
		faults.Add("url", "The log export needs a URL such as https://example.com/calls.")
	}
	if err := header.Check(s.Headers); err != nil {
		faults.Add("headers", "The headers cannot be used: %v.", err)
	}
	if s.Sample < 0 || s.Sample > 1 || math.IsNaN(s.Sample) {
		faults.Add("sample", "The sample rate must be from 0 to 1.")
	}
	return faults.Err()
}

// wants reports whether the sink is to hear of a call that counts for the entities in chain. draw is a
// number from [0, 1).
func (s *Sink) wants(account string, chain []string, draw float64) bool {
	if s.Account != "" && s.Account != account {
		return false
	}
	if s.Entity != "" && !slices.Contains(chain, s.Entity) {
		return false
	}
	return s.Sample == 0 || draw < s.Sample
}
