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

// WithModels adds to a budget's text the models that it is for, as --budget takes them.
func WithModels(text string, models []string) string {
	if len(models) == 0 {
		return text
	}
	return text + "@" + strings.Join(models, ",")
}

// defaultEntry is a default in a file. Its further keys are options for all of its budgets.
type defaultEntry struct {
	client.Default
	Timezone        string `json:"timezone"`
	Soft            bool   `json:"soft"`
	AlertThresholds []int  `json:"alert_thresholds"`
	LowBalance      string `json:"low_balance"`
}

// budgets returns the default's budgets with those options.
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

// PutDefault writes a default, whose budgets keep their time zones and anchors: in another, everybody would get a new budget.
// Like the exceptions of members, its team limits stay unless it lists them.
func PutDefault(ctx context.Context, s *cli.Conn, account string, d client.Default) (client.Default, error) {
	var was client.Default
	keepsTeams := d.Subject == "member" && d.TeamLimits == nil
	isListed := s.Listed.Find(d.ID) != nil
	needsZone := slices.ContainsFunc(d.Budgets, func(b client.Budget) bool { return b.Cadence.Timezone == "" })
	hasAnchor := slices.ContainsFunc(d.Budgets, func(b client.Budget) bool { return b.Cadence.Anchor != nil })
	var err error
	if keepsTeams || needsZone || hasAnchor {
		was, err = listedOr(ctx, s, account, d.ID, s.Default)
		if err != nil && !cli.IsHidden(err) {
			return was, message.New("The default budget's time zone and team limits could not be read: %w", err)
		}
	}
	if keepsTeams {
		d.TeamLimits = slices.Clone(was.TeamLimits)
	}
	if !needsZone {
		for i, b := range d.Budgets {
			if anchor := b.Cadence.Anchor; anchor != nil {
				d.Budgets[i].Cadence.Anchor = new(s.ReadAnchor(ctx, account, *anchor, b.Cadence.Timezone,
					CadencesLike(b, was.Budgets)))
			}
		}
		was.Budgets = nil
	} else {
		if errors.Is(err, client.ErrForbidden) { // as it is for a new one, if the caller reads only some places
			_, err = cli.First(s.Defaults(ctx, account), 1)
		}
		if err != nil && !errors.Is(err, client.ErrNotFound) {
			return was, message.New("No time zone was given, and the default budget's time zone could not be read: %w", err)
		}
	}
	InheritCadences(ctx, s, account, d.Budgets, was.Budgets)
	for i, l := range d.TeamLimits { // so that a dry run finds the stored ones
		like := CadencesLike(client.Budget{Capability: l.Capability, Cadence: l.Cadence, Models: l.Models}, d.Budgets)
		if len(like) == 1 {
			d.TeamLimits[i].Cadence = like[0]
		}
	}
	if skipsListed(ctx, s, &d) {
		return d, nil
	}
	if keepsTeams && isListed { // it is read again, since the write must not undo a team limit that is newer than the list
		d.TeamLimits = nil
		return PutDefault(ctx, s, account, d)
	}
	return s.PutDefault(ctx, account, d)
}
