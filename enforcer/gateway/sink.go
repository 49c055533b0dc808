package gateway

import (
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/export"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// The types of sinks.
const (
	SinkHTTP = "http" // a JSON list of calls
	SinkOTLP = "otlp" // OpenTelemetry spans with the GenAI conventions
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
}

// Sinks says where calls are told to.
type Sinks interface {
	// Sinks returns the sinks of an account. It is asked for every call, so it answers from memory; what
	// it returns must not change any more.
	Sinks(account string) []Sink
}

// Tree is implemented by Sinks that know the accounts' entities. With others, a call counts for its key
// and for the entities that it names, and not for those above them.
type Tree interface {
	// Chain returns ids and all entities above them. Each id stands before what is above it.
	Chain(account string, ids []string) []string
}

// Validate returns everything that is wrong with s, in terms of its fields.
func (s *Sink) Validate() error {
	var errs []error
	if s.Type != SinkHTTP && s.Type != SinkOTLP {
		errs = append(errs, fmt.Errorf("sink %s: type: %q is neither http nor otlp", s.ID, s.Type))
	}
	if u, err := url.Parse(s.URL); err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" {
		errs = append(errs, fmt.Errorf("sink %s: url: give a URL like https://example.com/calls", s.ID))
	}
	if s.Sample < 0 || s.Sample > 1 || math.IsNaN(s.Sample) {
		errs = append(errs, fmt.Errorf("sink %s: sample: give a sample rate from 0 to 1", s.ID))
	}
	return errors.Join(errs...)
}

// Told is one call as a sink hears of it: the JSON that docs/gateway.md describes under "Log export". Its texts
// are there only with Sink.Content.
type Told export.Record

// exportSinks returns sinks as package export has them.
func exportSinks(sinks []Sink) []export.Sink {
	all := make([]export.Sink, len(sinks))
	for i, s := range sinks {
		all[i] = export.Sink(s)
	}
	return all
}

func (g *Gateway) newExporter() *export.Exporter {
	x := export.New(g.outbound, g.log, func(why string, calls int) { g.metrics.untold.WithLabelValues(why).Add(float64(calls)) })
	x.Costs = g.opts.Client.Costs
	x.Sinks = func(account string) []export.Sink { return exportSinks(g.opts.Sinks.Sinks(account)) }
	x.Delivered = g.reportDelivery
	return x
}

// beginRecord opens the record of an admitted call, or returns nil if no sink wants one.
func (g *Gateway) beginRecord(r *http.Request, request *provider.Request, e client.Event) *export.Call {
	if g.opts.Sinks == nil || e.ID == "" {
		return nil
	}
	sinks := g.opts.Sinks.Sinks(e.Account)
	if len(sinks) == 0 {
		return nil
	}
	chain := append([]string{e.Key}, e.Entities...)
	if tree, ok := g.opts.Sinks.(Tree); ok {
		chain = tree.Chain(e.Account, chain)
	}
	record := g.exporter.Begin(exportSinks(sinks), e, chain, request.Endpoint.Path, request.Stream, promptOf(request))
	continueTrace(record, r.Header.Get("Traceparent"), strings.Join(r.Header.Values("Tracestate"), ","))
	return record
}

func promptOf(request *provider.Request) func() []byte {
	return func() []byte { return request.Body(request.Model) }
}

// continueTrace places a call in its caller's trace, without a state that has a secret.
func continueTrace(record *export.Call, parent, state string) {
	if hasSecret([]byte(state)) {
		state = ""
	}
	record.ContinueTrace(parent, state)
}
