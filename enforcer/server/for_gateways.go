package server

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/gateway"
	alerts "github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/vault"
	"github.com/bursar-dev/bursar/internal/modelcall/jsonbound"
)

// A gateway has a service token and the data plane's address, and nothing else. Here it learns what all
// gateways have in common. No check takes these paths, so they use encoding/json.
const (
	pathSetup        = "/v1/gateway/setup"
	pathFailing      = "/v1/gateway/failing"
	pathChain        = "/v1/gateway/chain"
	pathResponses    = "/v1/gateway/responses"
	pathPutResponses = "/v1/gateway/put-responses"

	maxQueryIDs = 100
)

func (s *server) setup(r *request) *problem {
	if r.account != "" {
		return newProblem(codeForbidden, "This token is limited to one account. To list providers, use a token for all accounts.")
	}
	return s.query(r, func(v *fsm.View, q nodeapi.Query) any { return GatewaySetup(v, q.Account) })
}

func (s *server) chain(r *request) *problem {
	return s.query(r, func(v *fsm.View, q nodeapi.Query) any {
		return client.List[string]{Items: Chain(v, q.Account, q.IDs)}
	})
}

func (s *server) responses(r *request) *problem {
	return s.query(r, func(v *fsm.View, q nodeapi.Query) any {
		found := []nodeapi.StoredResponse{}
		for _, id := range q.IDs {
			if x := gateway.Of(v).Response(q.Account, id); x != nil && (!x.ByAccount || r.account != "") {
				found = append(found, wireObject(x))
			}
		}
		return client.List[nodeapi.StoredResponse]{Items: found}
	})
}

// query answers from this node's replica, as long as the node may decide by it.
func (s *server) query(r *request, read func(*fsm.View, nodeapi.Query) any) *problem {
	var q nodeapi.Query
	if p := r.readJSON(&q); p != nil {
		return p
	}
	return s.answerFor(r, q.Account, q.IDs, func(v *fsm.View) any { return read(v, q) })
}

func (s *server) answerFor(r *request, account string, ids []string, read func(*fsm.View) any) *problem {
	if len(ids) > maxQueryIDs {
		return invalidFields([]schema.FieldError{{Field: "ids", Message: fmt.Sprintf("The field ids must have at most %d items.", maxQueryIDs)}})
	}
	if err := s.e.Ready(); err != nil {
		return s.problem(err, "")
	}
	var found any
	s.e.View(func(v *fsm.View) {
		if r.covers([]byte(account)) && v.Account(account) != nil {
			found = read(v)
		}
	})
	if found == nil {
		return errNotCovered
	}
	return r.sendJSON(found)
}

func (s *server) putResponses(r *request) *problem {
	var in client.List[nodeapi.StoredResponse]
	if p := r.readJSON(&in); p != nil {
		return p
	}
	var all []gateway.Response
	for _, x := range in.Items {
		if !r.covers([]byte(x.Account)) {
			return errNotCovered
		}
		all = append(all, gateway.Response{
			ID: x.ID, Account: x.Account, Provider: x.Provider, Scope: x.Scope, Model: x.Model, Tokens: x.Tokens, ByAccount: r.account != "",
			Kind: x.Kind, Unsettled: x.Unsettled, Deleted: x.Deleted, Project: x.Project, Key: x.Key,
		})
	}
	if err := gateway.CheckResponses(all); err != nil {
		return invalidFields(err.Fields)
	}
	return s.commit(r, gateway.Body(gateway.Command{PutResponses: all}))
}

func (s *server) failing(r *request) *problem {
	if r.account != "" { // the cluster remembers each name for a while, so a tenant must not choose them
		return newProblem(codeForbidden, "This token is limited to one account. To report that a provider is failing, use a token for all accounts.")
	}
	var q nodeapi.Query
	if p := r.readJSON(&q); p != nil {
		return p
	}
	if len(q.IDs) != 1 || len(q.IDs[0]) > schema.MaxIDBytes {
		return invalidFields([]schema.FieldError{{
			Field: "ids", Message: fmt.Sprintf("The field ids must name one provider, in at most %d bytes.", schema.MaxIDBytes),
		}})
	}
	alert := schema.Alert{Event: schema.EventProvider, Account: q.Account, Target: q.IDs[0]}
	return s.commit(r, alerts.Body(alerts.Command{Report: &alerts.Report{Alert: alert}}))
}

// commit proposes a command that has been checked. Only an unknown account can have it rejected.
func (s *server) commit(r *request, body fsm.Body) *problem {
	err := s.e.Propose(context.Background(), body)
	if _, rejected := errors.AsType[*schema.Error](err); rejected {
		return errNotCovered
	}
	if err != nil {
		return newProblem(codeUnavailable, sentence(err))
	}
	return r.sendJSON(struct{}{})
}

func (r *request) readJSON(into any) *problem {
	body := r.ctx.Request.Body()
	if err := r.parser.admitValues(jsonbound.Values(body)); err != nil {
		return r.wrong(err)
	}
	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	return r.wrong(d.Decode(into))
}

func (r *request) sendJSON(v any) *problem {
	r.ctx.SetContentType(typeJSON)
	if err := json.NewEncoder(r.ctx).Encode(v); err != nil {
		return problemOf(err, "")
	}
	return nil
}

// GatewaySetup returns the providers, sinks, MCP servers and guardrails of an account, with their secrets sealed.
func GatewaySetup(v *fsm.View, account string) (out nodeapi.Setup) {
	if v.IsDrill() {
		return nodeapi.Setup{Drill: true}
	}
	s := gateway.Of(v)
	for _, p := range append(s.Providers(account), s.Providers("")...) {
		x := nodeapi.SealedProvider{Account: p.Account, Sealed: p.Sealed, SealedHeaders: p.SealedHeaders, Provider: wire.Provider(p)}
		out.Providers = append(out.Providers, x)
	}
	for _, k := range s.Sinks(account) {
		out.Sinks = append(out.Sinks, nodeapi.SealedSink{
			Sealed: k.Sealed,
			ID:     k.ID, Type: k.Type, Encoding: k.Encoding(), URL: k.URL,
			Entity: new(k.Entity), Sample: new(float64(k.Sample) / 1e6), Privacy: new(!k.Content),
		})
	}
	addServices(&out, v, account)
	if k := vault.Of(v); k != nil {
		settings, _ := v.Settings()
		out.Keyset, out.Cluster = k.Wrapped, cmp.Or(k.Cluster, settings.ClusterID)
	}
	return out
}

// Chain returns ids and all entities above them. Each stands before what is above it.
func Chain(v *fsm.View, account string, ids []string) (chain []string) {
	for _, id := range ids {
		chain = append(chain, id)
		for e := v.Entity(account, id); e != nil && e.Parent != ""; e = v.Entity(account, e.Parent) {
			chain = append(chain, e.Parent)
		}
	}
	return chain
}
