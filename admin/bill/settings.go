package bill

import (
	"cmp"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/message"
)

// Settings say how a file is read and compared, as a person has typed them.
type Settings struct {
	Map, Where, ExchangeRates, Aliases, Only           []string
	Delimiter, DateFormat, Decimal, CostUnit, Timezone string
	Tolerance, AmountTolerance                         string
}

// SettingError says which setting is wrong, by its field in the API and by its flag.
type SettingError struct {
	Field, Flag string
	Err         error
}

// Comparison is the work of comparing some bills with a ledger.
type Comparison struct {
	Read    Options
	Sheet   Sheet
	Allowed Tolerance
}

// Options returns how files are read.
func (s *Settings) Options() (o Options, _ *SettingError) {
	name := cmp.Or(s.Timezone, "UTC")
	zone, err := period.Location(name)
	if err != nil {
		return o, &SettingError{"timezone", "--timezone", message.New("There is no time zone %s. Use a name such as Europe/Berlin or UTC.", shown(name))}
	}
	o.Days = Calendar{Zone: zone, Day: period.Newest().Zone(name).Day}
	o.Shift, o.Comma, o.Decimal = Shifts[s.CostUnit], Commas[s.Delimiter], Decimals[s.Decimal]
	if o.Decimal == 0 && s.Decimal != "" {
		return o, &SettingError{"decimal", "--decimal", message.New("The decimal separator must be point or comma.")}
	}
	if len(s.Map) > 0 {
		if o.Map, err = ParseMapping(s.Map); err != nil {
			return o, &SettingError{"map", "--map", err}
		}
	}
	if s.DateFormat != "" {
		if o.Layout, err = DateLayout(s.DateFormat); err != nil {
			return o, &SettingError{"date_format", "--date-format", err}
		}
	}
	if o.Rates, err = ParseRates(s.ExchangeRates); err != nil {
		return o, &SettingError{"exchange_rates", "--exchange-rate", err}
	}
	for _, text := range s.Where {
		condition, err := ParseEqual(text)
		if err != nil {
			return o, &SettingError{"where", "--where", err}
		}
		o.Where = append(o.Where, condition)
	}
	return o, nil
}

// Comparison returns a comparison that has neither side yet.
func (s *Settings) Comparison() (*Comparison, *SettingError) {
	read, wrong := s.Options()
	if wrong != nil {
		return nil, wrong
	}
	c := &Comparison{Read: read, Sheet: Sheet{Days: read.Days, Names: Names{Only: s.Only}}}
	for _, text := range s.Aliases {
		alias, err := ParseAlias(text)
		if err != nil {
			return nil, &SettingError{"aliases", "--alias", err}
		}
		c.Sheet.Names.Aliases = append(c.Sheet.Names.Aliases, alias)
	}
	var err error
	if c.Allowed.Cost, err = parseTolerance(s.Tolerance); err != nil {
		return nil, &SettingError{"tolerance", "--tolerance", err}
	}
	if c.Allowed.Other, err = parseTolerance(s.AmountTolerance); err != nil {
		return nil, &SettingError{"amount_tolerance", "--amount-tolerance", err}
	}
	return c, nil
}

func parseTolerance(text string) (Amount, error) {
	a, err := ParseAmount(cmp.Or(text, "0"), 0)
	switch {
	case err != nil:
		return a, message.New("%s is not a valid tolerance. %w", shown(text), err)
	case a.Sign() < 0:
		return a, message.New("The tolerance cannot be negative.")
	}
	return a, nil
}
