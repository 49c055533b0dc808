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
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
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
			fmt.Fprintf(s.warnings, "warning: this budget already exists and does not reset at midnight in %[2]s, because it keeps its original start time, %[1]s. To make it reset at midnight, delete the budget and create it again.\n",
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
		Entity: a.Entity, Subject: schema.FoldedSubject(a.Subject), Capability: a.Capability, Cadence: a.Cadence,
		Models: schema.NewModels(a.Models), Scope: slices.Sorted(slices.Values(a.Scope)),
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

// budgetsOfKeyDefaults returns those of the account's defaults for keys, to which a new key's budgets are exceptions.
// Of a default for a part of the account, or one that cannot be read, the preview warns.
func (s *Conn) budgetsOfKeyDefaults(ctx context.Context, account string) (budgets []client.Budget) {
	defaults, _ := storedAs[client.Default](ctx, s, "defaults", account)
	for _, d := range defaults {
		if d.Type == schema.TypeKey && d.Under == account {
			budgets = append(budgets, d.Budgets...)
		}
	}
	return budgets
}

// maxReadSingly is how many budgets are looked up one by one. For more, an account's are listed once.
const maxReadSingly = 20

// existingCadences has the cadences of an account's budgets, by all else that identifies them.
type existingCadences struct {
	of       map[string][]client.Cadence
	defaults map[[2]string][]client.Default // by subject and place
}

// readCadences reads the budgets that a write may change.
func (s *Conn) readCadences(ctx context.Context, account string, budgets []client.Assignment) (*existingCadences, error) {
	if known := s.budgets[account]; known != nil {
		return known, nil
	}
	stored, err := s.budgetsLike(ctx, account, budgets)
	if err != nil && !isHidden(err) {
		return nil, message.New("The time zones of the existing budgets could not be read: %w", err)
	}
	found := &existingCadences{of: map[string][]client.Cadence{}, defaults: map[[2]string][]client.Default{}}
	for _, x := range stored {
		if a := x.(*client.Assignment); a.Policy == "" {
			kind := kindOfBudget(a)
			found.of[kind] = append(found.of[kind], a.Cadence)
		}
	}
	if len(budgets) > maxReadSingly || slices.ContainsFunc(budgets, func(a client.Assignment) bool { return a.Subject != "" }) {
		defaults, err := storedAs[client.Default](ctx, s, "defaults", account)
		if err != nil && !isHidden(err) {
			return nil, message.New("No time zone was given, and the default budget's time zone could not be read: %w", err)
		}
		for _, d := range defaults {
			key := [2]string{d.Subject, d.Under}
			found.defaults[key] = append(found.defaults[key], d)
		}
	}
	if len(budgets) > maxReadSingly {
		s.budgets = map[string]*existingCadences{account: found}
	}
	return found, nil
}

// budgetsLike returns stored budgets, among which are all that a write may change.
func (s *Conn) budgetsLike(ctx context.Context, account string, budgets []client.Assignment) (all []any, _ error) {
	if len(budgets) > maxReadSingly || s.lists.hasWhole(account, "assignments") {
		return s.storedObjects(ctx, kindOf("assignments"), account, 0)
	}
	for _, a := range budgets {
		filter := client.AssignmentFilter{Entity: a.Entity, Capability: a.Capability, Subject: a.Subject}
		stored, err := client.Collect(s.Assignments(ctx, account, filter))
		if err != nil && !isHidden(err) {
			return nil, err
		}
		for i := range stored {
			all = append(all, &stored[i])
		}
	}
	return all, nil
}

// useFirstAddresses names members as their stored budgets do, so that a new address finds the budget that it changes.
func (s *Conn) useFirstAddresses(ctx context.Context, account string, budgets []client.Assignment) {
	const prefix = schema.SubjectMember + ":"
	if !slices.ContainsFunc(budgets, func(b client.Assignment) bool { return strings.HasPrefix(b.Subject, prefix) }) {
		return
	}
	members, isRead := s.members[account]
	if !isRead {
		members, _ = s.membersByAddress(ctx, account) // without them, the cluster still writes the right member's budget
		s.members = map[string]map[string]client.Member{account: members}
	}
	for i, b := range budgets {
		address, isMembers := strings.CutPrefix(schema.NormalSubject(b.Subject), prefix)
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
		for _, d := range existing.defaults[[2]string{name, a.Entity}] {
			if len(cadences) == 0 && name != "" {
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
	return putChanged(ctx, s, budgets, func(changed []client.Assignment) ([]client.Assignment, error) {
		return s.PutAssignments(ctx, account, changed)
	})
}
