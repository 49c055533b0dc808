package main

// providerBudgetBugs charge the wrong provider, or keep a call from one that has room.
var providerBudgetBugs = []bug{
	{
		name:   "provider budget: a call keeps its reservation at the next provider",
		breaks: "a provider is charged for what another bills",
		file:   "client/transport_admission.go",
		old:    `isMoved := g.tagsProvider() && g.reservedFor != to.ProviderID`,
		new:    `isMoved := false`,
		test:   "TestBurstsStayWithinEachProvidersBudget",
		in:     "internal/test/producttest",
	},
	{
		name:   "provider budget: a batch's file stays with a full provider",
		breaks: "a batch is refused while a provider has room",
		file:   "client/gateway/batch_upload.go",
		old:    `return at, err == nil && i > 0`,
		new:    `return at, err == nil && i < 0`,
		test:   "TestABatchsFileGoesToAProviderWithRoomForAllOfIt",
		in:     "internal/test/producttest",
	},
	{
		name:   "provider budget: the first call keeps a reservation without the tag",
		breaks: "a provider bills more than its budget",
		file:   "client/transport_provider_budget.go",
		old:    `return !g.choice.Tags`,
		new:    `return true`,
		test:   "TestBurstsStayWithinEachProvidersBudget",
		in:     "internal/test/producttest",
	},
	{
		name:   "provider budget: each reservation counts as a request",
		breaks: "a rate limit refuses too early",
		file:   "client/transport_admission.go",
		old:    `c.Repeated = c.Repeated || g.wasCounted()`,
		new:    `c.Repeated = c.Repeated || false`,
		test:   "TestARateLimitCountsACallOnceAtAllProviders",
		in:     "internal/test/producttest",
	},
	{
		name:   "provider budget: a call waits for the first provider",
		breaks: "calls are slow while a provider has room",
		file:   "client/gateway/provider_budget.go",
		old:    `rounds.HasOthers = len(routes) > 1 && !rounds.isLast`,
		new:    `rounds.HasOthers = false`,
		test:   "TestACallDoesNotWaitForAProviderWhileAnotherHasRoom",
		in:     "internal/test/producttest",
	},
	{
		name:   "provider budget: rounds do not repeat",
		breaks: "a call waits for one provider while another has room again",
		file:   "client/gateway/provider_budget.go",
		old:    `len(routes) == 1 || !g.awaitRound(c, routes)`,
		new:    `true`,
		test:   "TestACallWaitsForWhicheverProviderHasRoomFirst",
		in:     "internal/test/producttest",
	},
}
