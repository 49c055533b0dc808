package admin

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/gateway"
	"github.com/bursar-dev/bursar/fsm"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
)

func (a *API) sinkRoutes() {
	const path = "/v1/accounts/{account}/sinks"
	Handle(a, Route{Method: http.MethodGet, Path: path, ID: "list-sinks", Tag: "providers",
		Summary: "List an account's log exports (sinks)", Reach: OfAccount, Needs: "content:read"}, a.listSinks)
	Handle(a, Route{Method: http.MethodGet, Path: path + "/{id}", ID: "get-sink", Tag: "providers",
		Summary: "Get a sink, without the values of its headers", Reach: OfAccount, Needs: "content:read"},
		func(_ context.Context, in *ObjectInput) (*Response[client.Sink], error) {
			return a.getSink(in.Account, in.ID)
		})
	Handle(a, Route{Method: http.MethodPut, Path: path + "/{id}", ID: "put-sink", Tag: "providers",
		Summary: "Create or change a log export (sink): metadata, and content only with privacy false", Reach: OfAccount, Needs: "content:write"}, a.putSink)
	Handle(a, Route{Method: http.MethodDelete, Path: path + "/{id}", ID: "delete-sink", Tag: "providers",
		Summary: "Delete a log export (sink)", Reach: OfAccount, Needs: "content:write"}, a.deleteSink)
}

type putSinkInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.Sink
}

func (a *API) listSinks(_ context.Context, in *AccountInput) (*Response[client.List[client.Sink]], error) {
	out := &Response[client.List[client.Sink]]{Body: client.List[client.Sink]{Items: []client.Sink{}}}
	index, err := a.View(func(v *fsm.View) error {
		for _, s := range stored.Of(v).Sinks(in.Account) {
			out.Body.Items = append(out.Body.Items, wireSink(s))
		}
		return MustHaveAccount(v, in.Account)
	})
	out.Index = index
	return out, err
}

func (a *API) getSink(account, id string) (*Response[client.Sink], error) {
	out := new(Response[client.Sink])
	index, err := a.View(func(v *fsm.View) error {
		if err := MustHaveAccount(v, account); err != nil {
			return err
		}
		s := stored.Of(v).Sink(account, id)
		if s == nil {
			return NotFound("no sink %q in account %q", id, account)
		}
		out.Body = wireSink(s)
		return nil
	})
	out.Index = index
	return out, err
}

// million is what a sample of 1 is stored as.
const million = 1_000_000

func (a *API) putSink(ctx context.Context, in *putSinkInput) (*Response[client.Sink], error) {
	x := &in.Body
	s := &stored.Sink{Account: in.Account, ID: in.ID, Type: x.Type, URL: x.URL, Sample: million, Content: x.Privacy != nil && !*x.Privacy}
	if x.Entity != nil {
		s.Entity = *x.Entity
	}
	if x.Sample != nil {
		s.Sample = int64(*x.Sample * million)
	}
	check := gateway.Sink{ID: in.ID, Type: x.Type, URL: x.URL}
	if err := check.Validate(); err != nil {
		return nil, fieldsOf(err)
	}
	if x.Headers != nil {
		var err error
		if s.Sealed, s.Headers, err = a.sealHeaders(ctx, x.Headers, in.Account, stored.HeadersField(in.ID)); err != nil {
			return nil, err
		}
	}
	if err := a.Propose(ctx, stored.Body(stored.Command{PutSink: s})); err != nil {
		return nil, err
	}
	return a.getSink(in.Account, in.ID)
}

// sealHeaders encrypts the headers of a sink or a provider, and returns their names.
func (a *API) sealHeaders(ctx context.Context, headers map[string]string, account, field string) (sealed []byte, names []string, err error) {
	text, err := json.Marshal(headers)
	if err != nil {
		return nil, nil, err
	}
	sealed, err = a.Seal(ctx, string(text), account, field)
	return sealed, slices.Sorted(maps.Keys(headers)), err
}

func (a *API) deleteSink(ctx context.Context, in *ObjectInput) (*Done, error) {
	if err := a.Propose(ctx, stored.Body(stored.Command{DeleteSink: &stored.Name{Account: in.Account, ID: in.ID}})); err != nil {
		return nil, err
	}
	return &Done{Index: a.Applied()}, nil
}

func wireSink(s *stored.Sink) client.Sink {
	sample, privacy := float64(s.Sample)/million, !s.Content
	return client.Sink{
		ID: s.ID, Type: s.Type, URL: s.URL, HeaderNames: OrNone(s.Headers), Entity: OrNull(s.Entity), Sample: &sample, Privacy: &privacy,
		CreatedAt: MomentOrNull(s.CreatedAt), UpdatedAt: MomentOrNull(s.UpdatedAt),
	}
}
