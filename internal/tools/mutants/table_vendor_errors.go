package main

// vendorErrorBugs are planted in the reading of providers' errors.
var vendorErrorBugs = []bug{
	{
		name:   "vendor errors: a timeout that may be billed fails over",
		breaks: "two providers bill one call",
		file:   "internal/modelcall/vendorerror/reading.go",
		old:    "r.BlamesProvider() && r.Billing == BillsNothing",
		new:    "r.BlamesProvider()",
		test:   "TestATimeoutFailsOverOnlyWhereItsVendorBillsNothing",
		in:     "enforcer/gateway",
	},
	{
		name:   "vendor errors: a free timeout is charged at a provider that finishes",
		breaks: "the ledger has a call that nobody bills",
		file:   "internal/modelcall/vendorerror/reading.go",
		old:    "timedOut && r.Billing != BillsNothing",
		new:    "timedOut",
		test:   "TestATimeoutFailsOverOnlyWhereItsVendorBillsNothing",
		in:     "enforcer/gateway",
	},
	{
		name:   "vendor errors: one vendor's billing holds for all",
		breaks: "a timeout that is billed counts as free",
		file:   "internal/modelcall/vendorerror/table.go",
		old:    "w.vendor != AnyVendor && w.vendor != r.Vendor",
		new:    "false",
		test:   "TestAnErrorHasItsCauseAndItsBill",
		in:     "internal/modelcall/vendorerror",
	},
	{
		name:   "vendor errors: a field's name passes for the provider's message",
		breaks: "any caller can pause a provider",
		file:   "internal/modelcall/vendorerror/response.go",
		old:    "!strings.Contains(inner.Message, unknownFieldWords)",
		new:    "true",
		test:   "TestAnErrorHasItsCauseAndItsBill",
		in:     "internal/modelcall/vendorerror",
	},
	{
		name:   "vendor errors: a spent minute lowers the limit",
		breaks: "a strict call pays for a response that is cut short",
		file:   "internal/modelcall/resend/edits.go",
		old:    "case vendorerror.LimitTooLarge:",
		new:    "case vendorerror.LimitTooLarge, vendorerror.RateLimited:",
		test:   "TestAStrictCallIsShortenedOnlyIfItCanNeverFit",
		in:     "enforcer/gateway",
	},
	{
		name:   "vendor errors: a request is sent again after its model has run",
		breaks: "the provider bills one reservation twice",
		file:   "internal/modelcall/resend/edits.go",
		old:    "rejection.Billing != vendorerror.BillsNothing",
		new:    "false",
		test:   "TestARequestWhoseModelHasRunIsNotSentAgain",
		in:     "enforcer/gateway",
	},
}
