package ctl

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

// budgetRef names a budget in a command: by its id, or by who has it.
type budgetRef struct {
	Account    string `arg:"" help:"ID of the account."`
	Assignment string `arg:"" help:"The budget's owner, or a budget ID from bursar budget list. The owner can be an entity such as a team, a key ID, a member's email, or an end user, session or tag such as end_user:u-17."`

	Metric string `env:"-" help:"If the owner has several budgets, choose the one with this metric, such as usd." placeholder:"METRIC"`
	Period string `env:"-" help:"If the owner has several budgets, choose the one with this period, such as day." placeholder:"PERIOD"`

	Customer string `env:"-" help:"If the owner is an end user, session or tag, choose its budget within this customer." placeholder:"ID"`
}

// budgetUse says what a command does with a budget.
type budgetUse struct {
	credits bool // it needs one that never resets
	adds    bool // to it, so a member who has made no call yet is admitted to their default
}

// find replaces who has a budget by the budget's id, and returns its capability.
func (ref *budgetRef) find(ctx context.Context, s *cli.Conn, use budgetUse) (client.Capability, error) {
	if strings.HasPrefix(ref.Assignment, "asg_") {
		return capabilityOf(ctx, s, ref.Account, ref.Assignment)
	}
	all, err := ref.budgets(ctx, s, use)
	if err != nil {
		return client.Capability{}, err
	}
	all = slices.DeleteFunc(all, func(b client.Assignment) bool {
		otherMetric := ref.Metric != "" && b.Capability != ref.Metric
		otherPeriod := ref.Period != "" && b.Cadence.Period() != client.ParseCadence(ref.Period).Period()
		takesNoCredits := b.Cadence.Every != "never" || b.Policy != ""
		isUnfit := use.credits && takesNoCredits
		return otherMetric || otherPeriod || isUnfit
	})
	// A budget for some calls is meant only if there is none for all.
	if general := slices.DeleteFunc(slices.Clone(all), func(b client.Assignment) bool { return len(b.Models)+len(b.Scope) > 0 }); len(general) > 0 {
		all = general
	}
	if len(all) > 1 && ref.Customer == "" {
		all = preferOutsideCustomers(ctx, s, ref.Account, all)
	}
	switch {
	case len(all) == 0 && use.credits:
		return client.Capability{}, message.New("No budget that can hold credits was found for %[1]q. Put %[1]q on a plan, or give them a budget that never resets. To check the name and see the existing budgets, run: %[2]s", ref.Assignment, input.Command("budget list %s", ref.Account))
	case len(all) == 0:
		return client.Capability{}, message.New("No matching budget was found for %s. To see the budgets that you may read, run: %s",
			cli.Visible(ref.Assignment), input.Command("budget list %s", ref.Account))
	case len(all) > 1:
		names := cli.Mapped(all, func(b client.Assignment) string {
			name := cli.IdentityOf(&b).Name()
			if b.Policy != "" {
				name += " from policy " + b.Policy
			}
			if b.Subject != "" {
				name += " at " + b.Entity
			}
			return b.ID + "  " + cli.Visible(name)
		})
		return client.Capability{}, cli.UsageError{Err: message.New("%q has %d budgets. Choose one with --metric, --period or --customer, or give its ID:\n  %s",
			ref.Assignment, len(all), strings.Join(names, "\n  "))}
	}
	ref.Assignment = all[0].ID
	return s.CapabilityByID(ctx, all[0].Capability)
}

// preferOutsideCustomers leaves out the budgets that customers have from a default above them, if others remain. So a
// customer's key cannot change what a command means by naming the same value.
func preferOutsideCustomers(
	ctx context.Context, s *cli.Conn, account string, all []client.Assignment,
) []client.Assignment {
	defaults, _ := client.Collect(s.Defaults(ctx, account)) // a caller who may not read them has to choose
	isInherited := func(b client.Assignment) bool {
		isAbove := func(d client.Default) bool { return d.ID == b.Default && d.Under != b.Entity }
		return b.Subject != "" && slices.ContainsFunc(defaults, isAbove)
	}
	if outside := slices.DeleteFunc(slices.Clone(all), isInherited); len(outside) > 0 {
		return outside
	}
	return all
}

// budgets returns the budgets of whom the argument names. An entity's id may look like a subject's value, and comes first.
func (ref *budgetRef) budgets(ctx context.Context, s *cli.Conn, use budgetUse) ([]client.Assignment, error) {
	who := ref.Assignment
	own, err := client.Collect(s.Assignments(ctx, ref.Account, client.AssignmentFilter{Entity: who}))
	own = slices.DeleteFunc(own, func(b client.Assignment) bool { return b.Subject != "" })
	if len(own) > 0 || !strings.ContainsAny(who, ":@") {
		return own, err
	}
	if !strings.Contains(who, ":") {
		who = schema.SubjectMember + ":" + who
	}
	filter := client.AssignmentFilter{Entity: ref.Customer, Subject: who}
	all, err := client.Collect(s.Assignments(ctx, ref.Account, filter))
	if err != nil || len(all) > 0 {
		return all, err
	}
	if use.adds {
		if err = admitToOnlyDefault(ctx, s, ref.Account, ref.Customer, who); err == nil {
			all, err = client.Collect(s.Assignments(ctx, ref.Account, filter))
		}
	}
	email, isMember := strings.CutPrefix(who, schema.SubjectMember+":")
	seesNone := err == nil && len(all) == 0
	mayBeLead := seesNone || cli.IsHidden(err)
	if isMember && mayBeLead && !use.credits {
		if led := budgetsSeenByLead(ctx, s, ref.Account, email); len(led) > 0 {
			return led, nil
		}
	}
	return all, err
}

// budgetsSeenByLead returns a member's budgets as the member's page has them. They are usually set above the team,
// where its lead cannot list budgets. It returns none if the caller has no such page.
func budgetsSeenByLead(ctx context.Context, s *cli.Conn, account, email string) (all []client.Assignment) {
	id, err := (&memberRef{Account: account, Member: email}).id(ctx, s)
	if err != nil {
		return nil
	}
	activity, err := s.Activity(ctx, account, id)
	if err != nil {
		return nil
	}
	for _, a := range activity.Budgets {
		if a.Of == client.OfMember {
			all = append(all, client.Assignment{ID: a.Assignment, Capability: a.Capability, Models: a.Models, Cadence: client.ParseCadence(a.Every)})
		}
	}
	return all
}

// admitToOnlyDefault gives a subject's value its budgets before its first call, if it is clear from where.
func admitToOnlyDefault(ctx context.Context, s *cli.Conn, account, customer, subject string) error {
	name, value, _ := strings.Cut(subject, ":")
	defaults, err := client.Collect(s.Defaults(ctx, account))
	if err != nil && !cli.IsHidden(err) {
		return err
	}
	defaults = slices.DeleteFunc(defaults, func(d client.Default) bool { return d.Subject != name })
	if len(defaults) == 0 {
		return nil
	}
	if slices.ContainsFunc(defaults, func(d client.Default) bool { return d.Under != defaults[0].Under }) {
		return message.New("%s has no budget yet, and several default budgets could apply. Run this command, replacing DEFAULT with the ID of the default budget that you want: %s", cli.Visible(value), input.Command("default admit %s DEFAULT %s", account, value))
	}
	if _, err := s.PutSubjectValueWithin(ctx, account, defaults[0].ID, customer, value); err != nil {
		return err
	}
	fmt.Fprintf(s.Warnings, "warning: %s has never made a call, so check that the name is spelled correctly. A budget was created for this name from the default budget %s.\n", cli.Visible(value), cli.Visible(defaults[0].ID))
	return nil
}
