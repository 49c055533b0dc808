package oracle

import (
	"maps"
	"slices"
	"strings"
)

// Root names an account's own entity.
const Root = "root"

// Budget identifies a budget within an account. Its usage lasts as long as its identity does.
type Budget struct {
	Entity  string
	Subject string // such as end_user:u1; empty: all calls
	Metric  string
	Every   string
	Model   string // empty: all models
	Scope   string // an entity that a call must have as well; empty: none
}

func (b Budget) String() string {
	return strings.Join(strings.Fields(strings.Join([]string{b.Entity, b.Subject, b.Metric, b.Model, b.Scope}, " ")), " ") + "/" + b.Every
}

// Terms are what can change about a budget.
type Terms struct {
	Limit     int64
	Soft      bool
	CarryMax  int64
	Debt      bool
	Allocated bool
	Guarantee bool // of the allocations from it
	Backfill  bool // a budget that is made with these terms counts its period so far
}

// Default gives a budget to each entity of a type, or to each value of a subject, below an entity.
type Default struct {
	Type, Subject, Under string
	Metric, Every, Model string
}

// Subjects are all the values of subjects that calls name.
var Subjects = map[string][]string{"end_user": {"u1", "u2", "ann@example.com"}, "member": {"ada@example.com", "bob@example.com"}}

// Entity is a node of the tree. API keys have the type key, and child keys the type child.
type Entity struct {
	Type, Parent string
	Revoked      bool // of a child key, which is removed with its budgets some time later
}

// Setup is what administrators have written to an account.
type Setup struct {
	Entities map[string]Entity
	Written  map[Budget]Terms
	Defaults map[Default]Terms
	Prepaid  []Budget // that have had a credit grant
	OwnNames bool     // a policy refuses names outside a key's own part of the tree
	AnyNames bool     // a policy has such names charged

	Teams      map[string]string // by a member's subject
	TeamLimits map[TeamLimit]int64
}

// Clone returns a copy that can be changed.
func (s Setup) Clone() Setup {
	return Setup{maps.Clone(s.Entities), maps.Clone(s.Written), maps.Clone(s.Defaults), slices.Clone(s.Prepaid), s.OwnNames, s.AnyNames, maps.Clone(s.Teams), maps.Clone(s.TeamLimits)}
}

// Chain returns the entities and all their ancestors. For one entity, the nearest comes first.
func (s Setup) Chain(entities ...string) (chain []string) {
	for _, e := range entities {
		for ; e != ""; e = s.Entities[e].Parent {
			chain = append(chain, e)
		}
	}
	return chain
}

// Budgets returns the budgets that are written or that defaults give.
func (s Setup) Budgets() map[Budget]Terms {
	all, distance := map[Budget]Terms{}, map[Budget]int{}
	for d, terms := range s.Defaults {
		for _, value := range Subjects[d.Subject] {
			all[Budget{Entity: d.Under, Subject: d.Subject + ":" + value, Metric: d.Metric, Every: d.Every, Model: d.Model}] = s.termsFor(d, d.Subject+":"+value)
		}
		for name, e := range s.Entities {
			if e.Type != d.Type {
				continue
			}
			b, steps := Budget{Entity: name, Metric: d.Metric, Every: d.Every, Model: d.Model}, slices.Index(s.Chain(name), d.Under)
			if nearest, has := distance[b]; steps > 0 && (!has || steps < nearest) {
				all[b], distance[b] = terms, steps
			}
		}
	}
	maps.Copy(all, s.Written)
	return all
}

// version is a setup and the span of the write that made it.
type version struct {
	Setup
	budgets map[Budget]Terms
	written Span
	author  Reach
}

// Raise changes a limit for a while.
type Raise struct {
	Budget  Budget
	Amount  int64
	Written Span // To is Never if the outcome is unknown
	Until   Time // 0: until the budget resets
	Author  Reach
}

// Account is all that is known about one tenant.
type Account struct {
	Raises   []Raise
	Moves    []Move
	Wallets  map[Budget]*Wallet
	Calls    []*Call
	Refusals []Refusal
	Forfeit  *Forfeit // nil: no node's leases were charged

	// As the product reports them at the end:
	Lines    []Line
	Balances map[Budget]Balance

	versions []version
}

// Write records that the setup became s at some instant of written.
func (a *Account) Write(s Setup, written Span) { a.WriteAs(Everywhere, s, written) }

// WriteAs is Write for an author who may change only a part of the account.
func (a *Account) WriteAs(author Reach, s Setup, written Span) {
	a.versions = append(a.versions, version{s, s.Budgets(), written, author})
}

// Setup returns the latest setup.
func (a *Account) Setup() Setup { return a.versions[len(a.versions)-1].Setup }

// Revives reports whether s has a budget that existed once and no longer does. The manual does not say what such a
// budget has used.
func (a *Account) Revives(s Setup) bool {
	latest := a.versions[len(a.versions)-1]
	for b := range s.Budgets() {
		if _, exists := latest.budgets[b]; !exists && slices.ContainsFunc(a.versions, func(v version) bool { return v.has(b) }) {
			return true
		}
	}
	return false
}

func (v version) has(b Budget) bool {
	_, ok := v.budgets[b]
	return ok
}

// surelyHas is false for a budget of a revoked child key.
func (v version) surelyHas(b Budget) bool {
	return v.has(b) && !slices.ContainsFunc(v.Chain(b.Entity), func(e string) bool { return v.Entities[e].Revoked })
}

// during returns the versions that may have been in force in s.
func (a *Account) during(s Span) (found []version) {
	for i, v := range a.versions {
		if v.written.From <= s.To && (i == len(a.versions)-1 || a.versions[i+1].written.To >= s.From) {
			found = append(found, v)
		}
	}
	return found
}

// sometimes reports whether f may have been true at some instant of s.
func (a *Account) sometimes(s Span, f func(version) bool) bool {
	return slices.ContainsFunc(a.during(s), f)
}

// always reports whether f was true throughout s.
func (a *Account) always(s Span, f func(version) bool) bool {
	return !a.sometimes(s, func(v version) bool { return !f(v) })
}

// allBudgets returns every budget that has existed, in a fixed order.
func (a *Account) allBudgets() []Budget {
	all := map[Budget]Terms{}
	for _, v := range a.versions {
		maps.Copy(all, v.budgets)
	}
	return slices.SortedFunc(maps.Keys(all), func(x, y Budget) int { return strings.Compare(x.String(), y.String()) })
}
