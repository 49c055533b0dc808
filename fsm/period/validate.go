package period

// maxShortCount bounds the count of minutes, hours and days.
const maxShortCount = 1_000

// MaxCount returns the highest count of a length. Weeks and longer add up to ten years at most.
func (e Every) MaxCount() int32 {
	switch e {
	case EveryWeek:
		return 520
	case EveryMonth:
		return 120
	case EveryQuarter:
		return 40
	case EveryYear:
		return 10
	}
	return maxShortCount
}

// Check calls fault for each field because of which the cadence cannot be computed. It says what is
// wrong and what to do instead.
func (c Cadence) Check(fault func(field, format string, args ...any)) {
	switch c.Every {
	case EveryMinute, EveryHour, EveryDay, EveryWeek, EveryMonth, EveryQuarter, EveryYear, EveryNever:
	default:
		fault("every", "There is no period %q. Choose minute, hour, day, week, month, quarter, year or never.", c.Every)
	}
	switch {
	case c.Count < 0 || c.Count > c.Every.MaxCount():
		fault("count", "For the period %[3]q, the count must be between 1 and %[2]d. The count is how many of those units one period lasts. Change it, or choose another unit.", c.Count, c.Every.MaxCount(), c.Every)
	case c.Count > 1 && c.Every == EveryNever:
		fault("count", "A period that never resets cannot have a count, such as the 3 in every 3 months. Leave the count out.")
	}
	if _, err := Location(c.Timezone); err != nil {
		fault("timezone", "There is no time zone %q. Use a name such as Europe/Berlin or UTC.", c.Timezone)
	}
	switch {
	case !c.Anchored:
	case c.Every == EveryNever:
		fault("anchor", "A period that never resets cannot be aligned to a start date. Leave the date out.")
	case c.Anchor < MinTime || c.Anchor > MaxTime:
		fault("anchor", "The date that the period is aligned to must be in the years 2 to 9998. Choose another date.")
	}
}

// Normal returns the form in which a valid cadence is stored and compared.
func (c Cadence) Normal() Cadence {
	if c.Timezone == "" {
		c.Timezone = "UTC"
	}
	if !c.Anchored {
		c.Anchor = 0
	}
	if c.Count == 1 {
		c.Count = 0
	}
	return c
}
