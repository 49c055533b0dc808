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
package bill
