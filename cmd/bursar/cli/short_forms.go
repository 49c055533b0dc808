package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/message"
)

// ParseBudget reads a budget as a person writes it. Its errors begin with the text. where is its flag or line, for warnings.
func (s *Conn) ParseBudget(ctx context.Context, text, where string) (b client.Budget, err error) {
	name, rest, named := strings.Cut(text, "=")
	amount, every, cut := strings.Cut(rest, "/")
	if !named || !cut {
		return b, UsageError{message.New("%s: A budget must have the form METRIC=LIMIT/PERIOD, such as usd=5.00/month.", text)}
	}
	capability, err := s.CapabilityByID(ctx, name)
	if err != nil {
		return b, fmt.Errorf("%s: %w", text, err)
	}
	every, models, listed := strings.Cut(every, "@")
	b = client.Budget{Capability: name, Cadence: client.ParseCadence(every)}
	if b.Limit, err = ParseLimit(amount, capability.Decimals); err != nil {
		return b, UsageError{fmt.Errorf("%s: %w", text, err)}
	}
	s.WarnOfThousands(where, amount, capability.Decimals)
	if listed {
		b.Models = strings.Split(models, ",")
	}
	return b, nil
}

// ParseBudgets reads the flags --budget.
func (s *Conn) ParseBudgets(ctx context.Context, texts []string) (budgets []client.Budget, err error) {
	for _, text := range texts {
		b, err := s.ParseBudget(ctx, text, "--budget "+text)
		if err != nil {
			return nil, fmt.Errorf("--budget %w", err)
		}
		budgets = append(budgets, b)
	}
	return budgets, nil
}

// ParseAllowance is ParseBudget for an allowance.
func (s *Conn) ParseAllowance(ctx context.Context, text, where string) (*client.PlanAllowance, error) {
	b, err := s.ParseBudget(ctx, text, where)
	if err != nil {
		return nil, err
	}
	if b.Limit == nil || len(b.Models) > 0 {
		return nil, UsageError{message.New("%s is not a valid allowance. Give a fixed amount and a period, without any model names, such as credits=1000/month.", text)}
	}
	return &client.PlanAllowance{Capability: b.Capability, Amount: *b.Limit, Cadence: b.Cadence}, nil
}

// ParseRate reads a rate limit as a person writes it. Its errors begin with the text.
func (s *Conn) ParseRate(ctx context.Context, text string) (l client.RateLimit, err error) {
	name, rest, named := strings.Cut(text, "=")
	amount, every, cut := strings.Cut(rest, "/")
	if !named || !cut {
		return l, UsageError{message.New("%s: A rate limit must have the form METRIC=LIMIT/PERIOD, such as requests=60/minute.", text)}
	}
	capability, err := s.CapabilityByID(ctx, name)
	if err != nil {
		return l, fmt.Errorf("%s: %w", text, err)
	}
	every, burst, bursts := strings.Cut(every, ",")
	l = client.RateLimit{Capability: name, Every: every}
	if l.Limit, err = ParseAmount(amount, capability.Decimals); err == nil && bursts {
		l.Burst, err = ParseAmount(burst, capability.Decimals)
	}
	if err != nil {
		return l, UsageError{fmt.Errorf("%s: %w", text, err)}
	}
	return l, nil
}

// FlagAmount reads a flag's amount of a capability. It may be empty.
func (s *Conn) FlagAmount(ctx context.Context, of, flag, text string) (int64, error) {
	if text == "" {
		return 0, nil
	}
	if of == "" {
		return 0, UsageError{message.New("%s applies to a budget, but this command names none. Add one, such as --budget usd=5/month.", flag)}
	}
	capability, err := s.CapabilityByID(ctx, of)
	if err != nil {
		return 0, err
	}
	n, err := ParseAmount(text, capability.Decimals)
	if err != nil {
		return 0, UsageError{fmt.Errorf("%s: %w", flag, err)}
	}
	return n, nil
}
