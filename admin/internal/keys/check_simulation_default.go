package keys

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/budgets"
	"github.com/bursar-dev/bursar/admin/internal/ledger"
	"github.com/bursar-dev/bursar/admin/whatif"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
	fsmledger "github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// spendersPerView bounds how long a simulation keeps the state locked at a time.
const spendersPerView = 256

type simulateDefaultInput struct {
	Account string `path:"account"`
	Body    client.DefaultSimulation
}

func (h *Handlers) simulateDefault(ctx context.Context, in *simulateDefaultInput) (*api.Response[client.SimulatedDefault], error) {
	d, err := h.proposedDefault(ctx, in)
	if err != nil {
		return nil, err
	}
	from, to, err := simulatedSpan(in.Body.From, in.Body.To)
	if err != nil {
		return nil, err
	}
	zone, index, err := h.ledger.AccountZone(in.Account)
	if err != nil {
		return nil, err
	}
	budget := &d.Budgets[0]
	history, err := whatif.NewHistory(zone.Rules, budget.Cadence, from.UnixMilli(), to.UnixMilli())
	if err != nil {
		return nil, api.InvalidField("from", "These dates cover more than %d periods, which is too many to simulate. Choose a shorter range.", whatif.MaxPeriods)
	}
	bucket, exact := history.Bucket(zone)
	err = h.readHistory(ctx, d, bucket, history)
	if errors.Is(err, whatif.ErrTooManySums) {
		return nil, api.InvalidField("from", "These dates cover too much usage to simulate. Choose a shorter range.")
	}
	if err != nil {
		return nil, err
	}
	start, end := history.Span()
	usual := history.Distribution(api.Now())
	out := client.SimulatedDefault{
		From: api.Moment(start), To: api.Moment(end), Cadence: wire.Cadence(budget.Cadence),
		Spenders: usual.Spenders, Median: usual.Median, P95: usual.P95, Max: usual.Max,
		Items: []client.StoppedSpender{}, Warnings: []string{},
	}
	if !budget.Unlimited {
		h.addStopped(&out, d, history.Stopped(budget.Limit))
	}
	if usual.Spenders == 0 {
		out.Warnings = append(out.Warnings, "No calls in this date range would have counted against the budget. Check who gets the budget, and which models it covers.")
	}
	if !exact {
		out.Warnings = append(out.Warnings, "The periods do not begin on the hour in "+zone.Name+", so an hour's usage counts in the period in which the hour begins.")
	}
	if slices.ContainsFunc(d.Budgets, func(b schema.Assignment) bool { return b.Carries() }) {
		out.Warnings = append(out.Warnings, "Carry-over is not simulated, so each period starts with just its limit.")
	}
	h.Machine().View(func(v *fsm.View) {
		if schema.IsCallersSubject(d.Subject) && v.IsInheritedBelow(d) {
			out.Warnings = append(out.Warnings, "A value that several customers use is simulated as one, although each customer has its own budget for it. For exact numbers, simulate the default under one customer.")
		}
	})
	return &api.Response[client.SimulatedDefault]{Index: index, Body: out}, nil
}

// proposedDefault returns a simulation's default, which has one budget, if the caller may read the usage below it.
func (h *Handlers) proposedDefault(ctx context.Context, in *simulateDefaultInput) (*schema.Default, error) {
	x := &in.Body
	d := &schema.Default{
		Account: in.Account, Under: cmp.Or(x.Under, in.Account), Type: x.Type, Subject: x.Subject,
		Budgets: budgets.DomainBudgets([]client.Budget{x.Budget}),
	}
	if api.Caller(ctx).Actor().Type == fsm.ActorEmbed { // it may hide some amounts
		return nil, api.Forbidden("You cannot simulate default budgets here. Ask your vendor to run the simulation.")
	}
	if err := cmp.Or(h.Allow(ctx, d.Account, "ledger:read", d.Under), h.Allow(ctx, d.Account, "assignment:read", d.Under)); err != nil {
		return nil, err
	}
	_, err := h.View(func(v *fsm.View) error {
		if err := api.MustHaveAccount(v, d.Account); err != nil {
			return err
		}
		b := &d.Budgets[0]
		b.Models = schema.NewModels(b.Models)
		if b.Cadence.Every == schema.EveryMinute {
			return api.InvalidField("budget.cadence", "A budget that resets by the minute cannot be simulated. Choose a budget period of an hour or longer.")
		}
		if x.Budget.Cadence.Timezone == "" {
			budgets.InferCadence(v.Account(d.Account), b, x.Budget.Cadence, v.DefaultBudgetsFor(d.Account, d.Under, d.Type, d.Subject))
		}
		return checkProposedDefault(v, d)
	})
	return d, err
}

// checkProposedDefault refuses names that would match no usage, and so make every limit look harmless.
func checkProposedDefault(v *fsm.View, d *schema.Default) error {
	b := &d.Budgets[0]
	unknownType := d.Type != "" && d.Type != schema.TypeKey && v.EntityType(d.Type) == nil
	switch {
	case v.Entity(d.Account, d.Under) == nil:
		return api.InvalidField("under", "There is no team or customer %.128q.", d.Under)
	case (d.Type == "") == (d.Subject == ""):
		return api.InvalidField("type", "Choose who gets the default budget by setting exactly one of these fields: \"type\" (for teams or keys) or \"subject\" (for members or tag values).")
	case unknownType:
		return api.InvalidField("type", "There is no entity type %.128q.", d.Type)
	case v.Capability(b.Capability) == nil:
		return api.InvalidField("budget.capability", "There is no metric %.128q.", b.Capability)
	}
	if err := schema.CheckSubjectName(d.Subject); d.Subject != "" && err != nil {
		return api.InvalidField("subject", "%v", err)
	}
	var f schema.Faults
	f.Models("budget.models", b.Models)
	if err := f.Err(); err != nil {
		return err
	}
	return schema.ValidateCadence("budget.cadence", b.Cadence)
}

// readHistory adds the sums of a default's spenders to a history.
func (h *Handlers) readHistory(ctx context.Context, d *schema.Default, bucket schema.Bucket, history *whatif.History) error {
	budget := &d.Budgets[0]
	q := fsmledger.UsageQuery{Bucket: bucket, EntityType: d.Type, Capability: budget.Capability, Limit: fsmledger.MaxPage}
	q.From, q.To = history.Span()
	if q.Capability == schema.CapUSD { // with the part that is booked
		q.Capability = ""
	}
	start, end := h.Machine().ZoneRules().Period(budget.Cadence, q.From)
	switch d.Subject {
	case "":
		q.GroupBy = []schema.Dimension{fsmledger.ByEntity}
	case schema.SubjectMember:
		q.GroupBy = []schema.Dimension{fsmledger.ByMember}
	default:
		q.GroupBy = []schema.Dimension{fsmledger.BySubject(d.Subject)}
	}
	if len(budget.Models) > 0 {
		q.GroupBy = append(q.GroupBy, fsmledger.ByModel)
	}
	if d.Under != d.Account {
		q.Entity = d.Under
	}
	spans := []ledger.UsageSpan{{Bucket: bucket, From: q.From, To: q.To}}
	return h.ledger.SourceWithin(ctx, d.Account, nil, q).Each(ctx, spans, q, func(row *fsmledger.UsageRow) error {
		spender := cmp.Or(row.Entity, row.Member, row.Subject)
		otherModel := len(budget.Models) > 0 && !budget.Models.Has(row.Model)
		amount := schema.AmountInPeriod(row.Usage, budget.Capability, start, end)
		if otherModel || row.Entity == d.Under || amount == 0 {
			return nil
		}
		return history.Add(spender, row.Bucket, amount)
	})
}

// addStopped lists those who passed the limit, and only counts those to whom it would not apply.
func (h *Handlers) addStopped(out *client.SimulatedDefault, d *schema.Default, passed []whatif.Stopped) {
	for some := range slices.Chunk(passed, spendersPerView) {
		h.Machine().View(func(v *fsm.View) {
			for _, s := range some {
				if v.IsExempt(d, &d.Budgets[0], s.Spender) {
					out.Exempt++
					continue
				}
				out.Stopped++
				out.StoppedPeriods += s.Periods
				out.Excess = saturate.Add(out.Excess, s.Excess)
				if len(out.Items) < maxSimulatedItems {
					out.Items = append(out.Items, wireStopped(v, d, s))
				}
			}
		})
	}
}

func wireStopped(v *fsm.View, d *schema.Default, s whatif.Stopped) client.StoppedSpender {
	x := client.StoppedSpender{Spender: s.Spender, Periods: s.Periods, Max: s.Max, Excess: s.Excess}
	if e := v.Entity(d.Account, s.Spender); e != nil && d.Type != "" {
		x.Name = e.Name
	}
	return x
}
