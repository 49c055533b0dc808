package schema

import (
	"cmp"
	"slices"
)

// Limits on default budgets, such as MaxDefaults, the most defaults under one entity. DefaultMaxValues and
// DefaultIdleDays apply where Default.Max and Default.IdleDays are unset.
const (
	MaxDefaults       = 1_000
	MaxDefaultBudgets = 16
	MaxValues         = 10_000_000
	MaxIdleDays       = 3_650
	DefaultMaxValues  = 100_000
	DefaultIdleDays   = 35
)

// Default is a template that gives each of many spenders the same budgets. The spenders are either all entities of one
// type below the entity Under, or all values of one tag in calls that are charged to Under. A Default is never modified
// in place. fsm/budget_default_apply.go creates the spenders' assignments.
type Default struct {
	Account string `msgpack:"account"`
	ID      string `msgpack:"id"`
	Under   string `msgpack:"under"`
	Type    string `msgpack:"type,omitempty"`
	// Subject is the name of the tag whose values get the budgets. Exactly one of Type and Subject is set.
	Subject string `msgpack:"subject,omitempty"`
	// Budgets holds the assignments that each spender gets, with the entity and the ID left empty.
	Budgets []Assignment `msgpack:"budgets"`
	// Max limits how many distinct values of the tag Subject, such as end users, get budgets from this default.
	Max int `msgpack:"max,omitempty"`
	// IdleDays is the number of days without a call after which a tag value is forgotten.
	IdleDays  int   `msgpack:"idle_days,omitempty"`
	CreatedAt int64 `msgpack:"created_at"`
	UpdatedAt int64 `msgpack:"updated_at"`

	// ApprovalLimits says how much team leads may add to each budget in one period. The list is sorted by capability.
	ApprovalLimits []Quantity `msgpack:"approval_limits,omitempty"`

	// TeamLimits overrides the limits for the members of some teams. The list is sorted by entity, then by budget.
	TeamLimits []TeamLimit `msgpack:"team_limits,omitempty"`

	// CustomerManaged lets a customer of the account change the default, and exceed the default's limits, through a
	// view that is embedded in the account's own product. See fsm/embed_ceiling.go.
	CustomerManaged bool `msgpack:"customer_managed,omitempty"`

	// Backfill makes each new budget start with the usage so far in its period; see fsm/budget_default_backfill.go.
	Backfill bool `msgpack:"backfill,omitempty"`
}

// Normalize fills in the default's unset fields, and clears the fields of each budget that a default cannot set.
func (d *Default) Normalize() {
	d.Under = cmp.Or(d.Under, d.Account)
	if d.Subject != "" {
		d.Max, d.IdleDays = cmp.Or(d.Max, DefaultMaxValues), cmp.Or(d.IdleDays, DefaultIdleDays)
	}
	for i, b := range d.Budgets {
		if b.Unlimited {
			b.Limit = 0
		}
		d.Budgets[i] = Assignment{
			Capability: b.Capability, Cadence: b.Cadence.Normal(), Models: NewModels(b.Models), Limit: b.Limit, Unlimited: b.Unlimited,
			Enforcement: cmp.Or(b.Enforcement, Hard), Mode: Cap, Thresholds: b.Thresholds, LowBalance: b.LowBalance,
			CarryMax: b.CarryMax, CarryDebt: b.CarryDebt,
		}
	}
}

// CoversSame reports whether two defaults apply to the same spenders: the same entity type or tag under the same
// entity.
func (d *Default) CoversSame(other *Default) bool {
	return d.Under == other.Under && d.Type == other.Type && d.Subject == other.Subject
}

// Equal reports whether two defaults have the same spenders, budgets and settings. IDs and timestamps are ignored.
func (d *Default) Equal(other *Default) bool {
	return d.CoversSame(other) && d.CustomerManaged == other.CustomerManaged && d.Backfill == other.Backfill && d.Max == other.Max &&
		d.IdleDays == other.IdleDays &&
		slices.Equal(d.ApprovalLimits, other.ApprovalLimits) && slices.Equal(d.TeamLimits, other.TeamLimits) &&
		slices.EqualFunc(d.Budgets, other.Budgets,
			func(a, b Assignment) bool { return a.MeasuresSame(&b) && a.HasSameTerms(&b) })
}

// HadHardLimitLike reports whether budget, a budget of the new default next, already had a hard limit in d, the stored
// default that next replaces. Both defaults must apply to the same entities or tag, and both budgets must measure the
// same usage. If budget's limit is zero, the stored limit must be zero too. d may be nil.
func (d *Default) HadHardLimitLike(next *Default, budget *Assignment) bool {
	if d == nil || d.Under != next.Under || d.Type != next.Type || d.Subject != next.Subject {
		return false
	}
	return slices.ContainsFunc(d.Budgets,
		func(o Assignment) bool {
			return o.MeasuresSame(budget) && o.Leased() && (o.Limit == 0 || budget.Limit > 0)
		})
}

// CheckCustomerManaged records a validation fault for each setting that a customer-managed default must not have: team
// limits, approval limits and budgets that never reset.
func (d *Default) CheckCustomerManaged(f *Faults) {
	if !d.CustomerManaged {
		return
	}
	if len(d.ApprovalLimits)+len(d.TeamLimits) > 0 {
		f.Add("customer_managed", "The customer manages this default budget, so it cannot have team limits or an approval limit for team leads. Remove those settings.")
	}
	for i := range d.Budgets {
		// A budget that never resets can hold prepaid credits, which the account's customers must not control.
		if d.Budgets[i].IsLifetime() {
			f.Add(ItemField("budgets", i)+".cadence",
				"A default budget that the customer manages must reset. Choose a period, such as a month.")
		}
	}
}

// TeamLimit overrides the limit of one of a default's budgets for the members of a team and of the teams below that
// team.
type TeamLimit struct {
	// Entity is the ID of the team, project or org whose members get the limit.
	Entity string `msgpack:"e"`
	// Budget is the index of the overridden budget in Default.Budgets.
	Budget    int   `msgpack:"b"`
	Limit     int64 `msgpack:"l"`
	Unlimited bool  `msgpack:"u,omitempty"`
}

// BudgetOf returns a copy of the default's budget that a team limit overrides, with the team's limit applied.
func (d *Default) BudgetOf(l TeamLimit) *Assignment {
	b := d.Budgets[l.Budget]
	b.Limit, b.Unlimited = l.Limit, l.Unlimited
	if b.Unlimited {
		b.Limit, b.CarryMax, b.CarryDebt = 0, 0, false
	}
	return &b
}

type defaultDocument struct {
	ID       string                  `json:"id"`
	Under    string                  `json:"under"`
	Type     string                  `json:"type,omitempty"`
	Subject  string                  `json:"subject,omitempty"`
	Budgets  []defaultBudgetDocument `json:"budgets"`
	Max      int                     `json:"max,omitempty"`
	IdleDays int                     `json:"idle_days,omitempty"`

	ApprovalLimits  map[string]int64    `json:"approval_limits,omitempty"`
	TeamLimits      []teamLimitDocument `json:"team_limits,omitempty"`
	CustomerManaged bool                `json:"customer_managed,omitempty"`
	Backfill        bool                `json:"backfill,omitempty"`
}

type defaultBudgetDocument struct {
	Capability  string          `json:"capability"`
	Limit       *int64          `json:"limit"`
	Cadence     CadenceDocument `json:"cadence"`
	Models      []string        `json:"models,omitempty"`
	Enforcement Enforcement     `json:"enforcement"`
	Thresholds  []int           `json:"alert_thresholds"`
	LowBalance  int64           `json:"low_balance,omitempty"`
	CarryOver   *CarryDocument  `json:"carry_over,omitempty"`
}

type teamLimitDocument struct {
	Entity     string          `json:"entity"`
	Capability string          `json:"capability"`
	Limit      *int64          `json:"limit"`
	Cadence    CadenceDocument `json:"cadence"`
	Models     []string        `json:"models,omitempty"`
}

// Document returns the default as the audit trail records it.
func (d *Default) Document() any {
	doc := defaultDocument{ID: d.ID, Under: d.Under, Type: d.Type, Subject: d.Subject, Max: d.Max, IdleDays: d.IdleDays, ApprovalLimits: map[string]int64{}}
	for _, q := range d.ApprovalLimits {
		doc.ApprovalLimits[q.Capability] = q.Amount
	}
	for _, b := range d.Budgets {
		x := defaultBudgetDocument{
			Capability: b.Capability, Cadence: CadenceDocumentOf(b.Cadence), Models: b.Models,
			Enforcement: b.Enforcement, Thresholds: list(b.Thresholds), LowBalance: b.LowBalance,
		}
		x.CarryOver = b.CarryDocument()
		if !b.Unlimited {
			x.Limit = &b.Limit
		}
		doc.Budgets = append(doc.Budgets, x)
	}
	doc.TeamLimits, doc.CustomerManaged = d.teamLimitDocuments(), d.CustomerManaged
	doc.Backfill = d.Backfill
	return doc
}

func (d *Default) teamLimitDocuments() (all []teamLimitDocument) {
	for _, l := range d.TeamLimits {
		b := d.BudgetOf(l)
		x := teamLimitDocument{
			Entity: l.Entity, Capability: b.Capability, Cadence: CadenceDocumentOf(b.Cadence), Models: b.Models,
		}
		if !b.Unlimited {
			x.Limit = &b.Limit
		}
		all = append(all, x)
	}
	return all
}
