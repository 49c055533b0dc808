package main

// yearBugs show only on some dates, or with extreme values. The generated tests have to find them by themselves.
var yearBugs = []bug{
	{
		name:   "years: a leap year's last day comes",
		breaks: "an ordinary install stops by itself",
		file:   "fsm/period/zone.go",
		old:    "if s.until <= at {",
		new:    "if false {",
		test:   "TestTenYears",
		in:     "internal/test/producttest",
	},
	{
		name:   "years: a request names a leap year's last day",
		breaks: "one budget stops every replica",
		file:   "fsm/period/zone.go",
		old:    "s.until += DayMS",
		new:    "s.until += 0",
		test:   "TestEveryRouteAtItsExtremes",
		in:     "internal/test/producttest",
	},
	{
		name:   "years: a time in the year 10000 is kept",
		breaks: "a member's key fails the account's list for good",
		file:   "admin/internal/api/wire_time.go",
		old:    "case t.After(lastTime):",
		new:    "case false:",
		test:   "TestEveryRouteAtItsExtremes",
		in:     "internal/test/producttest",
	},
	{
		name:   "years: past budgets are never deleted",
		breaks: "the state grows with every period",
		file:   "fsm/store_prune.go",
		old:    "if err != nil || rows < schema.KeptPeriods {",
		new:    "if err != nil || rows > 0 {",
		test:   "TestTenYears",
		in:     "internal/test/producttest",
	},
	{
		name:   "years: new time zones apply to the past",
		breaks: "running budgets start at zero, and sums no longer match their lines",
		file:   "fsm/machine_zones.go",
		old:    "if len(t.s.accounts) == 0 {",
		new:    "if true {",
		test:   "TestNewTimeZonesLoseAndRepeatNothing",
		in:     "internal/test/producttest",
	},
}
