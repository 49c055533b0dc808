package keys

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/modelname"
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
	if _, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) }); err != nil {
		return nil, err
	}
	call := &enforcer.Call{Account: []byte(in.Account), Model: []byte(in.Body.Model), Member: []byte(in.Body.Member)}
	if tool, ok := modelname.Tool(in.Body.Model); ok {
		call.Tool = []byte(tool)
	}
	var err error
	if call.Subjects, err = fsm.NewSubjects(in.Body.Subjects); err != nil {
		return nil, err
	}
	if in.Body.IP != "" {
		ip, err := netip.ParseAddr(in.Body.IP)
		if err != nil {
			return nil, api.InvalidField("ip", "is %q, which is not an IP address", in.Body.IP)
		}
		call.IP = ip.Unmap()
	}
	for _, id := range in.Body.Entities {
		call.Entities = append(call.Entities, []byte(id))
	}
	for _, capability := range slices.Sorted(maps.Keys(in.Body.Usage)) {
		amount := in.Body.Usage[capability]
		if amount < 0 || amount > fsm.MaxAmount {
			return nil, api.InvalidField("usage."+capability, "is %d; give 0 to %d", amount, int64(fsm.MaxAmount))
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
	out := wireDecision(d)
	h.Machine().View(func(v *fsm.View) { // of budgets that are not his to read he hears only if one refuses
		if may := api.Sees(ctx, v, in.Account, "assignment:read"); may != nil {
			out.Chain = slices.DeleteFunc(out.Chain, func(r client.ChainRow) bool { return r.Allowed && !may(r.Entity) })
		}
	})
	return &api.Response[client.CheckResponse]{Index: d.Index, Body: out}, nil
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
	if ms == fsm.Forever {
		return nil
	}
	return api.MomentOrNull(ms)
}
