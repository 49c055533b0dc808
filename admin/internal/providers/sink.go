package providers

import (
	"cmp"
	"context"
	"encoding/json"
	"math"
	"net/http"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/export"
	"github.com/bursar-dev/bursar/fsm"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/internal/sorting"
)

func (h *Handlers) sinkRoutes() {
	const path = "/v1/accounts/{account}/sinks"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "list-sinks", Tag: "providers",
		Summary: "List an account's log exports (sinks)", Reach: api.OfAccount, Needs: "content:read"}, h.listSinks)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path + "/{id}", ID: "get-sink", Tag: "providers",
		Summary: "Get a sink, without the values of its headers", Reach: api.OfAccount, Needs: "content:read"},
		func(_ context.Context, in *api.ObjectInput) (*api.Response[client.Sink], error) {
			return h.getSink(in.Account, in.ID)
		})
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: path + "/{id}", ID: "put-sink", Tag: "providers",
		Summary: "Create or change a log export (sink): metadata, and content only with privacy false", Reach: api.OfAccount, Needs: "content:write"}, h.putSink)
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: path + "/{id}", ID: "delete-sink", Tag: "providers",
		Summary: "Delete a log export (sink)", Reach: api.OfAccount, Needs: "content:write"}, h.deleteSink)

	type health = api.Response[client.List[client.ServiceHealth]]
	const summary = "Errors, latency and dropped records in the last hour, which nodes keep in memory, of "
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/sink-health", ID: "list-account-sink-health",
		Tag: "providers", Summary: summary + "an account's log exports", Reach: api.OfAccount, Needs: "content:read"},
		func(ctx context.Context, in *accountHealthInput) (*health, error) {
			return listHealth(ctx, h, in.Account, client.ServiceSink, in.Unsolved, wireServiceHealth)
		})
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/sink-health", ID: "list-sink-health",
		Tag: "providers", Summary: summary + "the log exports that providers files have for all accounts", Reach: api.OfAll},
		func(ctx context.Context, in *healthInput) (*health, error) {
			return listHealth(ctx, h, "", client.ServiceSink, in.Unsolved, wireServiceHealth)
		})
}

type putSinkInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.Sink
}

func (h *Handlers) listSinks(_ context.Context, in *api.AccountInput) (*api.Response[client.List[client.Sink]], error) {
	out := &api.Response[client.List[client.Sink]]{Body: client.List[client.Sink]{Items: []client.Sink{}}}
	index, err := h.View(func(v *fsm.View) error {
		for _, s := range stored.Of(v).Sinks(in.Account) {
			out.Body.Items = append(out.Body.Items, wireSink(s))
		}
		return api.MustHaveAccount(v, in.Account)
	})
	out.Index = index
	return out, err
}

func (h *Handlers) getSink(account, id string) (*api.Response[client.Sink], error) {
	out := new(api.Response[client.Sink])
	index, err := h.View(func(v *fsm.View) error {
		if err := api.MustHaveAccount(v, account); err != nil {
			return err
		}
		s := stored.Of(v).Sink(account, id)
		if s == nil {
			return api.NotFound("There is no log export %q.", id)
		}
		out.Body = wireSink(s)
		return nil
	})
	out.Index = index
	return out, err
}

// million is what a sample of 1 is stored as.
const million = 1_000_000

func (h *Handlers) putSink(ctx context.Context, in *putSinkInput) (*api.Response[client.Sink], error) {
	x := &in.Body
	var old *stored.Sink
	h.Machine().View(func(v *fsm.View) { old = stored.Of(v).Sink(in.Account, in.ID) })
	if err := api.KeepURL(&x.URL, cmp.Or(old, new(stored.Sink)).URL); err != nil {
		return nil, err
	}
	s := &stored.Sink{Account: in.Account, ID: in.ID, Type: x.Type, URL: x.URL, Sample: million, Content: x.Privacy != nil && !*x.Privacy}
	leavesOTLP := old != nil && x.Type != export.SinkOTLP
	if leavesOTLP && x.Encoding == old.Encoding() { // a write that changes only the type repeats the stored encoding
		x.Encoding = ""
	}
	s.Protobuf = x.Type == export.SinkOTLP && encodingOf(x, old) == export.EncodingProtobuf
	if x.Entity != nil {
		s.Entity = *x.Entity
	}
	if x.Sample != nil {
		s.Sample = int64(math.Round(*x.Sample * million))
	}
	if err := secretsOfSink(old, x).fillHeaders(h.Vault(), x.Headers); err != nil {
		return nil, err
	}
	check := export.Sink{ID: in.ID, Type: x.Type, Encoding: x.Encoding, URL: x.URL, Headers: x.Headers}
	if err := check.Validate(); err != nil {
		return nil, fieldsOf(err)
	}
	if x.Headers != nil {
		var err error
		if s.Sealed, s.Headers, err = h.sealHeaders(ctx, x.Headers, in.Account, stored.HeadersField(in.ID)); err != nil {
			return nil, err
		}
	}
	if err := h.Propose(ctx, stored.Body(stored.Command{PutSink: s})); err != nil {
		return nil, err
	}
	return h.getSink(in.Account, in.ID)
}

// encodingOf returns the encoding that a write gives an OTLP sink. old may be nil.
func encodingOf(x *client.Sink, old *stored.Sink) string {
	return cmp.Or(x.Encoding, cmp.Or(old, new(stored.Sink)).Encoding(), export.EncodingProtobuf)
}

// sealHeaders encrypts the headers of a sink or a provider, and returns their names.
func (h *Handlers) sealHeaders(ctx context.Context, headers map[string]string, account, field string) (sealed []byte, names []string, err error) {
	text, err := json.Marshal(headers)
	if err != nil {
		return nil, nil, err
	}
	sealed, err = h.Seal(ctx, string(text), account, field)
	return sealed, sorting.Keys(headers), err
}

func (h *Handlers) deleteSink(ctx context.Context, in *api.ObjectInput) (*api.Done, error) {
	if err := h.Propose(ctx, stored.Body(stored.Command{DeleteSink: &stored.Name{Account: in.Account, ID: in.ID}})); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

func wireSink(s *stored.Sink) client.Sink {
	sample, privacy := float64(s.Sample)/million, !s.Content
	return client.Sink{
		ID: s.ID, Type: s.Type, Encoding: s.Encoding(), URL: s.URL, HeaderNames: api.OrNone(s.Headers),
		Entity: api.OrNull(s.Entity), Sample: &sample, Privacy: &privacy,
		CreatedAt: api.MomentOrNull(s.CreatedAt), UpdatedAt: api.MomentOrNull(s.UpdatedAt),
	}
}
