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

func (a *api) sinkRoutes() {
	const path = "/v1/accounts/{account}/sinks"
	handle(a, route{method: http.MethodGet, path: path, id: "list-sinks", tag: "providers",
		summary: "List an account's log exports (sinks)", reach: ofAccount, needs: "content:read"}, a.listSinks)
	handle(a, route{method: http.MethodGet, path: path + "/{id}", id: "get-sink", tag: "providers",
		summary: "Get a sink, without the values of its headers", reach: ofAccount, needs: "content:read"},
		func(_ context.Context, in *keyInput) (*answer[client.Sink], error) {
			return a.getSink(in.Account, in.ID)
		})
	handle(a, route{method: http.MethodPut, path: path + "/{id}", id: "put-sink", tag: "providers",
		summary: "Create or change a log export (sink): metadata, and content only with privacy false", reach: ofAccount, needs: "content:write"}, a.putSink)
	handle(a, route{method: http.MethodDelete, path: path + "/{id}", id: "delete-sink", tag: "providers",
		summary: "Delete a log export (sink)", reach: ofAccount, needs: "content:write"}, a.deleteSink)
}

type putSinkInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
	Body    client.Sink
}

func (a *api) listSinks(_ context.Context, in *accountInput) (*answer[client.List[client.Sink]], error) {
	out := &answer[client.List[client.Sink]]{Body: client.List[client.Sink]{Items: []client.Sink{}}}
	index, err := a.view(func(v *fsm.View) error {
		for _, s := range stored.Of(v).Sinks(in.Account) {
			out.Body.Items = append(out.Body.Items, wireSink(s))
		}
		return mustHaveAccount(v, in.Account)
	})
	out.Index = index
	return out, err
}

func (a *api) getSink(account, id string) (*answer[client.Sink], error) {
	out := new(answer[client.Sink])
	index, err := a.view(func(v *fsm.View) error {
		if err := mustHaveAccount(v, account); err != nil {
			return err
		}
		s := stored.Of(v).Sink(account, id)
		if s == nil {
			return notFound("no sink %q in account %q", id, account)
		}
		out.Body = wireSink(s)
		return nil
	})
	out.Index = index
	return out, err
}

// million is what a sample of 1 is stored as.
const million = 1_000_000

func (a *api) putSink(ctx context.Context, in *putSinkInput) (*answer[client.Sink], error) {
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
	if err := a.propose(ctx, stored.Body(stored.Command{PutSink: s})); err != nil {
		return nil, err
	}
	return a.getSink(in.Account, in.ID)
}

// sealHeaders encrypts the headers of a sink or a provider, and returns their names.
func (a *api) sealHeaders(ctx context.Context, headers map[string]string, account, field string) (sealed []byte, names []string, err error) {
	text, err := json.Marshal(headers)
	if err != nil {
		return nil, nil, err
	}
	sealed, err = a.seal(ctx, string(text), account, field)
	return sealed, slices.Sorted(maps.Keys(headers)), err
}

func (a *api) deleteSink(ctx context.Context, in *keyInput) (*done, error) {
	if err := a.propose(ctx, stored.Body(stored.Command{DeleteSink: &stored.Name{Account: in.Account, ID: in.ID}})); err != nil {
		return nil, err
	}
	return &done{Index: a.applied()}, nil
}

func wireSink(s *stored.Sink) client.Sink {
	sample, privacy := float64(s.Sample)/million, !s.Content
	return client.Sink{
		ID: s.ID, Type: s.Type, URL: s.URL, HeaderNames: orNone(s.Headers), Entity: orNull(s.Entity), Sample: &sample, Privacy: &privacy,
		CreatedAt: momentOrNull(s.CreatedAt), UpdatedAt: momentOrNull(s.UpdatedAt),
	}
}
