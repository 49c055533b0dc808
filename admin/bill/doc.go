// Package bill compares what the ledger says that models cost with what a
// provider's bill says, per day, model and capability.
//
// It reads a provider's export, CSV or .xlsx (Read), row by row, maps its columns to days,
// models and amounts (Mapping), and sums both sides in a Sheet, whose lines are
// the comparison. It knows no network: the caller brings a Ledger.
//
// Sums are exact. An amount is a whole number of 10^-30 units (Amount), so that
// no bill is rounded; nothing passes through a float. Days are the provider's:
// stretches of time that a Calendar gives, which need not begin with an hour of the account's time zone.
//
// Memory is bounded by the number of pairs of day and model (maxCells) and the
// length of one record (maxRecord), whatever the length of a CSV file.
//
//	amount.go    exact numbers
//	alias.go     names of models, theirs and ours, as one
//	snapshots.go dated names of a model, as one
//	display.go   display names and meters of a model, as the ledger's name
//	mapping.go   which column is what
//	formats.go   the exports that are known by their columns
//	vendors.go   bills by person, which are booked
//	settings.go  options as a person types them
//	ledger.go    our side: which calls a bill covers
//	read.go      the reader, with errors that name line and column
//	table.go     the same reader, for a spreadsheet that is no bill
//	workbook.go  a sheet of an .xlsx file, as CSV
//	workbook_xml.go its XML, in bounded memory
//	expansion.go what a file may expand to
//	header.go    the header and the delimiter
//	pivot.go     Cost Explorer's tables, with a column for each service
//	skip.go      titles, totals and other rows that are no data
//	row.go       one row's day, model, amounts and currency
//	numbers.go   decimal and thousands separators, signs and symbols
//	twice.go     the same bill given twice
//	report.go    pages of OpenAI's and Anthropic's cost APIs
//	days*.go     dates as days of the provider, short dates, and the days in a file's name
//	sheet.go     the comparison
//	cell_format.go the currency in a cell's number format
//	unnamed.go   costs that name no model
//
// # How a bill is read
//
//   - The model comes from line_item in OpenAI's costs, model or model_version in usage exports and at Anthropic,
//     model_permaslug at OpenRouter, the meter or else the model or service at Azure, the usage type or product in a CUR,
//     the column's name in Cost Explorer, the SKU at Google, and the meter, description or SKU in FOCUS. Cost Explorer
//     with another grouping than service or usage type gives only the day's total.
//   - Separators (comma, semicolon, tab, bar), dates (ISO 8601, Unix time, 31.01.2026, 1/31/2026, 31 Jan 2026) and
//     amounts (1,234.50, 1.234,50, ($12.00)) are detected from the first MiB. Azure's dates are read month first.
//   - In a workbook, a cell's number format gives its currency. An unknown symbol gets the code XXX.
//   - Titles, footnotes and search services, such as Azure AI Search, are skipped.
//   - A row must not span two days. If the provider's and the account's time zones differ by a fraction of an hour, the
//     comparison needs ledger lines that retention has not dropped.
//
// # How rows are matched
//
//   - A display name matches if exactly one model in the ledger has the same words and version.
//   - An Azure meter such as "5.4 inp Gl 1M Tokens" matches gpt-5.4 if the ledger has no other model with that version
//     and those words. A subcategory column decides the family. A meter that could mean several models matches none, and
//     is listed as "only theirs".
//   - A bill may list a cost without a model, such as Anthropic's web searches, which the ledger has under the models
//     that were called. If the amounts by which that day's models are higher in the ledger add up to that cost, within
//     the tolerance, the cost and those models are compared as one row. A day on which the bill names no model is
//     compared as a whole.
package bill
