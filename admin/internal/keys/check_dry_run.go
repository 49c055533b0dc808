package keys

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/sorting"
)

func (h *Handlers) askRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/accounts/{account}/check", ID: "ask", Tag: "policies", Reads: true,
		Summary: "Dry-run a check: the data plane's decision, with every budget that applies; nothing is reserved, and no rate limit counts it",
		Reach:   api.OfAccount, Needs: "ledger:read", At: "body.entities"}, h.askCheck)
}

type askInput struct {
	Account string `path:"account"`
	Body    client.Trial
}

func (h *Handlers) askCheck(ctx context.Context, in *askInput) (*api.Response[client.CheckResponse], error) {
	_, err := h.View(func(v *fsm.View) error {
		return cmp.Or(api.MustHaveAccount(v, in.Account), allowTrial(ctx, v, in.Account, &in.Body))
	})
	if err != nil {
		return nil, err
	}
	call := &enforcer.Call{Account: []byte(in.Account), Model: []byte(in.Body.Model), Member: []byte(in.Body.Member)}
	if tool, ok := modelname.Tool(in.Body.Model); ok {
		call.Tool = []byte(tool)
	}
	if call.Subjects, err = schema.NewSubjects(in.Body.Subjects); err != nil {
		return nil, err
	}
	if in.Body.IP != "" {
		ip, err := netip.ParseAddr(in.Body.IP)
		if err != nil {
			return nil, api.InvalidField("ip", "%q is not an IP address. Enter one such as 203.0.113.7.", in.Body.IP)
		}
		call.IP = ip.Unmap()
	}
	for _, id := range in.Body.Entities {
		call.Entities = append(call.Entities, []byte(id))
	}
	for _, capability := range sorting.Keys(in.Body.Usage) {
		amount := in.Body.Usage[capability]
		if amount < 0 || amount > schema.MaxAmount {
			return nil, api.InvalidField("usage."+capability, "The amount of %s must be from 0 to %d.", message.Metric(capability), int64(schema.MaxAmount))
		}
		call.Usage = append(call.Usage, enforcer.Usage{Capability: []byte(capability), Amount: amount})
	}
	call.DefaultUsage()
	d, err := h.ask(ctx, call)
	if wrong, ok := errors.AsType[*enforcer.RequestError](err); ok {
		return nil, api.InvalidField(wrong.Field, "%s", wrong.Message)
	}
	if err != nil {
		return nil, err
	}
	var out client.CheckResponse
	h.Machine().View(func(v *fsm.View) { out = decisionSeen(ctx, v, in.Account, d) })
	out.Warnings = wire.NameWarnings(d)
	return &api.Response[client.CheckResponse]{Index: d.Index, Body: out}, nil
}

// allowTrial refuses a member or a subject whose budgets the caller may not read. The caller chooses the amount, so
// the verdict alone would tell what those have left.
func allowTrial(ctx context.Context, v *fsm.View, account string, x *client.Trial) error {
	sight, screen := api.SightOf(ctx, v, account), api.Caller(ctx).Screen()
	for capability := range x.Usage {
		if schema.IsDollars(capability) && screen.Hides(capability) { // its amount in credits would give the rate
			return api.Forbidden("The metric %q is not available in this embedded view. Choose another metric.", capability)
		}
	}
	if x.Member != "" && !sight.Budget(&schema.Assignment{Entity: account, Subject: schema.NormalSubject(api.MemberPrefix + x.Member)}) {
		return api.Forbidden("You do not have permission to see this member's budgets. Leave the member out, or choose a member of your own teams.")
	}
	for _, name := range sorting.Keys(x.Subjects) {
		for _, named := range x.Entities {
			for _, id := range access.Chain(v, account, cmp.Or(v.Entity(account, named), &schema.Entity{ID: account}).ID) {
				hasBudgets := slices.Contains(v.SubjectNames(account, id), name) || screen.HidesSubject(name)
				if hasBudgets && !sight.Budget(&schema.Assignment{Entity: id, Subject: name + ":" + x.Subjects[name]}) {
					return api.Forbidden("You do not have permission to see the budgets for the tag %q. Leave that tag out.", api.Shown(name))
				}
			}
		}
	}
	return nil
}

// decisionSeen converts a decision, with the amounts of only those budgets that the caller may read.
func decisionSeen(ctx context.Context, v *fsm.View, account string, d *enforcer.Decision) client.CheckResponse {
	sight, who := api.SightOf(ctx, v, account), api.Caller(ctx)
	d.Detail = who.Screen().Detail(v, client.Code(d.Code), d.Detail)
	if who.IsView() && d.AboveCustomer && d.Denied.Assignment == nil {
		d.Policy, d.BoundTo = "", ""
	}
	d.WouldRefuse = wouldRefuseSeen(ctx, v, account, d.WouldRefuse)
	var shown, hidden []enforcer.Row
	for _, r := range d.Chain {
		if sight.Budget(r.Assignment) {
			shown = append(shown, r)
		} else {
			hidden = append(hidden, r)
		}
	}
	d.Chain = shown
	isByRule := !d.Allowed && d.Denied.Assignment == nil
	if len(hidden) == 0 || isByRule {
		return wireDecision(d)
	}

	// The answer is made anew, so that no field depends on a hidden amount.
	seen := &enforcer.Decision{Index: d.Index, Help: d.Help, Chain: shown, Code: enforcer.CodeBudgetExhausted}
	seen.WouldRefuse = d.WouldRefuse
	if i := slices.IndexFunc(shown, func(r enforcer.Row) bool { return !r.Allowed }); i >= 0 {
		if sight.Budget(d.Denied.Assignment) && !who.IsView() {
			return wireDecision(d)
		}
		refuseBy(v, seen, shown[i])
		return wireDecision(seen)
	}
	if slices.ContainsFunc(hidden, func(r enforcer.Row) bool { return refusesTrial(&r, who.IsView()) }) {
		out := wireDecision(seen)
		out.Detail = limitAboveApplies
		out.Message = strings.TrimSpace(limitAboveApplies + " " + d.Help)
		return out
	}
	seen.Allowed = true
	seen.Code = enforcer.CodeOK
	out := wireDecision(seen)
	out.Remaining = client.Usage{}
	for _, r := range out.Chain {
		if r.Remaining == nil {
			continue
		}
		if least, found := out.Remaining[r.Capability]; !found || *r.Remaining < least {
			out.Remaining[r.Capability] = *r.Remaining
		}
	}
	return out
}

// wouldRefuseSeen returns an observed refusal, or nil if there is none that the caller may read.
func wouldRefuseSeen(ctx context.Context, v *fsm.View, account string, d *enforcer.Decision) *enforcer.Decision {
	if d == nil || api.Caller(ctx).IsView() {
		return nil
	}
	sight := api.SightOf(ctx, v, account)
	if budget := d.Denied.Assignment; budget != nil && !sight.Budget(budget) {
		return nil
	}
	return d
}

// refuseBy makes a budget the cause of a refusal.
func refuseBy(v *fsm.View, d *enforcer.Decision, r enforcer.Row) {
	d.Denied = r
	d.Requested = r.Requested
	d.Decimals = v.Capability(r.Assignment.Capability).Decimals
	if r.Requested > r.Limit {
		d.Code = enforcer.CodeExceedsLimit
	}
}

// refusesTrial reports whether a hidden budget refuses a trial. What it has left is rounded up to a power of ten for a
// customer, and for another member's budget, or a few trials would find the amount by halving. Members see the other
// budgets above them on their home page.
func refusesTrial(r *enforcer.Row, isCustomer bool) bool {
	isOfMember := r.Assignment.Spender().SubjectName() == schema.SubjectMember
	isSecret := isCustomer || isOfMember
	if r.Allowed || !isSecret || r.Remaining == 0 {
		return !r.Allowed
	}
	rounded := int64(1)
	for rounded < min(r.Remaining, schema.MaxAmount) {
		rounded *= 10
	}
	return r.Requested > rounded
}

func wireDecision(d *enforcer.Decision) client.CheckResponse {
	out := wire.Verdict(d)
	for _, r := range d.Remaining {
		if out.Remaining == nil {
			out.Remaining = client.Usage{}
		}
		out.Remaining[r.Capability] = r.Amount
	}
	for i := range d.Chain {
		r := &d.Chain[i]
		row := client.ChainRow{
			Entity: r.Assignment.Entity, Type: r.EntityType, Parent: api.OrNull(r.Parent), Capability: r.Assignment.Capability, Scope: api.OrNone(r.Assignment.Scope),
			Models: r.Assignment.Models, Subject: r.Assignment.Subject, Default: r.Assignment.Default, Unallocated: r.Assignment.RestOf != 0,
			Cadence: wire.Cadence(r.Assignment.Cadence), Enforcement: string(r.Assignment.Enforcement), Used: r.Used, Reserved: r.Reserved,
			PeriodStart: api.Moment(r.Start), ResetsAt: endOrNull(r.End), Allowed: r.Allowed,
		}
		if !r.Assignment.Unlimited {
			row.Limit, row.Remaining = &r.Limit, &r.Remaining
		}
		out.Chain = append(out.Chain, row)
	}
	return out
}

// endOrNull converts the end of a period that may never end.
func endOrNull(ms int64) *time.Time {
	if ms == schema.Forever {
		return nil
	}
	return api.MomentOrNull(ms)
}
