package apply

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// If a command or a file omits a budget's time zone or anchor (the date that its periods are aligned to), the stored
// budget supplies them; see change.MeantCadence. The cluster does the same, but accepts an anchor only as an exact
// time. So the client must find the time zone itself in order to convert a date.

// BudgetOptions holds the flags shared by all commands that write budgets for an entity, a key, a policy or a default.
// Each command embeds the struct with its own prefix for environment variables.
type BudgetOptions struct {
	Timezone        string     `option:"cadence.timezone" env:"TIMEZONE" help:"IANA time zone in which the budget resets, such as Europe/Berlin. By default, an existing budget keeps its time zone, and a new budget uses the account's." placeholder:"ZONE"`
	Anchor          cli.Moment `option:"cadence.anchor" env:"ANCHOR" help:"A date or time on which the budget resets, in the budget's time zone. For example, 2027-01-15 resets a monthly budget on every 15th. Default: unchanged, or the start of each calendar period for a new budget." placeholder:"TIME"`
	Hard            bool       `option:"enforcement" env:"HARD" xor:"enforcement" help:"Hard limit: refuse calls at the limit (the default)."`
	Soft            bool       `option:"enforcement" env:"SOFT" xor:"enforcement" help:"Soft limit: allow calls past the limit, and flag them as over budget."`
	AlertThresholds []int      `option:"alert_thresholds" list:"whole" env:"ALERT_THRESHOLDS" help:"Percentages of the limit at which to alert." placeholder:"PERCENT"`
	CarryOver       string     `option:"carry_over.max" env:"CARRY_OVER" help:"Carry unused budget over to the next period, up to this amount." placeholder:"AMOUNT"`
	Debt            bool       `option:"carry_over.debt" env:"DEBT" help:"Deduct any amount spent over the limit from the next period's budget."`
	LowBalance      string     `option:"low_balance" env:"LOW_BALANCE" help:"Send an alert when the prepaid credit balance falls to this amount. Only for a budget that never resets." placeholder:"AMOUNT"`
}

// ApplyTo copies the options given as flags into budgets. The anchor date and carry-over go to the budgets that reset,
// and the low-balance threshold to those that never reset. If an option suits none of the budgets, all of them get it,
// so that the user sees an error and the option is not silently ignored.
func (o *BudgetOptions) ApplyTo(ctx context.Context, s *cli.Conn, budgets []client.Budget) error {
	resets := func(b client.Budget) bool { return b.Cadence.Every != "never" }
	allReset := !slices.ContainsFunc(budgets, func(b client.Budget) bool { return !resets(b) })
	noneResets := !slices.ContainsFunc(budgets, resets)
	for i := range budgets {
		b := &budgets[i]
		b.Cadence.Timezone = cmp.Or(b.Cadence.Timezone, o.Timezone)
		takesPeriodOptions := resets(*b) || noneResets
		takesCreditOptions := !resets(*b) || allReset
		if takesPeriodOptions {
			b.Cadence.Anchor = cmp.Or(b.Cadence.Anchor, o.Anchor.OrNil())
		}
		if o.Soft {
			b.Enforcement = cmp.Or(b.Enforcement, "soft")
		} else if o.Hard {
			b.Enforcement = "hard"
		}
		if b.AlertThresholds == nil {
			b.AlertThresholds = o.AlertThresholds
		}
		var err error
		if carries := o.CarryOver != "" || o.Debt; carries && takesPeriodOptions {
			b.CarryOver = &client.CarryOver{Debt: o.Debt}
			b.CarryOver.Max, err = s.FlagAmount(ctx, b.Capability, "--carry-over", o.CarryOver)
		}
		if err == nil && b.LowBalance == 0 && takesCreditOptions {
			b.LowBalance, err = s.FlagAmount(ctx, b.Capability, "--low-balance", o.LowBalance)
		}
		if err != nil {
			return err
		}
		if b.LowBalance != 0 && resets(*b) {
			return cli.UsageError{Err: message.New("This budget resets, so it cannot have a low-balance alert. Leave out --low-balance, or use a budget that never resets, such as credits=0/never.")}
		}
	}
	return nil
}

// PutBudgets fills in the budgets' omitted time zones and anchors, and writes the budgets that have changed.
func PutBudgets(
	s *cli.Conn, ctx context.Context, account string, budgets []client.Assignment,
) ([]client.Assignment, error) {
	if err := ResolveBudgets(ctx, s, account, budgets); err != nil {
		return nil, err
	}
	return putChanged(ctx, s, budgets, func(changed []client.Assignment) ([]client.Assignment, error) {
		return s.PutAssignments(ctx, account, changed)
	})
}

// ResolveBudgets fills in each budget's omitted time zone and anchor (the date that its periods are aligned to). The
// values come from the stored budget that it replaces, or else from the default budget that it overrides.
func ResolveBudgets(ctx context.Context, s *cli.Conn, account string, budgets []client.Assignment) error {
	useFirstAddresses(ctx, s, account, budgets)
	existing, err := readCadences(ctx, s, account, budgets)
	if err != nil {
		return err
	}
	listed := map[string]int{}
	for i := range budgets {
		listed[KindOfBudget(&budgets[i])]++
	}
	for i := range budgets {
		a := &budgets[i]
		cadences := existing.Of[KindOfBudget(a)]
		name, _, _ := strings.Cut(a.Subject, ":")
		for _, d := range existing.Defaults[[2]string{name, a.Entity}] {
			if len(cadences) == 0 && name != "" {
				cadences = CadencesLike(client.Budget{
					Capability: a.Capability, Cadence: a.Cadence, Models: a.Models,
				}, d.Budgets)
			}
		}
		// Several of the given budgets differ only in time zone or anchor date. To keep them apart, match each only
		// with stored budgets that have the same time zone and that agree on whether there is an anchor.
		if listed[KindOfBudget(a)] > 1 {
			cadences = slices.DeleteFunc(slices.Clone(cadences), func(c client.Cadence) bool {
				return cmp.Or(c.Timezone, "UTC") != cmp.Or(a.Cadence.Timezone, "UTC") || (c.Anchor == nil) != (a.Cadence.Anchor == nil)
			})
		}
		a.Cadence = resolveCadence(ctx, s, account, a.Cadence, cadences)
	}
	return nil
}

// resolveCadence fills in the omitted time zone and anchor (the date that periods are aligned to) of want, a budget's
// reset schedule. existing holds the schedules of the stored budgets that match the budget in all other respects.
func resolveCadence(
	ctx context.Context, s *cli.Conn, account string, want client.Cadence, existing []client.Cadence,
) client.Cadence {
	anchorIn := func(zone string) *time.Time {
		if want.Anchor == nil {
			return nil
		}
		return new(s.ReadAnchor(ctx, account, *want.Anchor, zone, existing))
	}
	accountZone := ""
	if len(existing) > 1 { // The account's time zone is needed only to choose among several budgets.
		accountZone = alignedZone(ctx, s, account)
	}
	if i := change.MeantCadence(want, existing, accountZone, anchorIn); i >= 0 {
		if meant := existing[i]; want.Anchor != nil &&
			// Release 0.5.0 read dates in UTC, so a stored budget's start time may not be midnight in its time zone.
			cli.FormatTime(anchorIn(meant.Timezone)) != cli.FormatTime(meant.Anchor) {
			fmt.Fprintf(s.Warnings, "warning: this budget already exists and does not reset at midnight in %[2]s, because it keeps its original start time, %[1]s. To make it reset at midnight, delete the budget and create it again.\n",
				cli.FormatTime(meant.Anchor), meant.Timezone)
		}
		return existing[i]
	}
	switch {
	case want.Timezone != "":
	case want.Anchor != nil && len(existing) > 0:
		want.Timezone = existing[0].Timezone
	// Fall back to the account's time zone. A start date must be read in some zone, and a dry run needs the zone to
	// find the matching stored budget.
	case want.Anchor != nil || s.IsDryRun:
		want.Timezone = alignedZone(ctx, s, account)
	}
	want.Anchor = anchorIn(want.Timezone)
	return want
}

// alignedZone returns the time zone that an account gives new budgets, or "" if the account cannot be read.
func alignedZone(ctx context.Context, s *cli.Conn, account string) string {
	if _, known := s.AlignedZones[account]; !known {
		a, _ := s.Account(ctx, account) // On an error the zone stays empty; the budget's write reports real faults.
		a.ID = account
		noteAlignment(s, a)
	}
	return s.AlignedZones[account]
}

func noteAlignment(s *cli.Conn, a client.Account) {
	s.AlignedZones = map[string]string{a.ID: a.Timezone}
}

// KindOfBudget returns a name built from all that identifies a budget, such as its entity, metric and period, except
// the time zone and the anchor date.
func KindOfBudget(a *client.Assignment) string { return cli.IdentityOf(a).Kind() }

// CadencesLike returns the cadences (reset schedules) of the stored budgets that have the same metric, period and
// models as b. Their time zones and anchor dates may differ from b's.
func CadencesLike(b client.Budget, stored []client.Budget) (all []client.Cadence) {
	kind := func(b client.Budget) string {
		return KindOfBudget(&client.Assignment{Capability: b.Capability, Cadence: b.Cadence, Models: b.Models})
	}
	for _, other := range stored {
		if kind(b) == kind(other) {
			all = append(all, other.Cadence)
		}
	}
	return all
}

// InheritCadences fills in each budget's omitted time zone and anchor (the date that its periods are aligned to) from
// the matching budget in stored. Both lists belong to one API key, policy or default.
func InheritCadences(ctx context.Context, s *cli.Conn, account string, budgets, stored []client.Budget) {
	for i, b := range budgets {
		budgets[i].Cadence = resolveCadence(ctx, s, account, b.Cadence, CadencesLike(b, stored))
	}
}

// BudgetsOfKeyDefaults returns the default budgets that apply to every API key in the account; a key's own budgets
// override them. It leaves out defaults that cover only part of the account, and returns nil if the defaults cannot be
// read.
func BudgetsOfKeyDefaults(ctx context.Context, s *cli.Conn, account string) (budgets []client.Budget) {
	defaults, _ := storedAs[client.Default](ctx, s, "defaults", account)
	for _, d := range defaults {
		if d.Type == schema.TypeKey && d.Under == account {
			budgets = append(budgets, d.Budgets...)
		}
	}
	return budgets
}

// maxReadSingly is the most budgets that are looked up one by one. For more, the account's budgets are listed once.
const maxReadSingly = 20

// readCadences reads the cadences (reset schedules) of the stored budgets that a write of the given budgets may
// replace, and of the default budgets that the write may override.
func readCadences(
	ctx context.Context, s *cli.Conn, account string, budgets []client.Assignment,
) (*cli.ExistingCadences, error) {
	if known := s.Cadences[account]; known != nil {
		return known, nil
	}
	stored, err := budgetsLike(ctx, s, account, budgets)
	if err != nil && !cli.IsHidden(err) {
		return nil, message.New("The time zones of the existing budgets could not be read: %w", err)
	}
	found := &cli.ExistingCadences{Of: map[string][]client.Cadence{}, Defaults: map[[2]string][]client.Default{}}
	for _, x := range stored {
		if a := x.(*client.Assignment); a.Policy == "" {
			kind := KindOfBudget(a)
			found.Of[kind] = append(found.Of[kind], a.Cadence)
		}
	}
	if len(budgets) > maxReadSingly || slices.ContainsFunc(budgets, func(a client.Assignment) bool { return a.Subject != "" }) {
		defaults, err := storedAs[client.Default](ctx, s, "defaults", account)
		if err != nil && !cli.IsHidden(err) {
			return nil, message.New("No time zone was given, and the default budget's time zone could not be read: %w", err)
		}
		for _, d := range defaults {
			key := [2]string{d.Subject, d.Under}
			found.Defaults[key] = append(found.Defaults[key], d)
		}
	}
	if len(budgets) > maxReadSingly {
		s.Cadences = map[string]*cli.ExistingCadences{account: found}
	}
	return found, nil
}

// budgetsLike returns the stored budgets that a write of the given budgets may change, and possibly others.
func budgetsLike(ctx context.Context, s *cli.Conn, account string, budgets []client.Assignment) (all []any, _ error) {
	if len(budgets) > maxReadSingly || s.Lists.HasWhole(account, "assignments") {
		return storedObjects(ctx, s, kindOf("assignments"), account, 0)
	}
	for _, a := range budgets {
		filter := client.AssignmentFilter{Entity: a.Entity, Capability: a.Capability, Subject: a.Subject}
		stored, err := client.Collect(s.Assignments(ctx, account, filter))
		if err != nil && !cli.IsHidden(err) {
			return nil, err
		}
		for i := range stored {
			all = append(all, &stored[i])
		}
	}
	return all, nil
}

// useFirstAddresses rewrites budgets for members to use each member's original email address, because stored budgets
// keep that address when the member's address changes.
func useFirstAddresses(ctx context.Context, s *cli.Conn, account string, budgets []client.Assignment) {
	const prefix = schema.SubjectMember + ":"
	if !slices.ContainsFunc(budgets, func(b client.Assignment) bool { return strings.HasPrefix(b.Subject, prefix) }) {
		return
	}
	members, isRead := s.MembersByAddress[account]
	if !isRead {
		// If the members cannot be listed, send the addresses as given: the cluster recognizes later addresses too.
		members, _ = membersByAddress(ctx, s, account)
		s.MembersByAddress = map[string]map[string]client.Member{account: members}
	}
	for i, b := range budgets {
		address, isMembers := strings.CutPrefix(schema.NormalSubject(b.Subject), prefix)
		if m, found := members[address]; isMembers && found {
			budgets[i].Subject = prefix + cmp.Or(m.LedgerEmail, m.Email)
		}
	}
}

// StoredCadence converts a cadence (a budget's reset period) to the form that a node validates, without the anchor.
func StoredCadence(c client.Cadence) schema.Cadence {
	return schema.Cadence{Every: schema.Every(c.Every), Count: int32(max(-1, min(c.Count, math.MaxInt32))), Timezone: c.Timezone}.Normal()
}
