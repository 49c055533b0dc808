package ctl

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

// A command or a file takes what it leaves out of a cadence from the budget that it changes; see change.MeantCadence.
// The cluster does that too, but it cannot read a date.

// resolveCadence completes a cadence from those of the budgets that differ in nothing else.
func (s *Conn) resolveCadence(ctx context.Context, account string, want client.Cadence, existing []client.Cadence) client.Cadence {
	anchorIn := func(zone string) *time.Time {
		if want.Anchor == nil {
			return nil
		}
		return new(s.readAnchor(ctx, account, *want.Anchor, zone, existing))
	}
	aligned := ""
	if len(existing) > 1 { // only twins need it
		aligned = s.alignedZone(ctx, account)
	}
	if i := change.MeantCadence(want, existing, aligned, anchorIn); i >= 0 {
		if meant := existing[i]; want.Anchor != nil && at(anchorIn(meant.Timezone)) != at(meant.Anchor) { // release 0.5.0 read the date in UTC
			fmt.Fprintf(s.warnings, "warning: the existing budget keeps its anchor %s, which is not midnight in %s. To correct it, delete the budget and set it again.\n",
				at(meant.Anchor), meant.Timezone)
		}
		return existing[i]
	}
	switch {
	case want.Timezone != "":
	case want.Anchor != nil && len(existing) > 0:
		want.Timezone = existing[0].Timezone
	case want.Anchor != nil || s.dryRun: // which names the budget as the cluster would store it
		want.Timezone = s.alignedZone(ctx, account)
	}
	want.Anchor = anchorIn(want.Timezone)
	return want
}

// alignedZone returns the time zone that an account gives new budgets, or "" if the account cannot be read.
func (s *Conn) alignedZone(ctx context.Context, account string) string {
	if _, known := s.aligned[account]; !known {
		a, _ := s.Account(ctx, account) // the write says what is wrong, if anything is
		a.ID = account
		s.noteAlignment(a)
	}
	return s.aligned[account]
}

func (s *Conn) noteAlignment(a client.Account) { s.aligned = map[string]string{a.ID: a.Timezone} }

func identityOf(a *client.Assignment) change.Budget {
	return change.Budget{
		Entity: a.Entity, Subject: fsm.FoldedSubject(a.Subject), Capability: a.Capability, Cadence: a.Cadence,
		Models: fsm.NewModels(a.Models), Scope: slices.Sorted(slices.Values(a.Scope)),
	}
}

func kindOfBudget(a *client.Assignment) string { return identityOf(a).Kind() }

// cadencesLike returns the cadences of the stored budgets that differ from b in nothing else.
func cadencesLike(b client.Budget, stored []client.Budget) (all []client.Cadence) {
	kind := func(b client.Budget) string {
		return kindOfBudget(&client.Assignment{Capability: b.Capability, Cadence: b.Cadence, Models: b.Models})
	}
	for _, other := range stored {
		if kind(b) == kind(other) {
			all = append(all, other.Cadence)
		}
	}
	return all
}

// inheritCadences completes the budgets of a key, a policy or a default from those that they replace.
func (s *Conn) inheritCadences(ctx context.Context, account string, budgets, stored []client.Budget) {
	for i, b := range budgets {
		budgets[i].Cadence = s.resolveCadence(ctx, account, b.Cadence, cadencesLike(b, stored))
	}
}

// inheritFromKeyDefaults completes a new key's budgets from the account's default for keys, to which they are exceptions.
// Of a default for a part of the account, or one that cannot be read, the preview warns.
func (s *Conn) inheritFromKeyDefaults(ctx context.Context, account string, budgets []client.Budget) {
	if len(budgets) == 0 {
		return
	}
	var stored []client.Budget
	defaults, _ := client.Collect(s.Defaults(ctx, account))
	for _, d := range defaults {
		if d.Type == fsm.TypeKey && d.Under == account {
			stored = append(stored, d.Budgets...)
		}
	}
	s.inheritCadences(ctx, account, budgets, stored)
}

// maxReadSingly is how many budgets are looked up one by one. For more, an account's are listed once.
const maxReadSingly = 20

// existingCadences has the cadences of an account's budgets, by all else that identifies them.
type existingCadences struct {
	of       map[string][]client.Cadence
	defaults []client.Default
}

// readCadences reads the budgets that a write may change.
func (s *Conn) readCadences(ctx context.Context, account string, budgets []client.Assignment) (*existingCadences, error) {
	if known := s.budgets[account]; known != nil {
		return known, nil
	}
	found, filters := &existingCadences{of: map[string][]client.Cadence{}}, []client.AssignmentFilter{{}}
	if len(budgets) <= maxReadSingly {
		filters = mapped(budgets, func(a client.Assignment) client.AssignmentFilter {
			return client.AssignmentFilter{Entity: a.Entity, Capability: a.Capability, Subject: a.Subject}
		})
	} else {
		s.budgets = map[string]*existingCadences{account: found}
	}
	for _, f := range filters {
		stored, err := client.Collect(s.Assignments(ctx, account, f))
		if err != nil && !isHidden(err) {
			return nil, fmt.Errorf("reading the time zones of existing budgets: %w", err)
		}
		for i := range stored {
			if a := &stored[i]; a.Policy == "" {
				found.of[kindOfBudget(a)] = append(found.of[kindOfBudget(a)], a.Cadence)
			}
		}
	}
	if len(budgets) > maxReadSingly || slices.ContainsFunc(budgets, func(a client.Assignment) bool { return a.Subject != "" }) {
		var err error
		if found.defaults, err = client.Collect(s.Defaults(ctx, account)); err != nil && !isHidden(err) {
			return nil, fmt.Errorf("reading the default's time zone, since none is given: %w", err)
		}
	}
	return found, nil
}

// useFirstAddresses names members as their stored budgets do, so that a new address finds the budget that it changes.
func (s *Conn) useFirstAddresses(ctx context.Context, account string, budgets []client.Assignment) {
	const prefix = fsm.SubjectMember + ":"
	if !slices.ContainsFunc(budgets, func(b client.Assignment) bool { return strings.HasPrefix(b.Subject, prefix) }) {
		return
	}
	members, _ := s.membersByAddress(ctx, account) // without them, the cluster still writes the right member's budget
	for i, b := range budgets {
		address, isMembers := strings.CutPrefix(fsm.NormalSubject(b.Subject), prefix)
		if m, found := members[address]; isMembers && found {
			budgets[i].Subject = prefix + cmp.Or(m.LedgerEmail, m.Email)
		}
	}
}

// resolveBudgets completes the cadences of budgets from those that they change, or from the default that they replace.
func (s *Conn) resolveBudgets(ctx context.Context, account string, budgets []client.Assignment) error {
	s.useFirstAddresses(ctx, account, budgets)
	existing, err := s.readCadences(ctx, account, budgets)
	if err != nil {
		return err
	}
	listed := map[string]int{}
	for i := range budgets {
		listed[kindOfBudget(&budgets[i])]++
	}
	for i := range budgets {
		a := &budgets[i]
		cadences := existing.of[kindOfBudget(a)]
		name, _, _ := strings.Cut(a.Subject, ":")
		for _, d := range existing.defaults {
			if len(cadences) == 0 && name != "" && d.Subject == name && d.Under == a.Entity {
				cadences = cadencesLike(client.Budget{Capability: a.Capability, Cadence: a.Cadence, Models: a.Models}, d.Budgets)
			}
		}
		if listed[kindOfBudget(a)] > 1 { // the file tells them apart by zone or anchor, so neither inherits one
			cadences = slices.DeleteFunc(slices.Clone(cadences), func(c client.Cadence) bool {
				return cmp.Or(c.Timezone, "UTC") != cmp.Or(a.Cadence.Timezone, "UTC") || (c.Anchor == nil) != (a.Cadence.Anchor == nil)
			})
		}
		a.Cadence = s.resolveCadence(ctx, account, a.Cadence, cadences)
	}
	return nil
}

// putBudgets writes budgets with their cadences completed.
func (s *Conn) putBudgets(ctx context.Context, account string, budgets []client.Assignment) ([]client.Assignment, error) {
	if err := s.resolveBudgets(ctx, account, budgets); err != nil {
		return nil, err
	}
	return s.PutAssignments(ctx, account, budgets)
}
