package server

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A gateway asks here how to treat an account's calls, and reports those that it has refused by itself.
const (
	pathSettings = "/v1/gateway/settings"
	pathRefused  = "/v1/gateway/refused"
)

func (s *server) settings(r *request) *problem {
	return s.query(r, func(v *fsm.View, q nodeapi.Query) any {
		stored := gateway.Of(v).Settings(q.Account)
		return nodeapi.Settings{
			Subjects: true, DetectSubjects: !stored.NoDetection, EndUserHeader: stored.EndUserHeader, MemberHeader: stored.MemberHeader,
			LimitsEndUsers: v.LimitsSubject(q.Account, client.SubjectEndUser), LimitsSessions: v.LimitsSubject(q.Account, client.SubjectSession),
			Help: stored.Help(),

			LimitsProviders: slices.Contains(v.SubjectNames(q.Account, q.Account), schema.SubjectProvider),
			Pseudonymized:   v.Account(q.Account).Pseudonyms.Covered(),
			RecordsTools:    !v.Old(replay.ToolTagIsOrdinary),
			GatewayURL:      s.gatewayURL,
		}
	})
}

// gatewayCodes are the refusals that no node makes or lists.
var gatewayCodes = []client.Code{
	client.CodeModelUnpriced, client.CodeNoProvider, client.CodeGuardrailBlocked, client.CodeGuardrailUnavailable, client.CodeGuardrailUnsupported,
	client.CodeProviderBlocked, client.CodeProviderFailed,
	client.CodeBudgetExhausted, client.CodeExceedsLimit, // by the budgets of all providers
}

func (s *server) refused(r *request) *problem {
	var x nodeapi.Refusal
	if p := r.readJSON(&x); p != nil {
		return p
	}
	if x.Response {
		return s.refusalSent(r, &x)
	}
	var wrong []schema.FieldError
	if !slices.Contains(gatewayCodes, x.Code) {
		wrong = append(wrong, schema.FieldError{Field: "code", Message: fmt.Sprintf("The field code must be one of %v.", gatewayCodes)})
	}
	for _, f := range []struct {
		name, text string
		limit      int
	}{{"key", x.Key, schema.MaxIDBytes}, {"model", x.Model, maxModelBytes}, {"detail", x.Detail, nodeapi.MaxRefusalDetailBytes},
		{"request_id", cmp.Or(x.RequestID, "-"), schema.MaxIDBytes}, {"provider", cmp.Or(x.Provider, "-"), schema.MaxIDBytes}} { // those may be left out
		if fault := textProblem([]byte(f.text), f.limit); fault != "" {
			wrong = append(wrong, schema.FieldError{Field: f.name, Message: fmt.Sprintf(fault, f.name)})
		}
	}
	if len(wrong) > 0 {
		return invalidFields(wrong)
	}
	if !r.covers([]byte(x.Account)) || !s.e.ListRefusal(x.Account, reportedRefusal(&x)) {
		return newProblem(codeNotFound, "There is no such key in this account.")
	}
	return r.sendJSON(struct{}{})
}

// reportedRefusal leaves out a member or a subject that no check would take, because that may be why the call was refused.
func reportedRefusal(x *nodeapi.Refusal) enforcer.Refusal {
	out := enforcer.Refusal{Code: enforcer.Code(x.Code), Key: x.Key, Model: x.Model, Detail: x.Detail, Request: x.RequestID}
	if !x.Response {
		out.Observed = x.Observed
		out.Provider = x.Provider
	}
	if textProblem([]byte(x.Member), maxMemberBytes) == "" {
		out.Member = x.Member
	}
	for name, value := range x.Subjects {
		if more, err := out.Subjects.With([]byte(name), []byte(value)); err == nil {
			out.Subjects = more
		}
	}
	return out
}

// refusalSent keeps the refusal that a gateway has sent to a client, for those who look for its request id.
func (s *server) refusalSent(r *request, x *nodeapi.Refusal) *problem {
	for _, f := range []struct {
		name, text string
		limit      int
	}{
		{"key", x.Key, schema.MaxIDBytes},
		{"code", string(x.Code), schema.MaxIDBytes},
		{"request_id", x.RequestID, schema.MaxIDBytes},
		{"model", cmp.Or(x.Model, "-"), maxModelBytes}, // this and the following may be left out
		{"detail", cmp.Or(x.Detail, "-"), nodeapi.MaxRefusalDetailBytes},
		{"policy", cmp.Or(x.Policy, "-"), schema.MaxIDBytes},
		{"bound_to", cmp.Or(x.BoundTo, "-"), schema.MaxIDBytes},
	} {
		if fault := textProblem([]byte(f.text), f.limit); fault != "" {
			return invalidFields([]schema.FieldError{{Field: f.name, Message: fmt.Sprintf(fault, f.name)}})
		}
	}
	sent := reportedRefusal(x)
	sent.Policy = x.Policy
	sent.BoundTo = x.BoundTo
	if x.DeniedBy != nil {
		s.e.View(func(v *fsm.View) { sent.DeniedBy = deniedOf(v, x.Account, x.DeniedBy) })
	}
	if by := sent.DeniedBy; by != nil {
		sent.Requested = []schema.Quantity{{Capability: by.Assignment.Capability, Amount: by.Requested}}
	}
	if !r.covers([]byte(x.Account)) || !s.e.KeepSentRefusal(x.Account, sent) {
		return newProblem(codeNotFound, "There is no such key in this account.")
	}
	return r.sendJSON(struct{}{})
}

// deniedOf returns a decision's denied_by as nodes keep it, or nil if its budget is gone.
func deniedOf(v *fsm.View, account string, d *client.Denial) *enforcer.Denied {
	holder := v.Entity(account, d.Entity)
	if holder == nil {
		return nil
	}
	budget := RefusedBy(v, account, d)
	if budget == nil {
		return nil
	}
	by := &enforcer.Denied{
		Assignment: *budget, EntityType: holder.Type, ResetsAt: schema.Forever,
		Limit: d.Limit, Raised: d.Raised, Used: d.Used, Reserved: d.Reserved, Requested: d.Requested,
		HasBookings: d.HasBookings,
	}
	if d.Unallocated {
		by.Assignment = *cmp.Or(v.RestFor(budget, d.Entity), budget)
	}
	if d.ResetsAt != nil {
		by.ResetsAt = d.ResetsAt.UnixMilli()
	}
	if d.CreditRemaining != nil {
		by.Credits = &enforcer.CreditBalance{Remaining: *d.CreditRemaining, ExpiresAt: schema.Forever, RenewsAt: schema.Forever}
		by.Credits.PlanPaused = d.PlanPaused
		if d.Overdraft != nil {
			by.Credits.Overdraft = *d.Overdraft
		}
	}
	return by
}

// WithGatewayURL tells gateways where their clients reach them, for the links that they give out.
func WithGatewayURL(url string) Option { return func(s *server) { s.gatewayURL = url } }
