package main

const (
	twinsTest   = "TestAShadowedRunAllowsEveryCallAndMarksWhatItsTwinRefuses"
	refundsTest = "TestAnObservedBalanceGetsBackOnlyWhatItWasCharged"
)

// observingBugs make an entity that observes refuse calls, cost its customers something, or escape other limits.
var observingBugs = []bug{
	{
		name:   "observing: any switch above counts",
		breaks: "a customer that is enforced first is refused nothing",
		file:   "enforcer/check_observe.go",
		old:    "at.guard != nil && at.guard.observe != schema.SwitchUnset {",
		new:    "at.guard != nil && at.guard.observe == schema.SwitchObserve {",
		test:   twinsTest,
		in:     "internal/test/producttest",
	},
	{
		name:   "observing: rate limits still refuse",
		breaks: "a shadowed customer is refused",
		file:   "enforcer/ratelimit.go",
		old:    `isObserved := b.rules.Observe || sc.observesAt(b.to)`,
		new:    `isObserved := b.rules.Observe`,
		test:   twinsTest,
		in:     "internal/test/producttest",
	},
	{
		name:   "observing: a balance is charged in full",
		breaks: "the next period opens with a debt",
		file:   "fsm/entity_observe.go",
		old:    `charged = min(amount, payable)`,
		new:    `charged = max(amount, min(amount, payable))`,
		test:   twinsTest,
		in:     "internal/test/producttest",
	},
	{
		name:   "observing: waived overage is not counted",
		breaks: "the report misses the customers who would reach their limit of overage",
		file:   "fsm/entity_observe.go",
		old:    `c.WaiveOverage(overage)`,
		new:    `c.WaiveOverage(0)`,
		test:   twinsTest,
		in:     "internal/test/producttest",
	},
	{
		name:   "observing: the excess is carried over",
		breaks: "a user's next month begins with a debt",
		file:   "fsm/entity_observe.go",
		old:    `b.ExcuseExcess(amount)`,
		new:    `b.ExcuseExcess(0)`,
		test:   twinsTest,
		in:     "internal/test/producttest",
	},
	{
		name:   "observing: a refund returns the event's whole amount",
		breaks: "a customer gets credits that it never paid",
		file:   "fsm/entity_observe.go",
		old:    `if difference > 0 || !wasCharged ||`,
		new:    `if difference != 0 || !wasCharged ||`,
		test:   refundsTest,
		in:     "internal/test/producttest",
	},
	{
		name:   "observing: a running call is charged as enforced",
		breaks: "a call that began under the switch leaves a debt",
		file:   "fsm/entity_observe.go",
		old:    `if entity.WasObserved && beganBeforeSwitch {`,
		new:    `if entity.WasObserved && beganBeforeSwitch && false {`,
		test:   refundsTest,
		in:     "internal/test/producttest",
	},
	{
		name:   "observing: an operator's cap is observed",
		breaks: "a tenant lifts its cap at a shared provider",
		file:   "enforcer/check_observe.go",
		old:    `!sc.mayObserve || t.item.terms.OfOperator`,
		new:    `!sc.mayObserve`,
		test:   "TestWhatStillHoldsBelowAnEntityThatObserves",
		in:     "internal/test/producttest",
	},
}
