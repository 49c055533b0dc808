package schema

import (
	"cmp"
	"slices"
	"strings"
)

// Default gives budgets to each entity of a type below Under, or to each value of a subject in calls that
// pass through Under. It is never changed in place. budget_default_apply.go says how they get them.
type Default struct {
	Account   string       `msgpack:"account"`
	ID        string       `msgpack:"id"`
	Under     string       `msgpack:"under"`
	Type      string       `msgpack:"type,omitempty"`
	Subject   string       `msgpack:"subject,omitempty"`   // its name; exactly one of Type and Subject is set
	Budgets   []Assignment `msgpack:"budgets"`             // without entity and id
	Max       int          `msgpack:"max,omitempty"`       // values of the subject
	IdleDays  int          `msgpack:"idle_days,omitempty"` // after which a value is forgotten
	CreatedAt int64        `msgpack:"created_at"`
	UpdatedAt int64        `msgpack:"updated_at"`

	// ApprovalLimits say how much leads may add to each of its budgets in a period. They ascend by
	// capability.
	ApprovalLimits []Quantity `msgpack:"approval_limits,omitempty"`

	TeamLimits []TeamLimit `msgpack:"team_limits,omitempty"` // ascending by entity and budget

	// CustomerManaged lets embedded views change it and go beyond it; see embed_ceiling.go.
	CustomerManaged bool `msgpack:"customer_managed,omitempty"`

	// Backfill has its new budgets begin with their period's usage; see budget_default_backfill.go.
	Backfill bool `msgpack:"backfill,omitempty"`
}

func (d *Default) CoversSame(o *Default) bool {
	return d.Under == o.Under && d.Type == o.Type && d.Subject == o.Subject
}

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

func (d *Default) Equal(o *Default) bool {
	return d.CoversSame(o) && d.CustomerManaged == o.CustomerManaged && d.Backfill == o.Backfill && d.Max == o.Max &&
		d.IdleDays == o.IdleDays &&
		slices.Equal(d.ApprovalLimits, o.ApprovalLimits) && slices.Equal(d.TeamLimits, o.TeamLimits) &&
		slices.EqualFunc(d.Budgets, o.Budgets,
			func(a, b Assignment) bool { return a.MeasuresSame(&b) && a.LimitsAs(&b) })
}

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

// Limits of defaults, and what they have unless they say otherwise.
const (
	MaxDefaults       = 1_000 // under one entity
	MaxDefaultBudgets = 16
	MaxValues         = 10_000_000
	MaxIdleDays       = 3_650
	DefaultMaxValues  = 100_000
	DefaultIdleDays   = 35
)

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

// TeamLimit is the limit that one budget of a default has for the members of a team, and of the teams below it.
type TeamLimit struct {
	Entity    string `msgpack:"e"` // a team, a project or an org
	Budget    int    `msgpack:"b"` // index in Default.Budgets
	Limit     int64  `msgpack:"l"`
	Unlimited bool   `msgpack:"u,omitempty"`
}

// MemberEmail returns the email of a spender that is a member.
func (sp Spender) MemberEmail() (email string, isMember bool) {
	return strings.CutPrefix(sp.Subject, SubjectMember+":")
}

// BudgetOf returns the default's budget with one of its team limits.
func (d *Default) BudgetOf(l TeamLimit) *Assignment {
	b := d.Budgets[l.Budget]
	b.Limit, b.Unlimited = l.Limit, l.Unlimited
	if b.Unlimited {
		b.Limit, b.CarryMax, b.CarryDebt = 0, 0, false
	}
	return &b
}

type teamLimitDocument struct {
	Entity     string          `json:"entity"`
	Capability string          `json:"capability"`
	Limit      *int64          `json:"limit"`
	Cadence    CadenceDocument `json:"cadence"`
	Models     []string        `json:"models,omitempty"`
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

// GaveAlready reports whether the default, which may be nil, has given the spenders of next a limit like b.
func (d *Default) GaveAlready(next *Default, b *Assignment) bool {
	if d == nil || d.Under != next.Under || d.Type != next.Type || d.Subject != next.Subject {
		return false
	}
	return slices.ContainsFunc(d.Budgets,
		func(o Assignment) bool { return o.MeasuresSame(b) && o.Leased() && (o.Limit == 0 || b.Limit > 0) })
}

// CheckCustomerManaged refuses what a customer must not decide.
func (d *Default) CheckCustomerManaged(f *Faults) {
	if !d.CustomerManaged {
		return
	}
	if len(d.ApprovalLimits)+len(d.TeamLimits) > 0 {
		f.Add("customer_managed", "The customer manages this default budget, so it cannot have team limits or an approval limit for team leads. Remove those settings.")
	}
	for i := range d.Budgets {
		if d.Budgets[i].IsLifetime() { // credits could be granted to it
			f.Add(ItemField("budgets", i)+".cadence",
				"A default budget that the customer manages must reset. Choose a period, such as a month.")
		}
	}
}
