package server

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const (
	pathObjects        = "/v1/gateway/objects"
	pathExposed        = "/v1/gateway/exposed"
	pathProviderHealth = "/v1/gateway/provider-health"
)

// Bounds of a gateway's report on providers.
const (
	maxReports        = 100
	maxReportRequests = 1 << 30
	maxReportSamples  = 32
	maxReportCause    = 256 // bytes
)

// Option changes a server before it starts.
type Option func(*server)

// OnExposed has f called, on a goroutine of its own, after this node has raised the alert key.exposed.
func OnExposed(f func(account, key string)) Option { return func(s *server) { s.onExposed = f } }

func wireObject(x *gateway.Response) nodeapi.StoredResponse {
	return nodeapi.StoredResponse{ID: x.ID, Account: x.Account, Provider: x.Provider, Scope: x.Scope, Model: x.Model, Tokens: x.Tokens, Kind: x.Kind, Unsettled: x.Unsettled, Project: x.Project}
}

func (s *server) objects(r *request) *problem {
	var q nodeapi.ObjectQuery
	if p := r.readJSON(&q); p != nil {
		return p
	}
	return s.answerFor(r, q.Account, q.IDs, func(v *fsm.View) any {
		out := nodeapi.StoredObjects{Items: []nodeapi.StoredResponse{}}
		var found []*gateway.Response
		visible := func(*gateway.Response) bool { return true }
		if q.Key != "" {
			visible = gateway.VisibleTo(v, q.Account, q.Key)
		}
		if len(q.IDs) == 0 {
			found, out.More = gateway.Of(v).Page(q.Account, q.Kind, q.After, q.OldestFirst, maxQueryIDs, visible)
			out.Confined = q.Key != "" && gateway.HidesFrom(v, q.Account, q.Key)
		}
		for _, id := range q.IDs {
			own, foreign := gateway.Of(v).Objects(q.Account, id)
			if found = append(found, own...); foreign && r.account == "" { // a tenant learns nothing of the others
				out.Foreign = append(out.Foreign, id)
			}
		}
		for _, x := range found {
			switch {
			case x.ByAccount && r.account == "":
			case !visible(x):
				out.Hidden = append(out.Hidden, x.ID)
			default:
				out.Items = append(out.Items, wireObject(x))
			}
		}
		return out
	})
}

// exposed answers the same whether or not the digest is a key's.
func (s *server) exposed(r *request) *problem {
	var in nodeapi.ExposedKey
	if p := r.readJSON(&in); p != nil {
		return p
	}
	digest, err := hex.DecodeString(in.Digest)
	if err != nil || len(digest) != sha256.Size {
		return invalidFields([]schema.FieldError{{Field: "digest", Message: "The field digest must be a SHA-256 hash in hex."}})
	}
	if err := s.e.Ready(); err != nil {
		return s.problem(err, "")
	}
	var x *gateway.Exposure
	s.e.View(func(v *fsm.View) { x = exposure(v, [sha256.Size]byte(digest), s.e.Wall(r.at)) })
	if x != nil && r.covers([]byte(x.Account)) {
		err := s.e.Propose(context.Background(), gateway.Body(gateway.Command{Expose: x}))
		if _, rejected := errors.AsType[*schema.Error](err); err != nil && !rejected {
			return newProblem(codeUnavailable, err.Error())
		}
		if err == nil && s.onExposed != nil {
			go s.onExposed(x.Account, x.Key)
		}
	}
	return r.sendJSON(struct{}{})
}

// exposure returns the report of a secret, or nil if it can never be used again or was reported before.
func exposure(v *fsm.View, digest [sha256.Size]byte, now int64) *gateway.Exposure {
	id, _ := access.Of(v).ByDigest(digest)
	k := access.Of(v).Key(id.Account, id.ID)
	if k == nil || k.Status(now) == access.Revoked || k.Status(now) == access.Expired || gateway.Of(v).Exposed(k.Account, k.ID, digest) ||
		!slices.ContainsFunc(k.Secrets, func(s access.Secret) bool { return s.Digest == digest && (s.Until == 0 || s.Until > now) }) {
		return nil
	}
	return &gateway.Exposure{Account: k.Account, Key: k.ID, Digest: digest, Entity: k.Entity, Name: k.Name, Member: k.Member}
}

func (s *server) providerHealth(r *request) *problem {
	var in client.List[nodeapi.ProviderReport]
	if p := r.readJSON(&in); p != nil {
		return p
	}
	for i := 0; r.account != "" && i < len(in.Items); i++ {
		x := &in.Items[i]
		if x.Service != client.ServiceSink { // the operator's page sums up all accounts
			return newProblem(codeForbidden, "This token is limited to one account. To send provider health reports, use a token for all accounts.")
		}
		x.Account = r.account // the sinks of an account's gateway are that account's
		x.Own = true
	}
	if len(in.Items) > maxReports || slices.ContainsFunc(in.Items, func(x nodeapi.ProviderReport) bool {
		return max(len(x.Account), len(x.Provider)) > schema.MaxIDBytes || len(x.Cause) > maxReportCause || len(x.LatenciesMS) > maxReportSamples ||
			x.Errors < 0 || x.Errors > x.Requests || x.Requests > maxReportRequests
	}) {
		return invalidFields([]schema.FieldError{{Field: "items", Message: fmt.Sprintf(
			"Send at most %d items. Each may have IDs of up to %d bytes, a cause of up to %d bytes, up to %d latencies, and no more errors than requests.",
			maxReports, schema.MaxIDBytes, maxReportCause, maxReportSamples)}})
	}
	if slices.ContainsFunc(in.Items, func(x nodeapi.ProviderReport) bool {
		return !slices.Contains([]string{"", client.ServiceMCPServer, client.ServiceGuardrail, client.ServiceSink}, x.Service)
	}) {
		return invalidFields([]schema.FieldError{{Field: "items", Message: "An item's service must be mcp_server, guardrail or sink, or be left out."}})
	}
	now := s.e.Wall(time.Now())
	for _, x := range in.Items {
		stats := enforcer.ProviderStats{Service: x.Service, Provider: x.Provider, Own: x.Own, Requests: x.Requests, Errors: x.Errors, At: now, Failing: x.Failing}
		stats.Dropped = min(max(x.Dropped, 0), maxReportRequests)
		if x.Errors > 0 {
			stats.Cause, stats.CauseAt = x.Cause, now
		}
		if !x.PausedUntil.IsZero() {
			stats.PausedUntil = x.PausedUntil.UnixMilli()
		}
		stats.Latencies.Add(x.LatenciesMS, x.Requests-x.Errors)
		s.e.NoteProvider(x.Account, &stats)
	}
	return r.sendJSON(struct{}{})
}
