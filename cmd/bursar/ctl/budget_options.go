package ctl

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/message"
)

// budgetOptions are the flags of a budget wherever it is written: for an entity, a key, a policy or a default. They
// are for the budgets of the same command. Each command embeds them with a prefix for their variables.
type budgetOptions struct {
	Timezone        string `option:"cadence.timezone" env:"TIMEZONE" help:"IANA time zone in which the budget resets, such as Europe/Berlin. By default, an existing budget keeps its time zone, and a new budget uses the account's." placeholder:"ZONE"`
	Anchor          moment `option:"cadence.anchor" env:"ANCHOR" help:"A date or time on which the budget resets, in the budget's time zone. For example, 2027-01-15 resets a monthly budget on every 15th. Default: unchanged, or the start of each calendar period for a new budget." placeholder:"TIME"`
	Hard            bool   `option:"enforcement" env:"HARD" xor:"enforcement" help:"Hard limit: refuse calls at the limit (the default)."`
	Soft            bool   `option:"enforcement" env:"SOFT" xor:"enforcement" help:"Soft limit: allow calls past the limit, and flag them as over budget."`
	AlertThresholds []int  `option:"alert_thresholds" list:"whole" env:"ALERT_THRESHOLDS" help:"Percentages of the limit at which to alert." placeholder:"PERCENT"`
	CarryOver       string `option:"carry_over.max" env:"CARRY_OVER" help:"Carry unused budget over to the next period, up to this amount." placeholder:"AMOUNT"`
	Debt            bool   `option:"carry_over.debt" env:"DEBT" help:"Deduct any amount spent over the limit from the next period's budget."`
	LowBalance      string `option:"low_balance" env:"LOW_BALANCE" help:"Send an alert when the prepaid credit balance falls to this amount. Only for a budget that never resets." placeholder:"AMOUNT"`
}

// applyTo gives budgets the options that they do not have themselves. An option for one kind of budget, those that reset
// or those that do not, goes to that kind alone, and is an error if there is none.
func (o *budgetOptions) applyTo(ctx context.Context, s *Conn, budgets []client.Budget) error {
	resets := func(b client.Budget) bool { return b.Cadence.Every != "never" }
	allReset := !slices.ContainsFunc(budgets, func(b client.Budget) bool { return !resets(b) })
	noneResets := !slices.ContainsFunc(budgets, resets)
	for i := range budgets {
		b := &budgets[i]
		b.Cadence.Timezone = cmp.Or(b.Cadence.Timezone, o.Timezone)
		takesPeriodOptions := resets(*b) || noneResets
		takesCreditOptions := !resets(*b) || allReset
		if takesPeriodOptions {
			b.Cadence.Anchor = cmp.Or(b.Cadence.Anchor, o.Anchor.orNil())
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
			b.CarryOver.Max, err = s.flagAmount(ctx, b.Capability, "--carry-over", o.CarryOver)
		}
		if err == nil && b.LowBalance == 0 && takesCreditOptions {
			b.LowBalance, err = s.flagAmount(ctx, b.Capability, "--low-balance", o.LowBalance)
		}
		if err != nil {
			return err
		}
		if b.LowBalance != 0 && resets(*b) {
			return UsageError{message.New("This budget resets, so it cannot have a low-balance alert. Leave out --low-balance, or use a budget that never resets, such as credits=0/never.")}
		}
	}
	return nil
}

// flagAmount reads a flag's amount of a capability. It may be empty.
func (s *Conn) flagAmount(ctx context.Context, of, flag, text string) (int64, error) {
	if text == "" {
		return 0, nil
	}
	if of == "" {
		return 0, UsageError{message.New("%s applies to a budget, but this command names none. Add one, such as --budget usd=5/month.", flag)}
	}
	capability, err := s.capability(ctx, of)
	if err != nil {
		return 0, err
	}
	n, err := parseAmount(text, capability.Decimals)
	if err != nil {
		return 0, UsageError{fmt.Errorf("%s: %w", flag, err)}
	}
	return n, nil
}

// budgetsWith returns the budgets of the flags --budget, with their options. Options without a budget are
// for all that are stored: a budget without a capability carries them.
func (s *Conn) budgetsWith(ctx context.Context, texts []string, o *budgetOptions) ([]client.Budget, error) {
	budgets, err := s.parseBudgets(ctx, texts)
	if err != nil {
		return nil, err
	}
	if len(budgets) == 0 && s.changes != nil && s.changes.namesOptions {
		needsBudget := message.New("Options such as --soft and --timezone apply to a budget, but this command names none. Add one, such as --budget usd=5/month.")
		if s.changes.edit == nil || s.changes.edit.resets {
			return nil, UsageError{needsBudget}
		}
		s.changes.edit.incomplete = needsBudget
		budgets = []client.Budget{{}}
	}
	return budgets, o.applyTo(ctx, s, budgets)
}

// budgetFlags are budgets as a person writes them.
type budgetFlags struct {
	Budget []string `names:"budgets" sep:"none" help:"A budget to add, such as usd=5.00/month or usd=2/5h. To count only some models, write usd=5.00/month@claude-opus-*. Repeatable." placeholder:"METRIC=LIMIT/PERIOD"`
}

// parseBudgets reads the flags --budget.
func (s *Conn) parseBudgets(ctx context.Context, texts []string) (budgets []client.Budget, err error) {
	for _, text := range texts {
		b, err := s.parseBudget(ctx, text, "--budget "+text)
		if err != nil {
			return nil, fmt.Errorf("--budget %w", err)
		}
		budgets = append(budgets, b)
	}
	return budgets, nil
}

// parseBudget reads a budget as a person writes it. Its errors begin with the text. where is its flag or line, for warnings.
func (s *Conn) parseBudget(ctx context.Context, text, where string) (b client.Budget, err error) {
	name, rest, named := strings.Cut(text, "=")
	amount, every, cut := strings.Cut(rest, "/")
	if !named || !cut {
		return b, UsageError{message.New("%s: A budget must have the form METRIC=LIMIT/PERIOD, such as usd=5.00/month.", text)}
	}
	capability, err := s.capability(ctx, name)
	if err != nil {
		return b, fmt.Errorf("%s: %w", text, err)
	}
	every, models, listed := strings.Cut(every, "@")
	b = client.Budget{Capability: name, Cadence: client.ParseCadence(every)}
	if b.Limit, err = parseLimit(amount, capability.Decimals); err != nil {
		return b, UsageError{fmt.Errorf("%s: %w", text, err)}
	}
	s.warnOfThousands(where, amount, capability.Decimals)
	if listed {
		b.Models = strings.Split(models, ",")
	}
	return b, nil
}
