package litellm

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/sorting"
)

const (
	day = 24 * time.Hour
	// minLifetime is how long a key must still be valid, so that it does not expire while it is imported.
	minLifetime = 10 * time.Minute
	// foreverYears is how long the spend counts against a budget that never resets.
	foreverYears = 100
)

// Identity is equal for budgets that an import takes for the same. The time of the reset is not in it,
// since a later export may have another.
func Identity(a client.Assignment) string {
	models := slices.Clone(a.Models)
	for i := range models {
		models[i] = modelname.Fold(models[i])
	}
	sorting.Strings(models)
	fields := []string{a.Entity, schema.FoldedSubject(a.Subject), a.Capability, a.Cadence.Period()}
	return strings.Join(append(fields, slices.Compact(models)...), "\x00")
}

func (b *Budget) terms() client.Budget {
	return client.Budget{Capability: b.Capability, Limit: b.Limit, Cadence: b.Cadence, Enforcement: b.Enforcement, AlertThresholds: b.AlertThresholds, Models: b.Models}
}

// or fills what l leaves open from other.
func (l limits) or(other limits) limits {
	l.MaxBudget, l.SoftBudget = cmp.Or(l.MaxBudget, other.MaxBudget), cmp.Or(l.SoftBudget, other.SoftBudget)
	l.RPM, l.TPM, l.TPD, l.Parallel = cmp.Or(l.RPM, other.RPM), cmp.Or(l.TPM, other.TPM), cmp.Or(l.TPD, other.TPD), cmp.Or(l.Parallel, other.Parallel)
	if l.Duration == "" {
		l.Duration, l.ResetAt = other.Duration, other.ResetAt
	}
	if len(l.Windows) == 0 {
		l.Windows = other.Windows
	}
	if len(l.PerModel) == 0 {
		l.PerModel = other.PerModel
	}
	return l
}

// withTable returns a copy of r that has the limits of the shared budget which r refers to.
func (p *planner) withTable(r *row) *row {
	own := *r
	table := cmp.Or(r.Table, p.export.rows[kindBudget][r.BudgetID])
	if table != nil {
		p.referred[table.BudgetID] = true
		if own.limits = own.or(table.limits); len(own.Models) == 0 {
			own.Models = table.AllowedModels
		}
	} else if r.BudgetID != "" {
		p.problem(r.where, "This row uses the budget %.60q, which is not in the files that you gave. Save the response of LiteLLM's /budget/list to a file, and include that file in the import.", r.BudgetID)
	}
	return &own
}

// budgets returns a row's budgets, without an entity.
func (p *planner) budgets(r *row) (all []Budget) {
	add := func(field string, w window, spend float64, models []string) *Budget {
		b, ok := p.budget(r.where, field, w, spend)
		if !ok {
			return nil
		}
		if b.Models = models; len(models) > schema.MaxModels {
			p.problem(r.where, "%s applies to a group of %d models, which is too many for one budget. Reduce the group to at most %d models, or remove this budget from the row.", field, len(models), schema.MaxModels)
		}
		at := slices.IndexFunc(all, func(o Budget) bool { return Identity(o.Assignment) == Identity(b.Assignment) })
		if at < 0 {
			at, all = len(all), append(all, b)
		} else {
			p.note(Changed, r.where, "%s and another budget in this row have the same period. Only the lower of the two limits is imported.", field)
			all[at].Limit, all[at].Enforcement = new(min(*all[at].Limit, *b.Limit)), ""
		}
		return &all[at]
	}
	main := window{MaxBudget: r.MaxBudget, Duration: r.Duration, ResetAt: r.ResetAt}
	switch b := add("max_budget", main, r.Spend, nil); {
	case r.SoftBudget == nil:
	case r.MaxBudget == nil:
		main.MaxBudget = r.SoftBudget
		if b = add("soft_budget", main, r.Spend, nil); b != nil {
			b.Enforcement = string(schema.Soft)
		}
	case b != nil && *r.SoftBudget < *r.MaxBudget:
		b.AlertThresholds = []int{max(1, int(math.Round(100**r.SoftBudget / *r.MaxBudget)))}
	}
	for _, w := range r.Windows {
		add("budget_limits", w, 0, nil)
	}
	for _, model := range sorting.Keys(r.PerModel) {
		add("model_max_budget", r.PerModel[model], 0, p.grant(r.where, []string{model}).models)
	}
	if len(r.Windows)+len(r.PerModel) > 0 {
		p.note(Unlimited, r.where, "The budgets from budget_limits and model_max_budget start with nothing spent, because the export does not include their spend.")
	}
	if len(all) > access.MaxBudgets {
		p.problem(r.where, "This row has %d budgets, which is too many. Keep at most %d.", len(all), access.MaxBudgets)
	}
	return all
}

func (p *planner) budget(where, field string, w window, spend float64) (b Budget, ok bool) {
	limit, duration := cmp.Or(w.MaxBudget, w.Limit), cmp.Or(w.Duration, w.Period)
	if limit == nil {
		return b, false
	}
	if *limit < 0 || math.IsNaN(*limit) {
		p.problem(where, "%s is %v, but must be 0 or more.", field, *limit)
		return b, false
	}
	cadence, exact := cadenceOf(duration)
	if cadence.Every == "" {
		p.problem(where, "%s has the duration %.40q, which is not valid. Write it like 30m, 24h, 7d or 1mo.", field, duration)
		return b, false
	}
	onWire := client.Cadence{Every: string(cadence.Every), Count: int(cadence.Count)}
	if !exact {
		p.note(Changed, where, "%s resets every %s, which Bursar does not support. The budget is imported with the same limit and this period: %s.", field, duration, strings.Replace(onWire.Period(), "never", "lifetime", 1))
	}
	b = Budget{
		Where: where, Spent: nanos(spend), Until: p.Now.AddDate(foreverYears, 0, 0),
		Capability: schema.CapUSD, Limit: new(nanos(*limit)), Cadence: onWire,
	}
	if cadence.Every == period.EveryNever {
		return b, true
	}
	cadence.Timezone = p.timezone
	_, end := period.Newest().Period(cadence, p.Now.UnixMilli())
	b.Cadence.Timezone, b.Until = cmp.Or(p.timezone, "UTC"), time.UnixMilli(end).UTC()
	switch reset := w.ResetAt.Time; {
	case reset.IsZero():
	case !reset.After(p.Now): // LiteLLM resets some minutes late
		b.Spent = 0
	case reset.UnixMilli() > period.MaxTime:
		p.problem(where, "%s resets after the year 9998. Correct its reset date.", field)
	case !reset.Equal(b.Until):
		b.Cadence.Anchor, b.Until = &reset, reset
	}
	return b, true
}

// nanos converts the floats in which LiteLLM keeps dollars to the nearest amount of usd.
func nanos(dollars float64) int64 {
	if dollars >= float64(schema.MaxAmount)/1e9 {
		return schema.MaxAmount
	}
	n, _ := strconv.ParseInt(strings.Replace(strconv.FormatFloat(max(dollars, 0), 'f', 9, 64), ".", "", 1), 10, 64) // at most 18 digits
	return n
}

var (
	durationForm  = regexp.MustCompile(`^([1-9][0-9]{0,8})(s|m|h|d|w|mo)$`)
	durationWords = map[string]string{"hourly": "1h", "daily": "24h", "weekly": "7d", "monthly": "30d", "12mo": "365d"}
	unitSeconds   = map[string]int64{"s": 1, "m": 60, "h": 3600, "d": 86400, "w": 7 * 86400, "mo": 30 * 86400}
)

// cadenceOf returns the shortest period that is no shorter than a budget_duration, so the same limit never
// allows more. It is empty for what is no duration. LiteLLM takes 30d for the calendar month, but 60d for 60 days.
func cadenceOf(duration string) (c period.Cadence, exact bool) {
	if duration = strings.ToLower(strings.TrimSpace(duration)); duration == "" {
		return period.Cadence{Every: period.EveryNever}, true
	}
	m := durationForm.FindStringSubmatch(cmp.Or(durationWords[duration], duration))
	if m == nil {
		return c, false
	}
	n, _ := strconv.ParseInt(m[1], 10, 64) // at most 9 digits
	wanted := n * unitSeconds[m[2]]
	c.Every = period.EveryNever
	shortest := int64(math.MaxInt64)
	for _, unit := range []struct {
		every    period.Every
		length   time.Duration
		calendar bool // its length varies
	}{
		{period.EveryYear, 365 * day, true}, {period.EveryQuarter, 90 * day, true}, {period.EveryMonth, 30 * day, true},
		{period.EveryWeek, 7 * day, false}, {period.EveryDay, day, false}, {period.EveryHour, time.Hour, false}, {period.EveryMinute, time.Minute, false},
	} {
		seconds := int64(unit.length / time.Second)
		count := (wanted + seconds - 1) / seconds
		countable := !unit.calendar || m[2] == "mo" && unit.every == period.EveryMonth
		fits := count == 1 || countable && count <= int64(unit.every.MaxCount())
		if fits && count*seconds < shortest {
			c, shortest = period.Cadence{Every: unit.every}, count*seconds
			if count > 1 {
				c.Count = int32(count)
			}
		}
	}
	return c, shortest == wanted
}
