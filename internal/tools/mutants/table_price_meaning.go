package main

// priceMeaningBugs change what a price means after it was set.
var priceMeaningBugs = []bug{
	{
		name:   "currency: a sale in an earlier month is forgotten",
		breaks: "a sale of $50 is reported in another currency",
		file:   "fsm/credit_sales.go",
		old:    "hasSales = month.HasMoney()",
		new:    "hasSales = month.HasMoney() && false",
		test:   "TestTheCurrencyChangesOnlyUntilSomethingIsSold",
		in:     "internal/test/producttest",
	},
	{
		name:   "currency: a write without a currency resets it",
		breaks: "an account that invoices in euros falls back to dollars",
		file:   "admin/internal/ledger/statement_invoice.go",
		old:    "newCurrency := old.Currency",
		new:    `newCurrency := "USD"`,
		test:   "TestTheCurrencyStaysUnlessAWriteNamesIt",
		in:     "admin/internal/routetest",
	},
	{
		name:   "currency: a finalized month loses its rate",
		breaks: "a closed month's margin follows today's rate",
		file:   "admin/internal/ledger/revenue_currency.go",
		old:    "rate = final.Payable.ExchangeRate",
		new:    "rate = 0",
		test:   "TestMarginsOfAClosedMonth",
		in:     "internal/test/producttest",
	},
	{
		name:   "prices: a refreshed entry is not completed",
		breaks: "a cache write in a batch costs double",
		file:   "fsm/schema/price_books.go",
		old:    "book.WithVendorRules().WithCompletedEntries()",
		new:    "book.WithVendorRules()",
		test:   "TestAStoredRefreshGetsItsBatchPriceWithVersion14",
		in:     "fsm",
	},
}
