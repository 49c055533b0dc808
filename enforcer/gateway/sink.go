package gateway

import (
	"context"
	"net/http"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/export"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// Sinks says where calls are told to.
type Sinks interface {
	// Sinks returns the sinks of an account. It is asked for every call, so it answers from memory; what
	// it returns must not change any more.
	Sinks(account string) []export.Sink
}

// Tree is implemented by Sinks that know the accounts' entities. With others, a call counts for its key
// and for the entities that it names, and not for those above them.
type Tree interface {
	// Chain returns ids and all entities above them. Each id stands before what is above it.
	Chain(account string, ids []string) []string
}

func (g *Gateway) newExporter() *export.Exporter {
	x := export.New(g.outbound, g.log, func(why string, calls int) { g.metrics.untold.WithLabelValues(why).Add(float64(calls)) })
	x.Costs = func(ctx context.Context, events []client.Event) ([]*int64, error) {
		return export.Costs(ctx, g.opts.Client, events)
	}
	x.Pseudonymized = func(ctx context.Context, account string) ([]string, error) {
		return export.Pseudonymized(ctx, g.opts.Client, account)
	}
	x.Sinks = func(account string) []export.Sink { return g.opts.Sinks.Sinks(account) }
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
	record := g.exporter.Begin(sinks, e, chain, request.Endpoint.Path, request.Stream, func() []byte { return request.Body(request.Model) })
	record.ContinueTrace(r.Header.Get("Traceparent"), strings.Join(r.Header.Values("Tracestate"), ","))
	return record
}
