package ledger

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/revenue"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// maxRevenueParts bounds the grants, and the pairs of a customer and a feature, that one report holds in memory.
const maxRevenueParts = 2_000_000

// typeCustomer is the entity type whose row has all credits below it.
const typeCustomer = "customer"

// revenueBooks reads what a report of revenue is made of.
type revenueBooks struct {
	handlers *Handlers
	*RevenueInput
	month    string
	from, to int64
	feature  func(*schema.Event) string // nil: the report is of grants

	customers map[schema.Spender]*creditHolder // a value of a subject is one customer at whichever entities, so it has none
	subjects  []string                         // the names of those subjects
	parts     int
}

type creditHolder struct {
	revenue.Customer
	above        string // the entity whose spend includes the customer's
	capabilities []string
	nanoUSD      int64
}

func (h *Handlers) newRevenueBooks(ctx context.Context, in *RevenueInput) (*revenueBooks, uint64, error) {
	zone, index, err := h.AccountZone(in.Account)
	if err != nil {
		return nil, 0, err
	}
	present, _, _ := period.MonthAt(zone, api.Now())
	b := &revenueBooks{handlers: h, RevenueInput: in, month: cmp.Or(in.Month, present), customers: map[schema.Spender]*creditHolder{}}
	if b.from, b.to, err = schema.MonthOf(zone, b.month); err != nil || b.month > present {
		return nil, 0, api.InvalidField("month", "There is no revenue report for %q. Choose this month or an earlier one, such as %s.", api.Shown(b.month), present)
	}
	if in.Capability != "" {
		_, err = h.capabilityOf(ctx, in.Capability)
	}
	h.Machine().View(func(v *fsm.View) {
		if in.Entity != "" && v.Entity(in.Account, in.Entity) == nil {
			err = api.NoEntity(in.Account, in.Entity)
		}
	})
	switch kind, name, _ := strings.Cut(in.By, ":"); {
	case revenue.OfGrants(in.By):
	case in.By == "feature":
		b.feature = func(e *schema.Event) string {
			return cmp.Or(string(e.Subjects.Get(kind)), e.Metadata[kind], e.FeatureGroup())
		}
	case in.By == "model":
		b.feature = func(e *schema.Event) string { return e.Model }
	case kind == "subject" && name != "":
		b.feature = func(e *schema.Event) string { return string(e.Subjects.Get(name)) }
	case kind == "metadata" && name != "":
		b.feature = func(e *schema.Event) string { return e.Metadata[name] }
	default:
		err = api.InvalidField("by", "Revenue cannot be grouped by %q. Choose customer, plan, grant, feature, model, subject:NAME or metadata:KEY.", api.Shown(in.By))
	}
	return b, index, err
}

// read returns the customers' months. dollar is what one is worth in the invoice currency.
func (b *revenueBooks) read(ctx context.Context, dollar schema.Rate) (all []*revenue.Customer, err error) {
	for _, step := range []func(context.Context) error{b.readGrants, b.readEntityCosts, b.readSubjectCosts, b.readFeatures} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	for _, c := range b.customers {
		c.Cost += c.nanoUSD
		if outer := b.around(c); outer != nil { // a call counts for the nearest customer alone
			outer.Cost -= c.nanoUSD
		}
	}
	const nanosInMillionth = 1000
	for _, c := range b.customers {
		c.Cost = saturate.Share(c.Cost, int64(dollar), int64(schema.WholeRate)*nanosInMillionth)
		all = append(all, &c.Customer)
	}
	return all, nil
}

func (b *revenueBooks) count(parts int) error {
	if b.parts += parts; b.parts > maxRevenueParts {
		return api.Conflict("The report is too large. Request it for one customer or one metric at a time.")
	}
	return nil
}

func (b *revenueBooks) readGrants(ctx context.Context) error {
	filter := fsm.CreditFilter{Capability: b.Capability}
	if b.Entity != "" {
		filter.Part = fsm.PartAt(b.Entity)
	}
	return b.handlers.Machine().EachGrantStatement(b.Account, b.month, filter, api.Now(), func(s *ledger.CreditStatement, grants []ledger.GrantStatement) error {
		c := b.holderOf(s)
		if c == nil {
			return ctx.Err()
		}
		if !slices.Contains(c.capabilities, s.Capability) {
			c.capabilities = append(c.capabilities, s.Capability)
		}
		for _, g := range grants {
			c.Grants = append(c.Grants, revenue.Grant{GrantStatement: g, Capability: s.Capability, Assignment: s.Assignment})
		}
		return cmp.Or(b.count(1+len(grants)), ctx.Err())
	})
}

// holderOf returns the customer to which a budget belongs, or nil if that is outside the report.
func (b *revenueBooks) holderOf(s *ledger.CreditStatement) *creditHolder {
	top := cmp.Or(b.Entity, b.Account)
	var own, customer *schema.Entity
	isInside := top == b.Account
	b.handlers.Machine().View(func(v *fsm.View) {
		own = v.Entity(b.Account, s.Entity)
		for e := own; e != nil; e = v.Entity(b.Account, e.Parent) {
			if customer == nil && e.Type == typeCustomer {
				customer = new(*e)
			}
			if e.ID == top {
				isInside = true
				break
			}
		}
		own = new(*cmp.Or(own, &schema.Entity{}))
	})
	key, above := schema.Spender{Entity: s.Entity}, own.Parent
	switch {
	case !isInside:
		return nil
	case customer != nil:
		key, above = schema.Spender{Entity: customer.ID}, customer.Parent
	case s.Deleted: // it may have been an end user's, whose entity's spend is not theirs
		key, above = schema.Spender{}, ""
	case s.Subject != "":
		key, above = schema.Spender{Subject: s.Subject}, s.Entity
		if name := key.SubjectName(); !slices.Contains(b.subjects, name) {
			b.subjects = append(b.subjects, name)
		}
	}
	if b.customers[key] == nil {
		b.customers[key] = &creditHolder{ID: key.Entity + key.Subject, above: above}
	}
	return b.customers[key]
}

// around returns the nearest customer above another, or nil.
func (b *revenueBooks) around(c *creditHolder) (outer *creditHolder) {
	b.handlers.Machine().View(func(v *fsm.View) {
		for e := v.Entity(b.Account, c.above); e != nil && outer == nil; e = v.Entity(b.Account, e.Parent) {
			outer = b.customers[schema.Spender{Entity: e.ID}]
		}
	})
	return outer
}

func (b *revenueBooks) readEntityCosts(context.Context) error {
	var entities []schema.EntityID
	for sp := range maps.Keys(b.customers) {
		if sp.Entity != "" {
			entities = append(entities, schema.EntityID{Account: b.Account, ID: sp.Entity})
		}
	}
	sorting.By(entities, func(x, y schema.EntityID) int { return cmp.Compare(x.ID, y.ID) })
	spend, err := b.handlers.Machine().MonthlySpend(entities, schema.CapUSD, b.from)
	for i, usd := range spend {
		b.customers[schema.Spender{Entity: entities[i].ID}].nanoUSD = usd
	}
	return err
}

func (b *revenueBooks) readSubjectCosts(ctx context.Context) error {
	month := []report.Span{{Bucket: schema.BucketMonth, From: b.from, To: b.to}}
	for _, name := range b.subjects {
		q := ledger.UsageQuery{Entity: b.Entity, GroupBy: []schema.Dimension{schema.Dimension("subject:" + name)}, Limit: ledger.MaxPage}
		if name == schema.SubjectMember {
			q.GroupBy[0] = ledger.ByMember
		}
		err := b.handlers.reports.InPasses(ctx, b.Account, func(pass *report.Pass) error {
			tallies, err := pass.Tally(ctx, nil, month, q)
			if err != nil {
				return err
			}
			for _, g := range tallies[0].Groups() {
				if c := b.customers[schema.Spender{Subject: name + ":" + groupOf(g.Labels(), q.GroupBy[0]).id}]; c != nil {
					c.nanoUSD += g.Amount(schema.CapUSD)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// readFeatures reads the month's lines, since no stored sum has both the customer and the feature.
func (b *revenueBooks) readFeatures(ctx context.Context) error {
	if b.feature == nil || len(b.customers) == 0 {
		return nil
	}
	names := b.handlers.Machine().Names(b.Account)
	return b.handlers.Machine().ReadLedger(ctx, b.Account, func(l *ledger.Reader) error {
		if until, dropped := l.DroppedUntil(); dropped && until >= b.from {
			return api.Conflict("Revenue for %s can no longer be grouped this way, because some of that month's call records are past their retention period and were deleted. Group by customer, plan or grant instead.", message.Month(b.month))
		}
		filter := &ledger.Filter{Entity: b.Entity, From: b.from, To: b.to}
		return l.Lines(filter, func(*schema.Segment) bool { return false }, func(stored *schema.Event, _ int64) error {
			e := *stored
			names.Reveal(&e)
			return cmp.Or(names.Err(), b.addCall(&e))
		})
	})
}

func (b *revenueBooks) addCall(e *schema.Event) error {
	c := b.payerOf(e)
	if c == nil {
		return nil
	}
	if c.Features == nil {
		c.Features = map[string]revenue.Use{}
	}
	feature := b.feature(e)
	use, isKnown := c.Features[feature]
	for _, q := range e.Usage {
		if q.Capability == schema.CapUSD {
			use.NanoUSD = saturate.Add(use.NanoUSD, q.Amount)
		}
		if slices.Contains(c.capabilities, q.Capability) {
			use.Credits = saturate.Add(use.Credits, q.Amount)
		}
	}
	if c.Features[feature] = use; isKnown {
		return nil
	}
	return b.count(1)
}

// payerOf returns the nearest customer of a call, or nil.
func (b *revenueBooks) payerOf(e *schema.Event) *creditHolder {
	for _, name := range b.subjects {
		value := string(e.Subjects.Get(name))
		if name == schema.SubjectMember {
			value = e.Member
		}
		if c := b.customers[schema.Spender{Subject: schema.NormalSubject(name + ":" + value)}]; c != nil {
			return c
		}
	}
	for _, id := range e.Chain {
		if c := b.customers[schema.Spender{Entity: id}]; c != nil {
			return c
		}
	}
	return nil
}
