package bill

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// bookedCost is the part of Cost that no call has: schema.CapBookedUSD.
const bookedCost = "booked_usd"

// Usage is what a ledger has of one model: in an hour, or in one line.
type Usage struct {
	At              int64
	Provider, Scope string // only lines have the scope
	Model           string
	Events          int64
	Amounts         map[string]int64
}

// Ledger is our side of a comparison: an account, as a node or a client reads it. Times are Unix milliseconds.
type Ledger interface {
	// Hours visits the sums of the account's hours that begin in [from, to), by model and perhaps by provider.
	Hours(ctx context.Context, from, to int64, byProvider bool, visit func(Usage) error) error
	Lines(ctx context.Context, from, to int64, visit func(Usage) error) error
	// DroppedUntil returns the latest time of a line that retention has dropped, or 0.
	DroppedUntil(ctx context.Context) (int64, error)
	Decimals(ctx context.Context, capability string) (int, error)
}

// Coverage says which calls a bill is for. The zero value has all.
type Coverage struct {
	Providers []string

	// Of a cost report. An account's provider may have the id of one of the cluster's, so the scope must agree, too.
	Scoped, OfAccount bool
	Models            []string // patterns, for calls that no gateway has recorded
}

// Covers reports whether usage belongs on the bill.
func (c *Coverage) Covers(u Usage) bool {
	isNamed := slices.Contains(c.Providers, u.Provider)
	switch {
	case !c.Scoped:
		return isNamed || len(c.Providers) == 0
	case u.Scope == "":
		return slices.ContainsFunc(c.Models, func(pattern string) bool { return modelname.Match(pattern, u.Model) })
	}
	return isNamed && c.OfAccount == (u.Scope == "account")
}

// LedgerError says why a ledger cannot be compared with this bill.
type LedgerError struct{ error }

// AddLedger adds the calls of an account in a zone, for the days of the bills. It takes the ledger's sums of hours, and
// reads lines only where those cannot tell: in an hour in which a day of the provider begins, and for a scope.
func (s *Sheet) AddLedger(ctx context.Context, l Ledger, zone period.Zone) error {
	from, to, _ := s.Span()
	add := func(u Usage) error { return s.addCalls(ctx, l, u) }
	if s.Coverage.Scoped {
		return l.Lines(ctx, from, to, add)
	}
	from, _ = zone.Period(period.EveryHour, from)
	split := map[int64]int64{} // the ends of hours by their starts
	err := l.Hours(ctx, from, to, len(s.Coverage.Providers) > 0, func(u Usage) error {
		_, end := zone.Period(period.EveryHour, u.At)
		if _, dayEnds := s.Days.Day(u.At); end <= dayEnds {
			return add(u)
		}
		split[u.At] = end
		return nil
	})
	if err != nil || len(split) == 0 {
		return err
	}
	starts := slices.Sorted(maps.Keys(split))
	for _, start := range starts {
		if err := l.Lines(ctx, start, split[start], add); err != nil {
			return err
		}
	}
	dropped, err := l.DroppedUntil(ctx) // last, so that it includes lines that were dropped meanwhile
	if err != nil || dropped < starts[0] {
		return err
	}
	const lacksLines = "The day %s starts partway through an hour in the account's time zone, so hourly totals cannot be used for it. " +
		"Its individual ledger lines are needed, but retention has removed those up to %s. Compare later days only."
	_, day := s.Days.Day(starts[0])
	return LedgerError{message.New(lacksLines, s.Days.Label(day), message.Time(dropped))}
}

// addCalls leaves out what was booked, which is on no bill for calls.
func (s *Sheet) addCalls(ctx context.Context, l Ledger, u Usage) error {
	booked, hasBooked := u.Amounts[bookedCost]
	if hasBooked && u.Events == 0 && booked == u.Amounts[Cost] {
		return nil
	}
	if u.Provider != "" && len(s.providers) <= maxListed && !slices.Contains(s.providers, u.Provider) {
		s.providers = append(s.providers, u.Provider)
	}
	isMatchedByModel := u.Provider == "" && !s.Coverage.Scoped && s.isBilled(u.Model)
	if !s.Coverage.Covers(u) && !isMatchedByModel {
		return nil
	}
	for capability, amount := range u.Amounts {
		if !s.Compares(capability) {
			continue
		}
		if capability == Cost {
			amount -= booked
		}
		decimals, err := l.Decimals(ctx, capability)
		if err != nil {
			return err
		}
		if err := s.Ours(u.At, u.Model, capability, amount, decimals); err != nil {
			return LedgerError{err}
		}
	}
	return nil
}

// isBilled reports whether a bill has a model of the ledger, on any day.
func (s *Sheet) isBilled(model string) bool {
	name, _ := s.Names.Of(model)
	return s.billed[billedAs(name)]
}

// billedAs is the same for a model's id, its snapshots and its display name.
func billedAs(model string) string { return likeness(words(modelname.Undated(model))) }

// ProviderNotes names a provider that AddLedger has not met, which is likely a typing error.
func (s *Sheet) ProviderNotes() (notes []string) {
	if len(s.providers) > maxListed {
		return nil
	}
	for _, id := range s.Coverage.Providers {
		if !slices.Contains(s.providers, id) {
			note := fmt.Sprintf("On these days, no call in the ledger names the provider %s, only %s", shown(id), listed(s.providers))
			notes = append(notes, strings.TrimSuffix(note, ", only ")+".")
		}
	}
	return notes
}
