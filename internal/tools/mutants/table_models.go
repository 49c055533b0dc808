package main

// modelBugs let a rule miss a model, or a call miss its price.
var modelBugs = []bug{
	{
		name:   "fallback: rate limits count the call again",
		breaks: "a call within its rate limit is refused",
		file:   "enforcer/gateway/call.go",
		old:    "c.rounds.CountedBefore = c.wasCounted",
		new:    "",
		test:   "TestARateLimitCountsACallThatFallsBackOnce",
		in:     "internal/test/producttest",
	},
	{
		name:   "fallback: a repeated reservation claims no tokens",
		breaks: "calls that fall back exceed a limit on tokens",
		file:   "enforcer/ratelimit.go",
		old:    "c.ReserveTTL > 0 && !isStrictWorstCase",
		new:    "false && !isStrictWorstCase",
		test:   "TestARepeatedReservationClaimsItsTokensButNoRequest",
		in:     "enforcer",
	},
	{
		name:   "models: a rule misses a cloud's spelling",
		breaks: "a blocked model is served under its Bedrock id",
		file:   "internal/modelname/spelling.go",
		old:    "plain := withoutBedrockVersion(name); plain != name",
		new:    "plain := name; plain != name",
		test:   "TestRulesAndPricesAgreeOnEveryBuiltinModel",
		in:     "enforcer/policy",
	},
	{
		name:   "models: Mantle has the runtime's prices",
		breaks: "the ledger has less than AWS's bill",
		file:   "enforcer/gateway/kind_bedrock.go",
		old:    `[]string{r.Kind + "/" + r.Region, r.Kind}`,
		new:    `[]string{"bedrock/" + r.Region, "bedrock"}`,
		test:   "TestAWSGetsEachModelInItsOwnAPI",
	},
	{
		name:   "models: a discount is not applied",
		breaks: "the ledger has more than the bill",
		file:   "fsm/price/call.go",
		old:    `discount := b.discountAt(seller, m); discount.Name != ""`,
		new:    `discount := b.discountAt(seller, m); false`,
		test:   "TestADiscountIsOneSellers",
	},
	{
		name:   "models: off-peak hours have the peak price",
		breaks: "DeepSeek is charged double for most of the week",
		file:   "fsm/price/call.go",
		old:    "m.offPeak != nil && m.entry.OffPeak.has(c.At)",
		new:    "false",
		test:   "TestOffPeakHoursHaveTheirPrices",
	},
}
