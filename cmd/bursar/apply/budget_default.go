package apply

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

// defaultEntry is a default (budgets that each matching spender gets automatically) as a configuration file lists it.
// The extra fields are options for all its budgets.
type defaultEntry struct {
	client.Default
	Timezone        string `json:"timezone"`
	Soft            bool   `json:"soft"`
	AlertThresholds []int  `json:"alert_thresholds"`
	LowBalance      string `json:"low_balance"`
}

// budgets returns a copy of the default's budgets with the entry's shared options applied.
func (d *defaultEntry) budgets(ctx context.Context, s *cli.Conn) ([]client.Budget, error) {
	budgets, options := slices.Clone(d.Budgets), BudgetOptions{
		Timezone: d.Timezone, Soft: d.Soft, AlertThresholds: d.AlertThresholds, LowBalance: d.LowBalance,
	}
	return budgets, options.ApplyTo(ctx, s, budgets)
}

func (d *defaultEntry) apply(ctx context.Context, s *cli.Conn, account string) (_ client.Default, err error) {
	x := d.Default
	if x.Budgets, err = d.budgets(ctx, s); err != nil {
		return x, err
	}
	return PutDefault(ctx, s, account, x)
}

// PutDefault writes a default, which gives each matching spender its own budgets. The budgets inherit omitted time
// zones and anchors from the stored default, because a change to either would give every spender a new budget. A
// default for members keeps the stored per-team limits if TeamLimits is nil.
func PutDefault(ctx context.Context, s *cli.Conn, account string, d client.Default) (client.Default, error) {
	var stored client.Default
	keepsTeams := d.Subject == "member" && d.TeamLimits == nil
	isListed := s.Listed.Find(d.ID) != nil
	needsZone := slices.ContainsFunc(d.Budgets, func(b client.Budget) bool { return b.Cadence.Timezone == "" })
	hasAnchor := slices.ContainsFunc(d.Budgets, func(b client.Budget) bool { return b.Cadence.Anchor != nil })
	var err error
	if keepsTeams || needsZone || hasAnchor {
		stored, err = listedOr(ctx, s, account, d.ID, s.Default)
		if err != nil && !cli.IsHidden(err) {
			return stored, message.New("The default budget's time zone and team limits could not be read: %w", err)
		}
	}
	if keepsTeams {
		d.TeamLimits = slices.Clone(stored.TeamLimits)
	}
	if !needsZone {
		for i, b := range d.Budgets {
			if anchor := b.Cadence.Anchor; anchor != nil {
				d.Budgets[i].Cadence.Anchor = new(s.ReadAnchor(ctx, account, *anchor, b.Cadence.Timezone,
					CadencesLike(b, stored.Budgets)))
			}
		}
		stored.Budgets = nil
	} else {
		// A user limited to some entities gets 403, not 404, for a default that does not exist. If the user can list
		// defaults, treat this default as new.
		if errors.Is(err, client.ErrForbidden) {
			_, err = cli.First(s.Defaults(ctx, account), 1)
		}
		if err != nil && !errors.Is(err, client.ErrNotFound) {
			return stored, message.New("No time zone was given, and the default budget's time zone could not be read: %w", err)
		}
	}
	InheritCadences(ctx, s, account, d.Budgets, stored.Budgets)
	// Copy the time zone and anchor date of the default's matching budget into each per-team limit, so that a dry run
	// can match the limit with the stored one.
	for i, l := range d.TeamLimits {
		like := CadencesLike(client.Budget{Capability: l.Capability, Cadence: l.Cadence, Models: l.Models}, d.Budgets)
		if len(like) == 1 {
			d.TeamLimits[i].Cadence = like[0]
		}
	}
	if skipsListed(ctx, s, &d) {
		return d, nil
	}
	// Read the default again, so that the write does not undo a per-team limit set since the list was read.
	if keepsTeams && isListed {
		d.TeamLimits = nil
		return PutDefault(ctx, s, account, d)
	}
	return s.PutDefault(ctx, account, d)
}

// WithModels appends "@" and a list of models to a budget's text, in the syntax of --budget.
func WithModels(text string, models []string) string {
	if len(models) == 0 {
		return text
	}
	return text + "@" + strings.Join(models, ",")
}
