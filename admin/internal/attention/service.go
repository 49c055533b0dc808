package attention

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Service is the last hour of a provider, an MCP server, a guardrail or a log export. It is solved if the service works
// and has lost nothing, was edited after its last error, or was deleted.
type Service struct{ *enforcer.ProviderStats }

func (p Service) isSolved(_ context.Context, j *Judge, account string) bool {
	isFailing := p.PausedUntil > api.Now() || p.Failing || p.RefusesMost()
	if !isFailing && p.Dropped == 0 {
		return true
	}
	editedAt, _ := j.storedService(account, p.ProviderStats)
	return editedAt > cmp.Or(p.CauseAt, p.At) || j.IsDeleted(account, p.ProviderStats)
}

// hasRecovered reports whether no provider with an ID has an unsolved problem.
func (j *Judge) hasRecovered(ctx context.Context, account, provider string) bool {
	if j.stats == nil {
		return true
	}
	return !slices.ContainsFunc(j.stats(ctx, account), func(s enforcer.ProviderStats) bool {
		return s.Service == "" && s.Provider == provider && !j.IsSolved(ctx, account, Service{&s})
	})
}

// ownerOf returns the account under which a service is stored, or "" for a service of the cluster.
func ownerOf(account string, s *enforcer.ProviderStats) string {
	if s.Own || s.Service == client.ServiceGuardrail || s.Service == client.ServiceSink {
		return account
	}
	return ""
}

// storedService returns when a service was last edited, and whether the cluster stores it.
func (j *Judge) storedService(account string, s *enforcer.ProviderStats) (editedAt int64, exists bool) {
	owner := ownerOf(account, s)
	j.api.Machine().View(func(v *fsm.View) {
		stored := gateway.Of(v)
		switch s.Service {
		case client.ServiceMCPServer:
			if server := stored.MCPServer(owner, s.Provider); server != nil {
				editedAt, exists = server.UpdatedAt, true
			}
		case client.ServiceGuardrail:
			if guardrail := stored.Guardrail(owner, s.Provider); guardrail != nil {
				editedAt, exists = guardrail.UpdatedAt, true
			}
		case client.ServiceSink:
			if sink := stored.Sink(owner, s.Provider); sink != nil {
				editedAt, exists = sink.UpdatedAt, true
			}
		default:
			if provider := stored.Provider(owner, s.Provider); provider != nil {
				editedAt, exists = provider.UpdatedAt, true
			}
		}
	})
	return editedAt, exists
}

// lastCallsEnd is how long after a service's deletion the calls that were in progress may still report.
const lastCallsEnd = 10 * time.Minute

// IsDeleted reports whether some requests went to a service that has been deleted since. Nodes keep their numbers for
// an hour. Only the audit trail tells such a service from one in a gateway's own file.
func (j *Judge) IsDeleted(account string, s *enforcer.ProviderStats) bool {
	if _, exists := j.storedService(account, s); exists {
		return false
	}
	if s.Service == "" && !s.Own && j.api.IsInEnvironment(s.Provider) {
		return false
	}
	since := fsm.AuditFilter{Action: cmp.Or(s.Service, "provider") + ".delete", Target: s.Provider, From: s.At - lastCallsEnd.Milliseconds()}
	deletions, _, _ := j.api.Machine().ListAudit(since, 0, api.PageMax) // without the trail, the service stays listed
	return slices.ContainsFunc(deletions, func(e schema.AuditEntry) bool { return e.Account == ownerOf(account, s) })
}

// Channel is an alert channel. It is solved if it delivers, or if its webhook was edited after the last attempt.
type Channel struct{ *client.Channel }

func (p Channel) isSolved(_ context.Context, j *Judge, account string) bool {
	if p.Failing == "" {
		return true
	}
	const lookBack = 10
	deliveries, _, _ := notice.List(j.api.Machine(), account, p.ID, "", lookBack) // without them, the channel stays listed
	var triedAt int64
	for _, delivery := range deliveries {
		for _, attempt := range delivery.Attempts {
			triedAt = max(triedAt, attempt.At)
		}
	}
	return j.holds(func(v *fsm.View) bool {
		stored := notice.Of(v).Channel(account, p.ID)
		if stored == nil {
			return true
		}
		return stored.Type != notice.Email && triedAt != 0 && stored.UpdatedAt > triedAt
	})
}
