package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/message"
)

// ParseBudget parses a budget of the form METRIC=LIMIT/PERIOD[@MODEL,...], such as usd=5.00/month. Error messages begin
// with the input text. The where argument names the budget's flag or line in a file, for warnings.
func (s *Conn) ParseBudget(ctx context.Context, text, where string) (budget client.Budget, err error) {
	name, rest, named := strings.Cut(text, "=")
	amount, every, cut := strings.Cut(rest, "/")
	if !named || !cut {
		return budget, UsageError{message.New("%s: A budget must have the form METRIC=LIMIT/PERIOD, such as usd=5.00/month.", text)}
	}
	capability, err := s.CapabilityByID(ctx, name)
	if err != nil {
		return budget, fmt.Errorf("%s: %w", text, err)
	}
	every, models, listed := strings.Cut(every, "@")
	budget = client.Budget{Capability: name, Cadence: client.ParseCadence(every)}
	if budget.Limit, err = ParseLimit(amount, capability.Decimals); err != nil {
		return budget, UsageError{fmt.Errorf("%s: %w", text, err)}
	}
	s.WarnOfThousands(where, amount, capability.Decimals)
	if listed {
		budget.Models = strings.Split(models, ",")
	}
	return budget, nil
}

// ParseBudgets parses the values of the repeatable flag --budget.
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

// ParseAllowance parses a plan's allowance, such as credits=1000/month. It rejects "unlimited" and model names.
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

// ParseRate parses METRIC=LIMIT/PERIOD[,BURST], such as requests=60/minute. Error messages begin with the parsed text.
func (s *Conn) ParseRate(ctx context.Context, text string) (rate client.RateLimit, err error) {
	name, rest, named := strings.Cut(text, "=")
	amount, every, cut := strings.Cut(rest, "/")
	if !named || !cut {
		return rate, UsageError{message.New("%s: A rate limit must have the form METRIC=LIMIT/PERIOD, such as requests=60/minute.", text)}
	}
	capability, err := s.CapabilityByID(ctx, name)
	if err != nil {
		return rate, fmt.Errorf("%s: %w", text, err)
	}
	every, burst, bursts := strings.Cut(every, ",")
	rate = client.RateLimit{Capability: name, Every: every}
	if rate.Limit, err = ParseAmount(amount, capability.Decimals); err == nil && bursts {
		rate.Burst, err = ParseAmount(burst, capability.Decimals)
	}
	if err != nil {
		return rate, UsageError{fmt.Errorf("%s: %w", text, err)}
	}
	return rate, nil
}

// FlagAmount parses a flag's value as an amount of the given metric. An empty value gives 0.
func (s *Conn) FlagAmount(ctx context.Context, metric, flag, text string) (int64, error) {
	if text == "" {
		return 0, nil
	}
	if metric == "" {
		return 0, UsageError{message.New("%s applies to a budget, but this command names none. Add one, such as --budget usd=5/month.", flag)}
	}
	capability, err := s.CapabilityByID(ctx, metric)
	if err != nil {
		return 0, err
	}
	n, err := ParseAmount(text, capability.Decimals)
	if err != nil {
		return 0, UsageError{fmt.Errorf("%s: %w", flag, err)}
	}
	return n, nil
}
