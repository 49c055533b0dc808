package keys

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/budgets"
	"github.com/bursar-dev/bursar/admin/whatif"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Bounds of a simulation.
const (
	maxSimulated      = 2_000_000 // calls
	simulatedDays     = 30        // unless the request says from when
	maxSimulatedItems = 1_000
)

func (h *Handlers) simulationRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/accounts/{account}/simulations", ID: "simulate", Tag: "policies", Reads: true,
		Summary: "Replay the ledger against proposed budgets and policies, and list the calls that they would have refused", Reach: api.OfAccount, Needs: "ledger:read"}, h.simulate)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/accounts/{account}/default-simulations", ID: "simulate-default", Tag: "budgets", Reads: true,
		Summary: "Replay usage against a proposed default budget: the median, the 95th percentile, and whom it would have stopped how often",
		Reach:   api.OfAccount, Needs: "ledger:read", At: api.InHandler}, h.simulateDefault)
}

type simulateInput struct {
	Account string `path:"account"`
	Body    client.Simulation
}

func (h *Handlers) simulate(ctx context.Context, in *simulateInput) (*api.Response[client.Simulated], error) {
	release, err := h.ledger.BeginReading("simulations")
	if err != nil {
		return nil, err
	}
	defer release()
	from, to, err := simulatedSpan(in.Body.From, in.Body.To)
	if err != nil {
		return nil, err
	}
	filter := ledger.Filter{OldestFirst: true} // up to its end: another machine's clock may be ahead of this one's
	if in.Body.To != nil {
		filter.To = to.UnixMilli()
	}
	proposal, warnings, err := h.proposal(in)
	if err != nil {
		return nil, err
	}
	replay := whatif.New(in.Account, *proposal)
	filter.From = from.UnixMilli()
	index := h.Applied()
	for first, after := true, uint64(0); first || after != 0; first = false {
		lines, next, err := h.Machine().ListLedger(context.Background(), in.Account, filter, after, api.PageMax)
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return nil, err
		}
		h.nameKeysMembers(in.Account, lines)
		for i := range lines {
			if lines[i].Kind == schema.KindUsage {
				replay.Call(&lines[i].Event)
			}
		}
		if replay.Calls > maxSimulated {
			return nil, api.InvalidField("from", "These dates cover more than %d calls, which is too many to simulate. Choose a shorter range.", maxSimulated)
		}
		after = next
	}
	out := client.Simulated{Calls: replay.Calls, Refused: replay.Refusals, LowerBound: true, Items: []client.SimulatedRefusal{}, Warnings: api.OrNone(warnings)}
	refused := replay.Refused()
	for i := range refused[:min(len(refused), maxSimulatedItems)] {
		out.Items = append(out.Items, wireSimulated(&refused[i]))
	}
	return &api.Response[client.Simulated]{Index: index, Body: out}, nil
}

// simulatedSpan fills in the ends that a request has left out.
func simulatedSpan(givenFrom, givenTo *time.Time) (from, to time.Time, err error) {
	to = *cmp.Or(givenTo, new(time.Now()))
	from = *cmp.Or(givenFrom, new(to.AddDate(0, 0, -simulatedDays)))
	if !from.Before(to) {
		return from, to, api.InvalidField("from", "The start date must be before the end date.")
	}
	return from, to, nil
}

// nameKeysMembers gives the lines of a member's own key his email, because policies take them for his.
// Budgets and policies have names, so the lines get those too.
func (h *Handlers) nameKeysMembers(account string, lines []schema.Line) {
	names := h.Machine().Names(account)
	for i := range lines {
		names.Reveal(&lines[i].Event)
	}
	h.Machine().View(func(v *fsm.View) {
		for i := range lines {
			e := &lines[i].Event
			if key := access.Of(v).Key(account, e.Key); key != nil && key.Member != "" {
				e.Member = people.Of(v).Email(account, key.Member)
			}
		}
	})
}

func wireSimulated(x *whatif.Refused) client.SimulatedRefusal {
	by := client.RefusingBy{Policy: x.Policy, Capability: x.Capability}
	if x.Policy == "" {
		by.Entity = x.BoundTo
	} else {
		by.BoundTo = x.BoundTo
	}
	return client.SimulatedRefusal{Entity: x.Entity, Refused: x.Calls, By: by, FirstAt: api.Moment(x.FirstAt), USD: x.USD}
}

// proposal reads what a simulation proposes, as strictly as if it were written.
func (h *Handlers) proposal(in *simulateInput) (p *whatif.Proposal, warnings []string, err error) {
	p = &whatif.Proposal{Zones: h.Machine().ZoneRules()}
	if p.Book, err = h.BookAt(0); err != nil {
		return nil, nil, err
	}
	for i := range in.Body.Policies {
		x := &in.Body.Policies[i]
		known, err := domainPolicy(in.Account, x.ID, &x.Policy)
		if err != nil {
			return nil, nil, err
		}
		p.Policies = append(p.Policies, whatif.Policy{Policy: known, Entities: slices.Concat(x.Bindings.Keys, x.Bindings.Entities)})
		if len(known.IPs.Allow)+len(known.IPs.Block) > 0 {
			warnings = append(warnings, fmt.Sprintf("The IP address rules of the policy %q were not simulated, because the ledger does not record where calls came from.", x.ID))
		}
		if known.Concurrent > 0 {
			warnings = append(warnings, fmt.Sprintf("The concurrency limit of the policy %q was not simulated, because the ledger does not record how long calls took.", x.ID))
		}
	}
	_, err = h.View(func(v *fsm.View) error {
		if err := api.MustHaveAccount(v, in.Account); err != nil {
			return err
		}
		for i := range in.Body.Assignments {
			d := budgets.DomainAssignment(in.Account, "", &in.Body.Assignments[i])
			if err := checkProposed(v, fmt.Sprintf("assignments[%d]", i), &d); err != nil {
				return err
			}
			d.DropZone(v.BudgetsMeantBy(&d)...)
			p.Assignments = append(p.Assignments, d)
		}
		for i, x := range p.Policies {
			if err := access.Check(x.Policy, v); err != nil {
				return err
			}
			for _, id := range x.Entities {
				if v.Entity(in.Account, id) == nil {
					return api.InvalidField(fmt.Sprintf("policies[%d].bindings", i), "There is no team, customer or key %q to apply the policy to.", id)
				}
			}
		}
		return nil
	})
	return p, warnings, err
}

func checkProposed(v *fsm.View, field string, d *schema.Assignment) error {
	switch {
	case v.Entity(d.Account, d.Entity) == nil:
		return api.InvalidField(field+".entity", "There is no team, customer or key %q.", d.Entity)
	case v.Capability(d.Capability) == nil:
		return api.InvalidField(field+".capability", "There is no metric %q.", d.Capability)
	}
	return schema.ValidateCadence(field+".cadence", d.Cadence)
}
